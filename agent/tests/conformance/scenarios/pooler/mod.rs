//! `labrun-agent route --pgbouncer` beside a real PgBouncer.

mod bouncer;
mod console;
mod faults;
mod load;
mod planned;
mod pools;
mod proxied;

use serde_json::json;

use crate::harness::Cluster;
pub use console::{pooler_keeps_settings, pooler_long_names};
pub use faults::{pooler_limits, pooler_mistakes, pooler_without_route};
pub use planned::{pooler_planned_stops, pooler_switchovers, pooler_with_a_released_agent, pooler_with_patroni};
pub use pools::{pooler_failover, pooler_other_pools};
pub use proxied::{pooler_before_haproxy, pooler_before_other_haproxy};

/// Requests a switchover, and returns the new leader as soon as the API reports it.
async fn switch_over(cluster: &Cluster, leader: usize) -> usize {
    let next = (leader + 1) % cluster.nodes.len();
    cluster.streams(next).await;
    let request = json!({"leader": cluster[leader].name, "candidate": cluster[next].name});
    let answer = cluster[leader].call("POST", "/switchover", &request).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
    next
}
