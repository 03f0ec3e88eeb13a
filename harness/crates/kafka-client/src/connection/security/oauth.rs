//! OAuth 2 access tokens, from a file or from a token endpoint with client credentials (KIP-768).

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, anyhow, bail};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use bytes::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST};
use plimsoll_engine::net::http::HttpConnection;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use url::{Position, Url, form_urlencoded};

use super::Properties;
use super::tls::Tls;
use crate::connection::stream::Stream;

const URL_SETTING: &str = "sasl.oauthbearer.token.endpoint.url";
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// The part of its lifetime after which a token is replaced. It is less than the part after which a
/// connection is replaced, so that the new connection gets a new token.
const REFRESH_FACTOR: f64 = 0.7;
/// The lifetime of a token that does not state one.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(60);

pub(crate) enum TokenSource {
    /// Read for every login, because another program renews it.
    File(std::path::PathBuf),
    Endpoint(Box<TokenEndpoint>),
}

pub(crate) struct TokenEndpoint {
    url: Url,
    tls: Option<Tls>,
    authorization: String,
    form: String,
    cached: Mutex<Option<Token>>,
}

struct Token {
    value: String,
    refresh_at: Instant,
    expires_at: Instant,
}

impl TokenSource {
    /// `options` are those of the login module. As in Java, its `ssl.*` options apply to the endpoint.
    pub fn new(properties: &Properties, options: &Properties) -> anyhow::Result<TokenSource> {
        let invalid = || anyhow!("OAUTHBEARER requires {URL_SETTING}, an https, http or file URL");
        let url = properties.get(URL_SETTING).ok_or_else(invalid)?;
        let url = Url::parse(url).map_err(|_| invalid())?;
        let tls = match url.scheme() {
            "file" => return url.to_file_path().map(Self::File).map_err(|()| invalid()),
            "https" => Some(Tls::new(options).map_err(|e| anyhow!("sasl.jaas.config: {e}"))?),
            "http" => None,
            _ => return Err(invalid()),
        };
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        let scope = properties.get("sasl.oauthbearer.scope");
        form.extend_pairs(scope.or(options.get("scope")).map(|scope| ("scope", scope)));
        Ok(TokenSource::Endpoint(Box::new(TokenEndpoint {
            url,
            tls,
            authorization: basic_authorization(properties, options)?,
            form: form.finish(),
            cached: Mutex::default(),
        })))
    }

    pub async fn token(&self) -> anyhow::Result<String> {
        match self {
            TokenSource::File(path) => std::fs::read_to_string(path)
                .map(|token| token.trim().to_owned())
                .map_err(|e| anyhow!("cannot read the OAuth token in {}: {e}", path.display())),
            TokenSource::Endpoint(endpoint) => timeout(FETCH_TIMEOUT, endpoint.token())
                .await
                .unwrap_or_else(|_| Err(anyhow!("it did not respond")))
                .map_err(|error| {
                    let origin = endpoint.url.origin().ascii_serialization();
                    anyhow!("cannot get an OAuth token from {origin}: {error:#}")
                }),
        }
    }
}

fn basic_authorization(properties: &Properties, options: &Properties) -> anyhow::Result<String> {
    let is_encoded = properties.get("sasl.oauthbearer.header.urlencode") == Some("true");
    let credential = |name: &str, option: &str| -> anyhow::Result<String> {
        let name = format!("sasl.oauthbearer.client.credentials.client.{name}");
        match properties.get(&name).or(options.get(option)) {
            Some(value) if is_encoded => {
                Ok(form_urlencoded::byte_serialize(value.as_bytes()).collect())
            }
            Some(value) => Ok(value.to_owned()),
            None => bail!(
                "the token endpoint requires {name}, or {option} in sasl.jaas.config; \
                 only the client credentials grant is supported"
            ),
        }
    };
    let id = credential("id", "clientId")?;
    let secret = credential("secret", "clientSecret")?;
    Ok(format!("Basic {}", STANDARD.encode(id + ":" + &secret)))
}

impl TokenEndpoint {
    async fn token(&self) -> anyhow::Result<String> {
        let mut cached = self.cached.lock().await;
        match cached.as_ref() {
            Some(token) if Instant::now() < token.refresh_at => Ok(token.value.clone()),
            old => match (self.fetch().await, old) {
                (Ok(token), _) => Ok(cached.insert(token).value.clone()),
                // An outage of the identity provider should not look like one of Kafka.
                (Err(_), Some(old)) if Instant::now() < old.expires_at => Ok(old.value.clone()),
                (Err(error), _) => Err(error),
            },
        }
    }

    async fn fetch(&self) -> anyhow::Result<Token> {
        let response = self.post().await?;
        let status = response.status();
        let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        if !status.is_success() {
            // The description is free text, which could repeat the credentials.
            let is_code = |code: &&str| code.chars().all(|c| c.is_ascii_lowercase() || c == '_');
            let code = body["error"].as_str().filter(is_code);
            let code = code.map_or_else(String::new, |code| format!(" ({code})"));
            bail!("HTTP {status}{code}; check the client id, the client secret and the scope");
        }
        let value = body["access_token"].as_str();
        let value = value.context("the response has no access_token")?;
        let stated = body["expires_in"].as_u64().map(Duration::from_secs);
        let lifetime = stated.into_iter().chain(remaining_lifetime(value)).min();
        let lifetime = lifetime.unwrap_or(DEFAULT_LIFETIME);
        // The limit keeps an absurd lifetime from overflowing.
        let lifetime = lifetime.min(Duration::from_secs(86_400));
        Ok(Token {
            value: value.to_owned(),
            refresh_at: Instant::now() + lifetime.mul_f64(REFRESH_FACTOR),
            expires_at: Instant::now() + lifetime,
        })
    }

    async fn post(&self) -> anyhow::Result<hyper::Response<Bytes>> {
        let request = hyper::Request::post(&self.url[Position::BeforePath..Position::AfterQuery])
            .header(HOST, &self.url[Position::BeforeHost..Position::AfterPort])
            .header(ACCEPT, "application/json")
            .header(AUTHORIZATION, &self.authorization)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(Bytes::from(self.form.clone()))?;
        let mut connection = HttpConnection::new(Box::new(self.connect().await?)).await?;
        Ok(connection.fetch(request, RESPONSE_BYTES_MAX).await?)
    }

    async fn connect(&self) -> anyhow::Result<Stream> {
        let host = self.url.host_str().unwrap_or_default();
        let port = self.url.port_or_known_default().unwrap_or_default();
        let socket = TcpStream::connect(format!("{host}:{port}")).await?;
        let Some(tls) = &self.tls else {
            return Ok(Stream::Plain(socket));
        };
        let connected = tls.connect(host, socket).await;
        connected.map_err(|error| match tls.explain(&error) {
            Some(reason) => {
                anyhow!("{reason} (the endpoint's ssl.* settings are options in sasl.jaas.config)")
            }
            None => error.into(),
        })
    }
}

/// Returns the time until the `exp` claim of a JSON Web Token.
fn remaining_lifetime(token: &str) -> Option<Duration> {
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&claims).ok()?;
    let expiry = Duration::try_from_secs_f64(claims["exp"].as_f64()?).ok()?;
    Some(expiry.saturating_sub(SystemTime::now().duration_since(UNIX_EPOCH).ok()?))
}
