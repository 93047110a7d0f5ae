//! What a command asks `deploy` for.

use std::path::Path;

use crate::Options;
use labrun_lab::Loaded;

/// The [`Request::command`] that deploys a lab for one run of its checks.
pub const RUN_COMMAND: &str = "labrun run";

/// What to deploy.
pub struct Request<'a> {
    /// The lab.
    pub loaded: &'a Loaded,
    /// The output folder. It is created if it does not exist.
    pub output: &'a Path,
    /// The deployment's name [default: the lab's name].
    pub name: Option<&'a str>,
    /// The options.
    pub options: Options,
    /// What to do if the deployment exists.
    pub existing: Existing,
    /// Whether to remove a new deployment if it does not become ready.
    pub clean_on_failure: bool,
    /// The command, to show to others that find the deployment locked.
    pub command: &'a str,
}

/// What `deploy` does with an existing deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Existing {
    /// It uses it only if nothing differs.
    Keep,
    /// It applies the difference.
    Edit,
    /// The same, and it deletes the data of removed nodes.
    EditAndDeleteData,
    /// It removes it with its data.
    Replace,
}
