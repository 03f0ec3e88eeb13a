//! Tests of the settings, the stores and the handshake, against a scripted TLS listener.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use plimsoll_engine::net::error::TransportError;
use rustls::server::WebPkiClientVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::oauth::TokenSource;
use super::{Properties, Security, jaas, stores, tls};
use crate::connection::frame::read_frame;
use crate::connection::known_nodes::KnownNodes;
use crate::connection::{Connection, ConnectionContext, directory, endpoint};

const DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/certificates");
const TLS: &str = "security.protocol=SSL|ssl.truststore.location=@/ca.pem";
const LOGIN: &str = "security.protocol=SASL_PLAINTEXT|sasl.mechanism=PLAIN|\
    sasl.jaas.config=a.PlainLoginModule required username=alice password=\"alice-secret\";";

/// Parses `NAME=VALUE|...`, where `@` is the directory of the certificates.
fn properties(text: &str) -> Properties {
    let pairs = text.split('|').filter_map(|pair| pair.split_once('='));
    let owned = pairs.map(|(name, value)| (name.to_owned(), value.replace('@', DIR)));
    Properties(owned.collect())
}

fn load(text: &str) -> anyhow::Result<Security> {
    Security::from_properties(properties(text).0)
}

/// A listener that answers ApiVersions and accepts the PLAIN password of [`LOGIN`].
#[derive(Default)]
struct Broker {
    tls: Option<TlsAcceptor>,
    has_sasl: bool,
    lifetime_ms: i64,
    rejects_logins: AtomicBool,
    logins: AtomicUsize,
}

impl Broker {
    fn with_certificate(name: &str, requires_client: bool) -> Broker {
        let files = format!("{TLS}|ssl.keystore.location=@/{name}.pem");
        let identity = stores::identity(&properties(&files)).unwrap().unwrap();
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(stores::trusted(&properties(TLS)).unwrap().unwrap());
        let clients = if requires_client {
            WebPkiClientVerifier::builder_with_provider(roots.into(), tls::provider())
                .build()
                .unwrap()
        } else {
            WebPkiClientVerifier::no_client_auth()
        };
        let builder = rustls::ServerConfig::builder_with_provider(tls::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_client_cert_verifier(clients);
        // `with_single_cert` would refuse the defective certificates.
        let key = tls::provider().key_provider.load_private_key(identity.key);
        let certified = CertifiedKey::new(identity.chain, key.unwrap());
        let config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
        Broker {
            tls: Some(Arc::new(config).into()),
            ..Broker::default()
        }
    }

    fn with_sasl(lifetime_ms: i64) -> Broker {
        Broker {
            has_sasl: true,
            lifetime_ms,
            ..Broker::default()
        }
    }

    async fn listen(self: Arc<Self>) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let broker = Arc::clone(&self);
                tokio::spawn(async move {
                    match &broker.tls {
                        Some(tls) => broker.serve(tls.accept(socket).await?).await,
                        None => broker.serve(socket).await,
                    }
                });
            }
        });
        addr
    }

    async fn serve(&self, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> std::io::Result<()> {
        let mut frame = Vec::new();
        loop {
            read_frame(&mut stream, &mut frame).await?;
            let response = [&frame[4..8], &self.respond(&frame)].concat();
            stream.write_u32(response.len() as u32).await?;
            stream.write_all(&response).await?;
        }
    }

    fn respond(&self, request: &[u8]) -> Vec<u8> {
        let is_accepted = !self.rejects_logins.load(SeqCst);
        match request[1] {
            18 => b"\0\0\0\0\0\x01\0\x24\0\0\0\x02".to_vec(),
            17 if !self.has_sasl => b"\0\x22\0\0\0\0".to_vec(),
            17 if request.ends_with(b"PLAIN") => vec![0; 6],
            17 => b"\0\x21\0\0\0\x01\0\x05PLAIN".to_vec(),
            _ if is_accepted && request.ends_with(b"\0alice\0alice-secret") => {
                self.logins.fetch_add(1, SeqCst);
                [[0; 8], self.lifetime_ms.to_be_bytes()].concat()
            }
            _ => [b"\0\x3a\0\x02no".as_slice(), &[0; 12]].concat(),
        }
    }
}

async fn connection(broker: Arc<Broker>, host: &str, settings: &str) -> Connection {
    let (host, addr) = (host.to_owned(), broker.listen().await);
    let known = directory::Broker {
        id: 1,
        endpoint: Some(endpoint::Endpoint {
            host,
            port: addr.port(),
        }),
        addr: Some(addr),
    };
    let context = ConnectionContext {
        nodes: KnownNodes::following(directory::Directory::new([known])),
        security: load(settings).unwrap(),
        ..ConnectionContext::default()
    };
    Connection::new(Arc::new(context), 0)
}

async fn open(connection: &mut Connection) -> Result<(), TransportError> {
    let versions = connection.api_versions(Duration::from_secs(30)).await;
    versions.map(drop)
}

/// Returns "ok", or the message of a permanent failure.
async fn outcome(broker: Broker, host: &str, settings: &str) -> String {
    match open(&mut connection(Arc::new(broker), host, settings).await).await {
        Ok(()) => "ok".to_owned(),
        Err(TransportError::Rejected(message)) => message,
        Err(other) => panic!("{settings}: {other:?}"),
    }
}

#[track_caller]
fn assert_says(message: &str, expected: &str) {
    let is_match = message == expected || (expected != "ok" && message.contains(expected));
    assert!(is_match, "expected `{expected}` in: {message}");
    assert!(!message.contains("-secret"), "{message}");
}

#[test]
fn parses_quoted_and_bare_jaas_options() {
    let parsed = jaas::parse(r#" a.b.Module Required x = "1;\"2\\" y='a "b' z.z=c-d ; "#).unwrap();
    assert_eq!(parsed.module, "Module");
    let expected = properties(r#"x=1;"2\|y=a "b|z.z=c-d"#);
    assert_eq!(parsed.options.0, expected.0);
    for malformed in ["M required x=\"1\"", "M x=1;", "M required x=\"1;", ""] {
        assert!(jaas::parse(malformed).is_err(), "{malformed}");
    }
}

#[test]
fn names_the_wrong_setting_without_quoting_secrets() {
    let cases = "\
        security.protocol=TLS => security.protocol must be
        ssl.truststore.location=@/missing => missing: cannot read it
        ssl.truststore.location=@/generate.sh => not a PEM, PKCS#12 or JKS file
        ssl.truststore.location=@/ca.jks|ssl.truststore.password=a-secret => ssl.truststore.password is wrong
        ssl.truststore.location=@/ca.p12|ssl.truststore.password=a-secret => ssl.truststore.password is wrong
        ssl.truststore.location=@/ca.p12 => set ssl.truststore.password
        ssl.keystore.location=@/client.p12|ssl.keystore.password=a-secret => ssl.keystore.password is wrong
        ssl.keystore.location=@/client.jks|ssl.keystore.password=store-secret-41 => check ssl.key.password
        ssl.keystore.location=@/client-pbes2.pem|ssl.key.password=a-secret => ssl.key.password is wrong
        ssl.keystore.location=@/client-pbes1.pem => set ssl.key.password
        ssl.keystore.location=@/ca.jks => no private key
        ssl.keystore.location=@/expired.pem => client certificate in the key store expired on
        ssl.keystore.key=a-secret => set both
        ssl.enabled.protocols=TLSv1.1 => must include TLSv1.2
        ssl.endpoint.identification.algorithm=none => must be https
        sasl.password=a-secret => librdkafka
        config.providers=env|ssl.key.password=${env:a-secret} => config provider
        security.protocol=SASL_SSL => Kerberos
        security.protocol=SASL_SSL|sasl.mechanism=PLAIN|sasl.jaas.config=a-secret => must have the form
        security.protocol=SASL_SSL|sasl.mechanism=PLAIN|sasl.jaas.config=PlainLoginModule required password=a-secret; => no username
        security.protocol=SASL_SSL|sasl.mechanism=OAUTHBEARER|sasl.jaas.config=OAuthBearerLoginModule required; => token.endpoint.url";
    for (settings, expected) in cases.lines().filter_map(|case| case.split_once(" => ")) {
        let error = load(&format!("{TLS}|{}", settings.trim())).expect_err(settings);
        assert_says(&error.to_string(), expected);
    }
}

#[tokio::test]
async fn authenticates_with_every_store_format() {
    let one_line = |name: &str| {
        let text = std::fs::read_to_string(format!("{DIR}/{name}.pem"));
        text.unwrap().replace('\n', " ")
    };
    let (ca, client) = (one_line("ca"), one_line("client"));
    let (key, chain) = client.split_at(client.find("-----BEGIN CERT").unwrap());
    let inline = format!(
        "ssl.truststore.certificates={ca}|ssl.keystore.key={key}|ssl.keystore.certificate.chain={chain}"
    );
    for stores in [
        "ssl.truststore.location=@/ca.pem|ssl.keystore.location=@/client.pem",
        "ssl.truststore.location=@/ca.jks|ssl.keystore.location=@/client.jks",
        "ssl.truststore.location=@/ca.p12|ssl.keystore.location=@/client.p12",
        "ssl.truststore.location=@/ca.pem|ssl.keystore.location=@/client-pbes1.pem",
        "ssl.truststore.location=@/ca.pem|ssl.keystore.location=@/client-pbes2.pem|ssl.enabled.protocols=TLSv1.2",
        &inline,
    ] {
        let settings = format!(
            "security.protocol=ssl|ssl.truststore.password=store-secret-41|\
             ssl.keystore.password=store-secret-41|ssl.key.password=key-secret-42|{stores}"
        );
        let broker = Broker::with_certificate("broker", true);
        assert_says(&outcome(broker, "localhost", &settings).await, "ok");
    }
}

#[tokio::test]
async fn verifies_the_certificate_of_the_broker() {
    let no_host_check = "ssl.endpoint.identification.algorithm=";
    let other_ca = "ssl.truststore.location=@/self-signed.pem";
    for (certificate, host, extra, expected) in [
        (
            "broker",
            "localhost",
            "ssl.truststore.location=@/ca.jks",
            "ok",
        ),
        (
            "broker",
            "127.0.0.1",
            "",
            "is for localhost, not for 127.0.0.1",
        ),
        ("broker", "broker", "", "hostname mismatch"),
        ("broker", "127.0.0.1", no_host_check, "ok"),
        ("broker", "localhost", other_ca, "no CA in the trust store"),
        (
            "broker",
            "localhost",
            "ssl.truststore.location=",
            "system's CAs",
        ),
        ("expired", "localhost", "", "expired"),
        (
            "expired",
            "localhost",
            "ssl.truststore.location=@/expired.pem",
            "expired",
        ),
        ("common-name", "localhost", "", "ok"),
        ("common-name", "elsewhere", "", "hostname mismatch"),
        ("self-signed", "localhost", other_ca, "ok"),
        ("self-signed", "elsewhere", other_ca, "hostname mismatch"),
        ("self-signed", "localhost", no_host_check, "not trusted"),
    ] {
        let broker = Broker::with_certificate(certificate, false);
        let outcome = outcome(broker, host, &format!("{TLS}|{extra}")).await;
        assert_says(&outcome, expected);
    }
}

#[tokio::test]
async fn verifies_version_1_certificates() {
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        for (certificate, host, ca, expected) in [
            ("v1", "localhost", "self-signed", "ok"),
            ("v1", "elsewhere", "self-signed", "hostname mismatch"),
            ("v1", "localhost", "ca", "not trusted"),
            // This has the issuer's name, but another key.
            ("v1", "localhost", "common-name", "not trusted"),
            ("v1-expired", "localhost", "self-signed", "expired"),
            ("v1-wrong-key", "localhost", "self-signed", "not trusted"),
        ] {
            let broker = Broker::with_certificate(certificate, false);
            let settings = format!(
                "{TLS}|ssl.truststore.location=@/{ca}.pem|ssl.enabled.protocols={protocol}"
            );
            assert_says(&outcome(broker, host, &settings).await, expected);
        }
    }
}

#[tokio::test]
async fn explains_protocol_mismatches_and_rejected_logins() {
    let mutual = || Broker::with_certificate("broker", true);
    let sasl = || Broker::with_sasl(0);
    for (broker, settings, expected) in [
        (Broker::default(), "", "ok"),
        (sasl(), LOGIN, "ok"),
        (mutual(), "", "the listener uses TLS"),
        (mutual(), TLS, "requires a client certificate"),
        (Broker::default(), TLS, "set security.protocol=PLAINTEXT"),
        (Broker::default(), LOGIN, "does not use SASL"),
        (sasl(), "", "requires SASL (PLAIN)"),
        (
            sasl(),
            &LOGIN.replace("PLAIN|", "SCRAM-SHA-256|"),
            "one of PLAIN",
        ),
        (
            sasl(),
            &LOGIN.replace("alice-", "bad-"),
            "check the username and password",
        ),
    ] {
        assert_says(&outcome(broker, "localhost", settings).await, expected);
    }
}

#[tokio::test]
async fn opens_a_connection_through_a_tunnel() {
    let broker = Arc::new(Broker {
        has_sasl: true,
        ..Broker::with_certificate("broker", true)
    });
    let tunnel = || async {
        let ((near, far), broker) = (tokio::io::duplex(1 << 16), Arc::clone(&broker));
        tokio::spawn(async move {
            broker
                .serve(broker.tls.as_ref().unwrap().accept(far).await?)
                .await
        });
        Ok(near)
    };
    let stores = "ssl.keystore.location=@/client.pem|security.protocol=SASL_SSL";
    let security = load(&format!("{TLS}|{LOGIN}|{stores}")).unwrap();
    let mismatch = security.open("elsewhere", 1, tunnel).await;
    assert!(matches!(mismatch, Err(TransportError::Rejected(_))));
    assert!(security.open("localhost", 1, tunnel).await.is_ok());
    assert_eq!(broker.logins.load(SeqCst), 1);
}

#[tokio::test]
async fn logs_in_again_only_if_the_session_is_about_to_expire() {
    for (lifetime_ms, logins) in [(0, 1), (3_600_000, 1), (1, 2)] {
        let broker = Arc::new(Broker::with_sasl(lifetime_ms));
        let mut connection = connection(Arc::clone(&broker), "localhost", LOGIN).await;
        open(&mut connection).await.unwrap();
        tokio::time::sleep(Duration::from_millis(1)).await;
        open(&mut connection).await.unwrap();
        assert_eq!(broker.logins.load(SeqCst), logins, "{lifetime_ms} ms");
    }
}

#[tokio::test]
async fn rejected_login_is_retriable_after_the_credentials_have_worked() {
    let broker = Arc::new(Broker::with_sasl(0));
    let mut connection = connection(Arc::clone(&broker), "localhost", LOGIN).await;
    open(&mut connection).await.unwrap();
    connection.close();
    broker.rejects_logins.store(true, SeqCst);
    let error = open(&mut connection).await.unwrap_err().into_client_error();
    assert!(matches!(error, plimsoll_engine::ClientError::Failed(_)));
}

/// Serves tokens over HTTPS to the client `id:s`. The nth token is `tn`.
async fn token_endpoint(expires_in: u32) -> u16 {
    let tls = Broker::with_certificate("broker", false).tls.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        for n in 1.. {
            let socket = listener.accept().await.unwrap().0;
            let mut stream = tls.accept(socket).await.unwrap();
            let mut request = String::new();
            while !request.ends_with("\r\n\r\ngrant_type=client_credentials&scope=a+b") {
                request.push(stream.read_u8().await.unwrap().into());
            }
            let (status, body) = if request.contains("Basic aWQ6cw==") {
                (
                    200,
                    format!(r#""access_token":"t{n}","expires_in":{expires_in}"#),
                )
            } else {
                (401, r#""error":"invalid_client""#.to_owned())
            };
            let response = format!("HTTP/1.1 {status} X\r\n\r\n{{{body}}}");
            stream.write_all(response.as_bytes()).await.unwrap();
            stream.shutdown().await.unwrap();
        }
    });
    port
}

#[tokio::test]
async fn fetches_a_token_and_keeps_it_until_it_nears_expiry() {
    for (secret, expires_in, second) in [
        ("s", 3600, "t1"),
        ("s", 0, "t2"),
        ("bad-secret", 0, "HTTP 401 Unauthorized (invalid_client)"),
    ] {
        let url = format!("https://localhost:{}/t", token_endpoint(expires_in).await);
        let settings = properties(&format!("sasl.oauthbearer.token.endpoint.url={url}"));
        let options = properties(&format!(
            "{TLS}|clientId=id|clientSecret={secret}|scope=a b"
        ));
        let source = TokenSource::new(&settings, &options).unwrap();
        assert_eq!(source.token().await.is_ok(), secret == "s");
        assert_says(
            &source.token().await.unwrap_or_else(|e| e.to_string()),
            second,
        );
    }
}

#[test]
fn lists_every_secret_that_a_library_receives_and_displays_none() {
    let stores = "ssl.keystore.location=@/client.jks|ssl.keystore.password=store-secret-41";
    let extra = "ssl.key.password=key-secret-42|security.protocol=SASL_SSL";
    let security = load(&format!("{TLS}|{LOGIN}|{stores}|{extra}")).unwrap();
    assert_eq!(
        format!("{security:?}"),
        "SASL_SSL, client certificate, PLAIN"
    );
    let java = security.java_settings().unwrap().into_values();
    let values = java.chain(security.librdkafka_settings().unwrap().into_values());
    let sent: Vec<String> = values
        .filter(|value| value.contains("-secret") || value.contains("PRIVATE KEY"))
        .collect();
    assert_eq!(sent.len(), 5);
    assert!(sent.iter().all(|value| security.secrets().contains(value)));
}
