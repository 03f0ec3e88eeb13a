//! Handles `DescribeLogDirs` (KIP-113).

use super::{IoContext, Node, Requester, reply};
use crate::core::io::{IoResult, Op, Output};
use crate::core::messages::Response;
use crate::core::messages::client::ClientResponse;
use crate::core::messages::describe::{DescribeLogDirsRequest, LogDirDescription, ReplicaSize};

impl Node {
    pub(super) fn describe_log_dirs(
        &mut self,
        requester: Requester,
        request: DescribeLogDirsRequest,
        out: &mut Vec<Output>,
    ) {
        self.io(
            IoContext::LogSizes { requester, request },
            Op::LogSizes,
            out,
        );
    }

    pub(super) fn on_log_sizes(
        &mut self,
        requester: Requester,
        request: &DescribeLogDirsRequest,
        done: IoResult,
        out: &mut Vec<Output>,
    ) {
        let (path, sizes) = match done {
            IoResult::LogSizes { path, sizes } => (path, sizes),
            _ => Default::default(),
        };
        let requested = |tp| {
            request
                .partitions
                .as_ref()
                .is_none_or(|tps| tps.contains(tp))
        };
        let replicas = self
            .replicas
            .iter()
            .filter(|(tp, _)| requested(tp))
            .map(|(tp, replica)| ReplicaSize {
                tp: tp.clone(),
                bytes: sizes.get(tp).copied().unwrap_or(0),
                offset_lag: (replica.high_watermark() - replica.log_end()).max(0),
            })
            .collect();
        let response = ClientResponse::DescribeLogDirs(LogDirDescription { path, replicas });
        out.push(reply(requester, Response::Client(response)));
    }
}
