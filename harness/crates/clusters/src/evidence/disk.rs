//! Reads Kafka-format log segments from the disks of stopped nodes. Only batches with a valid CRC
//! are used as evidence.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, Result, anyhow};
use bytes::Bytes;
use plimsoll_broker::record::batch::{BatchError, batches, check_crc};
use plimsoll_broker::record::compression::DecompressedBatch;
use plimsoll_engine::disk_evidence::{DiskEvidence, DiskRecord, NodeDisk};
use plimsoll_engine::session::key;
use plimsoll_engine::system::{NodeSpec, System};
use plimsoll_kafka_client::codec::number;

/// No further segments of a node are read once it has yielded this many records.
const RECORDS_MAX: usize = 2_000_000;
const CONTROL_BATCH_FLAG: i16 = 0x20;

/// Reads `topic` from every broker's disk. Returns `None` if the system does not use Kafka's
/// segment format.
pub fn read(
    system: &dyn System,
    nodes: &[NodeSpec],
    topic: &str,
    partitions: i32,
) -> Option<DiskEvidence> {
    let mut evidence = DiskEvidence::default();
    for node in nodes.iter().filter(|node| node.is_broker) {
        let mut disk = NodeDisk::default();
        for partition in 0..partitions {
            let dir = system.partition_dir(node, topic, partition)?;
            read_partition(&key(topic, partition), &dir, &mut disk);
        }
        evidence.nodes.insert(node.name.clone(), disk);
    }
    Some(evidence)
}

fn read_partition(key: &str, dir: &Path, disk: &mut NodeDisk) {
    let segments = match segments(dir) {
        Ok(segments) => segments,
        // The node is not a replica of this partition.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return,
        Err(error) => {
            disk.unreadable.push(format!("{key}: {error}"));
            return;
        }
    };
    let mut records = Vec::new();
    for segment in segments {
        let known: usize = disk.partitions.values().map(Vec::len).sum();
        if known + records.len() > RECORDS_MAX {
            let reason = format!("{key}: stopped reading after {RECORDS_MAX} records");
            disk.unreadable.push(reason);
            break;
        }
        if let Err(reason) = read_segment(&segment, &mut records) {
            disk.unreadable
                .push(format!("{key}: {}: {reason}", segment.display()));
        }
    }
    disk.partitions.insert(key.to_owned(), records);
}

/// Lists the segment files in base offset order.
fn segments(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "log") {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

fn read_segment(path: &Path, records: &mut Vec<DiskRecord>) -> Result<()> {
    let bytes = fs::read(path)?;
    read_batches(&Bytes::from(bytes), records)
}

/// Appends the data records of `segment` to `records`. Ignores a torn or zero-filled tail.
///
/// # Errors
/// If a batch is malformed, fails its CRC check or cannot be decompressed.
pub fn read_batches(segment: &Bytes, records: &mut Vec<DiskRecord>) -> Result<()> {
    for batch in batches(segment) {
        let (header, batch) = match batch {
            Ok(batch) => batch,
            // The rest of the file is preallocated space.
            Err(BatchError::Length(0)) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        check_crc(&batch).map_err(|e| anyhow!("the batch at {}: {e}", header.base_offset))?;
        if header.attributes & CONTROL_BATCH_FLAG != 0 {
            continue;
        }
        let opened = DecompressedBatch::new(&header, &batch)
            .with_context(|| format!("the batch at {} cannot be read", header.base_offset))?;
        let read = opened.iter().map(|record| DiskRecord {
            offset: record.offset,
            // A tombstone has its number in its key.
            value: number(record.value.as_deref().or(record.key.as_deref())),
            leader_epoch: header.leader_epoch,
        });
        records.extend(read);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use plimsoll_broker::record::batch::stamp;
    use plimsoll_kafka_client::codec::encode_batch;
    use plimsoll_kafka_client::messages::RecordFormat;

    use super::*;

    fn segment(dir: &Path, first: i64, values: &[i64]) -> PathBuf {
        let batches = (first..).zip(values);
        let bytes: Vec<u8> = batches
            .flat_map(|(offset, value)| {
                stamp(
                    &encode_batch(*value, 1, None, RecordFormat::default()),
                    offset,
                    4,
                )
                .to_vec()
            })
            .collect();
        let path = dir.join(format!("{first:020}.log"));
        fs::write(&path, bytes).expect("write test data");
        path
    }

    #[test]
    fn segments_are_read_in_order_with_offset_value_and_epoch() {
        let dir = tempfile::tempdir().expect("create a directory");
        segment(dir.path(), 2, &[30]);
        segment(dir.path(), 0, &[10, 20]);
        fs::write(dir.path().join("00000000000000000000.index"), [0; 64]).expect("write test data");
        let mut disk = NodeDisk::default();
        read_partition("log-0", dir.path(), &mut disk);
        let read: Vec<_> = disk.partitions["log-0"]
            .iter()
            .map(|r| (r.offset, r.value))
            .collect();
        assert_eq!(read, [(0, 10), (1, 20), (2, 30)]);
        assert_eq!(disk.partitions["log-0"][0].leader_epoch, 4);
        assert!(disk.unreadable.is_empty());
    }

    #[test]
    fn flipped_bit_is_an_error_but_torn_or_zeroed_tail_is_not() {
        let dir = tempfile::tempdir().expect("create a directory");
        let path = segment(dir.path(), 0, &[10, 20]);
        let intact = fs::read(&path).expect("exists");
        for (tail, readable) in [(vec![0; 100], 2), (intact[..50].to_vec(), 2)] {
            fs::write(&path, [intact.clone(), tail].concat()).expect("write test data");
            let mut disk = NodeDisk::default();
            read_partition("log-0", dir.path(), &mut disk);
            assert!(disk.unreadable.is_empty(), "{:?}", disk.unreadable);
            assert_eq!(disk.partitions["log-0"].len(), readable);
        }
        let mut broken = intact;
        let last = broken.len() - 2;
        broken[last] ^= 1;
        fs::write(&path, broken).expect("write test data");
        let mut disk = NodeDisk::default();
        read_partition("log-0", dir.path(), &mut disk);
        assert_eq!(disk.partitions["log-0"].len(), 1);
        assert!(disk.unreadable[0].contains("CRC"), "{:?}", disk.unreadable);
    }

    #[test]
    fn missing_partition_directory_is_not_an_error() {
        let mut disk = NodeDisk::default();
        read_partition("log-0", Path::new("/nowhere/log-0"), &mut disk);
        assert_eq!(disk, NodeDisk::default());
    }
}
