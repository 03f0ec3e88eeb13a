//! The security settings for client libraries. They are sent on stdin, never as arguments.

use std::collections::BTreeMap;

use rustls::pki_types::PrivateKeyDer;

use super::sasl::OAUTHBEARER;
use super::stores::Certificates;
use super::tls::Tls;
use super::{Security, pem};

type Settings = BTreeMap<String, String>;

impl Security {
    /// Returns the settings for Kafka's Java client.
    ///
    /// # Errors
    /// For OAUTHBEARER.
    pub fn java_settings(&self) -> Result<Settings, String> {
        self.check_library_support()?;
        let mut settings = self.properties();
        settings.retain(|name, _| {
            name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.")
        });
        Ok(settings)
    }

    /// Returns the settings for librdkafka. It cannot read JKS, so all stores are converted to PEM.
    ///
    /// # Errors
    /// For OAUTHBEARER.
    pub fn librdkafka_settings(&self) -> Result<Settings, String> {
        self.check_library_support()?;
        let mut settings = vec![("security.protocol", self.protocol().to_owned())];
        settings.extend(self.tls().into_iter().flat_map(librdkafka_tls));
        if let Some(sasl) = self.sasl() {
            let option = |name| sasl.options.get(name).unwrap_or_default().to_owned();
            settings.extend([
                ("sasl.mechanism", sasl.mechanism.to_owned()),
                ("sasl.username", option("username")),
                ("sasl.password", option("password")),
            ]);
        }
        let settings = settings.into_iter();
        Ok(settings.map(|(name, value)| (name.into(), value)).collect())
    }

    /// Returns the values to redact from a library's output.
    pub fn secrets(&self) -> Vec<String> {
        let mut settings = self.properties();
        settings.extend(
            self.sasl()
                .into_iter()
                .flat_map(|sasl| sasl.options.0.clone()),
        );
        settings.extend(self.librdkafka_settings().unwrap_or_default());
        let endings = ["password", "secret", "jaas.config", ".key", "key.pem"];
        let is_secret = |name: &str| endings.iter().any(|end| name.to_lowercase().ends_with(end));
        settings.retain(|name, value| is_secret(name) && !value.is_empty());
        settings.into_values().collect()
    }

    fn properties(&self) -> Settings {
        let configured = self.0.as_ref();
        configured.map_or_else(Settings::new, |configured| configured.properties.0.clone())
    }

    /// Each library needs its own token provider, and Java also needs an allowlist of URLs.
    fn check_library_support(&self) -> Result<(), String> {
        match self.sasl().map(|sasl| sasl.mechanism) {
            Some(OAUTHBEARER) => {
                Err("OAUTHBEARER works only with plimsoll's own client; omit --client".to_owned())
            }
            _ => Ok(()),
        }
    }
}

fn librdkafka_tls(tls: &Tls) -> Vec<(&'static str, String)> {
    let encode = |certificates: &Certificates| -> String {
        let blocks = certificates.iter();
        blocks.map(|der| pem::encode("CERTIFICATE", der)).collect()
    };
    let algorithm = if tls.checks_host { "https" } else { "none" };
    let mut settings = vec![("ssl.endpoint.identification.algorithm", algorithm.into())];
    settings.extend(tls.trusted.iter().map(|cas| ("ssl.ca.pem", encode(cas))));
    if let Some(identity) = &tls.identity {
        let label = match identity.key {
            PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
            PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
            _ => "PRIVATE KEY",
        };
        settings.push(("ssl.certificate.pem", encode(&identity.chain)));
        settings.push(("ssl.key.pem", pem::encode(label, identity.key.secret_der())));
    }
    settings
}
