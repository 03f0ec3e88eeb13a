//! The SASL mechanism and credentials that the `sasl.*` settings describe.

use anyhow::{Context as _, bail};
use rsasl::callback::{Context, Request, SessionCallback, SessionData};
use rsasl::prelude::{Mechname, SASLClient, SASLConfig, Session, SessionError};
use rsasl::property::{AuthId, OAuthBearerKV, OAuthBearerToken, Password};

use super::oauth::TokenSource;
use super::{Properties, jaas};

pub(crate) const OAUTHBEARER: &str = "OAUTHBEARER";
/// The supported mechanisms and their login modules.
const MECHANISMS: [(&str, &str); 4] = [
    ("PLAIN", "PlainLoginModule"),
    ("SCRAM-SHA-256", "ScramLoginModule"),
    ("SCRAM-SHA-512", "ScramLoginModule"),
    (OAUTHBEARER, "OAuthBearerLoginModule"),
];

pub(crate) struct Sasl {
    pub mechanism: &'static str,
    /// The options of the login module.
    pub options: Properties,
    tokens: Option<TokenSource>,
}

/// What one login presents.
pub(crate) struct Credentials {
    options: Properties,
    token: Option<String>,
}

impl Sasl {
    pub fn new(properties: &Properties) -> anyhow::Result<Sasl> {
        let name = properties.get("sasl.mechanism");
        let found = MECHANISMS.iter().find(|(known, _)| Some(*known) == name);
        let (mechanism, module) = *found.context(
            "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER; \
             GSSAPI (Kerberos), which is Kafka's default, and AWS_MSK_IAM are not supported",
        )?;
        let config = properties.get("sasl.jaas.config");
        let jaas = jaas::parse(config.context("SASL requires sasl.jaas.config")?)?;
        // Java takes a user name and password from either of their two modules.
        let is_usable = |(other, known): &(&str, &str)| {
            *known == jaas.module && (*other == OAUTHBEARER) == (mechanism == OAUTHBEARER)
        };
        if !MECHANISMS.iter().any(is_usable) {
            bail!("sasl.jaas.config must name Kafka's {module} for {mechanism}");
        }
        let options = jaas.options;
        let tokens = match mechanism {
            OAUTHBEARER => Some(TokenSource::new(properties, &options)?),
            _ => check_password_login(&options).map(|()| None)?,
        };
        Ok(Sasl {
            mechanism,
            options,
            tokens,
        })
    }

    /// Returns the credentials for a login, which may take a request to the token endpoint.
    pub async fn credentials(&self) -> anyhow::Result<Credentials> {
        let token = match &self.tokens {
            Some(tokens) => Some(tokens.token().await?),
            None => None,
        };
        let options = self.options.clone();
        Ok(Credentials { options, token })
    }

    pub fn start(&self, credentials: Credentials) -> anyhow::Result<Session> {
        let config = SASLConfig::builder().with_defaults();
        let client = SASLClient::new(config.with_callback(credentials)?);
        Ok(client.start_suggested(&[Mechname::parse(self.mechanism.as_bytes())?])?)
    }

    /// Says what to check after the broker has rejected the credentials.
    pub fn hint(&self) -> &'static str {
        match self.mechanism {
            OAUTHBEARER => "check the expiry, issuer, audience and scope of the token",
            _ => "check the username and password in sasl.jaas.config",
        }
    }
}

fn check_password_login(options: &Properties) -> anyhow::Result<()> {
    if options.get("tokenauth") == Some("true") {
        bail!("sasl.jaas.config: delegation tokens (tokenauth) are not supported");
    }
    let mut required = ["username", "password"].into_iter();
    match required.find(|name| options.get(name).is_none()) {
        Some(missing) => bail!("sasl.jaas.config has no {missing}"),
        None => Ok(()),
    }
}

impl SessionCallback for Credentials {
    fn callback(
        &self,
        _session: &SessionData,
        _context: &Context<'_>,
        request: &mut Request<'_>,
    ) -> Result<(), SessionError> {
        let option = |name| self.options.get(name).unwrap_or_default();
        // SASL extensions (KIP-342).
        let options = self.options.0.iter();
        let extensions: Vec<(&str, &str)> = options
            .filter_map(|(name, value)| Some((name.strip_prefix("extension_")?, value.as_str())))
            .collect();
        request
            .satisfy::<AuthId>(option("username"))?
            .satisfy::<Password>(option("password").as_bytes())?
            .satisfy::<OAuthBearerToken>(self.token.as_deref().unwrap_or_default())?
            .satisfy::<OAuthBearerKV>(&extensions)?;
        Ok(())
    }
}
