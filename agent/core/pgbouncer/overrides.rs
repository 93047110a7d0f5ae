//! The values that an administrator has set in the console, which `RELOAD` would discard.
//!
//! PgBouncer does not show where a value comes from. One that differs from the file was either set, or the file was
//! edited and not loaded yet. So both are followed, and the later change counts.

use std::collections::BTreeMap;

use super::Configuration;

/// A row of `SHOW CONFIG` that `SET` can change.
pub struct Setting {
    pub name: String,
    pub value: String,
    /// Without a default, `RELOAD` changes it only if the file has it.
    pub default: Option<String>,
}

struct Seen {
    running: String,
    after_reload: Option<String>,
    is_file_newer: bool,
}

#[derive(Default)]
pub struct Overrides(BTreeMap<String, Seen>);

impl Overrides {
    pub fn see(&mut self, running: Vec<Setting>, file: &Configuration) {
        for Setting { name, value, default } in running {
            let after_reload = file.setting(&name).map(str::to_owned).or(default);
            let unchanged = self.0.get(&name).filter(|seen| seen.running == value);
            let is_file_newer = unchanged.is_some_and(|seen| seen.is_file_newer || seen.after_reload != after_reload);
            self.0.insert(name, Seen { running: value, after_reload, is_file_newer });
        }
    }

    /// The names and values to set again after `RELOAD`.
    pub fn values(&self) -> BTreeMap<String, String> {
        let differs = |seen: &Seen| seen.after_reload.as_ref().is_some_and(|other| !is_same(&seen.running, other));
        let set = self.0.iter().filter(|(_, seen)| !seen.is_file_newer && differs(seen));
        set.map(|(name, seen)| (name.clone(), seen.running.clone())).collect()
    }

    /// PgBouncer has loaded the file, so no edit is waiting any more.
    pub fn reloaded(&mut self) {
        self.0.retain(|_, seen| !seen.is_file_newer);
    }
}

/// PgBouncer shows times with six significant digits.
fn is_same(shown: &str, written: &str) -> bool {
    let rounded = |text: &str| text.parse::<f64>().ok().map(|number| format!("{number:.5e}"));
    shown == written || rounded(shown).is_some_and(|number| Some(number) == rounded(written))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pgbouncer::ini::tests::parsed;

    #[test]
    fn the_later_of_an_edit_and_a_set_counts() {
        let mut overrides = Overrides::default();
        for (running, file, kept) in [
            ("7", "", Some("7")),
            ("7", "a = 2.0", None),
            ("7", "a = 2.0", None),
            ("2", "a = 2.0", None),
            ("8", "a = 2.0", Some("8")),
            ("8", "", None),
        ] {
            let setting = Setting { name: "a".into(), value: running.into(), default: Some("1".into()) };
            overrides.see(vec![setting], &parsed(format!("[pgbouncer]\n{file}").as_bytes()));
            assert_eq!(overrides.values().get("a").map(String::as_str), kept, "{running}, {file}");
        }
    }
}
