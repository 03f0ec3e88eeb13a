//! Recognizes the transactional workloads of Elle, which Plimsoll does not check.
//!
//! See Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations",
//! VLDB 2020.

use plimsoll_checkers_core::history::{History, HistoryError, Op, Value};
use serde_json::Value as Json;

use super::client_ops::ops;

/// Returns an error that points to Elle if `history` is a list-append or rw-register history.
///
/// rw-register resembles the multi-register model, but usually tests a weaker isolation level, so
/// checking it for linearizability would report false positives. It is recognized by its `r` and
/// `w` micro-ops, together with integer keys or a missing `f`.
pub(super) fn unsupported_workload(history: &History) -> Option<HistoryError> {
    let transactions =
        || ops(history).filter_map(|(position, op)| Some((position, op, micro_ops(op)?)));
    let (position, first, _) = transactions().next()?;
    let all_micro_ops = || transactions().flat_map(|(.., micro_ops)| micro_ops);
    let (workload, alternative) = if all_micro_ops().any(|micro_op| micro_op[0] == "append") {
        ("list-append", "")
    } else if first.f.is_empty() {
        ("rw-register", "")
    } else if all_micro_ops().all(|micro_op| micro_op[1].is_i64()) {
        (
            "rw-register",
            ", or pass --model multi-register to check only strict serializability",
        )
    } else {
        return None;
    };
    let reason = format!(
        "this looks like an Elle {workload} history, which plimsoll does not support; check it with Elle (https://github.com/jepsen-io/elle){alternative}"
    );
    Some(HistoryError::new(history.line_of(position), reason))
}

/// Returns the micro-ops of `op` if it is a transaction in Elle's format.
fn micro_ops(op: &Op) -> Option<&[Json]> {
    let ("" | "txn", Value::Other(Json::Array(list))) = (op.f.as_str(), &op.value) else {
        return None;
    };
    let is_micro_op = |json: &Json| {
        json.get(2).is_some() && matches!(json[0].as_str(), Some("r" | "w" | "append"))
    };
    (!list.is_empty() && list.iter().all(is_micro_op)).then_some(list)
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::formats::{self, Format};
    use plimsoll_checkers_core::history::{History, HistoryError, Model};
    use plimsoll_checkers_core::verdict::Validity;

    use crate::models::{ModelOptions, ModelOverrides, ModelSelection, check_model};

    fn edn(fields: &str) -> History {
        let ops = ["invoke", "ok"].map(|kind| format!("{{:process 0 :type :{kind} {fields}}}\n"));
        formats::read(ops.concat().as_bytes()).unwrap()
    }

    fn json(fields: &str) -> History {
        let ops =
            ["invoke", "ok"].map(|kind| format!(r#"{{"process":0,"type":"{kind}",{fields}}}"#));
        formats::read(format!("[{}]", ops.join(",")).as_bytes()).unwrap()
    }

    fn infer(history: &History) -> Result<Model, HistoryError> {
        Ok(ModelSelection::new(history, Format::Edn, ModelOverrides::default())?.model)
    }

    #[test]
    fn elle_histories_are_rejected_with_a_link_to_elle() {
        for (write, workload) in [("append", "list-append"), ("w", "rw-register")] {
            for history in [
                edn(&format!(":value [[:r :x nil] [:{write} :x 1]]")),
                edn(&format!(":f :txn :value [[:{write} 3 1]]")),
                json(&format!(r#""value":[["{write}","x",1]]"#)),
                json(&format!(r#""f":"txn","value":[["{write}",3,1]]"#)),
            ] {
                let reason = infer(&history).unwrap_err().reason;
                assert!(reason.contains(workload), "{reason}");
                assert!(reason.contains("jepsen-io/elle"), "{reason}");
            }
        }
    }

    #[test]
    fn multi_register_histories_are_still_inferred() {
        for value in ["[[:write 3 1]]", "[[:w :x 1]]", "[7 [[:w 3 1]]]"] {
            assert_eq!(
                infer(&edn(&format!(":f :txn :value {value}"))),
                Ok(Model::MultiRegister)
            );
        }
    }

    #[test]
    fn explicit_multi_register_model_accepts_rw_register_but_not_list_append() {
        let check =
            |fields| check_model(&edn(fields), Model::MultiRegister, &ModelOptions::default());
        assert_eq!(
            check(":f :txn :value [[:w 3 1]]").unwrap().valid(),
            Validity::Valid
        );
        let error = check(":f :txn :value [[:append 3 1]]").unwrap_err();
        assert!(error.reason.contains("list-append"), "{error}");
    }

    #[test]
    fn other_ops_without_a_name_report_the_missing_field() {
        let error = infer(&edn(":value 1")).unwrap_err();
        assert!(error.reason.contains("no `f` field"), "{error}");
    }
}
