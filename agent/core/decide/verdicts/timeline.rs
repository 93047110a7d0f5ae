//! The newest timeline that the keys know.

use crate::cluster::Cluster;
use crate::decide::view::Server;

/// The newest timeline according to the history key, whose entries are timelines that have ended.
pub fn newest_timeline(cluster: &Cluster) -> u32 {
    cluster.history.as_ref().and_then(|history| history.value.last_timeline()).map_or(0, |ended| ended + 1)
}

/// Whether the cluster already uses a newer timeline than this node.
pub fn is_overtaken(cluster: &Cluster, server: &Server) -> bool {
    server.timeline < newest_timeline(cluster)
}
