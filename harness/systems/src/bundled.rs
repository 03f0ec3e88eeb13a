//! The system descriptions that are compiled into the binary.

macro_rules! description {
    ($name:literal) => {
        (
            $name,
            include_str!(concat!("../../../systems/", $name, ".toml")),
        )
    };
}

/// The name and TOML text of each bundled system. One entry registers a new key-value store.
pub(super) const BUILT_IN: &[(&str, &str)] = &[
    description!("builtin"),
    description!("kafka"),
    description!("kafka-zookeeper"),
    description!("nats"),
    description!("etcd"),
    description!("redis"),
    description!("zookeeper"),
    description!("cassandra"),
    description!("postgresql"),
];

/// Returns the names of the bundled key-value stores.
pub(super) fn store_names() -> impl Iterator<Item = &'static str> {
    let names = BUILT_IN.iter().map(|(name, _)| *name);
    names.filter(|name| !matches!(*name, "builtin" | "kafka" | "kafka-zookeeper" | "nats"))
}

/// The description of an existing cluster. Only the limits apply, because no node is ever started.
pub(crate) const EXISTING: &str = r#"
name = "existing cluster"
[ports]
client = 9092
[limits]
start = "60s"
settle = "90s"
[node]
command = ["false"]
"#;
