//! Turns the tables that define faults, scenarios, systems and bugs into entries.

use plimsoll_audit::incident_names;
use plimsoll_broker::core::bugs::{Bug, BugInfo};
use plimsoll_console::text::{and_list, join, sentence};
use plimsoll_nemesis::faults::{FaultGroup, FaultKind, OperationKind};
use plimsoll_nemesis::registry;
use plimsoll_spec::options::Key;
use plimsoll_spec::scenario::{BUILT_IN, INCIDENTS, MIRROR_INCIDENTS, Scenario};
use plimsoll_systems::SystemProperties;
use plimsoll_systems::client_library::Library;
use serde_json::json;
use strum::VariantNames;

use super::{Entry, Group, Kind};
use crate::walkthrough;

pub(super) fn groups(kind: Kind) -> anyhow::Result<Vec<Group>> {
    match kind {
        Kind::Faults => Ok(faults()),
        Kind::Incidents => incidents(),
        Kind::Scenarios => scenarios(),
        Kind::Systems => systems(),
        Kind::Bugs => Ok(bugs()),
        Kind::TrackRecord => track_record(),
    }
}

fn faults() -> Vec<Group> {
    let kinds = FaultKind::built_in().chain(registry::registered());
    let operations = OperationKind::ROWS.iter().copied();
    vec![
        Group {
            id: "fault",
            heading: "Faults",
            usage: "plimsoll test --faults NAME,...",
            entries: kinds.map(fault).collect(),
        },
        Group {
            id: "fault-group",
            heading: "Groups of faults",
            usage: "plimsoll test --faults NAME,...",
            entries: FaultGroup::ALL.map(fault_group).into(),
        },
        Group {
            id: "operation",
            heading: "Maintenance operations",
            usage: "{ operation = \"NAME\" } as a step of a scenario file",
            entries: operations.map(FaultKind::Operation).map(fault).collect(),
        },
    ]
}

fn fault(kind: FaultKind) -> Entry {
    if kind.is_custom() {
        return Entry::new(kind.name(), "A fault of this program.");
    }
    Entry::new(kind.name(), kind.spec().summary.trim())
}

fn fault_group(group: FaultGroup) -> Entry {
    let names = Vec::from_iter(group.kinds().into_iter().map(FaultKind::name));
    Entry::new(group.name(), &and_list(&names))
}

fn incidents() -> anyhow::Result<Vec<Group>> {
    let (of_clusters, of_applications): (Vec<_>, Vec<_>) = titles(INCIDENTS)?
        .into_iter()
        .partition(|entry| incident_names().any(|name| name == entry.name));
    Ok(vec![
        Group {
            id: "cluster",
            heading: "Incidents of a cluster",
            usage: "plimsoll audit --incident NAME, or plimsoll scenario NAME",
            entries: of_clusters,
        },
        Group {
            id: "application",
            heading: "Incidents of an application",
            usage: "plimsoll audit --app COMMAND --incident NAME",
            entries: of_applications,
        },
        Group {
            id: "mirror",
            heading: "Incidents of a mirror between two clusters",
            usage: "plimsoll audit FILE.yml --incident NAME",
            entries: titles(MIRROR_INCIDENTS)?,
        },
    ])
}

fn titles(table: &[(&str, &str)]) -> anyhow::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for (name, file) in table {
        let title = Scenario::parse(name, file)?.title;
        entries.push(Entry::new(name, &sentence(&title)));
    }
    Ok(entries)
}

fn scenarios() -> anyhow::Result<Vec<Group>> {
    let mut entries = Vec::new();
    for (name, file) in BUILT_IN.iter() {
        entries.push(scenario(&Scenario::parse(name, file)?));
    }
    let walkthroughs =
        walkthrough::titles().map(|(name, title)| Entry::new(name, &sentence(title)));
    Ok(vec![
        Group {
            id: "scenario",
            heading: "Scenarios",
            usage: "plimsoll scenario NAME, with any option of plimsoll test",
            entries,
        },
        Group {
            id: "walkthrough",
            heading: "Walkthroughs, which print the replicas of the built-in broker after each step",
            usage: "plimsoll scenario NAME",
            entries: walkthroughs.collect(),
        },
    ])
}

fn scenario(scenario: &Scenario) -> Entry {
    let limitation = limitation(scenario);
    let is_simulated = scenario.options.contains(Key::Simulate);
    let note = match &limitation {
        Some(limitation) => limitation.as_str(),
        None if is_simulated => "It is simulated by default.",
        None => "",
    };
    let description = join([sentence(&scenario.title).as_str(), note], " ");
    Entry {
        details: json!({ "can_be_simulated": limitation.is_none() }),
        ..Entry::new(&scenario.name, &description)
    }
}

/// Returns a sentence about what keeps `scenario` from running in the simulator, if anything does.
fn limitation(scenario: &Scenario) -> Option<String> {
    if let Some(system) = scenario.options.get(Key::System) {
        return Some(format!("It runs on {}.", system.text()));
    }
    let kinds = scenario.fault_kinds();
    if kinds.contains(&FaultKind::Recreate) {
        return Some("It requires a compose cluster.".to_owned());
    }
    let needs_proxy = kinds.into_iter().any(FaultKind::affects_requests);
    needs_proxy.then(|| "It cannot be simulated.".to_owned())
}

fn systems() -> anyhow::Result<Vec<Group>> {
    let bundled = SystemProperties::listed().map(|system| Entry::new(system.name, system.summary));
    let own = [
        Entry::new(
            "DIRECTORY, FILE.yml",
            "Your own cluster, from a Docker Compose project. It requires Docker.",
        ),
        Entry::new(
            "FILE.toml",
            "Any other broker. The file describes how to start it.",
        ),
    ];
    let mut clients = vec![Entry::new(
        "raw",
        "The built-in client, which sends one request per operation. It is the default.",
    )];
    for name in Library::VARIANTS {
        clients.push(Entry::new(name, name.parse::<Library>()?.summary()));
    }
    clients.push(Entry::new(
        "exec:COMMAND",
        "Your own program, which speaks the protocol in docs/reference/clients.md.",
    ));
    Ok(vec![
        Group {
            id: "system",
            heading: "Systems",
            usage: "plimsoll test --system NAME",
            entries: bundled.chain(own).collect(),
        },
        Group {
            id: "client",
            heading: "Clients",
            usage: "plimsoll test --client NAME, or --client NAME:VERSION for a library",
            entries: clients,
        },
    ])
}

fn bugs() -> Vec<Group> {
    vec![Group {
        id: "bug",
        heading: "Known bugs, which the built-in broker can imitate",
        usage: "plimsoll soak --simulate --bug NAME",
        entries: Bug::ALL.map(|known| bug(&known.info())).into(),
    }]
}

fn bug(bug: &BugInfo) -> Entry {
    let command = match (bug.search(), bug.test_options) {
        (Some(options), _) => Some(format!(
            "plimsoll soak --simulate {options} --stop-on-violation --seed {}",
            bug.seed
        )),
        (None, Some(options)) => Some(format!("plimsoll test --bug {} {options}", bug.name)),
        (None, None) => None,
    };
    let sentences = [
        Some(sentence(bug.description)),
        Some(format!("Source: {}.", bug.source)),
        Some(format!("Anomalies: {}.", bug.anomalies.join(", "))),
        bug.undetected_reason
            .map(|reason| format!("No run finds it: {reason}.")),
    ];
    Entry {
        command,
        details: json!(bug),
        ..Entry::new(bug.name, &join(sentences.into_iter().flatten(), " "))
    }
}

fn track_record() -> anyhow::Result<Vec<Group>> {
    let bugs = plimsoll_track_record::bugs()?;
    Ok(vec![Group {
        id: "track-record",
        heading: "Bugs in real brokers and client libraries",
        usage: "the files in bugs/NAME, in plimsoll's repository",
        entries: bugs.iter().map(real_bug).collect(),
    }])
}

fn real_bug(bug: &plimsoll_track_record::Bug) -> Entry {
    let description = format!("{} {}: {}", bug.software, bug.versions, bug.summary);
    Entry {
        command: bug.command.as_ref().map(|command| command.line()),
        details: json!({
            "origin": bug.origin,
            "reports": bug.reports,
            "reproducer": bug.reproducer,
            "recognized_as": bug.is_recognizable().then(|| bug.name()),
        }),
        ..Entry::new(bug.id, &description.replace('`', ""))
    }
}
