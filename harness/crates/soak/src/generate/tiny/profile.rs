//! The profiles of tiny runs, and the random scenarios that each can have.

use super::ranges::*;
use super::templates;
use crate::generate::builder::StepTemplate;
use crate::generate::clients;
use crate::generate::profile::{Choices, Weights};

/// A workload, or one rebalance protocol of it, that gets a sweep and a share of the tiny runs.
pub(crate) struct TinyProfile {
    pub name: &'static str,
    pub workload: &'static str,
    /// The other settings that every run has.
    pub requires: &'static str,
    /// Every run gets one alternative of each list.
    pub settings: &'static [Choices],
    /// The further lists of a run of the sweep, if the profile has one.
    pub sweep: Option<&'static [Choices]>,
    pub draws: &'static [Draw],
    /// Its share of the tiny runs.
    pub weights: Weights,
}

/// A class of random scenarios.
pub(crate) struct Draw {
    pub label: &'static str,
    /// Its share of the profile's random runs.
    pub weight: u32,
    pub template: StepTemplate,
    /// The number of rounds that are built from the template.
    pub rounds: u32,
    /// Whether the start and the close may have faults too.
    pub disturbs_ends: bool,
    /// The lists that it has besides those of its profile.
    pub settings: &'static [Choices],
}

const OVERLAPPING: Draw = Draw {
    label: "overlapping faults",
    weight: 6,
    template: clients::overlapping_faults,
    rounds: 3,
    disturbs_ends: true,
    settings: &[],
};

const RECOVERY: Draw = Draw {
    label: "disturbed recovery",
    weight: 3,
    template: templates::disturbed_recovery,
    rounds: 2,
    ..OVERLAPPING
};

const SLOW: Draw = Draw {
    label: "slow responses",
    weight: 2,
    template: templates::slow_responses,
    rounds: 1,
    ..OVERLAPPING
};

const LOST: Draw = Draw {
    label: "lost responses",
    template: clients::lost_response,
    ..SLOW
};

const LATE: Draw = Draw {
    label: "late requests",
    template: clients::late_request,
    ..SLOW
};

const ABANDONED: Draw = Draw {
    label: "abandoned request",
    template: clients::abandoned_request,
    ..SLOW
};

const DISCONNECTION: Draw = Draw {
    label: "disconnection",
    template: clients::disconnection,
    ..SLOW
};

const BURST: Draw = Draw {
    label: "burst",
    template: templates::burst,
    ..SLOW
};

// A fault permits redeliveries for longer than a tiny run lasts, so only a run without faults can
// detect a wrong one.
const CALM: Draw = Draw {
    label: "no faults",
    template: templates::calm,
    disturbs_ends: false,
    ..SLOW
};

impl Draw {
    const fn with(self, settings: &'static [Choices]) -> Self {
        Self { settings, ..self }
    }

    const fn weighted(self, weight: u32) -> Self {
        Self { weight, ..self }
    }
}

const SENDING: &[Choices] = &[DELIVERIES, SENDS, SEND_TIMEOUTS, METADATA_AGES];
const EXPIRING: &[Choices] = &[
    MOSTLY_IDEMPOTENT,
    EXPIRING_SENDS,
    SEND_DEADLINES,
    METADATA_AGES,
];

const PRODUCER: TinyProfile = TinyProfile {
    name: "tiny producer",
    workload: "log",
    requires: "",
    // The final read checks the log, so plimsoll's own consumers would only cost time.
    settings: &[
        &["client-placement=everywhere"],
        &["consumers=false"],
        CODECS,
        BACKOFFS,
    ],
    sweep: Some(SENDING),
    draws: &[
        OVERLAPPING.with(SENDING),
        RECOVERY.with(SENDING).weighted(2),
        SLOW.with(SENDING).weighted(1),
        LATE.with(SENDING).weighted(1),
        DISCONNECTION.with(SENDING).weighted(1),
        Draw {
            label: "expiring sends",
            weight: 7,
            rounds: 2,
            ..LOST.with(EXPIRING)
        },
        ABANDONED.with(EXPIRING).weighted(1),
        Draw {
            label: "last sends",
            template: templates::last_sends,
            rounds: 2,
            ..SLOW.with(SENDING)
        },
        BURST.with(&[DELIVERIES, BURST_SENDS, METADATA_AGES]),
        Draw {
            label: "changing topics",
            weight: 1,
            ..CALM.with(&[DELIVERIES, EXPIRING_SENDS, CHANGING_TOPICS])
        },
    ],
    weights: Weights {
        for_system: 1,
        for_client: 4,
    },
};

const STEADY_GROUP: &[Choices] = &[&["churn=none"], INPUTS, COMMITS];
const CHURNING_GROUP: &[Choices] = &[CHURNS, SEVERAL_MEMBERS, COMMITS];

const EAGER_GROUP: TinyProfile = TinyProfile {
    name: "tiny eager group",
    workload: "group",
    requires: "rebalance=eager",
    settings: &[
        CODECS,
        BACKOFFS,
        METADATA_AGES,
        HEARTBEATS,
        ASSIGNORS,
        MEMBERSHIPS,
    ],
    sweep: Some(STEADY_GROUP),
    draws: &[
        OVERLAPPING.with(STEADY_GROUP).weighted(4),
        OVERLAPPING.with(CHURNING_GROUP).weighted(2),
        RECOVERY.with(STEADY_GROUP),
        SLOW.with(CHURNING_GROUP),
        LOST.with(STEADY_GROUP).weighted(1),
        LATE.with(CHURNING_GROUP).weighted(1),
        DISCONNECTION.with(STEADY_GROUP),
        BURST.with(&[&["churn=none"], BURST_INPUTS, COMMITS]),
        CALM.with(&[CHURNS, SEVERAL_MEMBERS, LATE_COMMITS])
            .weighted(5),
    ],
    weights: Weights {
        for_system: 1,
        for_client: 2,
    },
};

const TRANSACTING: &[Choices] = &[INPUTS, TXN_ENDINGS];
const EXPIRING_TXN: &[Choices] = &[ONE_MEMBER, TXN_DEADLINES, AFTER_ABORTS];

pub(crate) static TINY_PROFILES: [TinyProfile; 6] = [
    PRODUCER,
    EAGER_GROUP,
    TinyProfile {
        name: "tiny cooperative group",
        requires: "rebalance=cooperative",
        weights: Weights {
            for_system: 1,
            for_client: 1,
        },
        ..EAGER_GROUP
    },
    TinyProfile {
        name: "tiny KIP-848 group",
        requires: "rebalance=consumer",
        ..EAGER_GROUP
    },
    TinyProfile {
        name: "tiny calls",
        workload: "group",
        // The run's seed chooses the calls, further consumer settings and the changes of topics.
        requires: "churn=calls",
        settings: &[BACKOFFS, PROTOCOLS, COMMITS, RESETS],
        sweep: None,
        draws: &[
            CALM.with(&[ONE_MEMBER]),
            CALM.with(&[SEVERAL_MEMBERS]),
            OVERLAPPING.with(&[ONE_MEMBER]).weighted(2),
            OVERLAPPING.with(&[SEVERAL_MEMBERS]).weighted(1),
            RECOVERY.with(&[SEVERAL_MEMBERS]).weighted(1),
            SLOW.with(&[ONE_MEMBER]).weighted(3),
        ],
        weights: Weights {
            for_system: 1,
            for_client: 2,
        },
    },
    TinyProfile {
        name: "tiny transactions",
        workload: "txn",
        requires: "",
        settings: &[CODECS, BACKOFFS, METADATA_AGES, TXN_HEARTBEATS, TXN_LINGERS],
        sweep: Some(TRANSACTING),
        draws: &[
            OVERLAPPING.with(TRANSACTING).weighted(4),
            OVERLAPPING.with(&[ONE_MEMBER, TXN_TAKEOVERS]).weighted(1),
            RECOVERY.with(TRANSACTING).weighted(2),
            SLOW.with(TRANSACTING).weighted(1),
            Draw {
                weight: 5,
                rounds: 2,
                ..LATE.with(&[ONE_MEMBER, TXN_ENDINGS])
            },
            LOST.with(EXPIRING_TXN),
            ABANDONED.with(EXPIRING_TXN),
            DISCONNECTION.with(TRANSACTING).weighted(3),
            BURST.with(&[BURST_INPUTS, TXN_ENDINGS]).weighted(1),
        ],
        weights: Weights {
            for_system: 5,
            for_client: 4,
        },
    },
];
