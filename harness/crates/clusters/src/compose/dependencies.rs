//! Finds the services that the application's service uses.

use std::collections::{BTreeMap, BTreeSet};

use super::discovery::Topology;
use super::inspect::inspect;

/// Returns each running service that is not a node and has one of the `named` host names, with the
/// main processes of its containers. A service that the application never calls, such as a dashboard,
/// would leave its incidents untested.
pub(crate) fn find_dependencies(
    named: &BTreeSet<String>,
    containers: &[String],
    topology: &Topology,
) -> anyhow::Result<Vec<(String, Vec<i32>)>> {
    let mut services: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for container in inspect(containers)? {
        let is_dependency = container.label("ignore") != Some("true")
            && topology
                .all_nodes()
                .all(|(_, member)| member.container.name != container.name)
            && named
                .iter()
                .any(|name| name == container.service() || container.is_host(name));
        if is_dependency && let Some(pid) = container.pid {
            services
                .entry(container.service().to_owned())
                .or_default()
                .push(pid);
        }
    }
    Ok(services.into_iter().collect())
}
