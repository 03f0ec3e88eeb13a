//! The TOML form of a fault in an `inject` step.

use plimsoll_engine::duration::parse_duration;
use plimsoll_nemesis::faults::{
    CustomFault, ErrorCode, Fault, FaultKind, FileClass, GrudgeShape, Impairment, ImpairmentFault,
    Kill, KillMode, Partition, Plane, TargetRole, TargetSelector, Trigger, TriggerEvent,
};
use serde::Deserialize;

use super::error::StepError;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct RawFault {
    kind: FaultKind,
    target: Option<String>,
    /// A partition number, or a name such as `log-0`.
    partition: Option<toml::Value>,
    how: Option<KillMode>,
    /// The class of the file that a bit flip or a truncation damages.
    file: Option<FileClass>,
    shape: Option<GrudgeShape>,
    plane: Option<Plane>,
    /// The strength of a packet fault, such as `100ms/20ms` or `5%`.
    strength: Option<String>,
    /// The event that triggers the fault in a simulated run.
    when: Option<TriggerEvent>,
    /// The delay after that event.
    after: Option<toml::Value>,
    /// Seeds the choices that the target and the shape leave open.
    salt: Option<toml::Value>,
    // The remaining fields apply only to request faults.
    pub api: Option<toml::Value>,
    pub committed: Option<bool>,
    pub count: Option<toml::Value>,
    pub chance: Option<String>,
    pub error: Option<ErrorCode>,
    pub partitions: Option<Vec<u16>>,
    pub topic: Option<String>,
    pub new_topic: Option<bool>,
    pub release_after: Option<toml::Value>,
    pub delay: Option<toml::Value>,
    pub timeout: Option<toml::Value>,
    pub background: Option<bool>,
}

/// Parses a duration into milliseconds.
pub(super) fn time(value: &toml::Value) -> Result<u64, StepError> {
    let text = scalar_text("at", value.clone())?;
    Ok(parse_duration(&text)?.ms)
}

/// Parses a salt. It may be a string, because TOML integers are less than 2^63.
fn salt(value: toml::Value) -> Result<u64, StepError> {
    let text = scalar_text("salt", value)?;
    text.parse().map_err(|_| {
        StepError::wrong_value("salt", format!("a non-negative integer, found {text}"))
    })
}

pub(super) fn partition(value: toml::Value) -> Result<String, StepError> {
    match value {
        toml::Value::String(name) => Ok(name),
        toml::Value::Integer(number) => Ok(number.to_string()),
        other => Err(StepError::wrong_value(
            "partition",
            format!("a number or a name, found {}", other.type_str()),
        )),
    }
}

/// Parses a role. Any other name refers to a node.
pub(super) fn target(name: &str) -> TargetRole {
    if let Some(rack) = name.strip_prefix("rack:") {
        return TargetRole::NamedRack(rack.to_owned());
    }
    if let Some(number) = name.strip_prefix("follower-")
        && let Ok(nth @ 1..) = number.parse()
    {
        return TargetRole::Follower(nth);
    }
    match name {
        "random" => TargetRole::Random,
        "leader" => TargetRole::Leader,
        "controller" => TargetRole::Controller,
        "followers" => TargetRole::Followers,
        "all" => TargetRole::All,
        "broker" => TargetRole::Broker,
        "coordinator" => TargetRole::Coordinator,
        "app" => TargetRole::App,
        "rack" => TargetRole::Rack,
        TargetRole::TIER => TargetRole::Tier,
        _ => TargetRole::Node(name.to_owned()),
    }
}

fn selector(raw: &RawFault) -> Result<TargetSelector, StepError> {
    let after_ms = raw.after.as_ref().map(time).transpose()?;
    if after_ms.is_some() && raw.when.is_none() {
        return Err(StepError::invalid(
            "`after` requires a trigger event in `when`",
        ));
    }
    Ok(TargetSelector {
        role: raw.target.as_deref().map_or(TargetRole::Random, target),
        // A fixed default makes a scenario choose the same partition in every run.
        salt: raw.salt.clone().map_or(Ok(0), salt)?,
        partition: raw.partition.clone().map(partition).transpose()?,
        trigger: raw.when.map(|event| Trigger {
            event,
            after_ms: after_ms.unwrap_or(0),
        }),
    })
}

/// Validates a fault.
pub(super) fn fault(raw: RawFault) -> Result<Fault, StepError> {
    let mut selector = selector(&raw)?;
    let kind = raw.kind;
    if kind == FaultKind::Rescale {
        if raw.target.is_some() && selector.role != TargetRole::App {
            return Err(StepError::invalid(
                "a rescale fault adds a new instance; remove `target`",
            ));
        }
        selector.role = TargetRole::App;
    }
    let is_network_fault = kind == FaultKind::Partition || kind.is_impairment();
    if raw.how.is_some() && kind != FaultKind::Kill {
        return Err(StepError::MisplacedKey {
            key: "how",
            kinds: "kill",
        });
    }
    if raw.file.is_some() && !kind.damages_file() {
        return Err(StepError::MisplacedKey {
            key: "file",
            kinds: "bit-flip and truncate",
        });
    }
    if (raw.shape.is_some() || raw.plane.is_some()) && !is_network_fault {
        return Err(StepError::invalid(
            "`shape` and `plane` apply only to network faults",
        ));
    }
    if raw.strength.is_some() && !kind.is_impairment() {
        return Err(StepError::invalid(format!(
            "`strength` does not apply to {} faults",
            kind.name()
        )));
    }
    if !kind.affects_requests()
        && let Some(key) = raw.request_field()
    {
        return Err(StepError::MisplacedKey {
            key,
            kinds: "request",
        });
    }
    let plane = raw.plane.unwrap_or_default();
    Ok(match kind {
        FaultKind::Kill => Fault::Kill(Kill {
            selector,
            mode: raw.how.unwrap_or_default(),
        }),
        FaultKind::Partition => {
            let shape = raw.shape.ok_or_else(|| {
                StepError::invalid(
                    "a network partition needs a `shape`, such as \"isolate-one\" or \"halves\"",
                )
            })?;
            Fault::Partition(Partition {
                shape,
                selector,
                plane,
            })
        }
        FaultKind::Request(action) => Fault::Request(raw.request_fault(action, selector)?.into()),
        kind if kind.damages_file() => Fault::Custom(CustomFault {
            kind,
            selector,
            file: raw.file,
        }),
        kind if !kind.is_impairment() => {
            Fault::on_nodes(kind, selector).ok_or(StepError::missing_key("this fault", "shape"))?
        }
        _ => {
            let strength = raw
                .strength
                .as_deref()
                .ok_or(StepError::missing_key("a packet fault", "strength"))?;
            Fault::Impair(ImpairmentFault {
                shape: raw.shape.unwrap_or(GrudgeShape::IsolateOne),
                selector,
                plane,
                impairment: Impairment::parse(kind, strength).map_err(StepError::Invalid)?,
            })
        }
    })
}

/// Converts the number or string of the key `key` to text.
fn scalar_text(key: &str, value: toml::Value) -> Result<String, StepError> {
    match value {
        toml::Value::String(text) => Ok(text),
        toml::Value::Integer(number) => Ok(number.to_string()),
        toml::Value::Float(number) => Ok(number.to_string()),
        other => Err(StepError::wrong_value(
            key,
            format!("a string or a number, found {}", other.type_str()),
        )),
    }
}
