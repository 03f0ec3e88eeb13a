//! Describes what the nemesis did in the terms of the history.

use plimsoll_checkers::history::events::{
    FaultEvent, FaultPhase, FaultPlane, Injection, Rejection, RejectionError,
};
use plimsoll_checkers::{DataLoss, FaultAction, FaultDescription, FaultEffect};
use plimsoll_nemesis::faults::{
    self, Effect, Fault, FaultKind, FaultSpec, FileClass, GrudgeShape, OperationKind, Plane,
    RequestAction, TargetRole,
};
use plimsoll_nemesis::inject::{HealReport, VerifiedFault};
use plimsoll_nemesis::schedule::{PlannedFault, UNTIL_HEALED_MS};
use serde_json::json;

use super::active_faults::ActiveFault;
use super::messages::Command;

/// Returns the command that records that `active` has entered `phase`.
pub(super) fn record(active: &ActiveFault, phase: FaultPhase) -> Command {
    let fault = &active.planned.fault;
    let event = FaultEvent {
        id: active.planned.id,
        targets: active.targets.clone(),
        detail: detail(fault),
        phase,
    };
    Command::Record(Box::new(event.to_op(fault.name())))
}

pub(super) fn installed(
    planned: &PlannedFault,
    verified: VerifiedFault,
    was_working: bool,
) -> FaultPhase {
    let fault = &planned.fault;
    let mut described = description(fault.kind(), fault.spec());
    if fault.selector().role == TargetRole::Tier {
        described.action = Some(FaultAction::DisturbTier);
    } else if verified
        .file
        .is_some_and(|class| class != FileClass::Records)
    {
        described.action = Some(FaultAction::CorruptFile);
    }
    FaultPhase::Installed {
        description: Some(described),
        injection: Box::new(Injection {
            role: fault.selector().role.to_string(),
            strength: strength(fault),
            scope: scope(fault),
            plane: fault.plane().map(fault_plane),
            cuts: verified.cuts,
            impaired: verified.impaired,
            proof: verified.proof,
            first_api: verified.first_api,
            lasts_ms: Some(planned.lasts_ms).filter(|ms| *ms < UNTIL_HEALED_MS),
            was_working,
            bytes_lost: verified.bytes_lost,
            spared: verified.spared,
        }),
    }
}

fn fault_plane(plane: Plane) -> FaultPlane {
    match plane {
        Plane::All => FaultPlane::All,
        Plane::Replication => FaultPlane::Replication,
        Plane::Controller => FaultPlane::Controller,
        Plane::Client => FaultPlane::Client,
    }
}

/// Returns the properties of a kind of fault that checkers and reports read.
pub(super) fn description(kind: FaultKind, spec: FaultSpec) -> FaultDescription {
    FaultDescription {
        label: spec.label.to_owned(),
        past_tense: spec.past_tense.to_owned(),
        effect: match spec.effect {
            Effect::Partition => FaultEffect::Partition,
            Effect::Crash => FaultEffect::Crash,
            Effect::Shutdown => FaultEffect::Shutdown,
            Effect::Freeze => FaultEffect::Freeze,
            Effect::Impair => FaultEffect::Impair,
            Effect::Disk => FaultEffect::Disk,
            Effect::Clock => FaultEffect::Clock,
            Effect::Other => FaultEffect::Other,
        },
        data_loss: match spec.data_loss {
            faults::DataLoss::None => DataLoss::None,
            faults::DataLoss::Volatile => DataLoss::Volatile,
            faults::DataLoss::Unsynced => DataLoss::Unsynced,
            faults::DataLoss::Any => DataLoss::Any,
        },
        action: action(kind),
    }
}

/// Returns what a built-in fault does, if a checker treats that specially.
fn action(kind: FaultKind) -> Option<FaultAction> {
    Some(match kind {
        FaultKind::Rescale => FaultAction::AddInstance,
        FaultKind::BitFlip | FaultKind::Truncate => FaultAction::CorruptRecords,
        FaultKind::SlowDisk => FaultAction::DelayDisk,
        FaultKind::Request(RequestAction::DropResponse) => FaultAction::DropResponse,
        FaultKind::Request(RequestAction::DelayResponse) => FaultAction::DelayResponse,
        FaultKind::Request(RequestAction::ErrorResponse) => FaultAction::ReplaceResponse,
        FaultKind::Request(RequestAction::RejectRequest) => FaultAction::RejectRequest,
        FaultKind::Request(RequestAction::KillClient) => FaultAction::KillAtRequest,
        FaultKind::Request(_) => FaultAction::DisturbRequest,
        FaultKind::DependencyHangs => FaultAction::HangDependency,
        FaultKind::Operation(OperationKind::ForceElection) => FaultAction::ForceElection,
        FaultKind::Operation(OperationKind::Upgrade) => FaultAction::Upgrade,
        FaultKind::Operation(OperationKind::MoveReplicas) => FaultAction::MoveReplicas,
        FaultKind::Operation(OperationKind::AddController) => FaultAction::AddVoter,
        FaultKind::Operation(OperationKind::RemoveController) => FaultAction::RemoveVoter,
        FaultKind::Operation(OperationKind::ReplaceController) => FaultAction::ReplaceVoter,
        _ => return None,
    })
}

pub(super) fn healed(active: &ActiveFault, report: HealReport) -> FaultPhase {
    let rejections = report.rejections.into_iter().map(|rejection| Rejection {
        client: rejection.client,
        error: match rejection.error {
            faults::ErrorCode::FencedLeaderEpoch => RejectionError::FencedLeaderEpoch,
            faults::ErrorCode::LeaderNotAvailable => RejectionError::LeaderNotAvailable,
            other => RejectionError::Other(other.to_string()),
        },
        partitions: rejection.partitions,
    });
    FaultPhase::Healed {
        began_ns: active.heal_began_ns,
        links: report.links.iter().map(|link| json!(link)).collect(),
        requests: report.requests,
        applied_late: report.applied_late,
        rejections: rejections.collect(),
    }
}

/// Describes a fault's strength, shape and target for reports.
fn detail(fault: &Fault) -> String {
    let selector = fault.selector();
    if matches!(fault, Fault::Operation(operation) if !operation.kind.has_target()) {
        return selector.partition.clone().unwrap_or_default();
    }
    let mut parts = vec![
        strength(fault),
        scope(fault),
        format!("target: {}", selector.role),
    ];
    parts.extend(selector.trigger.map(|when| when.to_string()));
    parts.retain(|part| !part.is_empty());
    parts.join(", ")
}

fn strength(fault: &Fault) -> String {
    match fault {
        Fault::Impair(impair) => impair.impairment.to_string(),
        _ => String::new(),
    }
}

fn scope(fault: &Fault) -> String {
    match fault {
        Fault::Partition(partition) => links(partition.shape, partition.plane),
        Fault::Impair(impair) => links(impair.shape, impair.plane),
        Fault::Request(fault) if !fault.apis.is_empty() => fault.api_list(),
        _ => fault.file().map_or("", FileClass::name).to_owned(),
    }
}

fn links(shape: GrudgeShape, plane: Plane) -> String {
    let shape = json!(shape).as_str().unwrap_or("cut").to_owned();
    match plane {
        Plane::All => shape,
        plane => format!("{shape} on the {} plane", plane.name()),
    }
}
