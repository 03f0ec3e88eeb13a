//! DescribeConfigs: the effective configuration of a node or of the topic (KIP-133).

use kafka_protocol::messages::describe_configs_request::{
    DescribeConfigsRequest, DescribeConfigsResource,
};
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::{ConfigEntry, ConfigResource, ConfigSource, Response};

pub const VERSIONS: Versions = (1, 3);

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
/// The first version whose entries have a data type (KIP-569).
const WITH_TYPES: i16 = 3;
const SOURCE_TOPIC: i8 = 1;
const SOURCE_DEFAULT: i8 = 5;
const UNKNOWN_TYPE: i8 = 0;
/// Name endings of Kafka's settings of type PASSWORD.
const SECRETS: [&str; 3] = ["password", "secret", "jaas.config"];

pub fn request(resource: ConfigResource, topic: &str) -> DescribeConfigsRequest {
    let (kind, name) = match resource {
        ConfigResource::Topic => (TOPIC, topic.to_owned()),
        ConfigResource::Broker(id) => (BROKER, id.to_string()),
    };
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(StrBytes::from_string(name))
        .with_configuration_keys(None);
    DescribeConfigsRequest::default().with_resources(vec![resource])
}

pub fn response(reader: &mut Reader<'_>, version: i16) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    reader.non_empty(11, "the response lists no resource")?;
    let code = reader.i16()?;
    let (_message, _kind, _name) = (reader.string()?, reader.i8()?, reader.string()?);
    let entries = (0..reader.count(11)?).map(|_| entry(reader, version));
    let entries = entries.collect::<Result<_, _>>()?;
    Ok(Response::Configs { code, entries })
}

fn entry(reader: &mut Reader<'_>, version: i16) -> Result<ConfigEntry, Malformed> {
    let (name, value) = (reader.string()?, reader.string()?);
    let (_read_only, source) = (reader.i8()?, reader.i8()?);
    let sensitive = reader.i8()? != 0;
    for _ in 0..reader.count(5)? {
        let _synonym = (reader.string()?, reader.string()?, reader.i8()?);
    }
    let has_type = if version >= WITH_TYPES {
        let (kind, _documentation) = (reader.i8()?, reader.string()?);
        kind != UNKNOWN_TYPE
    } else {
        SECRETS.iter().any(|ending| name.ends_with(ending))
    };
    Ok(ConfigEntry {
        name: name.to_owned(),
        value: (!value.is_empty()).then(|| value.to_owned()),
        // Kafka echoes a property that it does not define as untyped, and hides the value to be safe.
        recognized: has_type || !sensitive,
        source: match source {
            SOURCE_TOPIC => ConfigSource::Topic,
            SOURCE_DEFAULT => ConfigSource::Default,
            _ => ConfigSource::Broker,
        },
    })
}
