//! Access control for the admin API.
//!
//! Reads need no credentials, and writes need a bearer token. Requests with an unknown `Host` or
//! `Origin` header are rejected, which blocks DNS rebinding and cross-site requests.

use std::net::IpAddr;

use axum::http::header::{AUTHORIZATION, HOST, ORIGIN};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};

/// The access policy of the admin API.
#[derive(Clone, Debug)]
pub struct AccessPolicy {
    /// The host of `--admin-listen`. `localhost` and the connection's local address are accepted too.
    pub host: String,
    /// The bearer token for writes. If `None`, the API is read-only.
    pub token: Option<String>,
}

/// The status and message of a rejected request.
type Rejection = (StatusCode, String);

impl AccessPolicy {
    /// Authorizes a request that arrived on the local address `local_ip`.
    pub fn check(
        &self,
        method: &Method,
        headers: &HeaderMap,
        local_ip: Option<IpAddr>,
    ) -> Result<(), Rejection> {
        let host = text(headers, &HOST).unwrap_or_default();
        if !self.is_own_host(host_of(host), local_ip) {
            let message = format!("unknown host {host:?}; use this node's IP address");
            return Err((StatusCode::FORBIDDEN, message));
        }
        let is_foreign = |origin: &str| origin != format!("http://{host}");
        if let Some(origin) = text(headers, &ORIGIN).filter(|origin| is_foreign(origin)) {
            let message = format!("cross-origin requests from {origin} are not allowed");
            return Err((StatusCode::FORBIDDEN, message));
        }
        if *method == Method::GET || *method == Method::HEAD {
            Ok(())
        } else {
            self.check_token(text(headers, &AUTHORIZATION))
        }
    }

    fn check_token(&self, credentials: Option<&str>) -> Result<(), Rejection> {
        let Some(token) = &self.token else {
            let message = "the admin API is read-only because PLIMSOLL_ADMIN_TOKEN is not set";
            return Err((StatusCode::FORBIDDEN, message.to_owned()));
        };
        let credentials = credentials.and_then(|credentials| credentials.strip_prefix("Bearer "));
        if credentials
            .is_some_and(|credentials| constant_time_eq(credentials.as_bytes(), token.as_bytes()))
        {
            return Ok(());
        }
        let message =
            "missing or incorrect token; send PLIMSOLL_ADMIN_TOKEN as Authorization: Bearer TOKEN";
        Err((StatusCode::UNAUTHORIZED, message.to_owned()))
    }

    fn is_own_host(&self, host: &str, local_ip: Option<IpAddr>) -> bool {
        if let Ok(addr) = host.parse::<IpAddr>() {
            let is_named = self.host.parse() == Ok(addr);
            return addr.is_loopback() || Some(addr) == local_ip || is_named;
        }
        let is_host = |name: &str| name.eq_ignore_ascii_case(host);
        is_host("localhost") || is_host(&self.host)
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Strips the port and any IPv6 brackets from a `Host` header.
fn host_of(host: &str) -> &str {
    if let Some((addr, _)) = host.strip_prefix('[').and_then(|host| host.split_once(']')) {
        return addr;
    }
    host.rsplit_once(':').map_or(host, |(name, _)| name)
}

/// Compares two tokens in time that depends only on their lengths.
fn constant_time_eq(left: &[u8], other: &[u8]) -> bool {
    let differ = left
        .iter()
        .zip(other)
        .fold(0, |seen, (a, b)| seen | (a ^ b));
    left.len() == other.len() && differ == 0
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn status(method: Method, headers: &[(HeaderName, &str)], token: Option<&str>) -> u16 {
        let access = AccessPolicy {
            host: "broker-1".to_owned(),
            token: token.map(str::to_owned),
        };
        let headers = headers.iter().map(|(name, value)| {
            let value = value.parse().expect("a header's value");
            (name.clone(), value)
        });
        let local_ip = Some(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 7)));
        match access.check(&method, &headers.collect(), local_ip) {
            Ok(()) => 200,
            Err((status, _)) => status.as_u16(),
        }
    }

    #[test]
    fn accepts_only_own_host_names_and_addresses() {
        for own in [
            "localhost:9095",
            "127.0.0.1:9095",
            "[::1]:9095",
            "10.0.0.7:9095",
            "Broker-1",
        ] {
            assert_eq!(status(Method::GET, &[(HOST, own)], None), 200, "{own}");
        }
        for other in [
            "evil.example:9095",
            "10.0.0.8:9095",
            "",
            "localhost.evil.example",
        ] {
            assert_eq!(status(Method::GET, &[(HOST, other)], None), 403, "{other}");
        }
    }

    #[test]
    fn rejects_cross_origin_requests() {
        let headers = |origin| [(HOST, "localhost:9095"), (ORIGIN, origin)];
        assert_eq!(
            status(Method::GET, &headers("http://localhost:9095"), None),
            200
        );
        for origin in ["http://evil.example", "http://localhost:8080", "null"] {
            assert_eq!(status(Method::GET, &headers(origin), None), 403, "{origin}");
        }
    }

    #[test]
    fn writes_require_the_token() {
        let with = |credentials| [(HOST, "localhost"), (AUTHORIZATION, credentials)];
        let token = Some("secret");
        assert_eq!(status(Method::POST, &with("Bearer secret"), token), 200);
        for wrong in ["Bearer secre", "Bearer secrets", "Bearer ", "secret"] {
            assert_eq!(status(Method::POST, &with(wrong), token), 401, "{wrong}");
        }
        assert_eq!(status(Method::POST, &[(HOST, "localhost")], token), 401);
        assert_eq!(status(Method::POST, &with("Bearer secret"), None), 403);
    }
}
