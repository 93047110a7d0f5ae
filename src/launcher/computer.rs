//! The user's computer, as the script describes it in its environment, and the names of its paths in a container.
//!
//! On Linux and macOS, a folder has the same path in a container. On Windows, `C:\labs` is `/windows/c/labs`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use labrun_deploy::backends::local::neighbours;
use labrun_lab::text;
use labrun_operation::launched::{Launched, Terminals, WINDOWS_DRIVES};
use serde::{Deserialize, Serialize};

use crate::LauncherError;

/// The variables whose values the plan depends on. All others may be secrets, so only their names are kept.
const READ: [&str; 16] = [
    "DISPLAY",
    "DOCKER_HOST",
    "GITHUB_STEP_SUMMARY",
    "LABRUN_OUTPUT",
    "MSYS",
    "NO_COLOR",
    "PGPASSFILE",
    "PGSERVICEFILE",
    "PGSSLROOTCERT",
    "SSH_AUTH_SOCK",
    "SUDO_GID",
    "SUDO_UID",
    "SYSTEMROOT",
    "TERM_PROGRAM",
    "WAYLAND_DISPLAY",
    "XDG_RUNTIME_DIR",
];

/// The operating system and the shell that runs the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum System {
    /// Linux, also in WSL.
    Linux,
    /// macOS.
    Mac,
    /// Windows with Git Bash or a similar shell.
    GitBash,
    /// Windows with cmd, which PowerShell also starts.
    Cmd,
}

impl System {
    /// Whether paths have drives.
    pub fn is_windows(self) -> bool {
        matches!(self, System::GitBash | System::Cmd)
    }
}

/// A user of the containers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// The user's number.
    pub uid: u32,
    /// The main group.
    pub gid: u32,
    /// Further groups.
    pub groups: Vec<u32>,
}

impl User {
    /// The user with which a container starts.
    pub const ROOT: User = User { uid: 0, gid: 0, groups: Vec::new() };
}

/// The user's computer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Computer {
    /// Its system.
    pub system: System,
    /// The current folder, as a path in a container.
    pub folder: PathBuf,
    /// The home folder, as a path in a container.
    pub home: Option<PathBuf>,
    /// What the user types to start the launcher, such as `./labrun`.
    pub command: String,
    /// labrun's image.
    pub image: String,
    /// The digits of the standard streams that are terminals.
    terminals: String,
    /// The user, on systems that have numbers for them.
    pub user: Option<User>,
    /// Whether the current folder belongs to the user.
    pub owns_folder: bool,
    /// Two of the people who use the computer; nobody if the user is alone.
    pub people: Vec<String>,
    values: BTreeMap<String, String>,
}

/// The script's environment.
#[derive(Debug, Default)]
pub struct Environment {
    variables: BTreeMap<String, String>,
    /// The user's home folder and those beside it.
    homes: Vec<String>,
}

impl Environment {
    /// Reads the output of `env`, or of `set` in cmd, and the script's lines `home PATH`.
    pub fn parse(text: &str) -> Environment {
        let is_name = |name: &str| !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        let pairs = text.lines().filter_map(|line| line.split_once('='));
        let variables = pairs.filter(|(name, value)| is_name(name) && !value.is_empty());
        Environment {
            variables: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            homes: text.lines().filter_map(|line| line.strip_prefix("home ")).map(str::to_owned).collect(),
        }
    }

    /// The value of a variable. Windows ignores the case of names.
    pub fn get(&self, name: &str) -> Option<&str> {
        let in_any_case =
            || self.variables.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value);
        self.variables.get(name).or_else(in_any_case).map(String::as_str)
    }

    /// The names of all variables.
    pub fn names(&self) -> BTreeSet<String> {
        self.variables.keys().cloned().collect()
    }
}

impl Computer {
    /// Reads the variables `LABRUN_HOST_*`, which the scripts set.
    pub fn described_by(environment: &Environment) -> Result<Computer, LauncherError> {
        let host = |name: &str| environment.get(&format!("LABRUN_HOST_{name}")).unwrap_or_default();
        let system = match host("SYSTEM") {
            "cmd" => System::Cmd,
            "Darwin" => System::Mac,
            name if name.contains("_NT") => System::GitBash,
            _ => System::Linux,
        };
        let terminals = match system {
            System::Cmd => terminals_in_exit_code(host("TERMINALS")),
            _ => host("TERMINALS").to_owned(),
        };
        let values = READ.iter().filter_map(|name| Some(((*name).to_owned(), environment.get(name)?.to_owned())));
        let mut computer = Computer {
            system,
            folder: PathBuf::from("/"),
            home: None,
            command: String::new(),
            image: host("IMAGE").to_owned(),
            terminals,
            user: parse_user(host("USER")),
            owns_folder: system.is_windows() || host("OWNS_FOLDER") == "yes",
            people: neighbours::several_people(&environment.homes),
            values: values.collect(),
        };

        computer.folder = computer.translate(host("FOLDER"))?.into();
        let home = environment.get(if system.is_windows() { "USERPROFILE" } else { "HOME" });
        computer.home = home.and_then(|home| computer.translate(home).ok()).map(PathBuf::from);
        computer.command = match (host("COMMAND"), system) {
            (command, System::Cmd) => command_in_cmd(command, host("FOLDER"), is_in_powershell(environment)),
            (command, _) => command_in_sh(command, host("IS_EXECUTABLE") == "yes"),
        };
        Ok(computer)
    }

    /// The value of one of the variables that plans depend on.
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// Which streams are terminals.
    pub fn terminals(&self) -> Terminals {
        Terminals::from_digits(&self.terminals)
    }

    /// Git Bash's own window is no console for Windows' programs, so `docker run -t` fails there.
    pub fn docker_sees_terminal(&self) -> bool {
        let is_mintty = self.system == System::GitBash && self.variable("TERM_PROGRAM") == Some("mintty");
        !is_mintty || self.variable("MSYS").is_some_and(|options| options.contains("enable_pcon"))
    }

    /// What labrun has to know about this computer.
    pub fn launched(&self) -> Launched {
        Launched {
            command: self.command.clone(),
            is_windows: self.system.is_windows(),
            terminals: self.terminals(),
            page: None,
        }
    }

    /// A path that the user has typed, as a container names it. A relative path stays relative.
    pub fn translate(&self, typed: &str) -> Result<String, LauncherError> {
        if !self.system.is_windows() {
            return Ok(typed.to_owned());
        }
        let path = typed.replace('\\', "/");
        let unmountable = |why| LauncherError::Unmountable { path: typed.to_owned(), why };
        let on_drive = |letter: u8, rest: &str| {
            let drive = char::from(letter.to_ascii_lowercase());
            format!("{WINDOWS_DRIVES}/{drive}/{}", rest.trim_start_matches('/')).trim_end_matches('/').to_owned()
        };

        match (path.as_bytes(), self.system) {
            ([b'/', b'/', ..], _) => Err(unmountable(text!(
                "это сетевая папка; для папки WSL запустите labrun в самой WSL",
                "it is a network folder; for a folder of WSL, run labrun in WSL"
            ))),
            ([letter, b':'] | [letter, b':', b'/', ..], _) if letter.is_ascii_alphabetic() => {
                Ok(on_drive(*letter, &path[2..]))
            }
            ([b'/', letter] | [b'/', letter, b'/', ..], System::GitBash) if letter.is_ascii_alphabetic() => {
                Ok(on_drive(*letter, &path[2..]))
            }
            ([b'/', ..], System::GitBash) => Err(unmountable(text!(
                "этот путь известен только Git Bash; начните его с диска, например с /c/",
                "only Git Bash knows this path; begin it with a drive, such as /c/"
            ))),
            // The root of the current drive.
            ([b'/', ..], _) => Ok(format!("{}{path}", PathBuf::from_iter(self.folder.iter().take(3)).display())),
            _ => Ok(path),
        }
    }

    /// The absolute form of a translated path, without `.` and `..`.
    pub fn absolute(&self, path: &Path) -> PathBuf {
        normalized(&self.folder.join(path))
    }

    /// The computer's name for an absolute path of a container.
    pub fn own_path(&self, path: &Path) -> String {
        let on_windows = path.strip_prefix(WINDOWS_DRIVES).ok().and_then(Path::to_str);
        let (true, Some(below)) = (self.system.is_windows(), on_windows) else {
            return path.display().to_string();
        };
        let (drive, rest) = below.split_once('/').unwrap_or((below, ""));
        let own = format!("{}:/{rest}", drive.to_ascii_uppercase());
        if self.system == System::Cmd { own.replace('/', "\\") } else { own }
    }

    /// cmd cannot work in a network folder, and silently goes to the folder of Windows instead.
    pub fn has_lost_its_folder(&self) -> bool {
        let windows = self.variable("SYSTEMROOT").unwrap_or_default();
        self.system == System::Cmd && self.own_path(&self.folder).eq_ignore_ascii_case(windows)
    }
}

/// Resolves `.` and `..` without looking at the files.
pub fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => _ = result.pop(),
            Component::CurDir => {}
            other => result.push(other),
        }
    }
    result
}

/// The output of `id -u` and `id -G`.
fn parse_user(text: &str) -> Option<User> {
    let mut numbers = text.split_whitespace().filter_map(|number| number.parse().ok());
    Some(User { uid: numbers.next()?, gid: numbers.next()?, groups: numbers.collect() })
}

/// labrun.cmd asks PowerShell, whose exit code is 100 plus one bit for each stream that is redirected, and one for Russian.
fn terminals_in_exit_code(code: &str) -> String {
    let Ok(code @ 100..=115) = code.parse::<u8>() else {
        return String::new();
    };
    let streams = (0..3).filter(|stream| (code - 100) & (1 << stream) == 0);
    streams.map(|stream| stream.to_string()).collect()
}

fn command_in_sh(script: &str, is_executable: bool) -> String {
    let word = crate::script::sh::quote(script);
    if is_executable { word } else { format!("sh {word}") }
}

/// PowerShell adds a folder in the user's profile to its path for modules. In cmd, the variable has only those of the system.
fn is_in_powershell(environment: &Environment) -> bool {
    let profile = environment.get("USERPROFILE").zip(environment.get("PSModulePath"));
    profile.is_some_and(|(profile, modules)| modules.to_lowercase().contains(&profile.to_lowercase()))
}

/// `script` is the full path without its extension, or only the name if PATH leads to it.
fn command_in_cmd(script: &str, folder: &str, is_in_powershell: bool) -> String {
    if !script.contains('\\') {
        return script.to_owned();
    }
    let [script_parts, folder_parts] = [script, folder].map(|path| Vec::from_iter(path.split_terminator('\\')));
    let pairs = script_parts.iter().zip(&folder_parts).take(script_parts.len() - 1);
    let common = pairs.take_while(|(one, other)| one.eq_ignore_ascii_case(other)).count();
    let command = match (common, folder_parts.len() - common) {
        // Without the extension, PowerShell would select the script for sh.
        (0, _) => format!("{script}.cmd"),
        (_, 0) => format!(".\\{}", script_parts[common..].join("\\")),
        (_, up) => format!("{}{}", "..\\".repeat(up), script_parts[common..].join("\\")),
    };

    if command.chars().all(|c| c.is_alphanumeric() || "\\:._-".contains(c)) {
        command
    } else if is_in_powershell {
        format!("& '{}'", command.replace('\'', "''"))
    } else {
        format!("\"{command}\"")
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub fn computer(system: &str, folder: &str, more: &str) -> Computer {
        let text = format!(
            "LABRUN_HOST_SYSTEM={system}\r\nLABRUN_HOST_FOLDER={folder}\nLABRUN_HOST_IMAGE=labrun\nLABRUN_HOST_USER=1000 1000 27\n{more}"
        );
        Computer::described_by(&Environment::parse(&text)).unwrap()
    }

    #[test]
    fn paths_of_windows_are_translated_in_both_directions() {
        let cmd = computer("cmd", r"C:\Users\Анна\лаба 1", "");
        assert_eq!(cmd.folder, Path::new("/windows/c/Users/Анна/лаба 1"));
        assert_eq!(cmd.own_path(&cmd.folder), r"C:\Users\Анна\лаба 1");
        assert_eq!(cmd.own_path(Path::new("/windows/d")), r"D:\");
        for (typed, inside) in [(r".\my-lab\", "./my-lab/"), (r"d:\", "/windows/d"), (r"\labs", "/windows/c/labs")] {
            assert_eq!(cmd.translate(typed).unwrap(), inside);
        }
        assert!(cmd.translate(r"\\wsl.localhost\Ubuntu\home").is_err());

        let bash = computer("MINGW64_NT-10.0", "C:/labs", "");
        assert_eq!(bash.translate("/d/x").unwrap(), "/windows/d/x");
        assert_eq!(bash.own_path(Path::new("/windows/d/x")), "D:/x");
        assert!(bash.translate("/tmp/x").is_err());

        assert_eq!(computer("Linux", "/home/a", "").translate(r"a\b").unwrap(), r"a\b");
    }

    #[test]
    fn only_the_values_that_plans_need_are_kept() {
        let linux = computer("Linux", "/home/a", "PGPASSWORD=secret\nLABRUN_OUTPUT=out\n");
        assert_eq!(linux.variable("LABRUN_OUTPUT"), Some("out"));
        assert!(!serde_json::to_string(&linux).unwrap().contains("secret"));
    }

    #[test]
    fn an_unexpected_exit_code_of_powershell_means_no_terminal() {
        let digits = ["100", "110", "107", "1", "9009"].map(terminals_in_exit_code);
        assert_eq!(digits, ["012", "02", "", "", ""]);
    }

    #[test]
    fn advice_names_the_script_as_the_user_can_start_it() {
        assert_eq!(command_in_sh("./labrun", true), "./labrun");
        assert_eq!(command_in_sh("my labs/labrun", false), "sh 'my labs/labrun'");
        for (script, folder, in_cmd, in_powershell) in [
            (r"C:\a b\labrun", r"C:\a b", r".\labrun", r".\labrun"),
            (r"C:\a b\labrun\labrun", r"C:\a b\project", r"..\labrun\labrun", r"..\labrun\labrun"),
            (r"C:\a b\labrun", r"C:\a", r#""..\a b\labrun""#, r"& '..\a b\labrun'"),
            (r"D:\labrun\labrun", r"C:\", r"D:\labrun\labrun.cmd", r"D:\labrun\labrun.cmd"),
            ("labrun", r"C:\", "labrun", "labrun"),
        ] {
            assert_eq!([false, true].map(|shell| command_in_cmd(script, folder, shell)), [in_cmd, in_powershell]);
        }

        let is_powershell = |modules: &str| {
            is_in_powershell(&Environment::parse(&format!("USERPROFILE=C:\\Users\\A\nPSModulePath={modules}")))
        };
        assert!(is_powershell(r"C:\Users\A\Documents\WindowsPowerShell\Modules;C:\Windows\Modules"));
        assert!(!is_powershell(r"C:\Windows\Modules"));
    }

    #[test]
    fn cmd_in_the_folder_of_windows_was_started_in_a_network_folder() {
        assert!(computer("cmd", r"C:\Windows", "SystemRoot=C:\\WINDOWS\n").has_lost_its_folder());
        assert!(!computer("cmd", r"C:\labs", "SystemRoot=C:\\WINDOWS\n").has_lost_its_folder());
    }
}
