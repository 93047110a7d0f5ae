//! Makes a separate service of each further container of a service, because each needs its own fixed address.

use labrun_attach::REPLICA_OF;
use serde_json::{Value, json};

use super::isolate::{Copied, Isolated};

/// The most containers of one service.
const MOST: u64 = 9;

/// Adds `NAME-2`, `NAME-3` and so on. They also answer to the service's name.
pub fn add(isolated: &mut Isolated) {
    for (name, original) in isolated.original.clone() {
        let count = original["deploy"]["replicas"].as_u64().or(original["scale"].as_u64()).unwrap_or(1);
        let Some(mut copy) = isolated.compose["services"].get(&name).cloned() else { continue };
        copy["labels"] = json!({REPLICA_OF: name});
        for network in
            copy.get_mut("networks").and_then(Value::as_object_mut).into_iter().flat_map(|it| it.values_mut())
        {
            network["aliases"].as_array_mut().into_iter().for_each(|aliases| aliases.push(json!(name)));
        }
        let files = Vec::from_iter(isolated.files.iter().filter(|file| file.service == name).cloned());
        for service in (2..=count.min(MOST)).map(|number| format!("{name}-{number}")) {
            if !isolated.original.contains_key(&service) {
                isolated.compose["services"][&service] = copy.clone();
                isolated.files.extend(files.iter().map(|file| Copied { service: service.clone(), ..file.clone() }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::isolate::isolate;
    use super::*;

    #[test]
    fn the_number_of_replicas_is_limited_and_each_has_the_limits() {
        let mut isolated = isolate("services: {a: {image: x, scale: 500}, b: {image: x}}", "p", &[]).unwrap();
        add(&mut isolated);
        let services = isolated.compose["services"].as_object().unwrap();
        assert_eq!((services.len(), &services["a-9"]["pids_limit"]), (10, &json!(512)));
        assert_eq!(services["a-2"]["networks"]["default"]["aliases"], json!(["a"]));
    }
}
