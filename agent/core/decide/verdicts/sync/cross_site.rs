//! `synchronous_cross_site`: which standbys the leader may use for their sites, and in which order.

use indexmap::IndexMap;

use crate::cluster::Member;
use crate::config::CrossSite;
use crate::decide::view::View;

/// Whether a standby at this site may confirm commits. `None` also stands for a standby without a member key.
pub fn allows(view: &View, site: Option<&str>) -> bool {
    view.settings.cross_site.allows(view.me.site.as_deref(), site, view.settings.sync_mode.is_strict())
}

/// Orders the allowed standbys by their sites, and leaves out those that are only a reserve. `standbys` has the best
/// first, which remains so within each site.
pub fn arrange<'a>(view: &View, standbys: Vec<&'a Member>) -> Vec<&'a Member> {
    let Some(own) = view.me.site.as_deref() else { return standbys };
    let mut local = Vec::new();
    let mut remote = Vec::new();
    let mut without_site = Vec::new();
    for member in standbys.iter().copied() {
        match member.data.site.as_deref() {
            Some(site) if site == own => local.push(member),
            Some(_) => remote.push(member),
            None => without_site.push(member),
        }
    }

    // A standby without a site, such as one with Patroni 4.1, comes last. It is still better than none.
    let count = view.settings.sync_node_count;
    let mut arranged = match view.settings.cross_site {
        CrossSite::Any | CrossSite::LocalOnly | CrossSite::RemoteOnly => return standbys,
        CrossSite::PreferLocal => filled_up(local, [remote, without_site].concat(), count),
        CrossSite::PreferRemote => filled_up(remote, [local, without_site].concat(), count),
        CrossSite::Balanced => [in_turns(local, remote), without_site].concat(),
    };
    // A standby that can take over is worth more than one at the right site.
    arranged.sort_by_key(|member| !member.data.may_lead());
    arranged
}

/// In quorum mode each listed standby can confirm a commit, so no more of the reserve are listed than are missing.
fn filled_up<'a>(mut preferred: Vec<&'a Member>, reserve: Vec<&'a Member>, count: usize) -> Vec<&'a Member> {
    let successors = preferred.iter().filter(|member| member.data.may_lead()).count();
    preferred.extend(reserve.into_iter().take(count.saturating_sub(successors)));
    preferred
}

/// The best standby of each site, then the second best, and so on.
fn in_turns<'a>(local: Vec<&'a Member>, remote: Vec<&'a Member>) -> Vec<&'a Member> {
    let mut by_site: IndexMap<Option<&str>, Vec<&Member>> = IndexMap::new();
    for member in remote {
        by_site.entry(member.data.site.as_deref()).or_default().push(member);
    }

    let mut turns = Vec::new();
    for site in by_site.into_values().chain([local]) {
        turns.extend(site.into_iter().enumerate());
    }
    turns.sort_by_key(|(turn, _)| *turn);
    turns.into_iter().map(|(_, member)| member).collect()
}

/// What the operator has to know if the sites keep the leader from doing what the setting says.
pub fn status_note(view: &View, has_standby: bool) -> String {
    let setting = view.settings.cross_site;
    if !view.settings.sync_mode.is_on() || setting == CrossSite::Any {
        return String::new();
    }
    if view.me.site.is_none() {
        return format!("; synchronous_cross_site is {}, but this node has no `site`: set it", setting.as_str());
    }
    if setting.is_exclusive() && !has_standby {
        return format!("; no standby is synchronous at a site that {} allows", setting.as_str());
    }
    String::new()
}
