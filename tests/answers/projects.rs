//! Generates projects that differ in what the control questions ask about.
//!
//! Every file and variable that a student could edit has a mark such as `<conf/pg1.yml=old>`. The program that stands for
//! Patroni keeps what it has read in its environment, so a container shows which versions of which files have reached it.

use fastrand::Rng;

const FAKE_PATRONI: &str = "#!/bin/sh\nSTARTED_WITH=$(cat ${1:-/dev/null}) exec sleep 600\n";
const DOCKERFILES: [&str; 2] = ["Dockerfile", "Other.Dockerfile"];

pub struct Generated {
    /// The name of the project, with which the names of its images begin.
    pub name: String,
    pub nodes: Vec<Node>,
    /// The port of the proxy.
    pub entry_point: Port,
}

pub struct Node {
    pub name: String,
    image: Image,
    dockerfile: &'static str,
    is_always_built: bool,
    settings: Settings,
    pub sql: Port,
    pub rest: Port,
}

#[derive(Clone, Copy, PartialEq)]
enum Image {
    /// `build`, and the same `image` as other nodes.
    Shared,
    /// That `image` without `build`.
    Borrowed,
    /// `build`, and an `image` of its own.
    Separate,
    /// Only `build`.
    Missing,
}

#[derive(Clone, Copy)]
enum Settings {
    Copied,
    Mounted,
    MountedFolder,
    MountedOverCopy,
    /// The whole project is mounted, but Patroni reads the copy.
    CopiedBesideMount,
    CopiedAndStartedByScript,
    CopiedScript,
    MountedScript,
    Variables,
}

pub struct Port {
    pub number: u16,
    /// Its entry under `ports`.
    published: Option<String>,
    /// Its entry under `expose`.
    exposed: Option<String>,
}

pub fn generate(seed: u64, has_pull_policy: bool) -> Generated {
    let random = &mut Rng::with_seed(seed);
    let mut nodes: Vec<Node> = Vec::new();
    for number in 1..=4 {
        let can_borrow = nodes.iter().any(|node| node.image == Image::Shared);
        let shared = if can_borrow { Image::Borrowed } else { Image::Shared };
        let image = random.choice([Image::Shared, shared, Image::Separate, Image::Missing]).unwrap();
        let is_shared = matches!(image, Image::Shared | Image::Borrowed);
        let rest_port = random.u16(8008..=8009);

        // The random choices are the same with every version of Compose.
        let is_always_built = random.u8(..8) == 0 && has_pull_policy && image != Image::Borrowed;
        nodes.push(Node {
            name: format!("pg{number}"),
            image,
            dockerfile: DOCKERFILES[usize::from(random.bool() && !is_shared)],
            is_always_built,
            settings: settings(random),
            sql: port(random, 5432, 15_000 + 10 * number),
            rest: port(random, rest_port, 18_000 + 10 * number),
        });
    }
    let name = format!("labrun-answers-{}-{seed}", std::process::id());
    Generated { name, nodes, entry_point: port(random, 5432, 15_000) }
}

fn settings(random: &mut Rng) -> Settings {
    use Settings::*;
    let of_files = [Copied, Mounted, MountedFolder, MountedOverCopy, CopiedBesideMount, CopiedAndStartedByScript];
    let all: Vec<_> = of_files.into_iter().chain([CopiedScript, MountedScript, Variables]).collect();
    random.choice(all).unwrap()
}

fn port(random: &mut Rng, number: u16, host: u16) -> Port {
    let published = [
        format!("'{host}:{number}'"),
        format!("'127.0.0.1:{host}:{number}/tcp'"),
        format!("'{number}'"),
        format!("'{host}-{}:{}-{number}'", host + 1, number - 1),
        format!("{{target: {number}, published: {host}}}"),
    ];
    let exposed = [number.to_string(), format!("'{number}/tcp'")];
    let published = random.choice(published).filter(|_| random.bool());
    let exposed = random.choice(exposed).filter(|_| random.bool());
    Port { number, published, exposed }
}

impl Generated {
    pub fn files(&self) -> Vec<(String, String)> {
        let mut files = vec![("compose.yaml".to_owned(), self.compose(true))];
        files.push(("patroni".to_owned(), FAKE_PATRONI.to_owned()));
        for path in DOCKERFILES {
            let mut text = format!("FROM {}\nCOPY patroni /usr/local/bin/\n", base_image());
            for node in self.nodes.iter().filter(|node| node.dockerfile == path) {
                text += &node.copies();
            }
            text += &format!("ENV BUILT_FROM=\"<{path}=old>\"\nLABEL {}=built\n", self.name);
            files.push((path.to_owned(), text));
        }
        files.extend(self.nodes.iter().flat_map(Node::files));
        files
    }

    pub fn compose(&self, has_ports: bool) -> String {
        let mut text = "services:\n".to_owned();
        for node in &self.nodes {
            text += &format!("  {}:\n    stop_signal: SIGKILL\n", node.name);
            text += &self.image_lines(node);
            text += &node.start_lines();
            if has_ports {
                text += &port_lines(&[&node.sql, &node.rest]);
            }
        }
        text += &format!("  haproxy:\n    image: {}\n    command: sleep 600\n    stop_signal: SIGKILL\n", base_image());
        if has_ports {
            text += &port_lines(&[&self.entry_point]);
        }
        text
    }

    fn image_lines(&self, node: &Node) -> String {
        let mut build = format!("    build: {{context: ., dockerfile: {}}}\n", node.dockerfile);
        if node.is_always_built {
            build += "    pull_policy: build\n";
        }
        let shared = format!("    image: {}-patroni\n", self.name);
        match node.image {
            Image::Shared => build + &shared,
            Image::Borrowed => {
                let builder = self.nodes.iter().find(|other| other.image == Image::Shared).unwrap();
                format!("{shared}    depends_on: [{}]\n", builder.name)
            }
            Image::Separate => format!("{build}    image: {}-own-{}\n", self.name, node.name),
            Image::Missing => build,
        }
    }
}

impl Node {
    /// The file with its settings that an answer has to name.
    pub fn configuration(&self) -> Option<String> {
        let has_none = matches!(self.settings, Settings::CopiedScript | Settings::MountedScript | Settings::Variables);
        if has_none { None } else { Some(format!("conf/{}.yml", self.name)) }
    }

    fn files(&self) -> Vec<(String, String)> {
        let name = &self.name;
        let mut files = Vec::new();
        if let Some(path) = self.configuration() {
            let text = format!(
                "# <{path}=old>\nscope: c\nname: {name}\nrestapi:\n  connect_address: {name}:{}\n\
                 bootstrap:\n  dcs:\n    ttl: 30\npostgresql:\n  connect_address: {name}:5432\n",
                self.rest.number
            );
            files.push((path, text));
        }
        let commands = match self.settings {
            Settings::CopiedAndStartedByScript => format!("exec patroni /etc/{name}.yml"),
            Settings::CopiedScript | Settings::MountedScript => {
                format!("export PATRONI_SCOPE='<{name}.sh=old>'\nexec patroni")
            }
            _ => return files,
        };
        files.push((format!("{name}.sh"), format!("#!/bin/sh\n{commands}\n")));
        files
    }

    fn copies(&self) -> String {
        let file = format!("COPY conf/{}.yml /etc/\n", self.name);
        let script = format!("COPY {}.sh /\n", self.name);
        match self.settings {
            Settings::Copied | Settings::MountedOverCopy | Settings::CopiedBesideMount => file,
            Settings::CopiedAndStartedByScript => file + &script,
            Settings::CopiedScript => script,
            _ => String::new(),
        }
    }

    fn start_lines(&self) -> String {
        let name = &self.name;
        let command = match self.settings {
            Settings::MountedFolder => format!("patroni /conf/{name}.yml"),
            Settings::CopiedAndStartedByScript | Settings::CopiedScript | Settings::MountedScript => {
                format!("/{name}.sh")
            }
            Settings::Variables => "patroni".to_owned(),
            _ => format!("patroni /etc/{name}.yml"),
        };
        let mount = match self.settings {
            Settings::Mounted | Settings::MountedOverCopy => Some(format!("./conf/{name}.yml:/etc/{name}.yml")),
            Settings::MountedFolder => Some("./conf:/conf".to_owned()),
            Settings::CopiedBesideMount => Some(".:/project".to_owned()),
            Settings::MountedScript => Some(format!("./{name}.sh:/{name}.sh")),
            _ => None,
        };
        let volumes = mount.map_or_default(|mount| format!("    volumes:\n      - {mount}:ro\n"));
        format!("    command: {command}\n{volumes}    environment:\n      PATRONI_NAME: <variables=old>\n")
    }
}

fn port_lines(ports: &[&Port]) -> String {
    let published = list("ports", ports.iter().filter_map(|port| port.published.as_ref()));
    published + &list("expose", ports.iter().filter_map(|port| port.exposed.as_ref()))
}

fn list<'e>(key: &str, entries: impl Iterator<Item = &'e String>) -> String {
    let lines: String = entries.map(|entry| format!("      - {entry}\n")).collect();
    if lines.is_empty() { lines } else { format!("    {key}:\n{lines}") }
}

impl Port {
    pub fn is_exposed(&self) -> bool {
        self.exposed.is_some()
    }
}

/// The replacement that `make test` has built, so that the quick tier needs no registry. Otherwise Compose pulls the original.
fn base_image() -> String {
    format!("{}debian:12-slim", std::env::var("LABRUN_IMAGE_PREFIX").unwrap_or_default())
}
