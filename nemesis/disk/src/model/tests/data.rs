//! What a power loss does to the content and size of files.

use std::time::Duration;

use nix::fcntl::FallocateFlags;

use super::*;

#[test]
fn unsynced_appends_and_overwrites_are_lost_and_counted_once() {
    let mut fs = Fixture::new();
    let old = fs.ino("old");
    fs.model.write(old, 4, b"XXXXXX").unwrap();
    fs.model.write(old, 6, b"YY").unwrap();
    let expected = PowerLoss {
        bytes_lost: 6,
        files_affected: 1,
        entries_reverted: 0,
    };
    assert_eq!(fs.lose_power(), expected);
    assert_eq!(fs.read("old"), b"durable");
}

#[test]
fn a_sync_covers_only_earlier_writes_to_the_same_file() {
    let mut fs = Fixture::new();
    let (old, new) = (fs.ino("old"), fs.create(&entry("new"), "one"));
    fs.model.write(old, 0, b"X").unwrap();
    fs.model.sync(new).unwrap();
    fs.model.write(new, 3, b"two").unwrap();
    assert_eq!(fs.survivors(), ["new=one", "old=durable"]);
}

#[test]
fn an_unsynced_truncation_is_reverted() {
    let mut fs = Fixture::new();
    let old = fs.ino("old");
    fs.model.truncate(old, 2).unwrap();
    assert_eq!(fs.survivors(), ["old=durable"]);
}

#[test]
fn a_truncation_persists_before_a_later_entry_and_without_the_new_data() {
    let mut fs = Fixture::new();
    let old = fs.ino("old");
    fs.model.truncate(old, 0).unwrap();
    fs.model.write(old, 0, b"replacement").unwrap();
    fs.mkdir("dir");
    fs.model.sync(ROOT).unwrap();
    assert_eq!(fs.survivors(), ["old="]);
}

#[test]
fn a_very_large_truncation_is_durable() {
    let mut fs = Fixture::new();
    let old = fs.ino("old");
    fs.model.truncate(old, 1 << 30).unwrap();
    fs.model.truncate(old, 3).unwrap();
    assert_eq!(fs.survivors(), ["old=dur"]);
}

#[test]
fn preallocated_space_is_lost_until_synced_and_then_reverts_to_zeros() {
    for (synced, expected) in [(false, "old=durable"), (true, "old=durable\0\0\0")] {
        let mut fs = Fixture::new();
        let old = fs.ino("old");
        fs.model
            .allocate(old, 0, 10, FallocateFlags::empty())
            .unwrap();
        if synced {
            fs.model.sync(old).unwrap();
        }
        fs.model.write(old, 7, b"XX").unwrap();
        assert_eq!(fs.survivors(), [expected]);
    }
}

#[test]
fn a_punched_hole_is_durable() {
    let mut fs = Fixture::new();
    let old = fs.ino("old");
    let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    fs.model.allocate(old, 1, 2, mode).unwrap();
    assert_eq!(fs.survivors(), ["old=d\0\0able"]);
}

#[test]
fn writeback_persists_old_changes_unless_the_power_is_off() {
    for (age_secs, cut, survivors) in [(29, false, 1), (31, false, 2), (31, true, 1)] {
        let mut fs = Fixture::new();
        let start = Instant::now();
        fs.create(&entry("new"), "data");
        if cut {
            fs.model.cut_power();
        }
        fs.model
            .write_back_expired(start + Duration::from_secs(age_secs))
            .unwrap();
        assert_eq!(fs.survivors(), ["new=data", "old=durable"][2 - survivors..]);
    }
}

#[test]
fn the_memory_limit_persists_the_oldest_data() {
    let mut fs = Fixture::with(DiskConfig {
        memory_limit_bytes: 100_000,
        ..DiskConfig::default()
    });
    let (first, second) = (fs.create(&entry("a"), ""), fs.create(&entry("b"), ""));
    fs.model.write(first, 0, &[1; 60_000]).unwrap();
    fs.model.write(second, 0, &[1; 60_000]).unwrap();
    fs.lose_power();
    assert_eq!((fs.read("a").len(), fs.read("b").len()), (60_000, 0));
}

#[test]
fn torn_writes_keep_whole_sectors_and_a_prefix_of_the_tail() {
    let tear = |seed| {
        let mut fs = Fixture::with(DiskConfig {
            torn_writes: true,
            seed,
            ..DiskConfig::default()
        });
        let file = fs.create(&entry("file"), &"a".repeat(16_384));
        fs.model.sync(file).unwrap();
        fs.model.write(file, 0, &[b'b'; 32_768]).unwrap();
        (fs.lose_power().bytes_lost, fs.read("file"))
    };
    for seed in 0..20 {
        let (bytes_lost, content) = tear(seed);
        assert!(
            content
                .chunks(512)
                .all(|sector| sector == [b'a'; 512] || sector == [b'b'; 512])
        );
        assert!(content[..16_384].contains(&b'a') && content[..16_384].contains(&b'b'));
        assert!(!content[16_384..].contains(&b'a'));
        let kept = content.iter().filter(|&&byte| byte == b'b').count();
        assert_eq!(bytes_lost, 32_768 - kept as u64);
    }
    assert_eq!(tear(1), tear(1));
    assert_ne!(tear(1), tear(2));
}

#[test]
fn a_flipped_bit_survives_a_power_loss() {
    let mut fs = Fixture::new();
    fs.create(&entry("new.log"), "a");
    let choose = |pattern| {
        fs.model
            .choose_bit(&[glob::Pattern::new(pattern).unwrap()], 1)
            .unwrap()
    };
    assert_eq!(choose("*.index"), None);
    let target = choose("*.log").unwrap();
    fs.model.flip(&target).unwrap();
    fs.lose_power();
    assert_eq!(fs.read("new.log"), [b'a' ^ (1 << target.bit)]);
}
