//! Runs every target on its examples and on mutations of them, without libFuzzer.

use plimsoll_fuzzing::heap::CountingAllocator;
use plimsoll_fuzzing::mutations::Mutations;
use plimsoll_fuzzing::{Runner, targets};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// Mutated inputs per target.
const INPUTS: usize = 2_000;
const SEED: u64 = 1;

/// Prints the target name and the input if the target panics.
struct InputGuard<'a>(&'static str, &'a [u8]);

impl Drop for InputGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}: {}", self.0, self.1.escape_ascii());
        }
    }
}

// Heap usage is counted per process, so this binary must have only one test.
#[test]
fn every_target_handles_its_examples_and_their_mutations() {
    for target in targets::all() {
        let runner = Runner::new(target);
        let examples = target.examples().expect("readable files");
        assert!(!examples.is_empty(), "{} has no example", target.name);
        let mutations = Mutations::new(&examples, SEED).take(INPUTS);
        for input in examples.iter().cloned().chain(mutations) {
            let _guard = InputGuard(target.name, &input);
            runner.execute(&input);
        }
    }
}
