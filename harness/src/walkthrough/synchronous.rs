//! Synchronous replication to all replicas, or to the in-sync replicas.

use super::Script;
use super::script::Expect;

pub fn blocked_writes() -> anyhow::Result<()> {
    let mut script = Script::start("primary-sync")?;
    let [primary, backup, _] = script.nodes();
    script.write(primary, "1", Expect::Success)?;
    script.wait(500);
    script.explain("Every replica has the write, so any of them can take over without data loss.");
    script.isolate(backup);
    script.write(primary, "2", Expect::Error)?;
    script.explain("The outcome is indeterminate: the write of 2 may still take effect.");
    script.wait(3_000);
    script.explain(
        "The primary no longer counts the isolated backup as in sync, which means up to date. The \
         two replicas that are in sync have the 2, so it takes effect without an acknowledgment.",
    );
    script.write(primary, "3", Expect::Error)?;
    script.explain("No write is acknowledged while a replica is unreachable. Reads still work.");
    script.heal();
    script.wait(3_000);
    script.write(primary, "4", Expect::Success)?;
    script.wait(500);
    script.verify_replicas(&["4"])
}

pub fn isr_shrink() -> anyhow::Result<()> {
    let mut script = Script::start_with("isr", &[("min.insync.replicas", "2")])?;
    let [leader, follower, other] = script.nodes();
    script.write(leader, "1", Expect::Success)?;
    script.wait(500);
    script.isolate(follower);
    script.explain(
        "The follower stays in the ISR until it has lagged for replica.lag.time.max.ms. Until \
         then, writes wait for it.",
    );
    script.write(leader, "2", Expect::Error)?;
    script.explain("The outcome is indeterminate: the write of 2 may still take effect.");
    script.wait(3_000);
    script.explain(
        "The follower has left the ISR. The other two replicas satisfy min.insync.replicas=2.",
    );
    script.write(leader, "3", Expect::Success)?;
    script.read(other, Expect::Values(&["3"]))?;
    script.heal();
    script.wait(3_000);
    script.verify_replicas(&["3"])
}
