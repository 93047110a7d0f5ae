//! What labrun knows if the launcher has started it in a container: how the user calls it, and what they can see.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The volume with the nodes' data. The mounted folders of Docker Desktop lack the modes and owners that servers need.
pub const VOLUME: &str = "/.labrun";
/// The container's own folder for the user's home and for sockets.
pub const PRIVATE_FOLDER: &str = "/run/labrun";
/// `C:\labs` is `/windows/c/labs` in a container.
pub const WINDOWS_DRIVES: &str = "/windows";

/// The value of `LABRUN_LAUNCHED` has the fields of [`Launched`], one in each line.
pub const VARIABLE: &str = "LABRUN_LAUNCHED";

/// What the launcher has decided for `deploy` or `run`, as JSON.
pub const DECISION: &str = "LABRUN_LAUNCHED_DECISION";
/// Set if `deploy` or `run` must only say whether it refuses the lab.
pub const REHEARSAL: &str = "LABRUN_LAUNCHED_REHEARSAL";
/// The folders of the launcher's deployments, one in each line, for a command that finds none.
pub const DEPLOYMENTS: &str = "LABRUN_LAUNCHED_DEPLOYMENTS";

static LAUNCHED: OnceLock<Option<Launched>> = OnceLock::new();

/// Which of the standard streams are terminals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Terminals {
    /// Standard input.
    pub input: bool,
    /// Standard output.
    pub output: bool,
    /// Standard error.
    pub error: bool,
}

impl Terminals {
    /// From the numbers of the streams that are terminals, such as `02`.
    pub fn from_digits(digits: &str) -> Terminals {
        Terminals { input: digits.contains('0'), output: digits.contains('1'), error: digits.contains('2') }
    }

    fn digits(self) -> String {
        let streams = [(self.input, '0'), (self.output, '1'), (self.error, '2')];
        streams.into_iter().filter_map(|(is_terminal, digit)| is_terminal.then_some(digit)).collect()
    }

    /// Those of the user. If only some of them are terminals, Docker gives a container pipes for all.
    pub fn of_user() -> Terminals {
        match get() {
            Some(launched) => launched.terminals,
            None => Terminals {
                input: std::io::stdin().is_terminal(),
                output: std::io::stdout().is_terminal(),
                error: std::io::stderr().is_terminal(),
            },
        }
    }
}

/// The addresses of the page of `labrun watch --open`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// Where the browser finds it.
    pub outside: SocketAddr,
    /// Where labrun listens.
    pub inside: SocketAddr,
}

/// The user's side of the launcher.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Launched {
    /// What the user types for `labrun`, such as `./labrun`.
    pub command: String,
    /// Whether paths below [`WINDOWS_DRIVES`] stand for drives.
    pub is_windows: bool,
    /// The user's terminals.
    pub terminals: Terminals,
    /// The live page, if the command serves one.
    pub page: Option<Page>,
}

impl Launched {
    /// The value for [`VARIABLE`].
    pub fn to_value(&self) -> String {
        let page = self.page.map(|page| format!("{} {}", page.outside, page.inside)).unwrap_or_default();
        format!("{}\n{}\n{page}\n{}", self.is_windows, self.terminals.digits(), self.command)
    }

    fn parse(value: &str) -> Option<Launched> {
        let mut lines = value.splitn(4, '\n');
        let is_windows = lines.next()?.parse().ok()?;
        let terminals = Terminals::from_digits(lines.next()?);
        let page = match lines.next()?.split_once(' ') {
            Some((outside, inside)) => Some(Page { outside: outside.parse().ok()?, inside: inside.parse().ok()? }),
            None => None,
        };
        Some(Launched { command: lines.next()?.to_owned(), is_windows, terminals, page })
    }
}

/// `None` if labrun runs without the launcher.
pub fn get() -> Option<&'static Launched> {
    LAUNCHED.get_or_init(|| Launched::parse(&std::env::var(VARIABLE).ok()?)).as_ref()
}

/// For the launcher's own process, before it prints anything.
pub fn set(launched: Launched) {
    LAUNCHED.get_or_init(|| Some(launched));
}

/// The folder for the sockets of the deployment in `dir`. Docker Desktop cannot create a socket in a mounted folder.
pub fn socket_folder(dir: &Path) -> PathBuf {
    match get() {
        Some(_) => private_sockets().join(dir.file_name().unwrap_or_default()),
        None => dir.to_owned(),
    }
}

/// The folder with one folder of sockets for each deployment.
pub fn private_sockets() -> PathBuf {
    Path::new(PRIVATE_FOLDER).join("sockets")
}

#[cfg(test)]
#[test]
fn the_variable_keeps_every_field() {
    let page = Page { outside: ([0, 0, 0, 0], 80).into(), inside: ([127, 0, 0, 1], 20_000).into() };
    for page in [None, Some(page)] {
        let terminals = Terminals::from_digits("02");
        let launched = Launched { command: "sh 'a b/labrun'".to_owned(), is_windows: true, terminals, page };
        assert_eq!(Launched::parse(&launched.to_value()), Some(launched));
    }
}
