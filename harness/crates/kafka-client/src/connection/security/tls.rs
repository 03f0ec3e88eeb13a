//! The TLS client that the `ssl.*` settings describe.

use std::io;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail};
use plimsoll_engine::net::socket::Io;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::ServerName;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use tokio_rustls::TlsConnector;

use super::Properties;
use super::certificate::{self, Verifier};
use super::stores::{self, Certificates, Identity};
use crate::connection::stream::Stream;

pub(crate) struct Tls {
    connector: TlsConnector,
    /// The trust store, or `None` for the system's CAs.
    pub trusted: Option<Certificates>,
    pub identity: Option<Identity>,
    pub checks_host: bool,
}

impl Tls {
    pub fn new(properties: &Properties) -> Result<Tls> {
        let provider = provider();
        let trusted = stores::trusted(properties)?;
        let identity = stores::identity(properties)?;
        let checks_host = checks_host(properties)?;
        let verifier = Verifier {
            roots: roots(trusted.as_ref()),
            pinned: trusted.clone().unwrap_or_default(),
            checks_host,
            algorithms: provider.signature_verification_algorithms,
        };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&versions(properties))
            .map_err(|_| anyhow!("ssl.enabled.protocols must include TLSv1.2 or TLSv1.3"))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let config = match &identity {
            Some(identity) => builder.with_client_cert_resolver(signer(identity, &provider)?),
            None => builder.with_no_client_auth(),
        };
        Ok(Tls {
            connector: TlsConnector::from(Arc::new(config)),
            trusted,
            identity,
            checks_host,
        })
    }

    pub async fn connect<S: Io>(&self, host: &str, socket: S) -> io::Result<Stream<S>> {
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())
            .map_err(|_| io::Error::other(format!("{host} is not a valid TLS server name")))?;
        let stream = self.connector.connect(name, socket).await?;
        Ok(Stream::Tls(Box::new(stream)))
    }

    /// Says what to do about a TLS error. Returns `None` for a mere network error.
    pub fn explain(&self, error: &io::Error) -> Option<String> {
        use rustls::AlertDescription as Alert;
        Some(match cause(error)? {
            rustls::Error::InvalidCertificate(error) => {
                certificate::explain(error, self.trusted.is_some())
            }
            rustls::Error::AlertReceived(
                alert @ (Alert::BadCertificate
                | Alert::CertificateRequired
                | Alert::CertificateUnknown
                | Alert::CertificateExpired
                | Alert::UnknownCA),
            ) => match self.identity {
                Some(_) => format!(
                    "it rejected the client certificate ({alert:?}); \
                     check that its trust store has the CA of that certificate"
                ),
                None => "it requires a client certificate; set ssl.keystore.location".to_owned(),
            },
            other => format!("the TLS handshake failed: {other}"),
        })
    }
}

#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but aws-lc is slow to build"
)]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Returns the TLS error inside an I/O error.
pub(crate) fn cause(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

fn roots(trusted: Option<&Certificates>) -> RootCertStore {
    let system = || rustls_native_certs::load_native_certs().certs;
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.cloned().unwrap_or_else(system));
    roots
}

fn checks_host(properties: &Properties) -> Result<bool> {
    const NAME: &str = "ssl.endpoint.identification.algorithm";
    match properties.0.get(NAME).map(String::as_str) {
        None => Ok(true),
        Some("") => Ok(false),
        Some(value) if value.eq_ignore_ascii_case("https") => Ok(true),
        Some(_) => bail!("{NAME} must be https, or empty to skip the check"),
    }
}

fn versions(properties: &Properties) -> Vec<&'static SupportedProtocolVersion> {
    let enabled = properties.get("ssl.enabled.protocols");
    let all = [
        ("TLSv1.3", &rustls::version::TLS13),
        ("TLSv1.2", &rustls::version::TLS12),
    ];
    all.into_iter()
        .filter(|(name, _)| enabled.is_none_or(|enabled| enabled.contains(name)))
        .map(|(_, version)| version)
        .collect()
}

fn signer(identity: &Identity, provider: &CryptoProvider) -> Result<Arc<SingleCertAndKey>> {
    let first = identity.chain.first();
    if let Some(date) = certificate::expiry(first.context("the key store has no certificate")?) {
        bail!("the client certificate in the key store expired on {date}; renew it");
    }
    let key = provider
        .key_provider
        .load_private_key(identity.key.clone_key())
        .map_err(|_| {
            anyhow!("the key store needs an RSA (2048 to 4096 bits), P-256, P-384 or Ed25519 key")
        })?;
    let certified = CertifiedKey::new(identity.chain.clone(), key);
    // Other errors mean that rustls cannot parse the certificate. The broker may still accept it.
    match certified.keys_match() {
        Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::KeyMismatch)) => Err(
            anyhow!("the private key in the key store does not belong to its certificate"),
        ),
        _ => Ok(Arc::new(certified.into())),
    }
}
