//! A trial tests a control question on a copy: one image of the deployment's project, and one container with this
//! image.
//!
//! The copy of the build context is in memory, so edits never change the project's files. The trial creates two
//! labelled objects in the engine: the image `NAME-tried/…` and the container `NAME-tried-NODE`, which has no ports,
//! volumes or network and runs only `sleep`. It does not affect the cluster and writes nothing to disk.

use async_trait::async_trait;

use crate::DeployError;

/// The subject of a trial.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subject {
    /// The node (service) that uses the image.
    pub node: String,
    /// The image's name in the project.
    pub image: String,
    /// The path of the Dockerfile in the build context.
    pub dockerfile: String,
    /// The node's configuration file, if the image contains it: its paths in the build context and in the container.
    pub config: Option<(String, String)>,
    /// Whether the project builds the image at every `up`.
    pub always_built: bool,
}

/// The result of a build.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Steps {
    /// The number of steps: the Dockerfile's instructions and the label of the copy.
    pub all: usize,
    /// The number of cached steps.
    pub cached: usize,
}

/// The observed state of the container.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrialContainer {
    /// Its id.
    pub container: String,
    /// The id of its image.
    pub image: String,
    /// The node's configuration in the container, if the image contains it.
    pub config: Option<String>,
    /// The environment from its image.
    pub environment: Vec<String>,
}

/// A copy of a project for trying out changes.
#[async_trait]
pub trait Trial: Send + Sync {
    /// Its subject.
    fn subject(&self) -> &Subject;
    /// Appends `line` to a file of the copy.
    fn edit(&mut self, file: &str, line: &str) -> Result<(), DeployError>;
    /// Reverts all edits.
    fn revert_edits(&mut self);
    /// Builds the image.
    async fn build(&self) -> Result<Steps, DeployError>;
    /// Creates the container again from the image with this name, and starts it.
    async fn renew(&self) -> Result<(), DeployError>;
    /// Restarts the container.
    async fn restart(&self) -> Result<(), DeployError>;
    /// Observes the container.
    async fn look(&self) -> Result<TrialContainer, DeployError>;
    /// Removes everything that the trial created, checks that nothing is left, and returns a list of what was removed.
    async fn remove(&self) -> Result<Vec<String>, DeployError>;
}
