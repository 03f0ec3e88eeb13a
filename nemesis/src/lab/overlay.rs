//! Routes the traffic between existing network namespaces, such as those of containers, through the
//! user-space switch. Partitions and packet faults then need neither iptables nor netem.
//!
//! Each member gets one end of a veth pair and a host route to every peer through it. The other ends
//! stay in the caller's namespace. When that namespace goes away, even after SIGKILL, the kernel
//! removes the devices and their routes, so a fault cannot outlive its injector.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use super::namespace;
use super::netlink::{Device, Rtnl};
use super::netns::Netns;
use super::network::port_device;
use crate::switch::{Port, Switch, SwitchControl, mac_for};

const DEVICE: &str = "plimsoll0";
/// A container's own devices keep the index they had on the host, so ours is far above those.
const DEVICE_INDEX: u32 = 0x4000_0000;
const FIRST_PORT_INDEX: u32 = 1000;

/// The location of a running node. Both fields can change when a container restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attachment {
    /// A process in the node's network namespace, or 0 if the node has yet to start.
    pub pid: i32,
    /// The node's address on each of its networks, by network name.
    pub addresses: BTreeMap<String, Ipv4Addr>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Route {
    source: Ipv4Addr,
    /// The overlay address of the destination.
    peer: Ipv4Addr,
}

struct Member {
    /// The namespace. Its overlay address identifies the member to the switch across restarts.
    netns: Netns,
    rtnl: Rtnl,
    addresses: BTreeMap<String, Ipv4Addr>,
    /// Installed routes by destination.
    routes: BTreeMap<Ipv4Addr, Route>,
}

/// Namespaces whose mutual traffic passes through a switch until this value is dropped.
pub struct Overlay {
    members: Vec<Member>,
    switch: Switch,
}

impl Overlay {
    /// Connects the named nodes. The caller must be in a dedicated network namespace.
    ///
    /// # Errors
    /// Fails without `CAP_SYS_ADMIN`, `CAP_NET_ADMIN` and `CAP_NET_RAW`, with more than 254 nodes,
    /// or if a node already belongs to an overlay.
    pub fn build(nodes: &[(String, Attachment)]) -> io::Result<Overlay> {
        if nodes.len() > 254 {
            return Err(io::Error::other("an overlay has at most 254 nodes"));
        }
        let mut own = Rtnl::open()?;
        let (mut members, mut ports) = (Vec::new(), Vec::new());
        for ((name, attachment), number) in nodes.iter().zip(1..=254) {
            let addr = Ipv4Addr::new(169, 254, 77, number);
            let index = FIRST_PORT_INDEX + u32::from(number);
            let mut member = Member::enter(name, addr, attachment)?;
            let far = Device {
                name: DEVICE,
                index: DEVICE_INDEX,
                mac: mac_for(addr),
                netns: Some(member.netns.fd()),
            };
            own.add_veth(&port_device(&format!("port{number}"), index), &far)?;
            own.set_up_without_arp(index)?;
            member.configure_device()?;
            members.push(member);
            ports.push(Port { index, addr });
        }
        let switch = Switch::start(&ports)?;
        let mut overlay = Overlay { members, switch };
        overlay.update_routes()?;
        Ok(overlay)
    }

    /// Follows a restarted node into its new namespace. Active faults continue to apply to it.
    ///
    /// # Errors
    /// If the node is unknown or its process has exited.
    pub fn reattach(&mut self, name: &str, attachment: &Attachment) -> io::Result<()> {
        for member in &mut self.members {
            // The node may have been given the address of another node that is down.
            let is_taken = |addr: &Ipv4Addr| attachment.addresses.values().any(|a| a == addr);
            member.addresses.retain(|_, addr| !is_taken(addr));
        }
        let member = self.members.iter_mut().find(|m| m.netns.name() == name);
        let member = member.ok_or_else(|| io::Error::other(format!("unknown node {name}")))?;
        let moved = Member::enter(name, member.netns.addr(), attachment)?;
        if moved.netns.is_same(&member.netns) {
            member.addresses = moved.addresses;
        } else {
            member.rtnl.move_link(DEVICE_INDEX, moved.netns.fd())?;
            *member = moved;
            member.configure_device()?;
        }
        self.update_routes()
    }

    /// Checks that each member routes packets for its peers through the switch.
    ///
    /// # Errors
    /// Names a destination that bypasses the switch.
    pub(crate) fn verify_routes(&mut self) -> io::Result<()> {
        for member in &mut self.members {
            for destination in member.routes.keys() {
                // A stopped container has no route at all.
                let device = member.rtnl.output_device(*destination)?;
                if device.is_some_and(|index| index != DEVICE_INDEX) {
                    let name = member.netns.name();
                    let bypass = format!("packets from {name} to {destination} bypass the switch");
                    return Err(io::Error::other(bypass));
                }
            }
        }
        Ok(())
    }

    /// Returns each member's namespace, in the order given to [`Overlay::build`].
    pub(crate) fn namespaces(&self) -> impl Iterator<Item = &Netns> {
        self.members.iter().map(|member| &member.netns)
    }

    /// Returns a handle to the switch, which identifies members by their overlay addresses.
    pub fn switch(&self) -> SwitchControl {
        self.switch.control()
    }

    fn update_routes(&mut self) -> io::Result<()> {
        let routes = |member: &Member| {
            let peers = self.members.iter();
            let peers = peers.filter(|peer| peer.netns.addr() != member.netns.addr());
            peers.flat_map(|peer| member.routes_to(peer)).collect()
        };
        let wanted: Vec<_> = self.members.iter().map(routes).collect();
        let mut members = self.members.iter_mut().zip(wanted);
        members.try_for_each(|(member, routes)| member.install(routes))
    }
}

impl Drop for Overlay {
    fn drop(&mut self) {
        for member in &mut self.members {
            // On failure the kernel still removes the device with our namespace, a little later.
            let _ = member.rtnl.delete_link(DEVICE_INDEX);
        }
    }
}

impl Member {
    fn enter(name: &str, addr: Ipv4Addr, attachment: &Attachment) -> io::Result<Member> {
        let netns = match attachment.pid {
            // An empty namespace holds the device until the node is reattached.
            0 => Netns::new(name, addr, namespace::create(1)?.remove(0).netns),
            pid => Netns::from_process(name, addr, pid).map_err(io::Error::other)?,
        };
        Ok(Member {
            rtnl: netns.within(Rtnl::open).map_err(io::Error::other)?,
            netns,
            addresses: attachment.addresses.clone(),
            routes: BTreeMap::new(),
        })
    }

    fn configure_device(&mut self) -> io::Result<()> {
        self.rtnl.add_address(DEVICE_INDEX, self.netns.addr(), 24)?;
        self.rtnl.set_up(DEVICE_INDEX)
    }

    /// Returns one route for each network that both members are on.
    fn routes_to(&self, other: &Member) -> Vec<(Ipv4Addr, Route)> {
        let peer = other.netns.addr();
        let route =
            |(network, &source)| Some((*other.addresses.get(network)?, Route { source, peer }));
        self.addresses.iter().filter_map(route).collect()
    }

    fn install(&mut self, wanted: BTreeMap<Ipv4Addr, Route>) -> io::Result<()> {
        // A stopped container has lost its addresses, and with them these routes. If a running one
        // ever lacks a route, `verify_routes` reports it.
        let unless_stopped = |result: io::Result<()>| match result {
            Err(e) if matches!(e.raw_os_error(), Some(libc::ESRCH | libc::EINVAL)) => Ok(()),
            other => other,
        };
        for stale in self.routes.keys().filter(|to| !wanted.contains_key(to)) {
            unless_stopped(self.rtnl.delete_host_route(DEVICE_INDEX, *stale))?;
        }
        for (to, route) in &wanted {
            // ARP would remember the previous owner of a reassigned address.
            self.rtnl
                .set_neighbor(DEVICE_INDEX, *to, mac_for(route.peer))?;
            unless_stopped(self.rtnl.set_host_route(DEVICE_INDEX, *to, route.source))?;
        }
        self.routes = wanted;
        Ok(())
    }
}
