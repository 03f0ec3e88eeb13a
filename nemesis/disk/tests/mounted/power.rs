//! Power loss as system calls and the kernel's caches see it.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use plimsoll_disk::DiskConfig;

use crate::{Mounted, NOBODY, isolated, list, public_temp_dir, run};

#[test]
#[ignore = "requires /dev/fuse and python3"]
fn each_way_to_sync_is_durable_and_nothing_else_is() {
    isolated(|| {
        let mounted = Mounted::new();
        let mapped = "m = mmap.mmap(f, 3); m[:] = b'new'";
        for (flags, script, expected) in [
            ("0", "os.write(f, b'new')", "old"),
            ("0", "os.write(f, b'new'); os.fsync(f)", "new"),
            ("0", "os.write(f, b'new'); os.fdatasync(f)", "new"),
            ("os.O_SYNC", "os.write(f, b'new')", "new"),
            ("os.O_DSYNC", "os.write(f, b'new')", "new"),
            ("os.O_DSYNC | os.O_DIRECT", "os.write(f, b'new')", "new"),
            ("0", "os.pwritev(f, [b'new'], 0, os.RWF_DSYNC)", "new"),
            (
                "0",
                "os.write(f, b'new'); assert libc.sync_file_range(f, 0, 0, 7) == 0",
                "old",
            ),
            ("os.O_TRUNC", "os.write(f, b'new')", "old"),
            ("0", mapped, "old"),
            ("0", &format!("{mapped}; m.flush()"), "new"),
            ("0", &format!("{mapped}; os.fsync(f)"), "new"),
        ] {
            fs::write(mounted.path("file"), "old").unwrap();
            File::open(mounted.path("file"))
                .unwrap()
                .sync_all()
                .unwrap();
            let setup = "import ctypes, mmap, os; libc = ctypes.CDLL(None)";
            run(&mut mounted.python(&format!(
                "{setup}; f = os.open('file', os.O_RDWR | {flags}); {script}"
            )));
            assert_eq!(mounted.read("file").unwrap(), "new");
            mounted.lose_power();
            assert_eq!(mounted.read("file").unwrap(), expected, "{flags}: {script}");
        }
    });
}

#[test]
#[ignore = "requires /dev/fuse and python3"]
fn mapped_pages_that_a_killed_process_flushes_are_lost() {
    isolated(|| {
        let dir = public_temp_dir();
        fs::write(dir.path().join("index"), "old").unwrap();
        let config = DiskConfig {
            writeback_age: Duration::ZERO,
            ..DiskConfig::default()
        };
        let mounted = Mounted::over(dir, &config);
        fs::write(mounted.path("aged"), "data").unwrap();
        sleep(Duration::from_secs(1));
        mounted.disk.cut_power().unwrap();
        // The kernel may flush a dirty page at any time. Before the cut, that would rightly make it durable.
        let script = "import mmap, os, time
m = mmap.mmap(os.open('index', os.O_RDWR), 3); m[:] = b'new'; print(); time.sleep(60)";
        let mut node = mounted
            .python(script)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        BufReader::new(node.stdout.take().unwrap())
            .lines()
            .next()
            .unwrap()
            .unwrap();
        node.kill().unwrap();
        node.wait().unwrap();
        sleep(Duration::from_millis(300));
        assert_eq!(mounted.disk.restore_power().unwrap().bytes_lost, 3);
        assert_eq!(mounted.read("index").unwrap(), "old");
        assert_eq!(mounted.read("aged").unwrap(), "data");
    });
}

#[test]
#[ignore = "requires /dev/fuse"]
fn cached_entries_do_not_outlive_a_power_loss_or_a_wipe() {
    isolated(|| {
        let dir = public_temp_dir();
        fs::create_dir(dir.path().join("dir")).unwrap();
        fs::write(dir.path().join("dir/old"), "data").unwrap();
        let mounted = Mounted::over(dir, &DiskConfig::default());
        fs::rename(mounted.path("dir/old"), mounted.path("dir/new")).unwrap();
        fs::write(mounted.path("top"), "unsynced").unwrap();
        assert_eq!(mounted.read("dir/old"), None);
        assert_eq!(mounted.lose_power().entries_reverted, 2);
        assert_eq!((mounted.read("dir/new"), mounted.read("top")), (None, None));
        assert_eq!(mounted.read("dir/old").unwrap(), "data");
        fs::remove_dir_all(mounted.path("dir")).unwrap();
        assert!(!mounted.path("dir").exists());
        mounted.lose_power();
        assert_eq!(mounted.read("dir/old").unwrap(), "data");
        assert_eq!(mounted.disk.wipe(&[]).unwrap(), 4);
        assert!(!mounted.path("dir").exists() && list(&mounted.dir).is_empty());
    });
}

#[test]
#[ignore = "requires /dev/fuse and root"]
fn another_user_owns_its_files_and_is_subject_to_permissions_and_locks() {
    isolated(|| {
        let mounted = Mounted::new();
        fs::write(mounted.path("root"), "").unwrap();
        let script = "touch own && ! (echo > root) && flock own sh -c '! flock -n own true'";
        run(Command::new("sh")
            .args(["-c", script])
            .current_dir(&mounted.dir)
            .uid(NOBODY)
            .gid(NOBODY));
        let own = mounted.path("own").metadata().unwrap();
        assert_eq!((own.uid(), own.gid()), (NOBODY, NOBODY));
    });
}
