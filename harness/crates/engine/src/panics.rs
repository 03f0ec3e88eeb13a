//! Turns a panic of a run into an error that says where it happened.
//!
//! A campaign does not keep the standard error of its runs, so that error is all that a bug report can quote.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use anyhow::anyhow;

thread_local! {
    /// The file, line and column of this thread's last panic. Only the panic hook is told of them.
    static LOCATION: Cell<Option<String>> = const { Cell::new(None) };
}

/// Runs `work` and returns its result. After a panic, the caller must not use what `work` has changed.
///
/// # Errors
/// The message of the panic, and its location if it began on this thread.
pub fn catch_panic<T>(work: impl FnOnce() -> T) -> anyhow::Result<T> {
    static HOOK: Once = Once::new();
    HOOK.call_once(record_locations);
    LOCATION.set(None);
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let literal = payload.downcast_ref::<&str>().copied();
        let message = formatted.or(literal).unwrap_or("no message");
        match LOCATION.take() {
            Some(location) => anyhow!("{message} (at {location})"),
            None => anyhow!("{message}"),
        }
    })
}

fn record_locations() {
    let previous = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        // This fails only if the thread is ending, and then nothing catches the panic.
        let _ = LOCATION.try_with(|last| last.set(info.location().map(ToString::to_string)));
        previous(info);
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caught_panic_names_its_file_and_line() {
        let (result, line) = (catch_panic::<()>(|| panic!("too late")), line!());
        let error = result.unwrap_err().to_string();
        let expected = format!("too late (at {}:{line}:", file!());
        assert!(error.starts_with(&expected), "{error}");
        assert_eq!(catch_panic(|| 7).unwrap(), 7);
    }
}
