//! Edits a compose model so that plimsoll starts and scales the application's service.

use std::collections::BTreeSet;

use anyhow::Context;
use serde_json::{Value, json};

/// The service of a compose file that is tested as the application.
#[derive(Clone, Copy, Debug)]
pub struct AppService<'a> {
    /// The service's name in the file.
    pub name: &'a str,
    /// The number of instances, without the spare.
    pub instances: usize,
}

impl AppService<'_> {
    /// Removes the service from `model`, and returns a model in which it can be scaled.
    ///
    /// The application must not start with the cluster: it could create its topics implicitly.
    pub(super) fn split_from(&self, model: &mut Value) -> anyhow::Result<Value> {
        let services = model["services"]
            .as_object_mut()
            .context("the compose file has no services")?;
        let Some(Value::Object(mut service)) = services.remove(self.name) else {
            let known = Vec::from_iter(services.keys().map(String::as_str)).join(", ");
            let message = format!(
                "--app-service: the compose file has no enabled service {}; use one of {known}",
                self.name
            );
            return Err(plimsoll_engine::usage::UsageError(message).into());
        };
        for other in services.values_mut() {
            self.remove_dependency(other);
        }
        // Names, published ports and fixed addresses cannot be shared by several containers.
        for key in ["container_name", "hostname", "ports", "scale", "restart"] {
            service.remove(key);
        }
        if let Some(Value::Object(deploy)) = service.get_mut("deploy") {
            deploy.retain(|key, _| key == "resources");
        }
        if let Some(Value::Object(networks)) = service.get_mut("networks") {
            for network in networks.values_mut().filter_map(Value::as_object_mut) {
                network.remove("ipv4_address");
            }
        }
        let mut complete = model.clone();
        complete["services"][self.name] = json!(service);
        Ok(complete)
    }

    /// Returns the words of the service's definition that may be host names.
    pub(super) fn named_hosts(&self, model: &Value) -> BTreeSet<String> {
        let service = &model["services"][self.name];
        let keys = [
            "depends_on",
            "links",
            "environment",
            "command",
            "entrypoint",
        ];
        let text = keys.map(|key| service[key].to_string()).join(" ");
        let words = text.split(|c: char| !c.is_alphanumeric() && !"-_.".contains(c));
        let is_job = |name: &str| {
            service["depends_on"][name]["condition"] == "service_completed_successfully"
        };
        words
            .filter(|word| !word.is_empty() && !is_job(word))
            .map(str::to_owned)
            .collect()
    }

    fn remove_dependency(&self, other: &mut Value) {
        for key in ["depends_on", "links"] {
            match other.get_mut(key) {
                Some(Value::Object(names)) => drop(names.remove(self.name)),
                Some(Value::Array(names)) => names.retain(|link| {
                    link.as_str().and_then(|entry| entry.split(':').next()) != Some(self.name)
                }),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_named_by_depends_on_or_a_url_unless_it_is_a_job() {
        let model = json!({ "services": { "app": {
            "image": "ui",
            "depends_on": { "db": {}, "migrate": { "condition": "service_completed_successfully" } },
            "environment": { "CACHE": "redis://user@my-cache:6379/0" },
        }}});
        let named = AppService {
            name: "app",
            instances: 1,
        }
        .named_hosts(&model);
        let found = ["db", "my-cache", "migrate", "ui"].map(|name| named.contains(name));
        assert_eq!(found, [true, true, false, false]);
    }

    #[test]
    fn the_service_starts_separately_and_can_be_scaled() {
        let mut model = json!({ "services": {
            "web": { "depends_on": { "app": {}, "db": {} }, "links": ["app:api"] },
            "app": { "image": "x", "container_name": "app", "ports": ["80:80"], "restart": "always" },
        }});
        let service = AppService {
            name: "app",
            instances: 2,
        };
        let complete = service.split_from(&mut model).unwrap();
        assert_eq!(complete["services"]["app"], json!({ "image": "x" }));
        assert_eq!(
            model["services"],
            json!({ "web": { "depends_on": { "db": {} }, "links": [] } })
        );
        let error = service.split_from(&mut model).unwrap_err();
        assert!(error.to_string().ends_with("use one of web"));
    }
}
