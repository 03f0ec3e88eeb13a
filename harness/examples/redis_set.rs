//! Tests whether a Redis primary with two replicas keeps acknowledged writes.
//!
//! Clients add unique numbers to a set while nodes are killed, paused and partitioned. A final read
//! must contain every acknowledged number. Requires `redis-server`.
//!
//! ```text
//! cargo run --example redis_set                       # passes
//! cargo run --example redis_set -- --faults power     # passes
//! APPENDONLY=no cargo run --example redis_set -- --faults kill --fault-target all
//! ```

use std::process::{Command, ExitCode};
use std::time::Duration;

use plimsoll::{
    Client, ClientError, DataDir, GeneratedWorkload, Layout, Model, NodeRole, NodeSpec, Ports,
    Request, System, Test, Value,
};
use redis::AsyncCommands;
use redis::aio::MultiplexedConnection;

const PORT: u16 = 6379;
const DATA: &str = "data";
const KEY: &str = "numbers";

/// The first node is the primary. There is no failover.
struct Redis {
    append_only: String,
}

impl System for Redis {
    fn describe(&self) -> String {
        format!("Redis (appendonly {})", self.append_only)
    }

    fn ports(&self) -> Ports {
        Ports::new(PORT)
    }

    fn prepare(&self, node: &NodeSpec, _: &Layout) -> anyhow::Result<()> {
        Ok(std::fs::create_dir_all(node.dir.join(DATA))?)
    }

    fn data_dir(&self, node: &NodeSpec) -> Option<DataDir> {
        Some(DataDir {
            path: node.dir.join(DATA),
            ..DataDir::default()
        })
    }

    fn command(&self, node: &NodeSpec, cluster: &Layout) -> anyhow::Result<Command> {
        let mut command = Command::new("redis-server");
        command
            .current_dir(node.dir.join(DATA))
            .args(["--bind", &node.addr.to_string(), "--protected-mode", "no"])
            .args(["--appendonly", &self.append_only, "--appendfsync", "always"]);
        let primary = &cluster.nodes[0];
        if node.name != primary.name {
            command.args(["--replicaof", &primary.addr.to_string(), &PORT.to_string()]);
        }
        Ok(command)
    }
}

struct RedisClient;

impl Client for RedisClient {
    type Request = Request;
    type Response = Value;
    type Connection = MultiplexedConnection;

    async fn connect(&self, node: &NodeSpec) -> anyhow::Result<Self::Connection> {
        let client = redis::Client::open((node.addr.to_string(), PORT))?;
        Ok(client.get_multiplexed_async_connection().await?)
    }

    async fn invoke(
        &self,
        connection: &mut Self::Connection,
        request: Request,
        _timeout: Duration,
    ) -> Result<Value, ClientError> {
        if request.f == "read" {
            let members: Vec<u64> = connection.smembers(KEY).await?;
            return Ok(members.into());
        }
        match connection.sadd(KEY, request.value.to_string()).await {
            Ok(()) => Ok(Value::Null),
            // Redis returns these errors before it runs the command.
            Err(error) if matches!(error.code(), Some("READONLY" | "LOADING")) => {
                Err(ClientError::Failed(error.to_string()))
            }
            // After any other error, the write may or may not have happened.
            Err(error) => Err(error.into()),
        }
    }

    async fn role(&self, connection: &mut Self::Connection) -> Result<NodeRole, ClientError> {
        let info: String = redis::cmd("INFO")
            .arg("replication")
            .query_async(connection)
            .await?;
        Ok(if info.contains("role:master") {
            NodeRole::Leader(0)
        } else {
            NodeRole::Follower(0)
        })
    }
}

fn redis_test(append_only: &str) -> Test {
    let workload = GeneratedWorkload::new(|generator| Request::write("add", generator.unique()))
        .finally([Request::read("read")])
        .leader_only()
        .model(Model::Set);
    Test::new("redis-set")
        .system(Redis {
            append_only: append_only.to_owned(),
        })
        .workload(workload, RedisClient)
        .option("rate", 100)
}

fn main() -> ExitCode {
    redis_test(std::env::var("APPENDONLY").as_deref().unwrap_or("yes")).main()
}

#[test]
#[ignore = "requires redis-server"]
fn writes_survive_a_crash_only_with_the_append_only_file() -> anyhow::Result<()> {
    let out = tempfile::tempdir()?;
    let crash_all_nodes = |test: Test| {
        test.option("faults", "kill")
            .option("fault-target", "all")
            .option("fault-interval", "2s")
            .option("time-limit", "8s")
            .option("seed", 1)
            .option("out", out.path().display())
            .run()
    };
    crash_all_nodes(redis_test("yes"))?.assert_valid();
    let result = crash_all_nodes(redis_test("no"))?;
    assert_eq!(result.summary.valid, Some(plimsoll::Validity::Invalid));
    assert!(result.summary.totals.lost_acked > Some(0));
    Ok(())
}
