//! The `plimsoll` command. Like any other test program, it uses only the public API.

#[cfg(feature = "nats")]
mod nats;

use plimsoll::Test;

fn main() -> std::process::ExitCode {
    let test = Test::default();
    #[cfg(feature = "nats")]
    let test = test.log_client(nats::NatsClient::new);
    test.main()
}
