//! Plays the client's side of a login.

use kafka_protocol::messages::MetadataRequest;

use super::*;
use crate::frame::decode;

fn frame<R: kafka_protocol::protocol::Request>(version: i16, body: &R) -> Bytes {
    let header = Request::parse(&[0; 8]).unwrap();
    header.substitute(version, body).unwrap()
}

/// Returns the error code of the response.
fn handshake(login: &mut Login, version: i16, mechanism: &'static str) -> i16 {
    let request = SaslHandshakeRequest::default().with_mechanism(mechanism.into());
    let response = login.respond(&frame(version, &request)).unwrap().unwrap();
    let response: SaslHandshakeResponse = decode(&response, version).unwrap();
    response.error_code
}

fn authenticate(login: &mut Login, message: &'static str) -> SaslAuthenticateResponse {
    let request = SaslAuthenticateRequest::default().with_auth_bytes(message.into());
    decode(&login.respond(&frame(1, &request)).unwrap().unwrap(), 1).unwrap()
}

fn passes_requests_on(login: &mut Login) -> bool {
    login.respond(&frame(1, &MetadataRequest::default())) == Ok(None)
}

#[test]
fn any_password_or_token_is_accepted() {
    for mechanism in ["PLAIN", "OAUTHBEARER"] {
        let mut login = Login::default();
        assert!(passes_requests_on(&mut login));
        assert_eq!(handshake(&mut login, 1, mechanism), 0);
        assert_eq!(authenticate(&mut login, "\0any\0thing").error_code, 0);
        assert!(passes_requests_on(&mut login));
    }
}

#[test]
fn the_messages_after_the_oldest_handshake_have_no_header() {
    let mut login = Login::default();
    assert_eq!(handshake(&mut login, 0, "PLAIN"), 0);
    assert_eq!(login.respond(&"\0a\0b".into()), Ok(Some(Bytes::new())));
    assert!(passes_requests_on(&mut login));
}

#[test]
fn kerberos_is_refused() {
    assert_ne!(handshake(&mut Login::default(), 1, "GSSAPI"), 0);
}

/// The proof and the signature were computed with Python's `hashlib`, for the password `pencil`.
const CLIENT_FINAL: &str = "c=biws,r=abcplimsoll,p=+OqKxVlmWhkLkWPknL7C9DEvajqh2bLFep5CSXhg6yE=";
const SERVER_FINAL: &str = "v=2e+L52AsvRZtl49fZkLCjfRHoJkivXV21VcICqY8ESI=";

#[test]
fn scram_finds_the_password_among_the_candidates() {
    let challenge = Challenge::new(Hash::Sha256, b"n,,n=user,r=abc").unwrap();
    let passwords = ["pen", "pencil"].map(String::from);
    let reply = challenge.finish(CLIENT_FINAL.as_bytes(), &passwords);
    assert_eq!(reply.as_deref(), Ok(SERVER_FINAL));
}

#[test]
fn scram_with_an_unknown_password_says_how_to_provide_it() {
    let mut login = Login::default();
    assert_eq!(handshake(&mut login, 1, "SCRAM-SHA-256"), 0);
    assert_eq!(authenticate(&mut login, "n,,n=user,r=abc").error_code, 0);
    let refusal = authenticate(&mut login, CLIENT_FINAL);
    assert_ne!(refusal.error_code, 0);
    assert_eq!(
        refusal.error_message.as_deref(),
        Some(scram::UNKNOWN_PASSWORD)
    );
}
