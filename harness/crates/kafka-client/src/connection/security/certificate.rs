//! Verifies a server's certificate as Kafka's Java client does.
//!
//! Java accepts three things that rustls does not: a self-signed CA certificate that is itself in
//! the trust store, a host name in the common name of a certificate without DNS names, and X.509
//! version 1, which Apache Kafka's own examples use.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use x509_parser::prelude::{ASN1Time, FromDer, GeneralName, X509Certificate, X509Version};

use super::stores::Certificates;

#[derive(Debug)]
pub(crate) struct Verifier {
    pub roots: RootCertStore,
    /// The contents of the trust store.
    pub pinned: Certificates,
    pub checks_host: bool,
    pub algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Verifies an X.509 version 1 certificate, which has no extensions. A CA in the trust store
    /// must have issued it directly.
    fn verify_version_1(
        &self,
        certificate: &X509Certificate<'_>,
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let signed = certificate.tbs_certificate.as_ref();
        let signature = &certificate.signature_value.data;
        let is_issuer = |ca: X509Certificate<'_>| {
            ca.subject() == certificate.issuer()
                && matches!(ca.name_constraints(), Ok(None))
                && has_signed(&ca, self.algorithms.all, signed, signature)
        };
        if !self.pinned.iter().filter_map(parse).any(is_issuer) {
            return Err(CertificateError::UnknownIssuer);
        }
        let validity = certificate.validity();
        match time(now) {
            Some(now) if validity.is_valid_at(now) => Ok(()),
            Some(now) if now < validity.not_before => Err(CertificateError::NotValidYet),
            _ => Err(CertificateError::Expired),
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(parsed) = parse_version_1(certificate) {
            self.verify_version_1(&parsed, now)?;
            if self.checks_host && !is_named_by_common_name(certificate, host) {
                let (expected, presented) = (host.to_owned(), vec![parsed.subject().to_string()]);
                return Err(CertificateError::NotValidForNameContext {
                    expected,
                    presented,
                }
                .into());
            }
            return Ok(ServerCertVerified::assertion());
        }
        let parsed = ParsedCertificate::try_from(certificate)?;
        if !(self.pinned.contains(certificate) && is_valid_at(certificate, now)) {
            let (roots, algorithms) = (&self.roots, self.algorithms.all);
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                intermediates,
                now,
                algorithms,
            )?;
        }
        if self.checks_host && !is_named_by_common_name(certificate, host) {
            verify_server_name(&parsed, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(parsed) = parse_version_1(certificate) else {
            return verify_tls12_signature(message, certificate, signature, &self.algorithms);
        };
        let is_valid = self.algorithms.mapping.iter().any(|(scheme, algorithms)| {
            *scheme == signature.scheme
                && has_signed(&parsed, algorithms, message, signature.signature())
        });
        if is_valid {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(parsed) = parse_version_1(certificate) else {
            return verify_tls13_signature(message, certificate, signature, &self.algorithms);
        };
        let key = parsed.public_key().raw.into();
        verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse<'a>(der: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    let (_rest, certificate) = X509Certificate::from_der(der).ok()?;
    Some(certificate)
}

fn parse_version_1<'a>(der: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    parse(der).filter(|certificate| certificate.version() == X509Version::V1)
}

/// An algorithm for another type of key cannot parse the signer's key, and so fails.
fn has_signed(
    signer: &X509Certificate<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = &signer.public_key().subject_public_key.data;
    algorithms
        .iter()
        .any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

fn time(time: UnixTime) -> Option<ASN1Time> {
    ASN1Time::from_timestamp(i64::try_from(time.as_secs()).ok()?).ok()
}

fn is_valid_at(der: &CertificateDer<'_>, now: UnixTime) -> bool {
    let both = parse(der).zip(time(now));
    both.is_some_and(|(certificate, now)| certificate.validity().is_valid_at(now))
}

fn is_named_by_common_name(der: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    let (ServerName::DnsName(host), Some(certificate)) = (host, parse(der)) else {
        return false;
    };
    let is_dns = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_));
    match certificate.subject_alternative_name() {
        Ok(None) => {}
        Ok(Some(names)) if !names.value.general_names.iter().any(is_dns) => {}
        _ => return false,
    }
    let host: &str = host.as_ref();
    let name = certificate.subject().iter_common_name().last();
    let name = name.and_then(|name| name.as_str().ok()).unwrap_or_default();
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, host_domain))) => domain.eq_ignore_ascii_case(host_domain),
        _ => name.eq_ignore_ascii_case(host),
    }
}

/// Returns the subject in the order of RFC 2253, which is Kafka's default principal name.
pub(crate) fn subject(der: &CertificateDer<'_>) -> Option<String> {
    let subject = parse(der)?.subject().to_string();
    Some(subject.rsplit(", ").collect::<Vec<_>>().join(","))
}

/// Returns the end of the validity period if it has passed.
pub(crate) fn expiry(der: &CertificateDer<'_>) -> Option<String> {
    let end = parse(der)?.validity().not_after;
    (end < ASN1Time::now()).then(|| end.to_string())
}

/// Says why a server's certificate was refused, and what to do.
pub(crate) fn explain(error: &CertificateError, has_trust_store: bool) -> String {
    let date = |at: &UnixTime| time(*at).map_or_else(String::new, |at| at.to_string());
    let library_error = format!("{error:?}");
    let is_untrusted = matches!(
        error,
        CertificateError::UnknownIssuer | CertificateError::BadSignature
    ) || library_error.contains("CaUsedAsEndEntity");
    if is_untrusted {
        let reason = if has_trust_store {
            "its certificate is not trusted: no CA in the trust store issued it; \
             add its CA to ssl.truststore.location"
        } else {
            "its certificate is not trusted by the system's CAs; \
             set ssl.truststore.location to a file with its CA"
        };
        return reason.to_owned();
    }
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("its certificate expired on {}; renew it", date(not_after))
        }
        CertificateError::Expired => "its certificate has expired; renew it".to_owned(),
        CertificateError::NotValidYetContext { not_before, .. } => format!(
            "its certificate is not valid before {}; check this machine's clock",
            date(not_before)
        ),
        CertificateError::NotValidForNameContext {
            expected,
            presented,
        } => format!(
            "hostname mismatch: its certificate is {}not for {}; connect with a name in the \
             certificate, or set ssl.endpoint.identification.algorithm to nothing to skip this check",
            presented_names(presented),
            expected.to_str()
        ),
        other => format!("its certificate is invalid: {other}"),
    }
}

/// rustls reports each name as in `DnsName("localhost")`.
fn presented_names(presented: &[String]) -> String {
    let names = presented.iter().map(|name| {
        let inner = name.split_once('(').map_or(name.as_str(), |(_, rest)| rest);
        inner.trim_matches(['"', ')'])
    });
    match names.collect::<Vec<_>>().join(", ") {
        names if names.is_empty() => names,
        names => format!("for {names}, "),
    }
}
