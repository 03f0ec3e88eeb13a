//! SQLite and PostgreSQL keep every acknowledged commit if they sync, and lose some if they do not.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use plimsoll_disk::DiskConfig;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use tempfile::TempDir;

use crate::{Mounted, NOBODY, children, isolated, list, public_temp_dir, run};

/// Prints the number of rows, and then the ID of each row that it commits.
const SQLITE_WRITER: &str = "
import itertools, sqlite3, sys
db = sqlite3.connect('db', isolation_level=None)
db.executescript(sys.argv[1] + '; pragma wal_autocheckpoint = 20')
db.execute('create table if not exists t (id integer primary key, data blob unique)')
assert db.execute('pragma integrity_check').fetchall() == [('ok',)]
rows, last = db.execute('select count(*), coalesce(max(id), 0) from t').fetchone()
assert rows == last
print(rows)
for id in itertools.count(rows + 1):
    db.execute('insert into t values (?, randomblob(700))', (id,))
    print(id)
";

/// Cuts the power under a writer `cuts` times, and returns the first cut that lost a commit.
///
/// `start` returns the writer and a function that kills the database.
fn first_lossy_cut<K: FnOnce(&mut Child)>(
    mounted: &Mounted,
    cuts: u32,
    start: impl Fn() -> (Child, K),
) -> Option<u32> {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let (mut acknowledged, mut bytes_lost) = (0, 0);
    for cut in 0..=cuts {
        let (mut writer, kill_database) = start();
        let lines = BufReader::new(writer.stdout.take().expect("it is piped")).lines();
        let mut ids = lines.map_while(|line| line.ok()?.parse::<u64>().ok());
        let intact = ids.next().is_some_and(|rows| rows >= acknowledged);
        let last = ids.nth(rng.random_range(0..60));
        sleep(Duration::from_micros(rng.random_range(0..3000)));
        mounted.disk.cut_power().expect("the power can be cut");
        kill_database(&mut writer);
        writer.wait().expect("the writer is our child");
        if !intact {
            assert!(cut > 0, "the database did not start");
            return Some(cut);
        }
        acknowledged = ids.last().or(last).expect("the writer made progress");
        bytes_lost += mounted
            .disk
            .restore_power()
            .expect("the power returns")
            .bytes_lost;
    }
    eprintln!("{cuts} cuts, {acknowledged} commits, {bytes_lost} unsynced bytes discarded");
    None
}

fn config(torn_writes: bool) -> DiskConfig {
    DiskConfig {
        torn_writes,
        ..DiskConfig::default()
    }
}

fn sqlite(pragmas: &str, torn_writes: bool, cuts: u32) -> Option<u32> {
    let mounted = Mounted::over(public_temp_dir(), &config(torn_writes));
    first_lossy_cut(&mounted, cuts, || {
        let writer = mounted
            .python(SQLITE_WRITER)
            .arg(pragmas)
            .stdout(Stdio::piped())
            .spawn();
        (
            writer.expect("python3 is installed"),
            |writer: &mut Child| writer.kill().expect("it is our child"),
        )
    })
}

fn check_sqlite(cuts: u32) {
    // With a rollback journal, only EXTRA syncs the directory after the unlink that commits.
    for pragmas in [
        "pragma journal_mode = wal; pragma synchronous = full",
        "pragma synchronous = extra",
    ] {
        for torn_writes in [false, true] {
            assert_eq!(sqlite(pragmas, torn_writes, cuts), None, "{pragmas}");
        }
    }
    assert_eq!(sqlite("pragma synchronous = off", false, cuts), Some(1));
}

#[test]
#[ignore = "requires /dev/fuse and python3"]
fn sqlite_survives_5_power_cuts_only_if_it_syncs() {
    isolated(|| check_sqlite(5));
}

struct Postgres {
    bin: PathBuf,
    /// Holds the socket and the writer's script, outside the mount.
    scratch: TempDir,
}

impl Postgres {
    fn new() -> Self {
        let versions = Path::new("/usr/lib/postgresql");
        let bin = versions
            .join(list(versions).iter().max().expect("it is installed"))
            .join("bin");
        let scratch = public_temp_dir();
        let insert = "insert into t select coalesce(max(id), 0) + 1, repeat('x', 700) from t returning id \\gset\n\\echo :id\n";
        let script = (insert.repeat(40) + "checkpoint;\n").repeat(500);
        let script = format!(
            "create table if not exists t (id int primary key, data text);\nselect count(*) from t;\n{script}"
        );
        fs::write(scratch.path().join("script"), script).expect("the directory is writable");
        Self { bin, scratch }
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.bin.join(program));
        command
            .uid(NOBODY)
            .gid(NOBODY)
            .current_dir(&self.scratch)
            .env_clear();
        command
            .env("PGHOST", self.scratch.path())
            .env("PGDATABASE", "postgres");
        command
    }

    fn start(&self, data: &Path, fsync: &str) -> Child {
        let mut postgres = self.command("postgres");
        postgres
            .arg("-D")
            .arg(data)
            .arg("-k")
            .arg(self.scratch.path());
        postgres.args([
            "--listen_addresses=",
            "--dynamic_shared_memory_type=sysv",
            "--shared_buffers=4MB",
        ]);
        let postgres = postgres
            .arg(format!("--fsync={fsync}"))
            .stderr(Stdio::null())
            .spawn();
        let deadline = Instant::now() + Duration::from_secs(60);
        while !self
            .command("pg_isready")
            .arg("-q")
            .status()
            .is_ok_and(|status| status.success())
        {
            assert!(Instant::now() < deadline, "PostgreSQL did not recover");
            sleep(Duration::from_millis(100));
        }
        postgres.expect("PostgreSQL is installed")
    }

    fn first_lossy_cut(&self, mounted: &Mounted, fsync: &str) -> Option<u32> {
        first_lossy_cut(mounted, 100, || {
            let postmaster = self.start(&mounted.path("data"), fsync);
            let mut psql = self.command("psql");
            psql.args(["-XqAt", "-v", "ON_ERROR_STOP=1", "-f", "script"]);
            let writer = psql.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
            (writer.expect("psql is installed"), |_: &mut Child| {
                kill_with_children(postmaster)
            })
        })
    }
}

/// The test is PID 1, so it inherits the children and can wait for them.
fn kill_with_children(parent: Child) {
    let pid = Pid::from_raw(parent.id() as i32);
    kill(pid, Signal::SIGSTOP).expect("it is our child");
    waitpid(pid, Some(WaitPidFlag::WUNTRACED)).expect("it is our child");
    let pids: Vec<_> = [pid]
        .into_iter()
        .chain(children(parent.id()).into_iter().map(Pid::from_raw))
        .collect();
    for &pid in pids.iter().rev() {
        kill(pid, Signal::SIGKILL).expect("it has not been reaped");
    }
    for pid in pids {
        waitpid(pid, None).expect("it is our child");
    }
}

#[test]
#[ignore = "requires /dev/fuse, root and PostgreSQL"]
fn nightly_postgres_survives_100_power_cuts_only_if_it_syncs() {
    isolated(|| {
        let postgres = Postgres::new();
        let mounted = Mounted::over(public_temp_dir(), &config(true));
        run(postgres
            .command("initdb")
            .arg("--data-checksums")
            .arg(mounted.path("data")));
        mounted.lose_power();
        assert_eq!(postgres.first_lossy_cut(&mounted, "on"), None);
        drop(mounted.disk);
        let mounted = Mounted::over(mounted.dir, &config(false));
        assert_eq!(postgres.first_lossy_cut(&mounted, "off"), Some(1));
    });
}
