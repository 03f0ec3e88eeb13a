//! Finds out in the first control run when an application uses each of its dependencies.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use plimsoll_checkers::history::pipeline::{DependencyUse, Observation, Usage};
use plimsoll_engine::forward::{Traffic, TrafficSource};

use super::PipelineContext;

/// Compares the requests for the last burst of inputs with those before it, which may have filled a cache.
pub(super) struct DependencyWatch {
    source: Option<TrafficSource>,
    before_last_burst: BTreeMap<String, Traffic>,
}

impl DependencyWatch {
    pub fn new(source: Option<TrafficSource>) -> Self {
        Self {
            source,
            before_last_burst: BTreeMap::new(),
        }
    }

    /// Notes that another burst is about to be sent.
    pub fn begin_burst(&mut self) -> Result<()> {
        self.before_last_burst = self.traffic()?;
        Ok(())
    }

    /// Records the use of each dependency, once the application has processed all input.
    pub fn record(&self, cx: &PipelineContext) -> Result<()> {
        for (name, traffic) in self.traffic()? {
            let earlier = self.before_last_burst.get(&name);
            let dependency = DependencyUse {
                usage: usage(
                    earlier.map_or(0, |traffic| traffic.requests),
                    traffic.requests,
                ),
                is_http: traffic.is_http,
                name,
            };
            cx.tasks.record(dependency.to_op());
        }
        Ok(())
    }

    fn traffic(&self) -> Result<BTreeMap<String, Traffic>> {
        let Some(source) = &self.source else {
            return Ok(BTreeMap::new());
        };
        source().context("counting the requests to the application's dependencies")
    }
}

fn usage(requests_before_last_burst: u64, requests: u64) -> Usage {
    if requests == 0 {
        Usage::Never
    } else if requests == requests_before_last_burst {
        Usage::AtStart
    } else {
        Usage::Steady
    }
}
