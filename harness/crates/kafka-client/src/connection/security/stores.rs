//! Loads trust stores and key stores in PEM, PKCS#12 and JKS format.
//!
//! The format is detected from the contents. Java also accepts PKCS#12 under the default type, JKS.

use std::io::Read;

use anyhow::{Context, Result, anyhow, bail, ensure};
use p12_keystore::{Pkcs12Archive, Pkcs12ImportPolicy};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::{Properties, pem};

const JKS_MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const FILE_BYTES_MAX: u64 = 16 << 20;
const SEQUENCE: u8 = 0x30;
const NO_KEY: &str = "it has no private key";

pub(crate) type Certificates = Vec<CertificateDer<'static>>;

/// A client certificate with its issuers, and its private key.
pub(crate) struct Identity {
    pub chain: Certificates,
    pub key: PrivateKeyDer<'static>,
}

/// The value of a password setting, and its name for errors.
#[derive(Clone, Copy)]
struct Password<'a> {
    setting: &'static str,
    value: Option<&'a str>,
}

impl<'a> Password<'a> {
    fn new(properties: &'a Properties, setting: &'static str) -> Self {
        let value = properties.get(setting);
        Self { setting, value }
    }

    fn text(self) -> &'a str {
        self.value.unwrap_or_default()
    }

    fn rejected(self) -> anyhow::Error {
        match self.value {
            Some(_) => anyhow!("{} is wrong", self.setting),
            None => anyhow!("it is protected by a password; set {}", self.setting),
        }
    }
}

enum Store {
    Pem(String),
    Pkcs12(Vec<u8>),
    Jks(jks::KeyStore),
}

/// Returns the configured trusted certificates, or `None` if the system's apply.
pub(crate) fn trusted(properties: &Properties) -> Result<Option<Certificates>> {
    let password = Password::new(properties, "ssl.truststore.password");
    let inline = properties.get("ssl.truststore.certificates");
    let (source, certificates) = match (inline, properties.get("ssl.truststore.location")) {
        (Some(text), _) => (
            "ssl.truststore.certificates".to_owned(),
            pem_certificates(text),
        ),
        (None, Some(path)) => (
            format!("ssl.truststore.location {path}"),
            Store::open(path, password).and_then(|store| store.certificates(password)),
        ),
        (None, None) => return Ok(None),
    };
    match certificates {
        Ok(found) if found.is_empty() => bail!("{source}: it has no certificate"),
        Ok(found) => Ok(Some(found)),
        Err(reason) => bail!("{source}: {reason}"),
    }
}

/// Returns the client certificate for mutual TLS, if one is configured.
pub(crate) fn identity(properties: &Properties) -> Result<Option<Identity>> {
    let password = Password::new(properties, "ssl.keystore.password");
    let key_password = Password::new(properties, "ssl.key.password");
    let key = properties.get("ssl.keystore.key");
    let chain = properties.get("ssl.keystore.certificate.chain");
    let identity = match (key, chain, properties.get("ssl.keystore.location")) {
        (Some(key), Some(chain), _) => pem_identity(&format!("{key}\n{chain}"), key_password)
            .map_err(|reason| anyhow!("ssl.keystore.key and its certificate chain: {reason}")),
        (None, None, Some(path)) => Store::open(path, password)
            .and_then(|store| store.identity(password, key_password))
            .map_err(|reason| anyhow!("ssl.keystore.location {path}: {reason}")),
        (None, None, None) => return Ok(None),
        _ => bail!("set both ssl.keystore.key and ssl.keystore.certificate.chain"),
    };
    identity.map(Some)
}

impl Store {
    fn open(path: &str, password: Password<'_>) -> Result<Store> {
        let mut bytes = Vec::new();
        std::fs::File::open(path)
            .and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
            .map_err(|error| anyhow!("cannot read it: {error}"))?;
        if bytes.starts_with(&JKS_MAGIC) {
            return open_jks(&bytes, password).map(Store::Jks);
        }
        if let Ok(text) = std::str::from_utf8(&bytes)
            && text.contains("-----BEGIN ")
        {
            return Ok(Store::Pem(text.to_owned()));
        }
        ensure!(
            bytes.first() == Some(&SEQUENCE),
            "it is not a PEM, PKCS#12 or JKS file"
        );
        Ok(Store::Pkcs12(bytes))
    }

    fn certificates(&self, password: Password<'_>) -> Result<Certificates> {
        match self {
            Store::Pem(text) => pem_certificates(text),
            Store::Pkcs12(bytes) => {
                let archive = Pkcs12Archive::from_pkcs12(bytes, password.text());
                let bags = archive.map_err(|e| pkcs12_error(&e, password))?.certs;
                Ok(bags.iter().map(|bag| certificate(&bag.cert)).collect())
            }
            Store::Jks(store) => {
                // Java also trusts the certificate of a private key in a trust store.
                let first = |alias: &String| match store.get_trusted_certificate_entry(alias) {
                    Ok(entry) => Some(entry.certificate),
                    Err(_) => {
                        let chain = store.get_private_key_entry_certificate_chain(alias);
                        chain.ok()?.into_iter().next()
                    }
                };
                let aliases = store.aliases();
                let found = aliases.iter().filter_map(first);
                Ok(found.map(|found| found.content.into()).collect())
            }
        }
    }

    fn identity(&self, store: Password<'_>, key: Password<'_>) -> Result<Identity> {
        match self {
            Store::Pem(text) => pem_identity(text, key),
            Store::Pkcs12(bytes) => pkcs12_identity(bytes, store),
            Store::Jks(jks) => {
                let value = key.value.or(store.value);
                jks_identity(jks, Password { value, ..key })
            }
        }
    }
}

fn open_jks(bytes: &[u8], password: Password<'_>) -> Result<jks::KeyStore> {
    let mut store = jks::KeyStore::with_options(jks::KeyStoreOptions {
        ordered_aliases: true,
        ..jks::KeyStoreOptions::default()
    });
    match store.load(bytes, password.text().as_bytes()) {
        Ok(()) => Ok(store),
        // The password only protects the store's integrity, and Java does not require it.
        Err(jks::KeyStoreError::InvalidDigest) if password.value.is_none() => Ok(store),
        Err(jks::KeyStoreError::InvalidDigest) => Err(password.rejected()),
        Err(error) => bail!("it is not a valid JKS file: {error}"),
    }
}

fn jks_identity(store: &jks::KeyStore, password: Password<'_>) -> Result<Identity> {
    let mut aliases = store.aliases().into_iter();
    let alias = aliases.find(|alias| store.is_private_key_entry(alias));
    let entry = store
        .get_private_key_entry(&alias.context(NO_KEY)?, password.text().as_bytes())
        .map_err(|_| anyhow!("cannot decrypt its key; check {}", password.setting))?;
    let chain = entry.certificate_chain.into_iter();
    Ok(Identity {
        chain: chain.map(|found| found.content.into()).collect(),
        key: PrivateKeyDer::Pkcs8(entry.private_key.into()),
    })
}

fn pkcs12_identity(bytes: &[u8], password: Password<'_>) -> Result<Identity> {
    let policy = Pkcs12ImportPolicy::Strict;
    let store = p12_keystore::KeyStore::from_pkcs12(bytes, password.text(), policy)
        .map_err(|error| pkcs12_error(&error, password))?;
    let (_, entry) = store.private_key_chain().context(NO_KEY)?;
    Ok(Identity {
        chain: entry.certs().iter().map(certificate).collect(),
        key: PrivateKeyDer::Pkcs8(entry.key().as_der().to_vec().into()),
    })
}

fn pkcs12_error(error: &p12_keystore::error::Error, password: Password<'_>) -> anyhow::Error {
    match error {
        p12_keystore::error::Error::MacError(_) => password.rejected(),
        other => anyhow!("cannot decode it as PKCS#12: {other}"),
    }
}

fn certificate(found: &p12_keystore::Certificate) -> CertificateDer<'static> {
    found.as_der().to_vec().into()
}

fn pem_certificates(text: &str) -> Result<Certificates> {
    let blocks = pem::blocks(text)?.into_iter();
    let certificates = blocks.filter(|(label, _)| *label == "CERTIFICATE");
    Ok(certificates.map(|(_, der)| der.into()).collect())
}

fn pem_identity(text: &str, password: Password<'_>) -> Result<Identity> {
    let mut blocks = pem::blocks(text)?.into_iter();
    let key = blocks.find(|(label, _)| label.ends_with("PRIVATE KEY"));
    let der = match key.context(NO_KEY)? {
        ("ENCRYPTED PRIVATE KEY", der) => decrypt(&der, password)?,
        (_, der) => der,
    };
    Ok(Identity {
        chain: pem_certificates(text)?,
        key: PrivateKeyDer::try_from(der).map_err(|_| anyhow!("its private key is malformed"))?,
    })
}

/// Decrypts a PKCS#8 key by wrapping it in a PKCS#12 archive (RFC 7292). The `pkcs8` crate lacks
/// PBE-SHA1-3DES, which Java users commonly choose.
fn decrypt(key: &[u8], password: Password<'_>) -> Result<Vec<u8>> {
    const VERSION_3: &[u8] = b"\x02\x01\x03";
    const DATA_OID: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
    const SHROUDED_KEY_OID: &[u8] = b"\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
    const EXPLICIT: u8 = 0xa0;
    const OCTET_STRING: u8 = 0x04;
    let typed = |oid: &[u8], value: &[u8]| der(SEQUENCE, &[oid, &der(EXPLICIT, value)].concat());
    let data = |item: &[u8]| typed(DATA_OID, &der(OCTET_STRING, &der(SEQUENCE, item)));
    let contents = data(&data(&typed(SHROUDED_KEY_OID, key)));
    let archive = der(SEQUENCE, &[VERSION_3, &contents].concat());
    match Pkcs12Archive::from_pkcs12(&archive, password.text()) {
        Ok(archive) => Ok(archive.keys.first().context(NO_KEY)?.key.as_der().to_vec()),
        Err(p12_keystore::error::Error::UnsupportedEncryptionScheme) => {
            bail!("its key has an unsupported encryption; convert it with `openssl pkcs8 -topk8`")
        }
        Err(_) => Err(password.rejected()),
    }
}

fn der(tag: u8, value: &[u8]) -> Vec<u8> {
    let digits = value.len().to_be_bytes().into_iter();
    let mut length: Vec<u8> = digits.skip_while(|digit| *digit == 0).collect();
    if !(1..0x80).contains(&value.len()) {
        length.insert(0, 0x80 | length.len() as u8);
    }
    [&[tag], length.as_slice(), value].concat()
}
