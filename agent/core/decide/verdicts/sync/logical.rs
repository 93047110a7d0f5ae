//! `synchronized_standby_slots`: logical consumers get nothing that a possible next leader lacks.

use crate::cluster::slot_name;
use crate::config::{NOBODY, Settings};
use crate::decide::verdicts::sync::setting;

/// The value that belongs to this `synchronous_standby_names`; `None` if the user manages the parameter.
///
/// Both are in one file, and change with the same reload. So consumers wait for each standby before it enters the sync
/// key, and for as long as commits do. In quorum mode they wait for all voters, because PostgreSQL has no quorum for slots.
pub fn synchronized_slots(settings: &Settings, sync_names: &str) -> Option<String> {
    if !settings.manages_synchronized_slots {
        return None;
    }

    // Strict mode has no standby. No slot has this name, so consumers wait like commits.
    let standbys = setting::promise(sync_names).of;
    if standbys.contains(NOBODY) {
        return Some(NOBODY.into());
    }

    let slots: Vec<_> = standbys.iter().map(|name| slot_name(name)).collect();
    Some(slots.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::primary;

    #[test]
    fn the_slots_follow_the_names() {
        let mut settings = primary().settings;
        assert_eq!(synchronized_slots(&settings, "pg2"), None);

        settings.manages_synchronized_slots = true;
        let slots = |names: &str| synchronized_slots(&settings, names).unwrap();
        assert_eq!(slots(""), "");
        assert_eq!(slots("ANY 1 (\"Pg-2\",pg3)"), "pg_2,pg3");
        assert_eq!(slots(&format!("ANY 1 ({NOBODY},pg2)")), NOBODY);
    }
}
