//! Changes settings in a rendered YAML file.

use serde_json::{Map, Value};

use crate::lab::kinds::yaml;
use crate::lab::settings::merge;
use crate::lab::text;
use labrun_lab::Text;

/// The text with the settings in `set`; `null` removes a key. `None` if it already has these settings.
pub fn apply(text: &str, set: &Map<String, Value>) -> Result<Option<String>, Text> {
    // The parser's message would quote lines of the file, which contains passwords.
    let old = match labrun_lab::yaml::of_patroni(text) {
        Ok(Value::Object(settings)) => settings,
        Ok(Value::Null) => Map::new(),
        _ => return Err(text!("файл не является словарём YAML", "the file is not a YAML mapping")),
    };
    let mut new = old.clone();
    merge(&mut new, set);
    if new == old {
        return Ok(None);
    }
    yaml(&new).map(|text| Some(text + "\n")).map_err(Text::of)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(text: &str) -> Map<String, Value> {
        serde_saphyr::from_str(text).unwrap()
    }

    #[test]
    fn other_settings_keep_their_order_and_their_types() {
        let change = set("{b: {ssl: 'on', gone: null}}");
        let new = apply("z: '007'\nb: {gone: 1, kept: 2}\n", &change).unwrap().unwrap();
        assert_eq!(new, "z: \"007\"\nb:\n  kept: 2\n  ssl: \"on\"\n");
        assert_eq!(apply(&new, &change), Ok(None));
    }

    #[test]
    fn passwords_are_not_shown() {
        let text = crate::lab::model::EditStep::masked_yaml(&set("{etcd3: {username: anna, password: hunter2}}"));
        assert!(text.contains("anna") && !text.contains("hunter2"), "{text}");
        assert!(!apply("password: [hunter2", &Map::new()).unwrap_err().en().contains("hunter2"));
    }
}
