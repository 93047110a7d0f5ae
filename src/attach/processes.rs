//! Reads the settings with which the servers really run. Start scripts fill in templates, export variables and
//! read passwords from secrets, so neither the project's files nor the container's own variables need to have them.

use std::sync::Arc;
use std::time::Duration;

use indexmap::IndexMap;

use super::containers::Found;
use labrun_compose::member::Member;
use labrun_compose::{Kind, Submission, haproxy};
use labrun_engine::Engine;
use labrun_lab::diagnostic::File;
use labrun_lab::{settings, yaml};

const LIMIT: Duration = Duration::from_secs(20);
/// Prints a record for each process: its folder, its user and group, and its arguments. Most images have no `ps`.
const LIST: &str = r#"for p in /proc/[0-9]*; do
    read -r name < $p/comm; case $name in postgres|postmaster) continue; esac
    printf '\036%s\n' $p
    while read -r key id rest; do case $key in Uid:) printf %s: $id;; Gid:) echo $id; break; esac; done < $p/status
    cat $p/cmdline
done"#;
/// Prints the variables of a process, and then these files. `$1` has the endings of the files that count in a folder.
const READ: &str = r#"cat $0/environ; cd $0/cwd; printf '\036'; endings=$1; shift
show() { cat "$1" || exit; printf '\n\037'; }
for path; do
    if [ ! -d "$path" ]; then show "$path"; continue; fi
    for file in "$path"/*; do case " $endings " in *" ${file##*.} "*) show "$file"; esac; done
done"#;

/// A container that runs several of these counts as the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Program {
    /// Also labrun-agent.
    Patroni,
    Haproxy,
    Etcd,
}

#[derive(Debug, PartialEq, Eq)]
struct Process<'a> {
    program: Program,
    folder: &'a str,
    /// `UID:GID`. In a container, not even root may read the variables of another user's process.
    owner: &'a str,
    command: Vec<&'a str>,
    files: Vec<&'a str>,
}

/// The settings of a running server.
pub struct Running {
    pub service: String,
    pub program: Program,
    /// Whether etcd runs in its container.
    pub has_etcd: bool,
    command: Vec<String>,
    environment: IndexMap<String, String>,
    /// Empty if it has only variables.
    configuration: String,
}

/// `None` if the container runs none of the programs, or has no shell.
pub async fn read(engine: &Engine, found: &Found) -> Option<Running> {
    let container = engine.container(&found.container);
    let run = async |user: &str, script: &str, arguments: &[&str]| {
        let argv = Vec::from_iter(["sh", "-c", script].iter().chain(arguments).map(|word| (*word).to_owned()));
        container.exec_as(Some(user), &argv, &[], LIMIT).await.ok()
    };
    let list = run("0", LIST, &[]).await?.stdout;
    let has_etcd = list.split('\x1e').filter_map(process).any(|one| one.program == Program::Etcd);
    let process = server(&list)?;
    let endings = if process.program == Program::Haproxy { "cfg" } else { "yml yaml" };
    let read = run(process.owner, READ, &[&[process.folder, endings], &process.files[..]].concat()).await?;
    let (variables, configuration) = read.stdout.split_once('\x1e').filter(|_| read.code == Some(0))?;
    let own = variables.split('\0').filter_map(|pair| pair.split_once('='));
    let own: IndexMap<_, _> = own.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    Some(Running {
        service: found.service.clone(),
        program: process.program,
        has_etcd,
        command: process.command.into_iter().map(str::to_owned).collect(),
        // A process that has changed its user hides its variables.
        environment: if own.is_empty() { found.environment.clone() } else { own },
        configuration: combined(process.program, &Vec::from_iter(configuration.split_terminator('\x1f')))?,
    })
}

/// One configuration for several files. HAProxy reads them one after another, and Patroni merges them.
fn combined(program: Program, files: &[&str]) -> Option<String> {
    if program != Program::Patroni || files.len() < 2 {
        return Some(files.concat());
    }
    let mut all = serde_json::Map::new();
    for text in files {
        settings::merge(&mut all, yaml::of_patroni(text).ok()?.as_object()?);
    }
    serde_json::to_string(&all).ok()
}

/// The container's server in the output of `LIST`.
fn server(list: &str) -> Option<Process<'_>> {
    list.split('\x1e').filter_map(process).min_by_key(|process| process.program)
}

fn process(record: &str) -> Option<Process<'_>> {
    fn name(path: &str) -> &str {
        path.rsplit('/').next().unwrap_or(path)
    }
    let mut lines = record.splitn(3, '\n');
    let (folder, owner, command) = (lines.next()?, lines.next()?, lines.next()?);
    let words = labrun_engine::emulator::native(&Vec::from_iter(command.split_terminator('\0'))).to_vec();
    let mut operands = words.iter().copied().filter(|word| !word.starts_with('-'));
    let (program, files) = match name(operands.find(|word| !name(word).starts_with("python"))?) {
        _ if words.iter().any(|word| ["-c", "--validate-config", "--version"].contains(word)) => return None,
        "patroni" | "patroni.py" => (Program::Patroni, operands.take(1).collect()),
        "labrun-agent" if !words.contains(&"route") => {
            (Program::Patroni, vec![operands.find(|word| labrun_compose::files::is_yaml(word))?])
        }
        "haproxy" => {
            let named = words.windows(2).filter(|pair| pair[0] == "-f").map(|pair| pair[1]);
            (Program::Haproxy, named.chain(words.iter().copied().skip_while(|word| *word != "--").skip(1)).collect())
        }
        "etcd" => (Program::Etcd, Vec::new()),
        _ => return None,
    };
    Some(Process { program, folder, owner, command: words, files })
}

impl Running {
    /// Replaces what the files say about its service.
    pub fn apply(&self, submission: &mut Submission) {
        submission.project.activate(&self.service);
        let Some(mut service) = submission.project.services.iter().find(|one| one.name == self.service).cloned() else {
            return;
        };
        service.environment.clone_from(&self.environment);
        let file = |text: &str| Arc::new(File::new(&self.service, text));
        match self.program {
            Program::Patroni => {
                let of_variable =
                    self.environment.get("PATRONI_CONFIGURATION").filter(|_| self.configuration.is_empty());
                if let Some(member) = Member::running(service, file(of_variable.unwrap_or(&self.configuration))) {
                    submission.set_member(member);
                }
            }
            Program::Haproxy => {
                let read = haproxy::read(&file(&self.configuration), &|name| self.environment.get(name).cloned());
                submission.proxies.retain(|(_, runs)| runs.as_ref().is_some_and(|runs| runs.name != self.service));
                submission.proxies.push((read, Some(service)));
            }
            Program::Etcd if submission.etcds.iter().any(|known| known.name == self.service) => {}
            Program::Etcd => {
                (service.kind, service.command) = (Kind::Etcd, self.command.clone());
                submission.remove_member(&self.service);
                let declared = submission.project.services.iter_mut().filter(|one| one.name == self.service);
                declared.for_each(|one| one.clone_from(&service));
                submission.etcds.push(service);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_is_found_behind_its_wrappers() {
        for (commands, expected) in [
            (
                "tini -- patroni $FILE|su postgres -c patroni|/v/bin/python3 -u /v/bin/patroni /tmp/p.conf",
                Some("/tmp/p.conf"),
            ),
            ("haproxy -f h.cfg|python3.11 -m patroni p.yml", Some("p.yml")),
            ("python3 /patroni.py", Some("")),
            ("labrun-agent route p.yml|/sbin/haproxy -W -f a.cfg -p pid -f b -- c.cfg", Some("a.cfg b c.cfg")),
            ("python3 patronictl list|haproxy -c -f a.cfg|patroni --validate-config p.yml|sleep 5", None),
        ] {
            let record = |command: &str| format!("\x1e/proc/7\n9:9\n{}\0", command.replace(' ', "\0"));
            let list: String = commands.split('|').map(record).collect();
            assert_eq!(server(&list).map(|process| process.files.join(" ")).as_deref(), expected, "{commands}");
        }
    }

    #[test]
    fn a_running_node_has_its_own_variables_and_the_literal_values_of_its_file() {
        let compose = "services: {a: {image: x, environment: {PATRONI_SCOPE: unset-by-a-script}}}";
        let mut submission = Submission::of(&[Arc::new(File::new("compose.yaml", compose))]);
        let configuration = "scope: s\nname: n\npostgresql: {authentication: {superuser: {password: pa$$word}}}".into();
        let environment = [("PATRONI_NAME".to_owned(), "exported".to_owned())].into();
        Running {
            service: "a".into(),
            program: Program::Patroni,
            has_etcd: false,
            command: Vec::new(),
            environment,
            configuration,
        }
        .apply(&mut submission);
        let [member] = &submission.members[..] else { panic!("one node") };
        let paths: [&[&str]; 3] = [&["scope"], &["name"], &["postgresql", "authentication", "superuser", "password"]];
        assert_eq!(paths.map(|path| member.text(path).unwrap()), ["s", "exported", "pa$$word"]);
    }

    #[test]
    fn etcd_is_a_store_whatever_its_image_and_profile() {
        for service in ["{image: patroni, environment: {PATRONI_SCOPE: s}}", "{image: x, profiles: [store]}"] {
            let mut submission =
                Submission::of(&[Arc::new(File::new("compose.yaml", format!("services: {{a: {service}}}")))]);
            let command = vec!["etcd".into(), "--listen-client-urls=http://0.0.0.0:4001".into()];
            let (environment, configuration) = Default::default();
            Running {
                service: "a".into(),
                program: Program::Etcd,
                has_etcd: true,
                command,
                environment,
                configuration,
            }
            .apply(&mut submission);
            assert!(submission.members.is_empty() && submission.service_at("a").is_some());
            assert_eq!(Vec::from_iter(submission.dcs().iter().map(labrun_import::dcs_port)), [4001]);
        }
    }

    #[test]
    fn the_files_in_a_folder_of_patroni_are_merged() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("1.yml", "log: {dir: a, level: INFO}"), ("2.yaml", "log: {dir: b}"), ("3.txt", "[")] {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        let read = std::process::Command::new("sh").args(["-c", READ, "/absent", "yml yaml"]).arg(dir.path()).output();
        let read = String::from_utf8(read.unwrap().stdout).unwrap();
        let files = Vec::from_iter(read[1..].split_terminator('\x1f'));
        assert_eq!(combined(Program::Patroni, &files).unwrap(), r#"{"log":{"dir":"b","level":"INFO"}}"#);
    }
}
