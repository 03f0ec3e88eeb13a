//! Measures both fabrics with five nodes: setup time, round-trip latency, throughput, and the time
//! to block all links.
//!
//! `cargo run --release -p plimsoll-nemesis -F benchmarks --example lab_speed`

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use plimsoll_nemesis::faults::{GrudgeShape, Plane, PlanePorts};
use plimsoll_nemesis::inject::{LinkMap, Nftables, PartitionBackend};
use plimsoll_nemesis::lab::{self, Fabric, Lab, LabPlan, Netns};

type Failure = Box<dyn std::error::Error>;

const PORT: u16 = 9092;
const ROUND_TRIPS: usize = 2000;
const TRANSFER_BYTES: usize = 400 << 20;

fn main() -> Result<(), Failure> {
    for fabric in [Fabric::Bridge, Fabric::Switch] {
        let work = || i32::from(measure().inspect_err(|error| eprintln!("{error}")).is_err());
        if lab::enter(&[fabric.name().into()], work)? != 0 {
            return Err(format!("measuring the {fabric} failed").into());
        }
    }
    Ok(())
}

fn measure() -> Result<(), Failure> {
    let fabric = match std::env::args().nth(1).as_deref() {
        Some("bridge") => Fabric::Bridge,
        _ => Fabric::Switch,
    };
    let names: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
    let start = Instant::now();
    let lab = Lab::build(&LabPlan::with_clients(names.clone()), fabric)?;
    let up = start.elapsed();
    let (n1, n2) = (lab.netns("n1")?, lab.netns("n2")?);
    let addr = SocketAddr::from((n2.addr(), PORT));
    let listener = n2.within(move || TcpListener::bind(addr))?;
    let server = std::thread::spawn(move || serve(&listener));
    let mut trips = round_trips(n1, addr)?;
    trips.sort_unstable();
    let rate = transfer(n1, addr)?;
    let partition = block_all(&lab, &names)?;
    println!(
        "{fabric}: up in {up:.1?}; round trip {:.1?} (p99 {:.1?}); {rate:.0} Mbit/s; all links blocked in {partition:.1?}",
        trips[ROUND_TRIPS / 2],
        trips[ROUND_TRIPS * 99 / 100],
    );
    drop(server);
    Ok(())
}

/// Echoes single bytes, then receives and acknowledges a bulk transfer.
fn serve(listener: &TcpListener) -> std::io::Result<()> {
    let (mut stream, _) = listener.accept()?;
    stream.set_nodelay(true)?;
    let mut byte = [0];
    for _ in 0..ROUND_TRIPS {
        stream.read_exact(&mut byte)?;
        stream.write_all(&byte)?;
    }
    let (mut stream, _) = listener.accept()?;
    let mut buffer = vec![0; 1 << 18];
    let mut left = TRANSFER_BYTES;
    while left > 0 {
        left -= stream.read(&mut buffer)?.min(left);
    }
    stream.write_all(&byte)
}

fn connect(from: &Netns, to: SocketAddr) -> Result<TcpStream, Failure> {
    let stream = from.within(move || TcpStream::connect_timeout(&to, Duration::from_secs(5)))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn round_trips(from: &Netns, to: SocketAddr) -> Result<Vec<Duration>, Failure> {
    let mut stream = connect(from, to)?;
    let mut byte = [1];
    let mut trips = Vec::with_capacity(ROUND_TRIPS);
    for _ in 0..ROUND_TRIPS {
        let start = Instant::now();
        stream.write_all(&byte)?;
        stream.read_exact(&mut byte)?;
        trips.push(start.elapsed());
    }
    Ok(trips)
}

/// Returns the throughput in Mbit/s, measured until the receiver's acknowledgment.
fn transfer(from: &Netns, to: SocketAddr) -> Result<f64, Failure> {
    let mut stream = connect(from, to)?;
    let chunk = vec![7; 1 << 18];
    let start = Instant::now();
    for _ in 0..TRANSFER_BYTES / chunk.len() {
        stream.write_all(&chunk)?;
    }
    stream.read_exact(&mut [0])?;
    let bits = f64::from(u32::try_from(TRANSFER_BYTES)?) * 8.0;
    Ok(bits / start.elapsed().as_secs_f64() / 1e6)
}

/// Returns the time needed to block all 20 directed links on every plane.
fn block_all(lab: &Lab, names: &[String]) -> Result<Duration, Failure> {
    let mut backend: Box<dyn PartitionBackend> = match lab.switch() {
        Some(switch) => Box::new(switch),
        None => Box::new(Nftables::create()?),
    };
    let ports = PlanePorts {
        client: vec![PORT],
        replication: vec![9093],
        controller: vec![9094],
    };
    let grudge = GrudgeShape::IsolateEach.grudge(names, names.len());
    let links = LinkMap::new(lab.namespaces(), ports).links(&grudge, Plane::All);
    let start = Instant::now();
    backend.apply(&links)?;
    Ok(start.elapsed())
}
