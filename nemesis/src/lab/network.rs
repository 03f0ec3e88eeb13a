//! The lab's network: per place a namespace with a wire to the fabric, which
//! is a bridge of the kernel or a switch of our own. The runner has an address
//! on the fabric too.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::sync::Arc;

use super::fabric::Fabric;
use super::namespace;
use super::netlink::{Device, LOOPBACK, Rtnl};
use super::place::Place;
use super::plan::LabPlan;
use super::steps::{LabError, Step};
use crate::switch::{Port, Switch, SwitchControl, mac_of};

/// The runner's device on the fabric, in the lab's outer namespace.
const RUNNER_DEVICE: &str = "plimsoll0";
const RUNNER_ADDR: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);
const RUNNER_INDEX: u32 = 1000;
/// The first of the wires' ends at the fabric.
const PORT_INDEX: u32 = 1001;
/// A place's end of its wire, in its own namespace.
const PLACE_DEVICE: &str = "eth0";
const PLACE_INDEX: u32 = 1000;
const PREFIX: u8 = 16;
const PLACES_MAX: usize = 200;

/// A lab that stands: every place by name.
#[derive(Clone, Debug)]
pub struct Lab {
    places: BTreeMap<String, Place>,
    switch: Option<Arc<Switch>>,
}

impl Lab {
    /// Builds the network inside the lab's outer namespaces. Only the runner
    /// may call this: outside a lab it would act on the host, so it refuses.
    pub fn build(plan: &LabPlan, fabric: Fabric) -> Result<Lab, LabError> {
        if super::stage() != super::Stage::Runner {
            return Err(LabError::Environment(
                "the network is only ever built inside a lab".to_owned(),
            ));
        }
        let count = plan.nodes.len() + plan.places.len();
        if count > PLACES_MAX {
            return Err(LabError::Environment(format!(
                "{} nodes and {} places do not fit into one lab; ask for fewer nodes",
                plan.nodes.len(),
                plan.places.len()
            )));
        }
        let mut outer = Rtnl::open().map_err(|e| LabError::step(Step::Netlink, e))?;
        let namespaces = namespace::make(count).map_err(|e| LabError::step(Step::Netns, e))?;
        make_runner_device(&mut outer, fabric).map_err(|e| LabError::step(fabric.step(), e))?;
        let mut places = BTreeMap::new();
        let mut ports = vec![Port {
            index: PORT_INDEX,
            addr: RUNNER_ADDR,
        }];
        for (((name, addr), namespace), index) in
            plan.addressed().zip(namespaces).zip(PORT_INDEX + 1..)
        {
            let mut inner = namespace.rtnl;
            wire(
                &mut outer,
                &mut inner,
                &namespace.netns,
                fabric,
                index,
                addr,
            )
            .map_err(|e| LabError::step(Step::Veth, e))?;
            ports.push(Port { index, addr });
            places.insert(name.to_owned(), Place::new(name, addr, namespace.netns));
        }
        let switch = match fabric {
            Fabric::Bridge => None,
            Fabric::Switch => {
                Some(Switch::start(&ports).map_err(|e| LabError::step(Step::Switch, e))?)
            }
        };
        Ok(Lab {
            places,
            switch: switch.map(Arc::new),
        })
    }

    pub fn place(&self, name: &str) -> Result<&Place, LabError> {
        self.places
            .get(name)
            .ok_or_else(|| LabError::NoSuchPlace(name.to_owned()))
    }

    pub fn places(&self) -> impl Iterator<Item = &Place> {
        self.places.values()
    }

    pub fn fabric(&self) -> Fabric {
        match self.switch {
            None => Fabric::Bridge,
            Some(_) => Fabric::Switch,
        }
    }

    /// What governs the links, where the fabric is a switch.
    pub fn switch(&self) -> Option<SwitchControl> {
        self.switch.as_ref().map(|switch| switch.control())
    }
}

/// The runner sits on the bridge itself, or at one more port of the switch.
fn make_runner_device(outer: &mut Rtnl, fabric: Fabric) -> io::Result<()> {
    match fabric {
        Fabric::Bridge => outer.add_bridge(RUNNER_DEVICE, RUNNER_INDEX)?,
        Fabric::Switch => {
            let far = device(RUNNER_DEVICE, RUNNER_INDEX, mac_of(RUNNER_ADDR));
            outer.add_veth(&port_device("port0", PORT_INDEX), &far)?;
            outer.set_up_without_arp(PORT_INDEX)?;
        }
    }
    outer.add_address(RUNNER_INDEX, RUNNER_ADDR, PREFIX)?;
    outer.set_up(RUNNER_INDEX)
}

/// Joins one place to the fabric and configures its inside.
fn wire(
    outer: &mut Rtnl,
    inner: &mut Rtnl,
    netns: &std::fs::File,
    fabric: Fabric,
    index: u32,
    addr: Ipv4Addr,
) -> io::Result<()> {
    let name = format!("port{}", index - PORT_INDEX);
    let mut far = device(PLACE_DEVICE, PLACE_INDEX, mac_of(addr));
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
    inner.add_address(PLACE_INDEX, addr, PREFIX)?;
    inner.set_up(PLACE_INDEX)
}

/// An end of a wire that has an address.
fn device(name: &str, index: u32, mac: [u8; 6]) -> Device<'_> {
    Device {
        name,
        index,
        mac,
        netns: None,
    }
}

/// An end of a wire at the fabric; nothing is ever sent to its own address.
pub(super) fn port_device(name: &str, index: u32) -> Device<'_> {
    let [_, _, high, low] = index.to_be_bytes();
    Device {
        name,
        index,
        mac: [0x02, 0x01, 0, 0, high, low],
        netns: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_network_is_refused_outside_a_lab() {
        let error =
            Lab::build(&LabPlan::default(), Fabric::Switch).expect_err("this test is not in a lab");
        assert!(error.to_string().contains("only ever built inside a lab"));
    }
}
