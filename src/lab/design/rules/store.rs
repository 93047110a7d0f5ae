//! How many servers ZooKeeper and etcd need.

/// The fewest of these servers with which the store works.
pub fn majority(servers: usize) -> usize {
    servers / 2 + 1
}

/// How many of these servers the store can lose.
pub fn tolerated_losses(servers: usize) -> usize {
    servers.saturating_sub(majority(servers))
}
