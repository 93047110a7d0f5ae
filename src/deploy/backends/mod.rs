//! The backends, which control the nodes of a deployment. Each implements [`Backend`].
//!
//! - `local` runs nodes as processes of this machine.
//! - `containers` runs them in Docker or Podman. The crate `labrun-engine` is its client, and knows nothing about labs.
//! - `attached` controls a cluster that labrun did not start, through `containers` or with the user's commands. The
//!   crate `labrun-attach` finds such a cluster and describes it as a deployment.

pub(crate) mod attached;
pub(crate) mod certificates;
pub(crate) mod containers;
pub(crate) mod editable;
pub mod local;

use crate::{Backend, Deployment, Placement};
use containers::Containers;
use local::Local;

impl Deployment {
    /// Its backend, which keeps a copy of it.
    pub fn backend(&self) -> Box<dyn Backend> {
        let deployment = self.clone();
        match &self.placement {
            Placement::Local(_) => Box::new(Local { deployment }),
            Placement::Docker(placement) => Box::new(Containers::created(deployment, &placement.engine)),
            Placement::Attached(placement) => attached::backend(deployment, &placement.control),
        }
    }
}
