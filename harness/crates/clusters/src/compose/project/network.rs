//! Edits a compose model so that its containers share no name, port or address with any others, and cannot
//! reach the project that they are a copy of.
//!
//! A broker often advertises an address of the Docker host with a published port. In a copy, that would
//! lead its peers and its jobs to the broker of the running project. Such an address is therefore redirected
//! to the service that published the port.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value, json};

use super::model::{
    self, add_alias, broker_setting, has_label, host_names, section, services, take,
};

/// The names under which a container reaches itself.
const OWN_HOSTS: [&str; 4] = ["", "localhost", "127.0.0.1", "0.0.0.0"];
/// Docker assigns the lowest free addresses of a subnet, so the fixed ones begin above those.
const FIRST_FIXED_HOST: u32 = 128;
const FIXED_HOSTS_MAX: usize = 120;

/// Isolates `model`. Only the services for which `keeps_ports` is true still publish any.
///
/// `free_subnet` returns the first address of an unused /24.
///
/// # Errors
/// If a service could reach a cluster that is in use.
pub(super) fn isolate(
    model: &mut Value,
    keeps_ports: impl Fn(&str) -> bool,
    free_subnet: impl FnMut() -> Result<Ipv4Addr>,
) -> Result<()> {
    leave_host_network(model)?;
    redirect_advertised_hosts(model)?;
    refuse_outside_quorums(model)?;
    for (name, service) in section(model, "services") {
        if let Some(name) = take(service, "container_name") {
            add_alias(service, &name);
        }
        if !keeps_ports(name) {
            take(service, "ports");
        }
    }
    replace_networks(model, free_subnet)
}

/// Cuts the isolated `model` off from all other networks, unless a service has the label
/// `plimsoll.internet`. A script can name a live cluster in too many ways for all of them to be
/// detected.
pub(super) fn close(model: &mut Value) {
    if services(model).any(|(_, service)| has_label(service, "internet")) {
        return;
    }
    // On some engines, the host itself can still be reached from an internal network.
    for (_, service) in section(model, "services") {
        retain_extra_hosts(service, |_, address| address != "host-gateway");
    }
    let uses_default = |service: &Value| {
        let networks = &service["networks"];
        networks.get("default").is_some() || networks.is_null() && service["network_mode"].is_null()
    };
    // Compose v1 does not list the default network in the model.
    if services(model).any(|(_, service)| uses_default(service)) {
        model["networks"]["default"]["internal"] = true.into();
    }
    for (_, network) in section(model, "networks") {
        network["internal"] = true.into();
    }
}

/// Returns whether two copies of the isolated `model` would collide, because one of its files has a fixed
/// address.
pub(super) fn has_address_in_file(model: &Value) -> bool {
    let networks = model["networks"].as_object().into_iter().flatten();
    let mut addresses = networks.map(|(network, _)| fixed_addresses(model, network));
    addresses.any(|addresses| is_in_a_file(model, &addresses))
}

/// Moves services off the host network and the default bridge. `network_mode: host` is refused if
/// there are several services, because they could no longer reach each other at `localhost`.
fn leave_host_network(model: &mut Value) -> Result<()> {
    let is_alone = services(model).count() == 1;
    for (name, service) in section(model, "services") {
        let mode = service["network_mode"].as_str().unwrap_or_default();
        // The default bridge is shared with every other container that names it.
        if mode == "bridge" || mode == "host" && is_alone {
            take(service, "network_mode");
        } else if mode == "host" || mode.starts_with("container:") {
            bail!(
                "service {name} has `network_mode: {mode}`, so in a copy it could reach a cluster that is in use; remove that line, and let the services use each other's names"
            );
        }
    }
    Ok(())
}

/// Returns every name and fixed address that leads to a service of `model`, in lowercase.
fn inside_hosts(model: &Value) -> BTreeSet<String> {
    let mut hosts = BTreeSet::from(OWN_HOSTS.map(str::to_owned));
    for (name, service) in services(model) {
        hosts.extend(host_names(name, service));
        for link in model::strings(&service["links"]) {
            hosts.extend(link.split(':').map(str::to_lowercase));
        }
    }
    hosts
}

/// An address that a broker advertises, and that does not name a service.
struct OutsideAddress {
    service: String,
    host: String,
    port: String,
    /// The port in the container to which `port` leads.
    target: String,
}

fn outside_addresses(model: &Value) -> Vec<OutsideAddress> {
    let inside = inside_hosts(model);
    let mut addresses = Vec::new();
    for (name, service) in services(model) {
        let published = model::published_ports(service);
        for list in broker_setting(model, service, "advertised.listeners") {
            for (host, port) in model::endpoints(&list) {
                // A host with `$` or braces is filled in by a script in the container.
                if inside.contains(&host.to_lowercase()) || host.contains(['$', '{', '[']) {
                    continue;
                }
                let mapping = published.iter().find(|(_, outer)| outer == port);
                addresses.push(OutsideAddress {
                    service: name.to_owned(),
                    host: host.to_owned(),
                    port: port.to_owned(),
                    target: mapping.map_or(port, |(target, _)| target).to_owned(),
                });
            }
        }
    }
    addresses
}

fn redirect_advertised_hosts(model: &mut Value) -> Result<()> {
    let addresses = outside_addresses(model);
    for address in &addresses {
        let OutsideAddress {
            service,
            host,
            port,
            target,
        } = address;
        let is_shared = addresses
            .iter()
            .any(|other| other.host == *host && other.service != *service);
        let is_name = host.parse::<Ipv4Addr>().is_err();
        // An alias also covers mounted files, and keeps the name that a certificate has.
        if is_name {
            add_alias(&mut model["services"][service], &json!(host));
            for (_, other) in section(model, "services") {
                retain_extra_hosts(other, |name, _| name != host);
            }
        }
        if !is_name || is_shared || port != target {
            let (old, new) = (format!("{host}:{port}"), format!("{service}:{target}"));
            model::replace_address(&mut model["services"], &old, &new);
        }
    }
    // An outside address that remains comes from a mounted file. It is harmless if the broker is
    // the only service, because the broker does not connect to its own address before a client has
    // reached it.
    match outside_addresses(model).first() {
        Some(OutsideAddress { service, host, .. }) if services(model).count() > 1 => bail!(
            "a file of service {service} advertises {host}, where a copy could reach a cluster that is in use; advertise the name of the service instead"
        ),
        _ => Ok(()),
    }
}

/// Keeps the entries of `extra_hosts` for whose name and address `keep` is true.
fn retain_extra_hosts(service: &mut Value, keep: impl Fn(&str, &str) -> bool) {
    match service.get_mut("extra_hosts") {
        Some(Value::Object(entries)) => {
            entries.retain(|name, address| keep(name, address.as_str().unwrap_or_default()));
        }
        Some(Value::Array(entries)) => entries.retain(|entry| {
            let pair = entry.as_str().and_then(|text| text.split_once([':', '=']));
            pair.is_none_or(|(name, address)| keep(name, address))
        }),
        _ => {}
    }
}

fn refuse_outside_quorums(model: &Value) -> Result<()> {
    let inside = inside_hosts(model);
    for (name, service) in services(model) {
        if let Some(host) = model::quorum_hosts(model, service)
            .difference(&inside)
            .next()
        {
            bail!(
                "service {name} looks for its controllers or ZooKeeper at {host}, which is not a service of this project, so a copy could join a cluster that is in use; use the name of a service"
            );
        }
    }
    Ok(())
}

/// Makes each network new and private. On a shared one, `kafka` could resolve to another cluster.
fn replace_networks(
    model: &mut Value,
    mut free_subnet: impl FnMut() -> Result<Ipv4Addr>,
) -> Result<()> {
    let networks = model["networks"].as_object().cloned().unwrap_or_default();
    let mut moves = BTreeMap::new();
    for (name, old) in networks {
        let fixed = fixed_addresses(model, &name);
        let mut new = json!({});
        if is_in_a_file(model, &fixed) {
            new["ipam"] = old["ipam"].clone();
        } else if !fixed.is_empty() {
            ensure!(
                fixed.len() <= FIXED_HOSTS_MAX,
                "network {name} has too many fixed addresses"
            );
            let subnet = free_subnet().context("choosing a subnet for the copy")?;
            new["ipam"] = json!({ "config": [{ "subnet": format!("{subnet}/24") }] });
            let hosts =
                (FIRST_FIXED_HOST..).map(|host| Ipv4Addr::from_bits(subnet.to_bits() + host));
            moves.extend(fixed.into_iter().zip(hosts));
        }
        model["networks"][&name] = new;
    }
    for (old, new) in moves {
        model::replace_address(model, &old, &new.to_string());
    }
    for (_, service) in section(model, "services") {
        for (_, network) in section(service, "networks") {
            take(network, "ipv6_address");
        }
    }
    Ok(())
}

fn fixed_addresses(model: &Value, network: &str) -> Vec<String> {
    let address = |service: &Value| {
        Some(
            service["networks"][network]["ipv4_address"]
                .as_str()?
                .to_owned(),
        )
    };
    services(model)
        .filter_map(|(_, service)| address(service))
        .collect()
}

/// A mounted file is not edited, so an address in it must stay.
fn is_in_a_file(model: &Value, addresses: &[String]) -> bool {
    let mut files = services(model).flat_map(|(_, service)| model::mounted_files(model, service));
    let is_fixed = |word: &str| addresses.iter().any(|address| address == word);
    !addresses.is_empty() && files.any(|file| model::host_words(&file.text).any(is_fixed))
}

/// Removes the networks, volumes, configs and secrets that no service uses. An external one may not exist.
pub(super) fn remove_unused_resources(model: &mut Value) {
    for kind in ["networks", "volumes", "configs", "secrets"] {
        let uses =
            services(model).map(|(_, service)| format!("{} {}", service[kind], service["build"]));
        let uses = Vec::from_iter(uses).join(" ");
        let used = BTreeSet::from_iter(model::host_words(&uses));
        let entries: Option<&mut Map<_, _>> = model.get_mut(kind).and_then(Value::as_object_mut);
        if let Some(entries) = entries {
            entries.retain(|name, _| used.contains(name.as_str()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn isolated(mut model: Value) -> Result<Value> {
        isolate(&mut model, |_| false, || Ok(Ipv4Addr::new(10, 1, 2, 0)))?;
        Ok(model)
    }

    fn broker(advertised: &str, ports: &str) -> Value {
        json!({ "environment": { "KAFKA_ADVERTISED_LISTENERS": advertised }, "ports": [ports] })
    }

    #[test]
    fn names_ports_and_subnets_are_the_copys_own() {
        let model = isolated(json!({
            "services": { "kafka": {
                "container_name": "shop-kafka", "ports": ["9092:9092"], "command": ["--listen=172.30.0.2:9092"],
                "networks": { "log": { "ipv4_address": "172.30.0.2" } },
            }},
            "networks": {
                "log": { "ipam": { "config": [{ "subnet": "172.30.0.0/16" }] } },
                "shared": { "name": "live", "external": true },
            },
        }));
        let expected = json!({
            "services": { "kafka": {
                "command": ["--listen=10.1.2.128:9092"],
                "networks": { "log": { "ipv4_address": "10.1.2.128", "aliases": ["shop-kafka"] } },
            }},
            "networks": { "log": { "ipam": { "config": [{ "subnet": "10.1.2.0/24" }] } }, "shared": {} },
        });
        assert_eq!(model.unwrap(), expected);
    }

    #[test]
    fn an_address_of_the_host_leads_to_the_copy_and_not_to_the_project() {
        let model = isolated(json!({ "services": {
            "a": broker("A://host.docker.internal:9091", "9091:9092"),
            "b": broker("A://192.168.1.5:9092", "127.0.0.1:9092:9092/tcp"),
            "job": {
                "command": "kafka-topics --bootstrap-server host.docker.internal:9091",
                "extra_hosts": ["host.docker.internal=host-gateway"],
            },
        }}));
        let services = &model.unwrap()["services"];
        for name in ["a", "b"] {
            let advertised = &services[name]["environment"]["KAFKA_ADVERTISED_LISTENERS"];
            assert_eq!(*advertised, format!("A://{name}:9092"));
        }
        let job = json!({ "command": "kafka-topics --bootstrap-server a:9092", "extra_hosts": [] });
        assert_eq!(services["job"], job);
    }

    #[test]
    fn a_name_that_one_broker_advertises_is_kept_for_its_certificate() {
        let model = json!({ "services": { "a": broker("SSL://kafka.example:9093", "9093:9093") } });
        let service = &isolated(model).unwrap()["services"]["a"];
        assert_eq!(
            service["environment"]["KAFKA_ADVERTISED_LISTENERS"],
            "SSL://kafka.example:9093"
        );
        assert_eq!(
            service["networks"]["default"]["aliases"],
            json!(["kafka.example"])
        );
    }

    #[test]
    fn a_service_that_could_reach_a_live_cluster_is_refused() {
        let with = |kafka| {
            isolated(json!({ "services": { "kafka": kafka, "zk": { "hostname": "zoo" } } }))
        };
        let connecting = |to| with(json!({ "environment": { "KAFKA_ZOOKEEPER_CONNECT": to } }));
        assert!(connecting("zk:2181,zoo:2181/kafka").is_ok());
        assert!(connecting("zk.example.com:2181").is_err());
        assert!(with(json!({ "network_mode": "host" })).is_err());
    }

    #[test]
    fn every_network_is_closed_unless_a_service_needs_the_internet() {
        let closed = |labels: Value| {
            let mut model = json!({
                "services": { "kafka": { "labels": labels }, "job": { "networks": { "admin": null } } },
                "networks": { "admin": {} },
            });
            close(&mut model);
            model["networks"].take()
        };
        let internal = json!({ "internal": true });
        let all = json!({ "admin": internal, "default": internal });
        assert_eq!(closed(json!({})), all);
        assert_eq!(
            closed(json!({ "plimsoll.internet": "true" })),
            json!({ "admin": {} })
        );
    }

    #[test]
    fn a_closed_copy_has_no_name_for_the_host() {
        let hosts = ["host.docker.internal=host-gateway", "self=127.0.0.1"];
        let mut model = json!({ "services": { "job": { "extra_hosts": hosts } } });
        close(&mut model);
        assert_eq!(model["services"]["job"]["extra_hosts"], json!([hosts[1]]));
    }

    #[test]
    fn a_broker_that_is_alone_leaves_the_network_of_the_host() {
        let model = isolated(json!({ "services": { "kafka": { "network_mode": "host" } } }));
        assert_eq!(model.unwrap()["services"]["kafka"], json!({}));
    }
}
