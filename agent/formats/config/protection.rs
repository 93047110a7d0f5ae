//! The settings that protect acknowledged commits. A slip in one of them must not leave a cluster that promises less than its
//! operator believes. So it is refused where that is possible, and otherwise read in the safe way.

use serde_json::{Map, Value};

use super::Error;
use super::cross_site::{self, CrossSite};
use super::dynamic::{self, MANAGE_SLOTS, Mistake};
use super::reader::Reader;
use super::settings::{Settings, is_not_off};

const MODE: &str = "synchronous_mode";
const STRICT: &str = "synchronous_mode_strict";
const COUNT: &str = "synchronous_node_count";
const KEYS: [&str; 5] = [MODE, STRICT, COUNT, cross_site::KEY, MANAGE_SLOTS];

/// A key with so few other letters is a typing error, and no key of the user's own.
const MOST_TYPING_ERRORS: usize = 2;
/// Where a wrong indentation puts such a key, below the top of a file or of a dynamic configuration.
const WRONG_SECTIONS: [&[&str]; 2] = [&["postgresql"], &["postgresql", "parameters"]];

/// The first invalid value, misspelt key or misplaced key among these settings in a node's file.
pub(super) fn slip_in_file(r: &Reader) -> Option<Error> {
    let none = Map::new();
    let section = |path: &[&str]| r.get(path).and_then(Value::as_object).unwrap_or(&none);
    let cluster = section(&["bootstrap", "dcs"]);

    let mut slips = invalid_values(cluster);
    slips.extend(stray_keys(cluster));
    let mut slips: Vec<_> = slips.into_iter().map(|slip| slip.below("dcs").below("bootstrap")).collect();
    for path in [&[], &["bootstrap"][..]].into_iter().chain(WRONG_SECTIONS) {
        slips.extend(strays_in(section(path), path, cluster, "in `bootstrap.dcs`"));
    }

    let slip = slips.first()?;
    let path: Vec<_> = slip.path.iter().map(String::as_str).collect();
    Some(r.wrong(&path, &slip.reason))
}

/// The misspelt and misplaced keys of these settings in a dynamic configuration.
pub(super) fn stray_keys(dynamic: &Map<String, Value>) -> Vec<Mistake> {
    let home = "beside `ttl`";
    let mut strays = strays_in(dynamic, &[], dynamic, home);
    for path in WRONG_SECTIONS {
        let section = path.iter().try_fold(dynamic, |section, key| section.get(*key)?.as_object());
        if let Some(section) = section {
            strays.extend(strays_in(section, path, dynamic, home));
        }
    }
    strays
}

fn strays_in(section: &Map<String, Value>, path: &[&str], dynamic: &Map<String, Value>, home: &str) -> Vec<Mistake> {
    let mut strays = Vec::new();
    for (key, value) in section {
        let Some(meant) = KEYS.into_iter().find(|known| strsim::osa_distance(key, known) <= MOST_TYPING_ERRORS) else {
            continue;
        };
        // It does no harm if it asks for nothing, or if the real setting says the same.
        if !is_not_off(Some(value)) || dynamic.get(meant) == Some(value) {
            continue;
        }
        let path = path.iter().map(|part| part.to_string()).chain([key.clone()]).collect();
        strays.push(Mistake { path, reason: format!("would be ignored: write `{meant}` {home}, or remove it") });
    }
    strays
}

fn invalid_values(dynamic: &Map<String, Value>) -> Vec<Mistake> {
    let mut mistakes = dynamic::mistakes(dynamic);
    mistakes.retain(|mistake| KEYS.into_iter().any(|key| mistake.path == [key]));
    mistakes
}

/// Puts safe values in the place of invalid ones that another program has stored. Patroni would switch them off.
pub(super) fn replace_invalid_values(dynamic: &mut Map<String, Value>, former: &Settings) {
    for mistake in invalid_values(dynamic) {
        let key = mistake.path.concat();
        let safe: Value = match key.as_str() {
            MODE | STRICT => true.into(),
            COUNT => former.sync_node_count.into(),
            // Otherwise it counts as `prefer_remote`, which would promise less than this one.
            cross_site::KEY if former.cross_site == CrossSite::RemoteOnly => former.cross_site.as_str().into(),
            _ => continue,
        };
        dynamic.insert(key, safe);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{SyncMode, merged, read};
    use super::*;

    const NODE: &str = include_str!("../../tests/data/postgres0.yml");

    fn refusal(slip: &str) -> Option<String> {
        let asynchronous = NODE.replace("    synchronous_mode: true\n", "");
        let files = [("a".to_owned(), asynchronous), ("b".to_owned(), slip.to_owned())];
        merged(&files, &[]).unwrap().checked_config().err().map(|error| error.to_string())
    }

    #[test]
    fn the_agent_does_not_start_with_an_invalid_value() {
        for key in KEYS {
            let error = refusal(&format!("bootstrap: {{dcs: {{{key}: ture}}}}")).unwrap();
            assert!(error.contains(key) && error.contains("must be"), "{error}");
        }
    }

    #[test]
    fn the_agent_does_not_start_with_a_misspelt_or_misplaced_key() {
        for slip in [
            "bootstrap: {dcs: {synchronus_mode: true}}",
            "bootstrap: {dcs: {postgresql: {synchronous_mode: true}}}",
            "bootstrap: {synchronous_mode: quorum}",
            "postgresql: {parameters: {synchronous_mode: on}}",
            "synchronous_mode: true",
        ] {
            assert!(refusal(slip).unwrap().contains("write `synchronous_mode` "), "{slip}");
        }
    }

    #[test]
    fn harmless_keys_are_accepted() {
        for ordinary in [
            "synchronous_mode: false",
            "{synchronous_mode: true, bootstrap: {dcs: {synchronous_mode: true, synchronous_mode_strict: true}}}",
            "postgresql: {parameters: {synchronous_commit: on}}",
        ] {
            assert_eq!(refusal(ordinary), None);
        }
    }

    #[test]
    fn a_change_with_a_misspelt_key_is_refused() {
        let change = json!({"synchronous_crosssite": "remote_only"});
        let change = change.as_object().unwrap();
        assert_eq!(dynamic::objections(change).len(), 1);
        assert_eq!(dynamic::mistakes_of_patch(change, change).len(), 1);
    }

    #[test]
    fn stored_invalid_values_keep_commits_waiting() {
        let (config, _) = read("f", NODE, []).unwrap();
        let former = Settings::new(&config, json!({COUNT: 2}).as_object().unwrap());
        let stored = json!({MODE: "ture", STRICT: "yse", COUNT: "two"});

        let settings = Settings::new(&config, &former.repaired(stored.as_object().unwrap()));

        assert_eq!(settings.sync_mode, SyncMode::On { strict: true });
        assert_eq!(settings.sync_node_count, 2);
    }
}
