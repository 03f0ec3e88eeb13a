//! Recognizes the stack trace of a crash that can only be the client library's.
//!
//! An adapter can cause a panic in a function of the library that it calls, so a stack with any of its
//! frames proves nothing. That leaves the library's own goroutines and event handlers. In Java and
//! Python, an exception ends the process only by passing through the adapter.

const GO_LIBRARIES: [&str; 2] = ["github.com/IBM/sarama", "github.com/twmb/franz-go"];
/// The built-in JavaScript errors that indicate a bug. The library's own error classes are left
/// out, because such an error may be a normal result that the adapter failed to handle.
const JAVASCRIPT_BUGS: [&str; 3] = ["TypeError", "RangeError", "ReferenceError"];

/// Returns whether the library ended a process that exited with `code` after it wrote `stderr`.
pub(super) fn is_library_crash(code: Option<i32>, stderr: &str) -> bool {
    let lines = Vec::from_iter(stderr.trim_end().lines());
    match code {
        Some(1) => is_kafkajs_exception(&lines),
        Some(2) => is_go_library_panic(&lines),
        _ => false,
    }
}

/// A `fatal error` is left out, because the runtime also reports a lack of memory or threads that way.
fn is_go_library_panic(lines: &[&str]) -> bool {
    let Some(start) = lines.iter().rposition(|line| line.starts_with("panic: ")) else {
        return false;
    };
    let rest = lines[start..].iter();
    let stack = rest.skip_while(|line| !line.starts_with("goroutine "));
    let frames = Vec::from_iter(stack.take_while(|line| !line.is_empty()));
    let creator = frames
        .iter()
        .find_map(|frame| frame.strip_prefix("created by "));
    creator.is_some_and(|name| GO_LIBRARIES.iter().any(|library| name.starts_with(library)))
        && !frames.iter().any(|frame| frame.starts_with("main."))
}

/// Node.js prints the source line with a marker below it, the exception, and then its own version.
fn is_kafkajs_exception(lines: &[&str]) -> bool {
    let Some(marker) = lines.iter().rposition(|line| line.trim().starts_with('^')) else {
        return false;
    };
    let ["", error, stack @ .., version] = &lines[marker + 1..] else {
        return false;
    };
    // The frames of Node.js itself have no file name.
    let frames = Vec::from_iter(stack.iter().filter(|line| line.contains("js:")));
    version.starts_with("Node.js v")
        && JAVASCRIPT_BUGS.iter().any(|bug| error.starts_with(bug))
        && !frames.is_empty()
        && frames
            .iter()
            .all(|frame| frame.contains("/node_modules/kafkajs/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PANIC: &str = "\
12:00:01.000000 producer/broker/1 starting up
panic: sync: negative WaitGroup counter

goroutine 52 [running]:
sync.(*WaitGroup).Add(0x0?, 0x0?)
\t/usr/local/go/src/sync/waitgroup.go:64 +0xd8
github.com/IBM/sarama.(*asyncProducer).returnError(0xc0001, 0xc0002, {0x8, 0xc})
\t/go/pkg/mod/github.com/!i!b!m/sarama@v1.45.0/async_producer.go:1270 +0x1d
created by github.com/IBM/sarama.newAsyncProducer in goroutine 1
\t/go/pkg/mod/github.com/!i!b!m/sarama@v1.45.0/async_producer.go:150 +0x2c
";
    const EXCEPTION: &str = "\
/cache/node_modules/kafkajs/src/utils/mapValues.js:4
  entries(obj).reduce(
  ^

TypeError: Cannot convert undefined or null to object
    at entries (<anonymous>)
    at module.exports [as _onTimeout] (/cache/node_modules/kafkajs/src/utils/mapValues.js:4:3)
    at listOnTimeout (node:internal/timers:581:17)

Node.js v20.20.2
";

    #[test]
    fn a_panic_is_the_librarys_only_in_its_own_goroutine_without_a_callback() {
        assert!(is_library_crash(Some(2), PANIC));
        assert!(!is_library_crash(None, PANIC));
        for (from, to) in [
            ("sync.(*WaitGroup).Add", "main.(*adapter).send.func1"),
            ("created by github.com/IBM/sarama.", "created by main."),
            ("panic: sync", "fatal error: runtime"),
        ] {
            assert!(!is_library_crash(Some(2), &PANIC.replace(from, to)), "{to}");
        }
    }

    #[test]
    fn an_exception_is_the_librarys_only_if_it_is_a_bug_without_other_frames() {
        assert!(is_library_crash(Some(1), EXCEPTION));
        for (from, to) in [
            ("<anonymous>", "/cache/adapter.js:105:9"),
            ("TypeError", "KafkaJSConnectionError"),
            ("Node.js v20.20.2", "the adapter gives up"),
        ] {
            let stderr = EXCEPTION.replace(from, to);
            assert!(!is_library_crash(Some(1), &stderr), "{to}");
        }
    }
}
