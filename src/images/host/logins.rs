//! The settings that have a login, such as that of a proxy or a package index. They last only for a step of a build.
//!
//! Only BuildKit has secret mounts, and the history of an image has the values of build arguments. But every builder keeps
//! those for proxies out of the history and the cache. So one of these carries a script, which each `RUN` evaluates first. The
//! script writes the settings to `/dev/shm`, which is in no layer.

use std::collections::HashMap;
use std::fmt;

use labrun_lab::dockerfile::instructions;

/// The argument for a proxy that apt and pip do not need.
const ARGUMENT: &str = "FTP_PROXY";
const FOLDER: &str = "/dev/shm";

/// The texts of the files with logins. Most machines have none.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Logins {
    /// apt's proxies.
    pub(super) apt_proxies: String,
    /// The logins of apt's sources, in the format of `auth.conf`.
    pub(crate) apt_sources: String,
    /// pip's settings.
    pub(super) pip: String,
}

impl fmt::Debug for Logins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Logins").finish_non_exhaustive()
    }
}

/// Whether a setting has a URL with a user or a token.
pub(super) fn has_login(setting: &str) -> bool {
    let mut servers = setting.split("://").skip(1).filter_map(|rest| rest.split(['/', ' ']).next());
    servers.any(|server| server.contains('@'))
}

impl Logins {
    /// The Dockerfile whose steps use the logins, and the arguments for its build.
    pub fn lend_to(&self, dockerfile: &str) -> (String, HashMap<String, String>) {
        // A Dockerfile that declares the argument would get its value into the history.
        if *self == Logins::default() || dockerfile.contains(ARGUMENT) {
            return (dockerfile.to_owned(), HashMap::new());
        }
        let mut changed = dockerfile.to_owned();
        for step in instructions(dockerfile).iter().rev() {
            // A list runs without a shell. Options and here-documents need another builder.
            let is_list = step.arguments.starts_with('[') && step.arguments.ends_with(']');
            if step.keyword == "RUN" && !is_list && !step.arguments.starts_with(['-', '<']) {
                changed.insert_str(step.first_line.start + "RUN".len(), &format!(" eval \"${ARGUMENT}\";"));
            }
        }
        (changed, HashMap::from([(ARGUMENT.to_owned(), self.script())]))
    }

    fn script(&self) -> String {
        let apt = format!("{}Dir::Etc::netrc \"{FOLDER}/labrun-auth.conf\";\n", self.apt_proxies);
        let mut script = format!("unset {ARGUMENT}; ");
        for (name, text) in [("apt", &apt), ("auth", &self.apt_sources), ("pip", &self.pip)] {
            script += &format!("printf %s '{}' >{FOLDER}/labrun-{name}.conf; ", text.replace('\'', r"'\''"));
        }
        script + &format!("export APT_CONFIG={FOLDER}/labrun-apt.conf PIP_CONFIG_FILE={FOLDER}/labrun-pip.conf")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_argument_has_the_logins_and_each_shell_step_reads_it() {
        let dockerfile = "FROM a\nRUN one \\\n  two\n  run three\nRUN [\"four\"]\nCMD five\n";
        assert_eq!(Logins::default().lend_to(dockerfile), (dockerfile.to_owned(), HashMap::new()));

        let logins = Logins { pip: "index-url = https://ann:it's@host\n".to_owned(), ..Logins::default() };
        let (changed, arguments) = logins.lend_to(dockerfile);
        let lent = " eval \"$FTP_PROXY\";";
        assert_eq!(changed, format!("FROM a\nRUN{lent} one \\\n  two\n  run{lent} three\nRUN [\"four\"]\nCMD five\n"));
        assert!(arguments[ARGUMENT].contains(r"ann:it'\''s@host"));
        assert!(logins.lend_to("FROM a\nARG FTP_PROXY\nRUN one\n").1.is_empty());
    }
}
