//! Explains the failure of a site incident by where the controllers and the replicas are, and derives
//! the changes that fix it.

use plimsoll_console::text::join;
use plimsoll_run::{ClusterFacts, FinishedRun};

use crate::change::Change;
use crate::placement::{Replicas, SiteFacts, SiteNode, controllers};
use crate::summary::IncidentSummary;
use crate::thresholds::FailureKind;

/// A property of the placement that makes a site incident fail.
#[derive(Clone, Copy)]
enum LossCause {
    /// One site has `min.insync.replicas` replicas, and so acknowledges records that no other has.
    SiteAcknowledgesAlone,
    /// Without one site, a partition has fewer than `min.insync.replicas` replicas.
    TooFewReplicas,
    /// Without one site, the controllers have no majority.
    NoQuorum,
}

/// A placement that explains a failure.
pub(crate) struct Placement<'a> {
    nodes: &'a [SiteNode],
    replicas: Replicas,
    causes: Vec<LossCause>,
}

impl<'a> Placement<'a> {
    /// Returns `None` unless the placement explains the failure in `summary`. `has_site_stall` says
    /// that a wait for the clients timed out during a fault on a site.
    pub(crate) fn new(
        facts: &ClusterFacts,
        sites: &'a SiteFacts,
        summary: &IncidentSummary,
        has_site_stall: bool,
    ) -> Option<Self> {
        let nodes = sites.nodes.as_slice();
        let replicas = Replicas::new(facts, sites);
        let is_destroyed = !summary.sites.destroyed_sites.is_empty();
        let is_cut = !summary.sites.sides.is_empty();
        let mut causes = Vec::new();
        if is_destroyed && summary.has(FailureKind::Loss) && replicas.is_one_site_enough() {
            causes.push(LossCause::SiteAcknowledgesAlone);
        }
        if (has_site_stall || is_destroyed) && summary.has_stopped() {
            if replicas.depend_on_one_site() {
                causes.push(LossCause::TooFewReplicas);
            }
            // A site that the quorum needs is never destroyed.
            if !is_destroyed && controllers::can_lose_quorum(nodes, is_cut) {
                causes.push(LossCause::NoQuorum);
            }
        }
        (!causes.is_empty()).then_some(Self {
            nodes,
            replicas,
            causes,
        })
    }

    /// Returns the changes that are needed together, or none if one cause has no fix that can be rerun.
    pub(crate) fn changes(&self) -> Vec<Change> {
        let fix = |cause: &LossCause| match cause {
            LossCause::SiteAcknowledgesAlone => self.replicas.against_loss(),
            LossCause::TooFewReplicas => self.replicas.against_stop().map(|change| vec![change]),
            LossCause::NoQuorum => {
                controllers::can_rerun(self.nodes).then(|| vec![Change::SpreadControllers])
            }
        };
        let fixes: Option<Vec<Vec<Change>>> = self.causes.iter().map(fix).collect();
        fixes.unwrap_or_default().concat()
    }

    /// Describes each cause, and what to do about it.
    pub(crate) fn recommendation(&self) -> String {
        let recommendation = self.causes.iter().rev().map(|cause| match cause {
            LossCause::SiteAcknowledgesAlone => self.replicas.loss_recommendation(),
            LossCause::TooFewReplicas => self.replicas.stop_recommendation(),
            LossCause::NoQuorum if self.causes.len() > 1 => {
                controllers::partial_recommendation(self.nodes)
            }
            LossCause::NoQuorum => controllers::recommendation(self.nodes),
        });
        join(recommendation, " ")
    }
}

/// Returns whether `changes` can make a site incident fail although the crash of one broker does not.
pub(crate) fn is_affected(run: &FinishedRun, changes: &[Change]) -> bool {
    let changes_replicas =
        |change: &Change| matches!(change, Change::ReplicationFactor(_) | Change::MinInsync(_));
    let has_large_site = |sites: SiteFacts| Replicas::new(&run.facts, &sites).can_share_a_site();
    changes.iter().any(changes_replicas) && SiteFacts::of(run).is_some_and(has_large_site)
}
