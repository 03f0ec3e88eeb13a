//! A third-party file system exerciser, and the server's memory under heavy writing.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::process::Command;

use plimsoll_disk::DiskConfig;
use procfs_core::FromRead;
use procfs_core::process::Status;

use crate::{Mounted, children, isolated, public_temp_dir, run};

const FSX_CONFIG: &str = "[weights]
close_open = 1
read = 10
write = 10
mapread = 10
mapwrite = 10
invalidate = 1
truncate = 3
fsync = 1
fdatasync = 1
posix_fallocate = 1
punch_hole = 1
sendfile = 1
posix_fadvise = 1
copy_file_range = 1
";

#[test]
#[ignore = "requires /dev/fuse and fsx"]
fn nightly_fsx_passes() {
    isolated(|| {
        let (mounted, scratch) = (Mounted::new(), public_temp_dir());
        fs::write(scratch.path().join("fsx.toml"), FSX_CONFIG).unwrap();
        for seed in ["1", "2", "3"] {
            let mut fsx = Command::new("fsx");
            fsx.args(["-f", "fsx.toml", "-P", ".", "-N", "10000", "-S", seed]);
            eprint!("{}", run(fsx.arg(mounted.path(seed)).current_dir(&scratch)));
        }
    });
}

#[test]
#[ignore = "requires /dev/fuse and 4 GB of disk space"]
fn nightly_memory_is_bounded_while_5_gib_are_written() {
    isolated(|| {
        let mounted = Mounted::new();
        let block = vec![7; 1 << 20];
        let log = File::create(mounted.path("log")).unwrap();
        for mib in (0..2048).chain(0..2048) {
            log.write_all_at(&block, mib << 20).unwrap();
        }
        for file in 0..65_536 {
            fs::write(mounted.path(&file.to_string()), &block[..16 << 10]).unwrap();
        }
        let loss = mounted.lose_power();
        let status = Status::from_file(format!("/proc/{}/status", children(1)[0])).unwrap();
        let peak_kib = status.vmhwm.unwrap();
        eprintln!("peak RSS: {peak_kib} KiB, {loss:?}");
        let limit = DiskConfig::default().memory_limit_bytes;
        assert!(peak_kib * 1024 < limit && loss.bytes_lost <= limit);
    });
}
