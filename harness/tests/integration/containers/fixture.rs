//! A directory with a compose file, an image of the binary under test, and assertions about Docker.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::MutexGuard;
use std::time::Duration;

use serde_json::Value;

use super::images;
use crate::binary::{PLIMSOLL, stderr};
use crate::fixtures::fixture_path;
use crate::prerequisites::{require_docker, require_programs};
use crate::sandbox::{keep_if_failed, lock_host_network};
use crate::wait::poll;

pub struct Fixture {
    /// Name of the image, and of the compose project that plays the user's existing cluster.
    pub name: String,
    directory: tempfile::TempDir,
    _host_network: MutexGuard<'static, ()>,
}

impl Fixture {
    /// Copies the compose file `file`, which is relative to `tests/real-world`.
    pub fn new(file: &str) -> Fixture {
        require_docker();
        let lock = lock_host_network();
        let name = format!("fixture{}", std::process::id());
        let variables = ["IMAGE", "PLIMSOLL_IMAGE", "UNIQUE"].map(|key| format!("{key}={name}\n"));
        let fixture = Fixture {
            name,
            directory: tempfile::tempdir().unwrap(),
            _host_network: lock,
        };
        fs::copy(real_world(file), fixture.path("compose.yml")).unwrap();
        fixture.write(".env", &(variables.concat() + "COMPOSE_PROFILES=builtin\n"));
        fixture
    }

    /// Also builds an image with the built-in broker and BusyBox.
    pub fn built_in(file: &str) -> Fixture {
        require_programs(&["busybox", "strip"]);
        let fixture = Fixture::new(file);
        fixture.write("shared/template", "21@a:9094,22@b:9094,23@c:9094");
        fixture.shell(&format!(
            r#"mkdir data root; strip -o root/plimsoll '{PLIMSOLL}'; cp "$(command -v busybox)" root
            cp -L --parents $(ldd root/* | grep -o '/lib[^ ]*' | sort -u) root
            tar -C root -c . | docker import -c 'ENTRYPOINT ["/plimsoll"]' - $NAME"#
        ));
        fixture
    }

    /// Also provides the images of Kafka and ZooKeeper that the file names.
    pub fn kafka(file: &str) -> Fixture {
        let fixture = Fixture::new(file);
        images::provide(&fs::read_to_string(fixture.path("compose.yml")).unwrap());
        fixture
    }

    /// Copies the project `name` in `tests/real-world/compose`, with its own file names.
    pub fn project(name: &str) -> Fixture {
        let fixture = Fixture::kafka(&format!("compose/{name}/compose.yaml"));
        fs::remove_file(fixture.path("compose.yml")).unwrap();
        let source = real_world("compose").join(name);
        fixture.shell(&format!("cp '{}'/* .", source.display()));
        fixture
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn write(&self, name: &str, contents: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), contents).unwrap();
    }

    /// Runs a script in the directory. It can use `$NAME`, and `compose` for the user's project.
    pub fn shell(&self, script: &str) -> String {
        let compose = r#"compose() {
            if docker compose version >/dev/null 2>&1; then c="docker compose"; else c=docker-compose; fi
            $c -p $NAME "$@"
        }"#;
        let mut command = Command::new("sh");
        command
            .args(["-ec", &format!("{compose}\n{script}")])
            .env("NAME", &self.name);
        let output = command.current_dir(&self.directory).output().unwrap();
        assert!(output.status.success(), "{script}: {}", stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Lists all containers with their states, and all networks, volumes and images.
    pub fn inventory(&self) -> String {
        self.shell(
            "(docker ps -a --format '{{.Names}} {{.State}}'; docker network ls -q; docker volume ls -q
            docker images --format '{{.Repository}}') | sort",
        )
    }

    pub fn test(&self, options: &str) -> Command {
        let mut command = Command::new(PLIMSOLL);
        command.args([
            "test",
            "--format=json",
            "--rate=100",
            "--system=compose:compose.yml",
        ]);
        command
            .args(options.split_whitespace())
            .current_dir(&self.directory)
            .env_remove("COMPOSE_PROFILES");
        command
    }

    /// Starts a run, and returns once `script` prints something.
    pub fn start_until(&self, options: &str, script: &str) -> Child {
        let mut child = self.test(options).stdout(Stdio::null()).spawn().unwrap();
        wait_until(script, || {
            assert!(child.try_wait().unwrap().is_none(), "the run ended early");
            !self.shell(script).is_empty()
        });
        child
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        keep_if_failed(&mut self.directory);
        // Containers have written to `data` as root.
        self.shell(
            r#"set +e
            if [ "$(docker ps -aq -f name=$NAME; docker ps -aq -f label=com.docker.compose.project=$NAME)" ]; then
                docker rm -f $NAME-a
                compose down -v -t 0
                [ ! -d data ] || docker run --rm -v "$PWD:/all" --entrypoint /busybox $NAME rm -rf /all/data
            fi
            docker rmi -f $NAME; true"#,
        );
        images::remove_added_names();
    }
}

pub fn real_world(name: &str) -> PathBuf {
    fixture_path("real-world").join(name)
}

/// Runs a test that must be valid, and returns its verdict.
pub fn run_valid(command: &mut Command) -> Value {
    let output = command.output().unwrap();
    let stderr = stderr(&output);
    let verdict: Value = serde_json::from_slice(&output.stdout).expect(&stderr);
    assert!(
        output.status.success() && verdict["valid"] == true,
        "{stderr}\n{verdict:#}"
    );
    assert!(verdict["acked"].as_u64().unwrap() > 0, "{verdict:#}");
    verdict
}

/// Waits for a condition that runs Docker commands, which are too expensive to poll quickly.
pub fn wait_until(description: &str, condition: impl FnMut() -> bool) {
    let (timeout, interval) = (Duration::from_secs(180), Duration::from_millis(200));
    assert!(
        poll(timeout, interval, condition),
        "timed out: {description}"
    );
}
