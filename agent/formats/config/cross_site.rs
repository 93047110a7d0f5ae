//! `synchronous_cross_site`: the sites from which a leader takes its synchronous standbys.

use serde_json::{Map, Value};

use super::dynamic::{Mistake, must_be};

pub(super) const KEY: &str = "synchronous_cross_site";

/// The values of `synchronous_cross_site`. "Local" is the leader's site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CrossSite {
    /// Sites do not matter.
    #[default]
    Any,
    /// Only local standbys confirm commits.
    LocalOnly,
    /// Only standbys of other sites confirm commits.
    RemoteOnly,
    /// Local standbys, and others if there are too few.
    PreferLocal,
    /// Standbys of other sites, and local ones if there are too few.
    PreferRemote,
    /// One standby of each site in turn, the local site last.
    Balanced,
}

impl CrossSite {
    /// All values.
    pub const ALL: [CrossSite; 6] = [
        CrossSite::Any,
        CrossSite::LocalOnly,
        CrossSite::RemoteOnly,
        CrossSite::PreferLocal,
        CrossSite::PreferRemote,
        CrossSite::Balanced,
    ];

    /// The value as it is written in the configuration.
    pub fn as_str(self) -> &'static str {
        match self {
            CrossSite::Any => "any",
            CrossSite::LocalOnly => "local_only",
            CrossSite::RemoteOnly => "remote_only",
            CrossSite::PreferLocal => "prefer_local",
            CrossSite::PreferRemote => "prefer_remote",
            CrossSite::Balanced => "balanced",
        }
    }

    /// The value in a dynamic configuration. An invalid value was hardly meant as `any`, so it counts as `prefer_remote`,
    /// which uses a second site if one is available.
    pub fn written_in(dynamic: &Map<String, Value>) -> CrossSite {
        match dynamic.get(KEY) {
            None | Some(Value::Null) => CrossSite::Any,
            Some(value) => CrossSite::parse(value).unwrap_or(CrossSite::PreferRemote),
        }
    }

    pub(super) fn parse(value: &Value) -> Option<CrossSite> {
        let text = value.as_str()?;
        CrossSite::ALL.into_iter().find(|known| known.as_str().eq_ignore_ascii_case(text))
    }

    /// Whether it is `local_only` or `remote_only`, which do without a standby rather than take one of the wrong site.
    pub fn is_exclusive(self) -> bool {
        matches!(self, CrossSite::LocalOnly | CrossSite::RemoteOnly)
    }

    /// Whether a leader at one site may have a synchronous standby at another. `None` is a node without `site`.
    ///
    /// A leader without a site cannot tell local from remote. In strict mode it must then not pretend that it can.
    /// Otherwise it may do without any standby, so each one is better than none.
    pub fn allows(self, leader: Option<&str>, standby: Option<&str>, is_strict: bool) -> bool {
        let Some(leader) = leader else {
            return !(self.is_exclusive() && is_strict);
        };
        match self {
            CrossSite::Any | CrossSite::Balanced | CrossSite::PreferLocal | CrossSite::PreferRemote => true,
            CrossSite::LocalOnly => standby == Some(leader),
            CrossSite::RemoteOnly => standby.is_some_and(|site| site != leader),
        }
    }
}

pub(super) fn mistakes(value: &Value) -> Vec<Mistake> {
    if CrossSite::parse(value).is_some() {
        return Vec::new();
    }
    let expected = format!("one of {}", CrossSite::ALL.map(CrossSite::as_str).join(", "));
    vec![Mistake::here(must_be(&expected, value))]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::{Settings, read};
    use super::*;

    const NODE: &str = include_str!("../../tests/data/postgres0.yml");

    fn dynamic(value: Value) -> Map<String, Value> {
        Map::from_iter([(KEY.to_owned(), value)])
    }

    #[test]
    fn values_are_read_without_case() {
        assert_eq!(CrossSite::written_in(&dynamic(json!("Local_Only"))), CrossSite::LocalOnly);
        assert_eq!(CrossSite::written_in(&dynamic(Value::Null)), CrossSite::Any);
    }

    #[test]
    fn a_misspelt_value_never_protects_less_than_before() {
        let (config, _) = read("f", NODE, []).unwrap();
        let after_a_slip = |before: &str| {
            let repaired = Settings::new(&config, &dynamic(json!(before))).repaired(&dynamic(json!("remote-only")));
            Settings::new(&config, &repaired).cross_site
        };
        assert_eq!(after_a_slip("any"), CrossSite::PreferRemote);
        assert_eq!(after_a_slip("remote_only"), CrossSite::RemoteOnly);
    }

    #[test]
    fn a_leader_without_a_site_does_not_break_a_strict_promise() {
        assert!(!CrossSite::RemoteOnly.allows(None, Some("b"), true));
        assert!(CrossSite::RemoteOnly.allows(None, Some("b"), false));
        assert!(CrossSite::PreferRemote.allows(None, None, true));
    }

    #[test]
    fn the_site_can_come_from_the_environment() {
        let (config, _) = read("f", NODE, [("PATRONI_SITE".to_owned(), "east".to_owned())]).unwrap();
        assert_eq!(config.site.as_deref(), Some("east"));
        assert!(read("f", &format!("site: ''\n{NODE}"), []).is_err());
    }
}
