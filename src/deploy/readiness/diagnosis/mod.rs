//! Observes why nodes do not work, and tells when waiting for them has become useless.

mod cause;
mod locate;
mod misrouting;
mod proxy;
mod stability;
mod symptoms;
mod watch;

use labrun_diagnosis::Diagnosis;

pub use self::locate::locate;
pub use self::proxy::proxy_mistake;
pub use self::watch::{Awaited, Concern, Watch};
use crate::Backend;

/// Waits until the cluster is stuck in a wrong state, and returns the cause. It never returns if no cause can be
/// determined.
pub async fn until_diagnosed(backend: &dyn Backend) -> Diagnosis {
    // The known causes concern PostgreSQL, its agents and their store.
    if backend.deployment().dcs_nodes().next().is_none() && !backend.deployment().is_plain() {
        return std::future::pending().await;
    }
    let mut watch = Watch::new(backend);
    loop {
        if let Some(found) = watch.until_useless(&Awaited::Cluster { is_new: false }).await {
            return found;
        }
    }
}
