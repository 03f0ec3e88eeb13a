//! The error codes of Kafka's protocol that explanations look for.

pub(super) const OFFSET_OUT_OF_RANGE: i16 = 1;
pub(super) const ILLEGAL_GENERATION: i16 = 22;
pub(super) const UNKNOWN_MEMBER_ID: i16 = 25;
pub(super) const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
pub(super) const GROUP_AUTHORIZATION_FAILED: i16 = 30;
pub(super) const CLUSTER_AUTHORIZATION_FAILED: i16 = 31;
pub(super) const UNSUPPORTED_VERSION: i16 = 35;
pub(super) const UNSUPPORTED_FOR_MESSAGE_FORMAT: i16 = 43;
pub(super) const OUT_OF_ORDER_SEQUENCE_NUMBER: i16 = 45;
pub(super) const DUPLICATE_SEQUENCE_NUMBER: i16 = 46;
pub(super) const INVALID_PRODUCER_EPOCH: i16 = 47;
pub(super) const INVALID_TXN_STATE: i16 = 48;
pub(super) const INVALID_PRODUCER_ID_MAPPING: i16 = 49;
pub(super) const TRANSACTIONAL_ID_AUTHORIZATION_FAILED: i16 = 53;
pub(super) const UNKNOWN_PRODUCER_ID: i16 = 59;
pub(super) const FENCED_INSTANCE_ID: i16 = 82;
pub(super) const PRODUCER_FENCED: i16 = 90;
pub(super) const FENCED_MEMBER_EPOCH: i16 = 110;
