//! Tests the key-value checker on simulated stores, for both false positives and false negatives.

mod cluster;
mod correct;
mod data_loss;
mod diverged;
mod hostile;
mod lost_writes;
mod oracle;
mod orders;
mod planted;
mod recorder;
mod sets_and_counters;
mod siblings;
mod windows;
