//! Builds the lab's network. A veth pair connects each namespace to the fabric, on which the runner
//! also has an address.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::sync::Arc;

use super::fabric::Fabric;
use super::host_names;
use super::namespace;
use super::netlink::{Device, LOOPBACK, Rtnl};
use super::netns::Netns;
use super::plan::LabPlan;
use super::stage::{Stage, stage};
use super::steps::{LabError, Step};
use crate::switch::{Port, Switch, SwitchControl, mac_for};

/// The runner's device on the fabric, in the lab's outer namespace.
const RUNNER_DEVICE: &str = "plimsoll0";
const RUNNER_ADDR: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);
const RUNNER_INDEX: u32 = 1000;
/// The device index of the first fabric port.
const PORT_INDEX: u32 = 1001;
/// The name of the veth device inside each namespace.
const NETNS_DEVICE: &str = "eth0";
const NETNS_DEVICE_INDEX: u32 = 1000;
const PREFIX: u8 = 16;
const MAX_NAMESPACES: usize = 200;

/// The network namespaces of a lab and the fabric that connects them.
#[derive(Clone, Debug)]
pub struct Lab {
    namespaces: BTreeMap<String, Netns>,
    switch: Option<Arc<Switch>>,
}

impl Lab {
    /// Builds the network. Call this once, in the runner.
    ///
    /// # Errors
    /// Fails outside a lab, where it would modify the host. Also fails if the plan has more than
    /// 200 namespaces or the kernel rejects a setup step.
    pub fn build(plan: &LabPlan, fabric: Fabric) -> Result<Lab, LabError> {
        if stage() != Stage::Runner {
            return Err(LabError::Environment(
                "the network can only be built inside a lab".to_owned(),
            ));
        }
        let count = plan.nodes.len() + plan.clients.len();
        if count > MAX_NAMESPACES {
            return Err(LabError::Environment(format!(
                "{} nodes and {} client namespaces exceed the limit of {MAX_NAMESPACES}; use fewer nodes",
                plan.nodes.len(),
                plan.clients.len()
            )));
        }
        // If a later step fails, the caller can still run nodes on the loopback device.
        let mut outer = Rtnl::open()
            .and_then(|mut outer| outer.set_up(LOOPBACK).map(|()| outer))
            .map_err(|e| LabError::step(Step::Netlink, e))?;
        let created = namespace::create(count).map_err(|e| LabError::step(Step::Netns, e))?;
        make_runner_device(&mut outer, fabric).map_err(|e| LabError::step(fabric.step(), e))?;
        let mut namespaces = BTreeMap::new();
        let mut ports = vec![Port {
            index: PORT_INDEX,
            addr: RUNNER_ADDR,
        }];
        for (((name, addr), namespace), index) in
            plan.addresses().zip(created).zip(PORT_INDEX + 1..)
        {
            let mut inner = namespace.rtnl;
            connect_netns(
                &mut outer,
                &mut inner,
                &namespace.netns,
                fabric,
                index,
                addr,
            )
            .map_err(|e| LabError::step(Step::Veth, e))?;
            ports.push(Port { index, addr });
            namespaces.insert(name.to_owned(), Netns::new(name, addr, namespace.netns));
        }
        let switch = match fabric {
            Fabric::Bridge => None,
            Fabric::Switch => {
                Some(Switch::start(&ports).map_err(|e| LabError::step(Step::Switch, e))?)
            }
        };
        Ok(Lab {
            namespaces,
            switch: switch.map(Arc::new),
        })
    }

    /// Makes the names of `nodes` resolve in the whole lab. Returns a handle whose commands in those
    /// namespaces also have them as their host names.
    ///
    /// # Errors
    /// Fails if `/etc/hosts` cannot be read or mounted over.
    pub fn with_host_names(&self, nodes: &[String]) -> io::Result<Lab> {
        let (mut lab, mut entries) = (self.clone(), Vec::new());
        for name in nodes {
            if let Some(netns) = lab.namespaces.get_mut(name) {
                netns.has_host_name = true;
                entries.push((name.as_str(), netns.addr()));
            }
        }
        host_names::publish(&entries).map(|()| lab)
    }

    /// Makes the processes of the whole lab look up host names at `127.0.0.1`, each in its own namespace.
    ///
    /// # Errors
    /// Fails if `/etc/resolv.conf` cannot be mounted over.
    pub fn use_local_name_servers(&self) -> io::Result<()> {
        host_names::use_local_name_server()
    }

    /// Returns the namespace of a node or a group of clients.
    ///
    /// # Errors
    /// Returns [`LabError::UnknownNetns`] if `name` was not in the plan.
    pub fn netns(&self, name: &str) -> Result<&Netns, LabError> {
        self.namespaces
            .get(name)
            .ok_or_else(|| LabError::UnknownNetns(name.to_owned()))
    }

    /// Returns all namespaces, ordered by name.
    pub fn namespaces(&self) -> impl Iterator<Item = &Netns> {
        self.namespaces.values()
    }

    /// Returns the fabric in use.
    pub fn fabric(&self) -> Fabric {
        match self.switch {
            None => Fabric::Bridge,
            Some(_) => Fabric::Switch,
        }
    }

    /// Returns a handle to the switch, or `None` if the fabric is a bridge.
    pub fn switch(&self) -> Option<SwitchControl> {
        self.switch.as_ref().map(|switch| switch.control())
    }
}

/// Gives the runner an address, on the bridge device or on an extra switch port.
fn make_runner_device(outer: &mut Rtnl, fabric: Fabric) -> io::Result<()> {
    match fabric {
        Fabric::Bridge => outer.add_bridge(RUNNER_DEVICE, RUNNER_INDEX)?,
        Fabric::Switch => {
            let far = device(RUNNER_DEVICE, RUNNER_INDEX, mac_for(RUNNER_ADDR));
            outer.add_veth(&port_device("port0", PORT_INDEX), &far)?;
            outer.set_up_without_arp(PORT_INDEX)?;
        }
    }
    outer.add_address(RUNNER_INDEX, RUNNER_ADDR, PREFIX)?;
    outer.set_up(RUNNER_INDEX)
}

/// Connects a namespace to the fabric and configures its devices.
fn connect_netns(
    outer: &mut Rtnl,
    inner: &mut Rtnl,
    netns: &std::fs::File,
    fabric: Fabric,
    index: u32,
    addr: Ipv4Addr,
) -> io::Result<()> {
    let name = format!("port{}", index - PORT_INDEX);
    let mut far = device(NETNS_DEVICE, NETNS_DEVICE_INDEX, mac_for(addr));
    far.netns = Some(netns.as_fd());
    outer.add_veth(&port_device(&name, index), &far)?;
    match fabric {
        Fabric::Bridge => {
            outer.join_bridge(index, RUNNER_INDEX)?;
            outer.set_up(index)?;
        }
        Fabric::Switch => outer.set_up_without_arp(index)?,
    }
    inner.set_up(LOOPBACK)?;
    inner.add_address(NETNS_DEVICE_INDEX, addr, PREFIX)?;
    inner.set_up(NETNS_DEVICE_INDEX)
}

/// Describes the end of a veth pair that gets an IP address.
fn device(name: &str, index: u32, mac: [u8; 6]) -> Device<'_> {
    Device {
        name,
        index,
        mac,
        netns: None,
    }
}

/// Describes the fabric's end of a veth pair. Its MAC address is never a destination.
pub(super) fn port_device(name: &str, index: u32) -> Device<'_> {
    let [_, _, high, low] = index.to_be_bytes();
    device(name, index, [0x02, 0x01, 0, 0, high, low])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn build_fails_outside_a_lab() {
        let error =
            Lab::build(&LabPlan::default(), Fabric::Switch).expect_err("this test is not in a lab");
        assert!(error.to_string().contains("only be built inside a lab"));
    }
}
