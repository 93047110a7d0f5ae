//! What a container of the launcher is told to do. It is its only argument, as a [word](crate::word).

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use labrun_locale::Lang;
use serde::{Deserialize, Serialize};

use crate::computer::User;
use crate::containers::{Keeper, Port};
use crate::plan::Request;

/// One run of labrun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    /// Its arguments, with the paths of a container.
    pub arguments: Vec<String>,
    /// The user's current folder.
    pub folder: PathBuf,
    /// The variables whose values are no secrets. Docker passes the others by their names.
    pub environment: BTreeMap<String, String>,
    /// Files and folders of the user's home folder, to copy to that of the container.
    pub home_files: Vec<PathBuf>,
}

/// The work of a container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work {
    /// Continue a plan.
    Plan(Box<Request>),
    /// Run labrun in this container.
    Run {
        /// How.
        invocation: Invocation,
        /// As whom.
        user: User,
    },
    /// Run labrun in keepers, one after the other.
    Enter {
        /// Where the volume of each keeper is mounted, and what to run there.
        targets: Vec<(PathBuf, Invocation)>,
        /// Whether each prints a list in JSON, of which the user expects only one.
        joins_lists: bool,
    },
    /// Keep a deployment.
    Keep(Keeper),
    /// Forward these ports to the keeper.
    Relay(Vec<Port>),
    /// The same in the computer's own network, for only one of its users.
    PrivateRelay {
        /// The ports.
        ports: Vec<Port>,
        /// The user's number.
        uid: u32,
    },
    /// Succeed if the keeper has no data and runs no command.
    IsUnused,
    /// Print the Dockerfile that adds packages to the image.
    AddPackages {
        /// labrun's image.
        image: String,
        /// The packages.
        packages: BTreeSet<String>,
    },
    /// Print a line. cmd cannot do that with every text.
    Print(String),
}

/// The work of a container, and the language of its messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The language.
    pub lang: Lang,
    /// The work.
    pub work: Work,
}
