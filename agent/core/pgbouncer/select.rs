//! Decides which pools lead to the cluster's leader, and how.
//!
//! A pool that names a member may be meant for the leader or for that node. This is decided once, and kept as a
//! [`Mark`] in the file and by the pool's name in memory, because a tool may write the file anew.

use std::collections::{HashMap, HashSet};

use super::{Address, Mark, Pool};

/// How a pool reaches the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// It names the leader, and has to be pointed to each new one.
    Direct,
    /// Through the HAProxy that this process informs.
    OwnProxy,
    /// Through anything else: another HAProxy, a virtual address, or a name in DNS.
    OtherProxy,
}

/// What the cluster's keys say.
#[derive(Default)]
pub struct Members {
    /// The name of each member, and the address of its PostgreSQL.
    pub addresses: Vec<(String, Address)>,
    pub leader: Option<Address>,
}

#[derive(Default)]
pub struct Selection {
    pub pools: Vec<(Pool, Way)>,
    /// The pools that name a member on purpose.
    pub staying: Vec<Pool>,
    /// The names of all that are not selected, each with the reason.
    pub left_alone: Vec<(String, &'static str)>,
}

pub struct Selector {
    scope: String,
    /// The pools that the user has named; by default they are recognised.
    named: Vec<String>,
    /// The addresses of all members that were seen, including those that have left.
    addresses: HashSet<Address>,
    /// For each pool that has named a member, whether it follows the leader.
    follows: HashMap<String, bool>,
}

const STAYS: &str = "it names a member on purpose; if it is for the leader, select it with --pool";
const UNCLEAR: &str = "it names a member that is not the leader; if it is for the leader, select it with --pool";
const STRANGER: &str = "its address is not a member's `connect_address`; if it leads to the leader through a proxy, \
    select it with --pool";

impl Selector {
    pub fn new(scope: &str, named: &[String]) -> Selector {
        Selector { scope: scope.to_owned(), named: named.to_vec(), addresses: HashSet::new(), follows: HashMap::new() }
    }

    /// `own_proxy` has the addresses at which the HAProxy of this process leads to the leader; `None` if it informs none.
    pub fn select(&mut self, pools: &[Pool], members: &Members, own_proxy: Option<&[Address]>) -> Selection {
        self.addresses.extend(members.addresses.iter().map(|(_, address)| address.clone()));
        let mut selection = Selection::default();
        for pool in pools {
            match self.way(pool, pools, members, own_proxy) {
                Ok(way) => selection.pools.push((pool.clone(), way)),
                Err(reason) => {
                    selection.staying.extend((reason == STAYS).then(|| pool.clone()));
                    selection.left_alone.push((pool.name.clone(), reason));
                }
            }
        }
        let direct = selection.pools.iter().filter(|(_, way)| *way == Way::Direct);
        self.follows.extend(direct.map(|(pool, _)| (pool.name.clone(), true)));
        self.follows.extend(selection.staying.iter().map(|pool| (pool.name.clone(), false)));
        selection
    }

    fn way(&self, pool: &Pool, all: &[Pool], members: &Members, own: Option<&[Address]>) -> Result<Way, &'static str> {
        let is_named = self.named.contains(&pool.name);
        if !is_named && !self.named.is_empty() {
            return Err("it is not selected with --pool");
        }
        let address = pool.address().ok_or("it leads to a Unix socket or to several hosts")?;
        match &pool.mark {
            Some(mark) if *mark == Mark::follows(&self.scope, &address) => return Ok(Way::Direct),
            Some(Mark::Follows { address: marked, .. }) if *marked == address.to_string() => {
                return Err("it follows the leader of another cluster");
            }
            Some(Mark::Stays) if !is_named => return Err(STAYS),
            _ => {}
        }
        if !self.addresses.contains(&address) {
            return match own.is_some_and(|own| own.contains(&address)) {
                true => Ok(Way::OwnProxy),
                false if is_named => Ok(Way::OtherProxy),
                false => Err(STRANGER),
            };
        }
        match self.follows.get(&pool.name) {
            _ if is_named => Ok(Way::Direct),
            Some(true) => Ok(Way::Direct),
            Some(false) => Err(STAYS),
            // If there is a proxy for the leader, an entry that names a member probably means that member.
            None if own.is_some() => Err("it bypasses HAProxy; if it is for the leader, select it with --pool"),
            None if members.addresses.iter().any(|(name, _)| *name == pool.name) => Err(STAYS),
            None => first_decision(&address, all, members),
        }
    }
}

/// Decides about a pool that names a member and is seen for the first time.
fn first_decision(address: &Address, all: &[Pool], members: &Members) -> Result<Way, &'static str> {
    let leader = members.leader.as_ref().ok_or("the cluster has no leader yet")?;
    let names = |pool: &Pool, address: &Address| pool.address().as_ref() == Some(address);
    let is_marked = |pool: &&Pool| matches!(pool.mark, Some(Mark::Follows { .. }));
    // If the leader has changed while nothing was watching, the marked pools still name the former one.
    let mut former = all.iter().filter(is_marked).filter_map(Pool::address);
    let former = former.rfind(|marked| members.addresses.iter().any(|(_, member)| member == marked));
    let for_writes = former.as_ref().unwrap_or(leader);
    if address == for_writes || all.iter().all(|pool| names(pool, address)) {
        Ok(Way::Direct)
    } else if all.iter().any(|pool| names(pool, for_writes)) {
        Err(STAYS)
    } else {
        Err(UNCLEAR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pgbouncer::ini::tests::parsed;

    /// The members are `a`, `b` and `c`, at hosts with these names.
    fn select(selector: &mut Selector, entries: &str, leader: &str, own: Option<&[Address]>) -> String {
        let addresses = ["a", "b", "c"].map(|name| (name.to_owned(), Address::new(name, 5432))).into();
        let members = Members { addresses, leader: Some(Address::new(leader, 5432)) };
        let selection = selector.select(&parsed(format!("[databases]\n{entries}").as_bytes()).pools, &members, own);
        let pools = selection.pools.iter().map(|(pool, way)| format!("{} {way:?}", pool.name));
        pools.chain(selection.staying.iter().map(|pool| format!("{} stays", pool.name))).collect::<Vec<_>>().join(", ")
    }

    fn at_start(entries: &str, leader: &str) -> String {
        select(&mut Selector::new("shop", &[]), entries, leader, None)
    }

    #[test]
    fn a_pool_for_a_standby_stays_even_when_that_becomes_the_leader() {
        let mut selector = Selector::new("shop", &[]);
        let entries = "rw = host=a\nro = host=b\na = host=a\nother = host=x";
        for leader in ["a", "b"] {
            assert_eq!(select(&mut selector, entries, leader, None), "rw Direct, ro stays, a stays");
        }
        assert_eq!(at_start("rw = host=b\n; labrun-agent route: stays\nro = host=b", "b"), "rw Direct, ro stays");
    }

    #[test]
    fn a_former_leader_is_recognised_only_without_doubt() {
        assert_eq!(at_start("one = host=a\n* = host=a", "b"), "one Direct, * Direct");
        assert_eq!(at_start("rw = host=a\nro = host=b", "c"), "");
        assert_eq!(at_start("rw = host=proxy\nro = host=b", "a"), "");
        let marked = |host| format!("; labrun-agent route: follows the leader of shop at {host}:5432\n");
        assert_eq!(at_start(&format!("{}rw = host=gone", marked("gone")), "b"), "rw Direct");
        assert_eq!(at_start(&format!("{}rw = host=a\nro = host=b", marked("a")), "b"), "rw Direct, ro stays");
        assert_eq!(at_start(&format!("{}rw = host=elsewhere", marked("a")), "b"), "");
        assert_eq!(at_start(&format!("{}rw = host=a", marked("a").replace("shop", "other")), "a"), "");
    }

    #[test]
    fn pools_behind_a_proxy_are_recognised_or_named() {
        let entries =
            "rw = host=lb port=5000\nro = host=lb port=5001\nfar = host=vip\nnode = host=a\nlocal = host=/tmp";
        let own = [Address::new("lb", 5000)];
        assert_eq!(select(&mut Selector::new("shop", &[]), entries, "a", Some(&own)), "rw OwnProxy");
        let named = ["far", "node", "local"].map(String::from);
        assert_eq!(select(&mut Selector::new("shop", &named), entries, "b", Some(&own)), "far OtherProxy, node Direct");
    }
}
