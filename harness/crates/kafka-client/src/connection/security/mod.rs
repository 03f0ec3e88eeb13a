//! TLS and SASL for Kafka connections, configured with the properties of Kafka's Java client.
//!
//! Stores and credentials are loaded and checked before anything connects. No error message and no
//! `Debug` or `Display` output contains a secret.

mod acl;
mod certificate;
mod handshake;
mod jaas;
mod libraries;
mod oauth;
mod pem;
mod sasl;
mod stores;
#[cfg(test)]
mod tests;
mod tls;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Result, bail};
use plimsoll_engine::mutex::lock;

pub use self::acl::AclResource;
pub(super) use self::handshake::Endpoint;
use self::sasl::Sasl;
use self::tls::Tls;

/// Names that only librdkafka has. Ignoring them would connect with the wrong trust or identity.
const LIBRDKAFKA_NAMES: [(&str, &str); 7] = [
    ("ssl.ca.location", "ssl.truststore.location"),
    ("ssl.ca.pem", "ssl.truststore.certificates"),
    ("ssl.certificate.location", "ssl.keystore.location"),
    ("ssl.key.location", "ssl.keystore.location"),
    ("sasl.mechanisms", "sasl.mechanism"),
    ("sasl.username", "sasl.jaas.config"),
    ("sasl.password", "sasl.jaas.config"),
];

/// How to secure and authenticate connections to one cluster. Clones share their state.
///
/// The default is for the plaintext clusters that plimsoll starts. Its errors explain neither
/// protocol mismatches nor missing ACLs.
#[derive(Clone, Default)]
pub struct Security(Option<Arc<Configured>>);

struct Configured {
    properties: Properties,
    tls: Option<Tls>,
    sasl: Option<Sasl>,
    /// The `HOST:PORT` of each listener with which a handshake has succeeded.
    reached: Mutex<BTreeSet<String>>,
}

/// Settings by name.
#[derive(Clone, Default)]
struct Properties(BTreeMap<String, String>);

impl Properties {
    /// Returns a value that is set and not empty.
    fn get(&self, name: &str) -> Option<&str> {
        let value = self.0.get(name).map(String::as_str);
        value.filter(|value| !value.is_empty())
    }

    fn check_syntax(&self) -> Result<()> {
        for (name, instead) in LIBRDKAFKA_NAMES {
            if self.0.contains_key(name) && !self.0.contains_key(instead) {
                bail!("{name} is a librdkafka setting; use {instead}, as for Kafka's own tools");
            }
        }
        let has_providers = self.get("config.providers").is_some();
        match self.0.iter().find(|(_, value)| value.contains("${")) {
            Some((name, _)) if has_providers => bail!(
                "{name} refers to a config provider, which is not supported; write the value itself"
            ),
            _ => Ok(()),
        }
    }
}

impl Security {
    /// Loads the stores and credentials that `security.protocol`, `ssl.*` and `sasl.*` name. Other
    /// properties are ignored.
    ///
    /// # Errors
    /// A message that names the setting which is missing, unsupported or wrong.
    pub fn from_properties(properties: BTreeMap<String, String>) -> Result<Security> {
        let properties = Properties(properties);
        properties.check_syntax()?;
        let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT");
        let (has_tls, has_sasl) = match protocol.to_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                bail!("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
            }
        };
        let tls = if has_tls {
            Some(Tls::new(&properties)?)
        } else {
            None
        };
        let sasl = if has_sasl {
            Some(Sasl::new(&properties)?)
        } else {
            None
        };
        Ok(Security(Some(Arc::new(Configured {
            tls,
            sasl,
            properties,
            reached: Mutex::default(),
        }))))
    }

    /// Returns the value of `security.protocol`.
    pub fn protocol(&self) -> &'static str {
        protocol_name(self.tls().is_some(), self.sasl().is_some())
    }

    /// Returns whether connections are neither encrypted nor authenticated.
    pub fn is_plaintext(&self) -> bool {
        self.tls().is_none() && self.sasl().is_none()
    }

    fn tls(&self) -> Option<&Tls> {
        self.0.as_ref()?.tls.as_ref()
    }

    fn sasl(&self) -> Option<&Sasl> {
        self.0.as_ref()?.sasl.as_ref()
    }
}

impl Configured {
    fn reached(&self) -> MutexGuard<'_, BTreeSet<String>> {
        lock(&self.reached)
    }
}

fn protocol_name(has_tls: bool, has_sasl: bool) -> &'static str {
    match (has_tls, has_sasl) {
        (false, false) => "PLAINTEXT",
        (true, false) => "SSL",
        (false, true) => "SASL_PLAINTEXT",
        (true, true) => "SASL_SSL",
    }
}

impl fmt::Display for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.protocol())?;
        if self.tls().is_some_and(|tls| tls.identity.is_some()) {
            f.write_str(", client certificate")?;
        }
        match self.sasl() {
            Some(sasl) => write!(f, ", {}", sasl.mechanism),
            None => Ok(()),
        }
    }
}

impl fmt::Debug for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
