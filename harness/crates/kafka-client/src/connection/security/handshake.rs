//! Opens an authenticated connection, and explains why that fails.
//!
//! A misconfiguration must end a run at once. But a restarting broker also closes connections and
//! rejects logins, so after the first success those failures only fail the operation at hand.

use std::io;
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::error_code::{ILLEGAL_SASL_STATE, UNSUPPORTED_SASL_MECHANISM};
use plimsoll_engine::ClientError;
use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::net::socket::Io;
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, timeout_at};

use super::sasl::{Credentials, OAUTHBEARER, Sasl};
use super::{Configured, Security, protocol_name, tls};
use crate::CLIENT;
use crate::codec::{Malformed, NodeApiVersions, api_versions, sasl as wire};
use crate::connection::frame::{is_tls_record, read_frame};
use crate::connection::stream::Stream;

/// The time for up to seven round trips. It is not part of a request's timeout, which can be shorter.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(4);
/// The part of a session's lifetime after which its connection is replaced (KIP-368).
const RENEWAL_FACTOR: f64 = 0.8;
/// The correlation ID of all handshake requests. Each is answered before the next is sent.
const CORRELATION: i32 = 0;

/// A broker's listener.
pub(crate) struct Endpoint<'a, F> {
    /// The name that its certificate must have.
    pub host: &'a str,
    pub port: u16,
    /// Opens a socket to it.
    pub connect: &'a (dyn Fn() -> F + Sync),
}

/// A connection that is ready for requests.
pub(crate) struct Established<S> {
    pub stream: Stream<S>,
    pub versions: NodeApiVersions,
    /// When to reconnect, because the broker closes a connection whose session has expired.
    pub renew_at: Option<Instant>,
}

enum Failure {
    Transport(TransportError),
    /// The listener's certificate is unacceptable.
    Certificate(String),
    /// The listener refused the handshake or the login. This means that the settings are wrong,
    /// unless a handshake has succeeded with them before.
    Refused(String),
}

/// The state of one attempt.
struct Handshake<'a, F> {
    security: &'a Configured,
    endpoint: &'a Endpoint<'a, F>,
    deadline: Instant,
}

impl Security {
    /// Returns a connection that is encrypted and logged in, for a proxy whose clients use
    /// plaintext. `connect` opens a socket to the listener, whose certificate must name `host`.
    ///
    /// # Errors
    /// [`TransportError::Rejected`] if the settings are wrong. Any other error may be temporary.
    pub async fn open<S: Io, F: Future<Output = io::Result<S>>>(
        &self,
        host: &str,
        port: u16,
        connect: impl Fn() -> F + Sync,
    ) -> Result<Stream<S>, TransportError> {
        let failed = |error: io::Error| ClientError::Failed(error.to_string()).into();
        let connect = &|| async { connect().await.map_err(failed) };
        let endpoint = Endpoint {
            host,
            port,
            connect,
        };
        match self.establish(&endpoint).await {
            Some(established) => Ok(established?.stream),
            None => Ok(Stream::Plain(connect().await?)),
        }
    }

    /// Connects, negotiates API versions and logs in. Returns `None` for the default `Security`.
    pub(in crate::connection) async fn establish<S: Io>(
        &self,
        endpoint: &Endpoint<'_, impl Future<Output = Result<S, TransportError>>>,
    ) -> Option<Result<Established<S>, TransportError>> {
        let security = self.0.as_deref()?;
        let name = format!("{}:{}", endpoint.host, endpoint.port);
        let result = Handshake::run(security, endpoint).await;
        let mut reached = security.reached();
        let (is_permanent, reason) = match result {
            Ok(established) => {
                reached.insert(name);
                return Some(Ok(established));
            }
            Err(Failure::Transport(error)) => return Some(Err(error)),
            Err(Failure::Certificate(reason)) => (!reached.contains(&name), reason),
            Err(Failure::Refused(reason)) => (reached.is_empty(), reason),
        };
        let message = format!("cannot connect to the broker at {name}: {reason}");
        Some(Err(if is_permanent {
            TransportError::Rejected(message)
        } else {
            ClientError::Failed(message).into()
        }))
    }
}

impl<S: Io, F: Future<Output = Result<S, TransportError>>> Handshake<'_, F> {
    async fn run(
        security: &Configured,
        endpoint: &Endpoint<'_, F>,
    ) -> Result<Established<S>, Failure> {
        let login = match &security.sasl {
            Some(sasl) => Some((sasl, sasl.credentials().await.map_err(refused)?)),
            None => None,
        };
        let started = Instant::now();
        let handshake = Handshake {
            security,
            endpoint,
            deadline: started + HANDSHAKE_TIMEOUT,
        };
        let (mut stream, versions) = handshake.open().await?;
        let is_first = security.reached().is_empty();
        let lifetime = match login {
            Some((sasl, credentials)) => {
                let login = handshake.log_in(&mut stream, &versions, sasl, credentials);
                login.await?
            }
            None if is_first => handshake.check_no_login(&versions).await.map(|()| None)?,
            None => None,
        };
        let renewal = lifetime.map(|lifetime| lifetime.mul_f64(RENEWAL_FACTOR));
        Ok(Established {
            stream,
            versions,
            renew_at: renewal.and_then(|renewal| started.checked_add(renewal)),
        })
    }

    async fn open(&self) -> Result<(Stream<S>, NodeApiVersions), Failure> {
        let socket = timeout_at(self.deadline, (self.endpoint.connect)()).await;
        let socket = socket.map_err(|_| timed_out())?;
        let mut stream = self.encrypt(socket.map_err(Failure::Transport)?).await?;
        let request = api_versions::encode(CORRELATION, CLIENT);
        let frame = self.exchange(&mut stream, request).await?;
        Ok((stream, api_versions::decode(CORRELATION, &frame)?))
    }

    async fn encrypt(&self, socket: S) -> Result<Stream<S>, Failure> {
        let Some(tls) = &self.security.tls else {
            return Ok(Stream::Plain(socket));
        };
        let connected = timeout_at(self.deadline, tls.connect(self.endpoint.host, socket)).await;
        connected
            .map_err(|_| timed_out())?
            .map_err(|error| match tls::cause(&error) {
                None | Some(rustls::Error::InvalidMessage(_)) => Failure::Refused(format!(
                    "it did not complete the TLS handshake ({error}); if the listener does not \
                     use TLS, set security.protocol={} or use another port",
                    protocol_name(false, self.security.sasl.is_some())
                )),
                Some(_) => self.explain(&error),
            })
    }

    async fn exchange(
        &self,
        stream: &mut Stream<S>,
        request: Result<bytes::Bytes>,
    ) -> Result<Vec<u8>, Failure> {
        let request = request.map_err(refused)?;
        let mut frame = Vec::new();
        let exchange = async {
            let written = async { stream.write_all(&request).await.and(stream.flush().await) };
            let written = written.await;
            // If the write failed, a TLS alert that explains why may be waiting.
            read_frame(stream, &mut frame).await.and(written)
        };
        match timeout_at(self.deadline, exchange).await {
            Ok(Ok(())) => Ok(frame),
            Ok(Err(error)) => Err(self.explain(&error)),
            Err(_) => Err(timed_out()),
        }
    }

    fn explain(&self, error: &io::Error) -> Failure {
        let tls = self.security.tls.as_ref();
        match (tls.and_then(|tls| tls.explain(error)), tls::cause(error)) {
            (Some(reason), Some(rustls::Error::InvalidCertificate(_))) => {
                Failure::Certificate(reason)
            }
            (Some(reason), _) => Failure::Refused(reason),
            (None, _) if is_tls_record(error) => Failure::Refused(
                "the listener uses TLS; set security.protocol=SSL or SASL_SSL in --command-config"
                    .to_owned(),
            ),
            (None, _) => Failure::Refused(format!(
                "the Kafka handshake failed ({error}); check that this is a Kafka listener with \
                 security.protocol={}",
                protocol_name(tls.is_some(), self.security.sasl.is_some())
            )),
        }
    }

    /// A SASL listener answers ApiVersions and then closes the connection without a reason. The
    /// probe has its own connection, because the broker may close that too.
    async fn check_no_login(&self, versions: &NodeApiVersions) -> Result<(), Failure> {
        if wire::authenticate_version(versions).is_none() {
            return Ok(());
        }
        let (mut stream, _) = self.open().await?;
        match self.propose(&mut stream, "NONE").await {
            Ok((UNSUPPORTED_SASL_MECHANISM, enabled)) if !enabled.is_empty() => {
                Err(Failure::Refused(format!(
                    "the listener requires SASL ({enabled}); set security.protocol={}, \
                     sasl.mechanism and sasl.jaas.config in --command-config",
                    protocol_name(self.security.tls.is_some(), true)
                )))
            }
            _ => Ok(()),
        }
    }

    /// Returns the error code and the mechanisms that the listener has enabled.
    async fn propose(&self, stream: &mut Stream<S>, name: &str) -> Result<(i16, String), Failure> {
        let request = wire::encode_handshake(CORRELATION, CLIENT, name);
        let frame = self.exchange(stream, request).await?;
        let (code, mut enabled) = wire::decode_handshake(CORRELATION, &frame)?;
        enabled.sort();
        Ok((code, enabled.join(", ")))
    }

    async fn select_mechanism(&self, stream: &mut Stream<S>, name: &str) -> Result<(), Failure> {
        Err(Failure::Refused(match self.propose(stream, name).await? {
            (0, _) => return Ok(()),
            (UNSUPPORTED_SASL_MECHANISM, enabled) => {
                format!(
                    "the listener does not enable {name}; set sasl.mechanism to one of {enabled}"
                )
            }
            (ILLEGAL_SASL_STATE, _) => format!(
                "the listener does not use SASL; set security.protocol={} or use another port",
                protocol_name(self.security.tls.is_some(), false)
            ),
            (code, _) => format!("SaslHandshake failed with error code {code}"),
        }))
    }

    /// Returns the lifetime of the session, if it is limited.
    async fn log_in(
        &self,
        stream: &mut Stream<S>,
        versions: &NodeApiVersions,
        sasl: &Sasl,
        credentials: Credentials,
    ) -> Result<Option<Duration>, Failure> {
        let mechanism = sasl.mechanism;
        let failed = |reason: &dyn std::fmt::Display| {
            let hint = sasl.hint();
            Failure::Refused(format!("{mechanism} login failed ({reason}); {hint}"))
        };
        let version = wire::authenticate_version(versions).ok_or_else(|| {
            Failure::Refused("it does not offer SaslAuthenticate, as Kafka 1.0 does".to_owned())
        })?;
        self.select_mechanism(stream, mechanism).await?;
        let mut session = sasl.start(credentials).map_err(|error| failed(&error))?;
        let (mut challenge, mut lifetime) = (None::<Vec<u8>>, None);
        loop {
            let mut message = Vec::new();
            let state = session.step(challenge.as_deref(), &mut message);
            let is_running = state.map_err(|error| failed(&error))?.is_running();
            if is_running || !message.is_empty() {
                let request = wire::encode_authenticate(CORRELATION, CLIENT, version, message);
                let frame = self.exchange(stream, request).await?;
                let response = wire::decode_authenticate(CORRELATION, version, &frame)?;
                if let Some(error) = response.error {
                    return Err(failed(&error));
                }
                // OAUTHBEARER's only challenge is an error (RFC 7628).
                if mechanism == OAUTHBEARER && !response.challenge.is_empty() {
                    return Err(failed(&String::from_utf8_lossy(&response.challenge)));
                }
                (challenge, lifetime) = (Some(response.challenge), response.lifetime);
            }
            if !is_running {
                return Ok(lifetime);
            }
        }
    }
}

fn refused(error: anyhow::Error) -> Failure {
    Failure::Refused(error.to_string())
}

fn timed_out() -> Failure {
    Failure::Transport(ClientError::Failed("the handshake timed out".to_owned()).into())
}

impl From<Malformed> for Failure {
    fn from(error: Malformed) -> Failure {
        Failure::Refused(format!("{error}; check that this is a Kafka listener"))
    }
}
