//! Asynchronous replication: the primary acknowledges without waiting for its backups.

use super::Script;
use super::script::Expect;

pub fn lost_write() -> anyhow::Result<()> {
    let mut script = Script::start("primary-async")?;
    let [primary, backup, _] = script.nodes();
    script.write(primary, "1", Expect::Success)?;
    script.wait(500);
    script.isolate(primary);
    script.explain("The primary acknowledges a write that its backups never receive.");
    script.write(primary, "2", Expect::Success)?;
    script.wait(3_000);
    script.explain(
        "A controller watches the nodes, and has promoted a backup. A primary may act only for a \
         limited time, its lease, after it last reached the controller. So the old one now rejects \
         writes.",
    );
    script.write(primary, "3", Expect::Error)?;
    script.read(backup, Expect::Values(&["1"]))?;
    script.heal();
    script.wait(3_000);
    script.explain("The old primary is now a backup. The acknowledged write of 2 is lost.");
    script.verify_replicas(&["1"])
}

pub fn read_splitting() -> anyhow::Result<()> {
    let mut script = Script::start("primary-async")?;
    let [primary, backup, _] = script.nodes();
    script.write(primary, "1", Expect::Success)?;
    script.wait(500);
    script.isolate(backup);
    script.write(primary, "2", Expect::Success)?;
    script.explain("A backup serves reads locally. They are fast and available, but can be stale.");
    script.read_local(backup, Expect::Values(&["1"]))?;
    script.read(primary, Expect::Values(&["2"]))?;
    script.heal();
    script.wait(3_000);
    script.read_local(backup, Expect::Values(&["2"]))
}
