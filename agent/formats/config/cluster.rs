//! How to reach a cluster from outside: the settings that programs beside its nodes need.

use super::dcs::{self, Dcs};
use super::reader::Reader;
use super::restapi::{self, PeerAccess};
use super::{Error, Warning};

#[derive(Debug, Clone)]
pub struct ClusterAccess {
    pub scope: String,
    pub namespace: String,
    pub dcs: Dcs,
    /// How to connect to the REST API of the nodes.
    pub peers: PeerAccess,
}

pub(super) fn from_value(r: &Reader, warnings: &mut Vec<Warning>) -> Result<ClusterAccess, Error> {
    Ok(ClusterAccess {
        scope: r.required(&["scope"])?,
        namespace: r.text(&["namespace"])?.unwrap_or_else(|| "service".into()),
        dcs: dcs::dcs(r, warnings)?,
        peers: restapi::peers(r)?,
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    #[test]
    fn a_node_is_not_necessary() {
        let variable = |name: &str, value: &str| (format!("PATRONI_{name}"), value.to_owned());
        let variables = [variable("SCOPE", "shop"), variable("ETCD3_HOSTS", "a:2379")];
        let (cluster, warnings) = super::super::cluster(Path::new(""), variables).unwrap();
        assert_eq!((cluster.scope.as_str(), cluster.namespace.as_str()), ("shop", "service"));
        assert_eq!((cluster.dcs.hosts(), warnings.len()), (vec!["a:2379".to_owned()], 0));
        let error = super::super::cluster(Path::new(""), [variable("SCOPE", "shop")]).unwrap_err().to_string();
        assert!(error.contains("`zookeeper` or `etcd3` is missing"), "{error}");
    }
}

/// The same for an operator, who can name any cluster.
pub struct OperatorAccess {
    pub scope: Option<String>,
    pub namespace: String,
    pub dcs: Dcs,
    pub peers: PeerAccess,
    pub warnings: Vec<Warning>,
}

/// A store that replaces the configured one.
#[derive(Debug)]
pub struct StoreAddress {
    /// `zookeeper` or `etcd3`.
    pub section: &'static str,
    /// `HOST:PORT`
    pub host: String,
    pub namespace: Option<String>,
}

pub(super) fn of_operator(r: &Reader) -> Result<OperatorAccess, Error> {
    if r.get(&["citus", "group"]).is_some() {
        return Err(r.wrong(&["citus"], "is not supported: use Patroni's patronictl for a cluster with Citus"));
    }
    let mut warnings = Vec::new();
    Ok(OperatorAccess {
        scope: r.text(&["scope"])?,
        namespace: r.text(&["namespace"])?.unwrap_or_else(|| "service".into()),
        dcs: dcs::dcs(r, &mut warnings)?,
        peers: restapi::peers(r)?,
        warnings,
    })
}
