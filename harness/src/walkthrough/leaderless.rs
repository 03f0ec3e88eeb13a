//! Leaderless replication with N replicas, write quorum W and read quorum R.

use super::Script;
use super::script::Expect;

pub fn overlap() -> anyhow::Result<()> {
    for (mode, expected, text) in [
        (
            "quorum:W=2,R=2",
            "2",
            "Writes and reads each use two of three replicas, so their quorums always overlap.",
        ),
        (
            "quorum:W=1,R=1",
            "1",
            "Writes and reads each use one replica, so a read can miss the latest write.",
        ),
    ] {
        let mut script = Script::start(mode)?;
        script.explain(text);
        let [n1, _, n3] = script.nodes();
        script.write(n1, "1", Expect::Success)?;
        script.wait(100);
        script.isolate(n3);
        script.write(n1, "2", Expect::Success)?;
        script.heal();
        script.isolate(n1);
        script.explain(
            "The node that missed the write is back, and the node that coordinated it is isolated.",
        );
        script.read(n3, Expect::Values(&[expected]))?;
    }
    Ok(())
}

pub fn siblings() -> anyhow::Result<()> {
    let mut script = Script::start("quorum:W=1,R=1")?;
    let [n1, n2, _] = script.nodes();
    script.write(n1, "1", Expect::Success)?;
    script.wait(100);
    script.isolate(n2);
    script.write(n1, "2", Expect::Success)?;
    script.write(n2, "3", Expect::Success)?;
    script.heal();
    script.wait(2_000);
    script.explain("The writes were concurrent, so both values are kept as siblings.");
    script.read(n1, Expect::Values(&["2", "3"]))?;
    script.write_with_context(n1, "4", Expect::Success)?;
    script.wait(500);
    script.explain("A write with the causal context of that read replaces both siblings.");
    script.verify_replicas(&["4"])
}

pub fn skew() -> anyhow::Result<()> {
    let mut script = Script::start("quorum:W=1,R=1,last-write-wins")?;
    let [n1, n2, _] = script.nodes();
    script.set_clock_ahead(n2, 60_000);
    script.isolate(n2);
    script.write(n2, "1", Expect::Success)?;
    script.wait(1_000);
    script.write(n1, "2", Expect::Success)?;
    script.heal();
    script.wait(2_000);
    script.explain(
        "2 was written one second after 1 and was acknowledged. It is lost because 1 has the \
         higher timestamp.",
    );
    script.verify_replicas(&["1"])
}
