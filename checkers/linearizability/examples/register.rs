//! Checks a history of a register in Jepsen's format.

use plimsoll_linearizability::history::HistoryError;
use plimsoll_linearizability::{Model, ModelOptions, check_model, formats};

/// The read begins after the write of 2 has completed, and still returns 1.
const HISTORY: &str = "
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok,     :f :write, :value 1}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok,     :f :write, :value 2}
{:process 1, :type :invoke, :f :read,  :value nil}
{:process 1, :type :ok,     :f :read,  :value 1}
";

fn main() -> Result<(), HistoryError> {
    let history = formats::read(HISTORY.as_bytes())?;
    let verdict = check_model(&history, Model::Register, &ModelOptions::default())?;
    println!("{:?}", verdict.valid());
    for finding in &verdict.findings {
        println!("{}: {}", finding.anomaly, finding.message);
    }
    Ok(())
}
