//! The compose file with which the containers are created, before any of them starts.

use serde_json::Value;

/// Compose 1 waits for a dependency to become healthy or to complete even with `--no-start`, and therefore for ever.
pub fn without_conditions(mut compose: Value) -> Value {
    for service in entries(&mut compose, "services") {
        for condition in entries(service, "depends_on").filter_map(|dependency| dependency.get_mut("condition")) {
            *condition = "service_started".into();
        }
    }
    compose
}

fn entries<'a>(parent: &'a mut Value, key: &'a str) -> impl Iterator<Item = &'a mut Value> {
    parent.get_mut(key).and_then(Value::as_object_mut).into_iter().flat_map(|map| map.values_mut())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn only_the_order_of_the_services_remains() {
        let file = |condition: &str| json!({"services": {"a": {}, "b": {"depends_on": ["a"]}, "c": {"depends_on": {"a": {"condition": condition}}}}});
        for condition in ["service_healthy", "service_completed_successfully"] {
            assert_eq!(super::without_conditions(file(condition)), file("service_started"));
        }
    }
}
