//! The server's side of SCRAM (RFC 5802), for a client whose password is one of several.
//!
//! A client never sends its password, and it demands proof that the server knows it too. So unlike the other
//! mechanisms, SCRAM cannot accept just anything. The client's own proof shows which candidate is right.
//! SASL libraries look the password up by the user's name before they see that proof, so they cannot do this.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Mutex;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use plimsoll_engine::mutex::lock;
use ring::{digest, hmac, pbkdf2};

pub(super) const MALFORMED: &str = "the SCRAM message is malformed";
pub(super) const UNKNOWN_PASSWORD: &str = "plimsoll can accept a SCRAM login only if it knows the password; \
    export it in a variable such as KAFKA_PASSWORD";

/// These protect nothing here, so they can be the same in every login.
const SALT: &[u8] = b"plimsoll";
const SERVER_NONCE: &str = "plimsoll";
/// The least that Kafka's clients accept.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(4095);

/// Deriving a key takes milliseconds, in which the proxy would forward nothing.
static SALTED_PASSWORDS: Mutex<BTreeMap<(Hash, String), Vec<u8>>> = Mutex::new(BTreeMap::new());

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hash {
    Sha256,
    Sha512,
}

impl Hash {
    fn algorithm(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }

    fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        let key = hmac::Key::new(self.algorithm(), key);
        hmac::sign(&key, message).as_ref().to_vec()
    }

    fn salted(self, password: &str) -> Vec<u8> {
        let derive = || {
            let algorithm = match self {
                Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
                Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
            };
            let mut key = vec![0; self.algorithm().digest_algorithm().output_len()];
            pbkdf2::derive(algorithm, ITERATIONS, SALT, password.as_bytes(), &mut key);
            key
        };
        let mut known = lock(&SALTED_PASSWORDS);
        let entry = known.entry((self, password.to_owned()));
        entry.or_insert_with(derive).clone()
    }

    /// Returns the `ClientProof` of a client with this `SaltedPassword`.
    fn proof(self, salted: &[u8], transcript: &[u8]) -> Vec<u8> {
        let client_key = self.hmac(salted, b"Client Key");
        let stored_key = digest::digest(self.algorithm().digest_algorithm(), &client_key);
        let signature = self.hmac(stored_key.as_ref(), transcript);
        let pairs = client_key.iter().zip(signature);
        pairs.map(|(key, signed)| key ^ signed).collect()
    }
}

/// A login after the client's first message.
pub(super) struct Challenge {
    hash: Hash,
    client_first_bare: String,
    pub server_first: String,
}

impl Challenge {
    /// Returns `None` if `client_first` is malformed.
    pub fn new(hash: Hash, client_first: &[u8]) -> Option<Self> {
        // The first two fields are the GS2 header.
        let bare = str::from_utf8(client_first).ok()?.splitn(3, ',').nth(2)?;
        let nonce = bare.split(',').find_map(|field| field.strip_prefix("r="))?;
        let salt = STANDARD.encode(SALT);
        Some(Self {
            hash,
            client_first_bare: bare.to_owned(),
            server_first: format!("r={nonce}{SERVER_NONCE},s={salt},i={ITERATIONS}"),
        })
    }

    /// Returns the server's final message.
    ///
    /// # Errors
    /// If `client_final` is malformed, or was made with none of `passwords`.
    pub fn finish(
        &self,
        client_final: &[u8],
        passwords: &[String],
    ) -> Result<String, &'static str> {
        let client_final = str::from_utf8(client_final).map_err(|_| MALFORMED)?;
        let (without_proof, proof) = client_final.rsplit_once(",p=").ok_or(MALFORMED)?;
        let proof = STANDARD.decode(proof).map_err(|_| MALFORMED)?;
        let transcript = [&self.client_first_bare, &self.server_first, without_proof].join(",");
        let (hash, transcript) = (self.hash, transcript.as_bytes());
        let mut keys = passwords.iter().map(|password| hash.salted(password));
        let salted = keys.find(|salted| hash.proof(salted, transcript) == proof);
        let server_key = hash.hmac(&salted.ok_or(UNKNOWN_PASSWORD)?, b"Server Key");
        let signature = hash.hmac(&server_key, transcript);
        Ok(format!("v={}", STANDARD.encode(signature)))
    }
}
