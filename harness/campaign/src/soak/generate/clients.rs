//! The mechanisms by which requests, group members and their dependencies fail.

use plimsoll_nemesis::faults::Api;
use plimsoll_workloads::PipelineKind;

use super::episode::Builder;

/// Returns the requests that change state in the run's workload. Repeats are weights.
fn writes(b: &Builder<'_>) -> &'static [&'static str] {
    match b.stage.options.workload.pipeline() {
        None => &["Produce"],
        Some(PipelineKind::Group) => &[
            "OffsetCommit",
            "OffsetCommit",
            "OffsetCommit",
            "Heartbeat",
            "SyncGroup",
        ],
        Some(PipelineKind::App) => &["Produce", "Produce", "OffsetCommit"],
        Some(PipelineKind::Txn) => &[
            "Produce",
            "Produce",
            "Produce",
            "EndTxn",
            "EndTxn",
            "EndTxn",
            "TxnOffsetCommit",
            "AddOffsetsToTxn",
        ],
    }
}

/// Injects a request fault. The step ends with the first request that it hits.
fn intercept(b: &mut Builder<'_>, action: &str, api: &str, fields: &str) {
    b.need(action);
    b.step(format!(
        "inject = \"{action}\", api = \"{api}\"{fields}, timeout = \"6s\", optional = true"
    ));
}

/// Returns a time by which a send that keeps failing has expired, and others after it.
fn expiry(b: &Builder<'_>) -> String {
    let timeout_ms = b.stage.options.client_config.delivery_timeout_ms();
    format!("{}ms", timeout_ms.min(30_000) + 3000)
}

fn has_requests(b: &Builder<'_>) -> bool {
    b.stage.has_request_faults && !b.experience.is_refused("drop-response")
}

/// Requests are applied, or not, and the client cannot tell which.
pub fn lost_response(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    let api = b.choose(writes(b));
    let errors = api.parse().map_or(&[][..], Api::errors_after_applying);
    let actions = [
        "drop-response",
        "reset-connection",
        "error-response",
        "error-response",
    ];
    let action = b.choose(&actions[..if errors.is_empty() { 2 } else { 4 }]);
    let mut fields = String::new();
    if action == "error-response" {
        // The first error is the one that a slow replica causes.
        let error = errors[b.pick(&[0, 0, 1, 2]) % errors.len()];
        fields += &format!(", error = \"{error}\"");
    }
    if action != "reset-connection" && b.choose(&["slow", "slow", "prompt"]) == "slow" {
        fields += &format!(", delay = \"{}\"", b.pick(&["1200ms", "1200ms", "2s"]));
    }
    let lasts = match b.choose(&["sometimes", "always"]) {
        "sometimes" => {
            fields += ", chance = \"20%\"";
            "5s".to_owned()
        }
        _ => expiry(b),
    };
    intercept(b, action, api, &format!("{fields}, count = \"all\""));
    if b.replicas().len() > 1 && b.chance(0.3) {
        b.fail("A");
    }
    b.sleep(&lasts);
}

/// A request reaches the broker after the client has moved on.
pub fn late_request(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("late");
    let api = b.choose(writes(b));
    let fields = match b.choose(&["after its retry", "in the next round", "in the next round"]) {
        "after its retry" => "chance = \"30%\"".to_owned(),
        _ => format!("release-after = {:?}", round(b, api)),
    };
    intercept(
        b,
        "hold-request",
        api,
        &format!(", {fields}, count = \"all\""),
    );
    b.sleep("8s");
}

/// Returns the request that ends a unit of work that includes `api`, and the one that begins the next.
fn round(b: &Builder<'_>, api: &'static str) -> [&'static str; 2] {
    match b.stage.options.workload.pipeline() {
        Some(PipelineKind::Txn) => ["EndTxn", "Produce"],
        _ => [api, api],
    }
}

/// A write and its retries are lost until the client gives up. Then the first attempt arrives.
pub fn abandoned_request(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("abandoned");
    let [end, begin] = round(b, "Produce");
    let release = match b.choose(&["after its round", "after its round", "in the next round"]) {
        "after its round" => vec![end],
        _ => vec![end, begin],
    };
    intercept(
        b,
        "hold-request",
        begin,
        &format!(", release-after = {release:?}, delay = \"1s\""),
    );
    intercept(
        b,
        "reset-connection",
        begin,
        ", count = \"all\", name = \"retries\"",
    );
    b.sleep(&expiry(b));
    b.step("heal = \"retries\"");
    b.sleep("5s");
}

/// Members leave and rejoin by themselves, with nothing to excuse a redelivery.
pub fn calm(b: &mut Builder<'_>) {
    b.label("calm");
    b.sleep("25s");
}

fn backlog(b: &mut Builder<'_>) {
    if b.stage.options.is_app() {
        b.step("wait = \"processing\", optional = true");
        b.step("feed = \"backlog\"");
        let delay = b.pick(&["50ms", "200ms", "600ms"]);
        b.sleep(delay);
    }
}

/// A member fails or joins, and something else fails during the rebalance.
pub fn member_fails(b: &mut Builder<'_>) {
    if !b.stage.options.workload.is_pipeline() {
        return super::nodes::failovers(b);
    }
    b.label("member");
    backlog(b);
    match b.choose(&["kill", "kill", "shutdown", "pause", "rescale"]) {
        "rescale" => b.step("inject = \"rescale\", optional = true"),
        kind => _ = b.inject(kind, "app"),
    }
    b.step("wait = \"rebalancing\", timeout = \"9s\", optional = true");
    match b.choose(&["", "", "and coordinator", "and another member"]) {
        "and coordinator" => _ = b.fail("coordinator"),
        "and another member" => _ = b.inject("shutdown", "app"),
        _ => {}
    }
    b.sleep("3s");
    b.restore();
}

/// An application's writes stall or are rejected, and it may then crash.
pub fn stalled_output(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("output");
    match b.choose(&["stalled", "rejected"]) {
        "rejected" => intercept(b, "reject-request", "Produce", ""),
        _ => intercept(b, "reset-connection", "Produce", ", count = \"all\""),
    }
    b.step("wait = \"commit-interval\"");
    if b.chance(0.7) {
        b.inject("kill", "app");
    }
}

/// A service that the application uses fails, and an instance may fail meanwhile.
pub fn dependency_fails(b: &mut Builder<'_>) {
    let kind = b.pick(&["dependency-refuses", "dependency-hangs", "dependency-drops"]);
    if !b.stage.has_dependencies || b.experience.is_refused(kind) {
        return member_fails(b);
    }
    b.label(kind);
    b.need(kind);
    backlog(b);
    b.step(format!("inject = \"{kind}\", optional = true"));
    b.sleep("8s");
    if b.chance(0.3) {
        b.inject("kill", "app");
    }
}
