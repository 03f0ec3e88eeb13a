//! Fuzzes the decoders for responses from systems under test, and the proxy.

#![no_main]

use plimsoll_fuzzing::{command, heap::CountingAllocator, targets};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

libfuzzer_sys::fuzz_target!(
    init: command::init(targets::RESPONSES),
    |input: &[u8]| command::execute(input)
);
