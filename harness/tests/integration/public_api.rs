//! The public API against a small server: this test binary, started again as each node.

use std::any::Any;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use plimsoll::session::Phase;
use plimsoll::{
    Anomaly, AnyVerdict, AsyncWorkload, CheckError, Checker, Client, ClientError, Effect,
    FaultResult, FaultSpec, Finding, GeneratedWorkload, History, Layout, LocalFuture, Model, Node,
    NodeFault, NodeSpec, PerNode, Ports, Request, System, TargetNode, TaskContext, Test, Timeline,
    Validity, Value,
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PORT: u16 = 7000;
const LISTEN_VARIABLE: &str = "FILE_SET_LISTEN";

/// A set of numbers in a file that all nodes share.
struct FileSet;

fn serve(addr: &str) {
    for stream in TcpListener::bind(addr).unwrap().incoming().flatten() {
        std::thread::spawn(move || {
            for line in BufReader::new(&stream).lines().map_while(Result::ok) {
                let mut file = std::fs::File::options()
                    .create(true)
                    .append(true)
                    .open("../set")
                    .unwrap();
                let response = if line == "null" {
                    format!(
                        "[{}]\n",
                        std::fs::read_to_string("../set")
                            .unwrap()
                            .trim_end_matches(',')
                    )
                } else {
                    file.write_all(format!("{line},").as_bytes()).unwrap();
                    "null\n".to_owned()
                };
                let _ = (&stream).write_all(response.as_bytes());
            }
        });
    }
}

impl System for FileSet {
    fn describe(&self) -> String {
        "file set".to_owned()
    }

    fn ports(&self) -> Ports {
        Ports::new(PORT)
    }

    fn command(&self, node: &NodeSpec, _: &Layout) -> anyhow::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(std::env::args().skip(1))
            .env(LISTEN_VARIABLE, node.socket(PORT).to_string())
            .current_dir(&node.dir);
        Ok(command)
    }
}

/// A [`FileSet`] with a start limit, and a script that runs on each node after the start.
struct Administered(Duration, &'static str);

impl System for Administered {
    fn describe(&self) -> String {
        FileSet.describe()
    }

    fn ports(&self) -> Ports {
        FileSet.ports()
    }

    fn command(&self, node: &NodeSpec, cluster: &Layout) -> anyhow::Result<Command> {
        FileSet.command(node, cluster)
    }

    fn start_limit(&self) -> Duration {
        self.0
    }

    fn after_start(&self, nodes: &[Node]) -> anyhow::Result<Box<dyn Any>> {
        for node in nodes {
            node.run_until_success(|| {
                let mut command = Command::new("sh");
                command.args(["-c", self.1]).current_dir(&node.spec().dir);
                command
            })?;
        }
        Ok(Box::new(()))
    }
}

/// Aborts the run if it is dropped where a library could not spawn a task.
struct NeedsRuntime;

impl Drop for NeedsRuntime {
    fn drop(&mut self) {
        if tokio::runtime::Handle::try_current().is_err() {
            eprintln!("a connection was dropped outside the runtime");
            std::process::abort();
        }
    }
}

impl Client for FileSet {
    type Request = Request;
    type Response = Value;
    type Connection = (tokio::io::BufReader<TcpStream>, NeedsRuntime);

    async fn connect(&self, node: &NodeSpec) -> anyhow::Result<Self::Connection> {
        let stream = TcpStream::connect((node.name.as_str(), PORT)).await?;
        Ok((tokio::io::BufReader::new(stream), NeedsRuntime))
    }

    async fn invoke(
        &self,
        (stream, _): &mut Self::Connection,
        request: Request,
        _: Duration,
    ) -> Result<Value, ClientError> {
        match request.f {
            "panic" => panic!("a bug in the client"),
            "block" => std::thread::sleep(Duration::MAX),
            "hang" => return std::future::pending().await,
            "source" => return Ok(stream.get_ref().local_addr()?.ip().to_string().into()),
            _ => {}
        }
        stream
            .write_all(format!("{}\n", request.value).as_bytes())
            .await?;
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        Ok(serde_json::from_str(&line)?)
    }
}

/// A client whose `connect` returns the error of this function.
struct Unconnectable(fn() -> anyhow::Error);

impl Client for Unconnectable {
    type Request = Request;
    type Response = Value;
    type Connection = ();

    async fn connect(&self, _: &NodeSpec) -> anyhow::Result<()> {
        Err(self.0())
    }

    async fn invoke(&self, _: &mut (), _: Request, _: Duration) -> Result<Value, ClientError> {
        unreachable!("there is no connection")
    }
}

/// Moves the data away, or does nothing if the flag is false.
struct Erase(bool);

impl NodeFault for Erase {
    const SPEC: FaultSpec = FaultSpec::new("erase", Effect::Disk);

    fn inject(&mut self, node: &mut TargetNode) -> FaultResult {
        let dir = node.dir().unwrap();
        if self.0 {
            std::fs::rename(dir.join("../set"), dir.join("erased"))?;
        }
        Ok(())
    }

    fn verify(&mut self, node: &mut TargetNode) -> FaultResult<String> {
        Ok(format!(
            "{} bytes",
            node.dir().unwrap().join("erased").metadata()?.len()
        ))
    }

    fn heal(&mut self, _: &mut TargetNode) -> FaultResult {
        Ok(())
    }
}

/// Requires that the clients connected from this many addresses.
struct SourceAddresses(usize);

impl Checker for SourceAddresses {
    fn check(&self, history: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
        let ops: Vec<_> = history.ok_operations("source").collect();
        let addrs: std::collections::BTreeSet<_> =
            ops.iter().map(|op| op.output().to_string()).collect();
        let finding = (addrs.len() != self.0).then(|| {
            Finding::new(
                Anomaly::Custom("wrong-source"),
                format!("{addrs:?}"),
                &ops[..1],
            )
        });
        Ok(AnyVerdict::from_findings("sources", ops.len(), finding))
    }
}

fn set_workload(final_read: &'static str) -> GeneratedWorkload {
    GeneratedWorkload::new(|generator| Request::write("add", generator.unique()))
        .finally([Request::read(final_read)])
        .model(Model::Set)
}

/// Returns a results directory. In a node's process, it serves instead and never returns.
fn results_dir() -> tempfile::TempDir {
    if let Ok(addr) = std::env::var(LISTEN_VARIABLE) {
        serve(&addr);
    }
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

fn test(workload: GeneratedWorkload, faults: &str, out: &Path) -> Test {
    Test::new("file-set")
        .system(FileSet)
        .workload(workload.recovery_time(Duration::ZERO), FileSet)
        .option("faults", faults)
        .option("fault-interval", "1s")
        .option("time-limit", if faults == "none" { "2s" } else { "6s" })
        .option("rate", 100)
        .option("seed", 1)
        .option("out", out.display())
}

#[test]
fn a_correct_server_is_valid_under_faults_and_gets_every_report() {
    let out = results_dir();
    let result = test(set_workload("read"), "kill,pause,partition", out.path())
        .run()
        .unwrap();
    result.assert_valid();
    for file in ["report.html", "report.md", "junit.xml", "history.jsonl.zst"] {
        assert!(result.dir.join(file).exists(), "{file}");
    }
}

#[test]
fn a_custom_fault_causes_loss_and_must_pass_verification() {
    let out = results_dir();
    let run = |works| {
        test(set_workload("read"), "erase", out.path())
            .nemesis(PerNode::new(Erase(works)))
            .run()
    };
    let result = run(true).unwrap();
    assert_eq!(result.summary.valid, Some(Validity::Invalid));
    assert!(result.summary.totals.lost_acked > Some(0));
    let error = run(false).unwrap_err().to_string();
    assert!(
        error.contains("the harness failed") && error.contains("erase"),
        "{error}"
    );
}

#[test]
fn a_custom_checker_sees_that_pinned_clients_connect_from_their_own_namespaces() {
    let out = results_dir();
    let run = |clients| {
        test(
            GeneratedWorkload::new(|_| Request::read("source")),
            "none",
            out.path(),
        )
        // One address per node, and one for the final read.
        .checker(SourceAddresses(4))
        .option("client-placement", clients)
        .run()
        .unwrap()
    };
    run("pinned").assert_valid();
    assert_eq!(run("everywhere").summary.valid, Some(Validity::Invalid));
}

#[test]
fn a_final_read_that_hangs_is_unknown() {
    let out = results_dir();
    let workload =
        GeneratedWorkload::new(|_| Request::read("source")).finally([Request::read("hang")]);
    let test = test(workload, "none", out.path())
        .checker(SourceAddresses(1))
        .option("client-placement", "everywhere");
    assert_eq!(
        test.option("settle-limit", "2s")
            .run()
            .unwrap()
            .summary
            .valid,
        Some(Validity::Unknown)
    );
}

#[track_caller]
fn assert_harness_failure(test: Test, expected: &str) {
    let error = test.run().unwrap_err().to_string();
    assert!(
        error.contains("the harness failed") && error.contains(expected),
        "{error}"
    );
}

#[test]
fn a_panic_in_the_client_is_a_harness_failure() {
    let out = results_dir();
    let test = test(set_workload("panic"), "none", out.path());
    assert_harness_failure(test, "a bug in the client");
}

#[test]
fn a_client_that_blocks_in_invoke_is_a_harness_failure() {
    let out = results_dir();
    let workload = GeneratedWorkload::new(|_| Request::read("block"));
    assert_harness_failure(test(workload, "none", out.path()), "blocked its thread");
}

#[test]
fn a_client_that_blocks_in_connect_is_a_harness_failure() {
    let out = results_dir();
    let client = Unconnectable(|| {
        loop {
            std::thread::park();
        }
    });
    let test = test(set_workload("read"), "none", out.path());
    assert_harness_failure(
        test.workload(set_workload("read"), client),
        "blocked its thread",
    );
}

#[test]
fn a_setup_timeout_reports_the_last_client_error() {
    let out = results_dir();
    let client = Unconnectable(|| anyhow::anyhow!("wrong password"));
    let test = test(set_workload("read"), "none", out.path());
    assert_harness_failure(
        test.system(Administered(Duration::from_secs(2), "true"))
            .workload(set_workload("read"), client),
        "start limit of 2 s: n1 is not serving (last client error: wrong password",
    );
}

#[test]
fn commands_after_the_start_are_retried_and_see_the_host_names() {
    let out = results_dir();
    let hosts = std::fs::read("/etc/hosts").unwrap();
    let script = "mkdir tried 2>&- && exit 1; echo $(uname -n) $HOSTNAME $(getent hosts n1)";
    let test = test(set_workload("read"), "none", out.path());
    let result = test.system(Administered(Duration::MAX, script)).run();
    let log = std::fs::read_to_string(result.unwrap().dir.join("nodes/n2/admin.log"));
    assert_eq!(log.unwrap(), "n2 n2 10.77.1.1 n1\n");
    assert_eq!(std::fs::read("/etc/hosts").unwrap(), hosts);
}

#[test]
fn a_command_that_hangs_after_the_start_fails_at_the_start_limit() {
    let out = results_dir();
    let system = Administered(Duration::from_secs(1), "sleep 86400");
    let test = test(set_workload("read"), "none", out.path());
    assert_harness_failure(test.system(system), "sh did not succeed on n1 within 1s");
}

/// Returns the client operations of a run.
pub fn client_ops(dir: &Path) -> Vec<Value> {
    let history = history(dir);
    let ops = history
        .lines()
        .map(|line| serde_json::from_str(line).unwrap());
    ops.filter(|op: &Value| op["process"].is_u64()).collect()
}

/// Returns the header of the history in `dir`.
pub fn header(dir: &Path) -> Value {
    serde_json::from_str(history(dir).lines().next().unwrap()).unwrap()
}

fn history(dir: &Path) -> String {
    let journal = std::fs::File::open(dir.join("history.jsonl.zst")).unwrap();
    String::from_utf8(zstd::decode_all(journal).unwrap()).unwrap()
}

#[test]
fn a_request_goes_to_the_node_that_it_names() {
    let out = results_dir();
    let last_node = GeneratedWorkload::new(|generator| {
        Request::write("add", generator.unique()).with_node(generator.nodes().last().unwrap())
    })
    .finally([Request::read("read").with_node("n2")])
    .model(Model::Set);
    let result = test(last_node, "none", out.path()).run().unwrap();
    result.assert_valid();
    for op in client_ops(&result.dir) {
        assert_eq!(op["node"], if op["f"] == "add" { "n3" } else { "n2" });
    }
    let unknown = GeneratedWorkload::new(|_| Request::read("read").with_node("n4"));
    assert_harness_failure(
        test(unknown, "none", out.path()),
        "unknown node \"n4\"; pass one of n1, n2, n3",
    );
}

#[test]
fn the_final_read_does_not_reuse_a_setup_connection_that_a_kill_broke() {
    let out = results_dir();
    let workload = set_workload("read").setup([Request::read("read")]);
    let test = test(workload, "kill", out.path()).option("nodes", 1);
    let result = test.option("time-limit", "3s").run().unwrap();
    assert!(history(&result.dir).contains(r#""f":"kill""#));
    let ops = client_ops(&result.dir);
    let reads = ops.iter().filter(|op| op["f"] == "read");
    assert_eq!(
        Vec::from_iter(reads.map(|op| &op["type"])),
        ["invoke", "ok"]
    );
}

#[test]
fn leader_only_without_roles_is_a_harness_failure() {
    let out = results_dir();
    let test = test(set_workload("read").leader_only(), "none", out.path());
    assert_harness_failure(test, "implement `Client::role`");
}

#[test]
fn initial_writes_are_recorded_and_reads_are_repeated_after_recovery() {
    let out = results_dir();
    let workload = GeneratedWorkload::new(|_| Request::read("read"))
        .initially([Request::write("add", 7)])
        .model(Model::Set);
    let result = test(workload, "none", out.path()).run().unwrap();
    result.assert_valid();
    let history = history(&result.dir);
    assert!(history.split_once("final-read").unwrap().1.contains("[7]"));
}

#[test]
fn repeated_elements_are_unknown_in_the_run_and_when_checked_again() {
    let out = results_dir();
    let workload = GeneratedWorkload::new(|_| Request::write("add", 1))
        .finally([Request::read("read")])
        .model(Model::Set);
    let result = test(workload, "none", out.path()).run().unwrap();
    assert!(result.summary.reason.unwrap().contains("more than once"));
    let output = Command::new(env!("CARGO_BIN_EXE_plimsoll"))
        .arg("check")
        .arg(result.dir)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
}

/// Cancels one operation, completes one and leaves one open. Its background task may fail.
struct Tasks {
    fails: bool,
    _connection: NeedsRuntime,
}

impl AsyncWorkload for Tasks {
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(SourceAddresses(1))]
    }

    fn run(self: Rc<Self>, cx: TaskContext) -> LocalFuture<'static, anyhow::Result<()>> {
        let mut background = cx.process("background");
        cx.spawn(async move {
            anyhow::ensure!(!self.fails, "the task gave up");
            let _connection = NeedsRuntime;
            let _open = background.invoke("wait", Value::Null.into());
            std::future::pending().await
        });
        Box::pin(async move {
            cx.ready();
            let mut process = cx.process("main");
            drop(process.invoke("source", Value::Null.into()));
            cx.reached(Phase::Settle).await;
            process
                .invoke("source", Value::Null.into())
                .ok(Value::from(1).into());
            Ok(())
        })
    }
}

#[test]
fn async_tasks_record_unfinished_operations_as_indeterminate() {
    let out = results_dir();
    let run = |fails| {
        test(set_workload("read"), "none", out.path())
            .async_workload(move |_| Tasks {
                fails,
                _connection: NeedsRuntime,
            })
            .run()
    };
    let result = run(false).unwrap();
    result.assert_valid();
    assert_eq!(result.summary.totals.acked, Some(1));
    assert_eq!(result.summary.totals.indeterminate, Some(2));
    let error = format!("{:#}", run(true).unwrap_err());
    assert!(error.contains("the task gave up"), "{error}");
}
