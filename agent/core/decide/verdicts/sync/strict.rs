//! Strict synchronous mode: without a synchronous standby, commits wait until one is back.

use crate::cluster::Cluster;
use crate::config::{NOBODY, SyncMode};
use crate::decide::verdicts::sync::names::Names;
use crate::decide::verdicts::sync::setting::Promise;
use crate::decide::verdicts::sync::{cross_site, senders, setting};
use crate::decide::view::View;

/// The setting while no standby is selected: any one member that may be synchronous, so that commits continue as soon
/// as it streams. With `*`, a backup program, a logical subscriber or a member with `nosync` would confirm them too.
/// With [`NOBODY`] the list is never empty. It also differs from every regular setting, so a standby that returns has to
/// catch up with a new position before it is in the key.
pub fn names(view: &View) -> String {
    let members = || view.dcs.cluster.iter().flat_map(|cluster| cluster.members.values());
    let excluded = members().filter(|member| !member.data.may_be_synchronous()).map(|member| member.name.as_str());
    let excluded: Names = excluded.chain([view.me.name.as_str()]).collect();
    // A standby can keep streaming while its agent is down and has no member key.
    let former = view.pg.server.as_ref().map(|server| setting::promise(&server.sync_names).of).unwrap_or_default();
    let known = members().map(|member| &member.name).chain(former.iter()).map(String::as_str);
    let usable = known.filter(|name| !excluded.contains(name) && senders::objection(view, name).is_none());
    let usable = usable.filter(|name| cross_site::allows(view, site_of(view, name)));
    setting::any_of(&Promise { count: 1, of: usable.chain([NOBODY]).collect() })
}

/// `None` for a standby without a member key, which may have been listed under another `synchronous_cross_site`.
fn site_of<'a>(view: &'a View, name: &'a str) -> Option<&'a str> {
    senders::members_called(view, name).next()?.data.site.as_deref()
}

pub fn is_on(view: &View) -> bool {
    matches!(view.settings.sync_mode, SyncMode::On { strict: true } | SyncMode::Quorum { strict: true })
}

/// An addition to the leader's status that explains why clients hang.
pub fn status_note(view: &View, cluster: &Cluster) -> &'static str {
    match is_on(view) && cluster.sync().standbys.is_empty() {
        true => "; there is no synchronous standby, and commits wait for one (synchronous_mode_strict)",
        false => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::CrossSite;
    use crate::decide::testing::*;

    #[test]
    fn only_an_exclusive_setting_drops_a_standby_whose_site_is_unknown() {
        let mut view = primary();
        view.settings.sync_mode = SyncMode::On { strict: true };
        set_site(&mut view, "pg1", Some("a"));
        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");

        view.settings.cross_site = CrossSite::PreferRemote;
        assert_eq!(names(&view), format!("ANY 1 ({NOBODY},pg2)"));
        view.settings.cross_site = CrossSite::RemoteOnly;
        assert_eq!(names(&view), format!("ANY 1 ({NOBODY})"));
    }
}
