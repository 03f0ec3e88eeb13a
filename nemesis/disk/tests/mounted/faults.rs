//! I/O errors, a full disk, a slow disk and flipped bits.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use nix::libc::{EIO, ENOSPC};
use plimsoll_disk::DiskFault::{Full, IoError, Slow};

use crate::{Mounted, isolated, list};

fn errno<T>(result: io::Result<T>) -> Option<i32> {
    result.err().and_then(|error| error.raw_os_error())
}

#[test]
#[ignore = "requires /dev/fuse"]
fn io_errors_nest_outlast_a_power_loss_and_count_only_the_application() {
    isolated(|| {
        let mounted = Mounted::new();
        let mut file = File::create(mounted.path("file")).unwrap();
        mounted.disk.inject(IoError).unwrap();
        assert_eq!(errno(file.write_all(b"x")), Some(EIO));
        assert_eq!(errno(file.sync_all()), Some(EIO));
        assert_eq!(list(&mounted.dir), ["file"]);
        drop(file);
        for fault in [IoError, Full, Slow] {
            mounted.disk.inject(fault).unwrap();
        }
        mounted.lose_power();
        assert!(
            list(&mounted.dir).is_empty(),
            "a probe made an entry durable"
        );
        assert_eq!(mounted.disk.heal(IoError).unwrap(), 2);
        assert_eq!(errno(File::create(mounted.path("new"))), Some(EIO));
        assert_eq!(mounted.disk.heal(IoError).unwrap(), 1);
        assert_eq!(mounted.disk.heal(Full).unwrap(), 0);
        fs::write(mounted.path("new"), "x").unwrap();
    });
}

#[test]
#[ignore = "requires /dev/fuse"]
fn a_full_disk_refuses_only_what_allocates() {
    isolated(|| {
        let mounted = Mounted::new();
        let file = File::create(mounted.path("file")).unwrap();
        nix::fcntl::posix_fallocate(&file, 0, 8192).unwrap();
        let sparse = File::create(mounted.path("sparse")).unwrap();
        sparse.set_len(1 << 20).unwrap();
        mounted.disk.inject(Full).unwrap();
        assert_eq!(errno(file.write_all_at(b"x", 8192)), Some(ENOSPC));
        assert_eq!(errno(sparse.write_all_at(b"x", 8192)), Some(ENOSPC));
        assert_eq!(errno(fs::create_dir(mounted.path("dir"))), Some(ENOSPC));
        file.write_all_at(b"x", 5000).unwrap();
        file.sync_all().unwrap();
        fs::remove_file(mounted.path("sparse")).unwrap();
        assert_eq!(mounted.disk.heal(Full).unwrap(), 3);
        file.write_all_at(b"x", 8192).unwrap();
    });
}

#[test]
#[ignore = "requires /dev/fuse"]
fn a_slow_disk_delays_writes_and_syncs() {
    isolated(|| {
        let mounted = Mounted::new();
        let mut file = File::create(mounted.path("file")).unwrap();
        mounted.disk.inject(Slow).unwrap();
        let start = Instant::now();
        file.write_all(b"x")
            .and_then(|()| file.sync_data())
            .unwrap();
        assert!(start.elapsed() >= Duration::from_millis(110));
        assert_eq!(mounted.disk.heal(Slow).unwrap(), 2);
    });
}

#[test]
#[ignore = "requires /dev/fuse"]
fn a_running_reader_sees_a_flipped_bit() {
    isolated(|| {
        let mounted = Mounted::new();
        assert_eq!(mounted.disk.flip_bit(&[], 1).unwrap(), None);
        fs::create_dir(mounted.path("topic")).unwrap();
        fs::write(mounted.path("topic/0.log"), [0xff; 20_000]).unwrap();
        let reader = File::open(mounted.path("topic/0.log")).unwrap();
        let mut content = [0; 20_000];
        reader.read_exact_at(&mut content, 0).unwrap();
        let flipped = mounted
            .disk
            .flip_bit(&["*.log".to_owned()], 1)
            .unwrap()
            .unwrap();
        assert_eq!(flipped.path.to_str(), Some("topic/0.log"));
        reader.read_exact_at(&mut content, 0).unwrap();
        assert_eq!(content[flipped.offset as usize], !(1 << flipped.bit));
        assert_eq!(
            content.iter().map(|byte| byte.count_zeros()).sum::<u32>(),
            1
        );
    });
}

#[test]
#[ignore = "requires /dev/fuse"]
fn a_truncation_hits_the_data_of_a_preallocated_file_and_outlasts_a_power_loss() {
    isolated(|| {
        let mounted = Mounted::new();
        let patterns = ["*.index".to_owned()];
        fs::write(mounted.path("0.log"), [1; 100]).unwrap();
        let index = File::create(mounted.path("0.index")).unwrap();
        index.set_len(10 << 20).unwrap();
        assert_eq!(mounted.disk.truncate(&patterns, 1).unwrap(), None);
        index.write_all_at(&[1; 16], 0).unwrap();
        index.sync_all().unwrap();
        drop(index);
        let cut = mounted.disk.truncate(&patterns, 1).unwrap().unwrap();
        assert_eq!(cut.size + cut.bytes_lost, 16);
        mounted.disk.cut_power().unwrap();
        mounted.disk.restore_power().unwrap();
        let left = fs::read(mounted.path("0.index")).unwrap();
        assert!(left.len() < 16 && left.len() as u64 == cut.size, "{left:?}");
    });
}
