//! A compose service as a node of `kind: service`. The node has only what works in the same way as in the project.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::{Map, Value, json};

use super::Differences;
use super::private::Private;
use crate::lab::dockerfile::{copy_arguments, instructions};
use crate::lab::expr::is_template;
use crate::lab::library::in_folder;
use crate::lab::{NewFile, text};
use labrun_compose::project::{Service, Volume, is_open, matches, within_project};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;
use labrun_lab::Text;

/// The keys of a service that are imported, or that every node has anyway.
const KNOWN_KEYS: [&str; 21] = [
    "build",
    "command",
    "configs",
    "container_name",
    "depends_on",
    "entrypoint",
    "env_file",
    "environment",
    "expose",
    "extends",
    "healthcheck",
    "hostname",
    "image",
    "init",
    "ports",
    "profiles",
    "restart",
    "secrets",
    "user",
    "volumes",
    "working_dir",
];
/// The most files that a node can have.
const MAX_FILES: usize = 200;

/// Converts one service of the project in `dir`.
pub struct Converter<'a> {
    pub submission: &'a Submission,
    pub dir: &'a Path,
    pub service: &'a Service,
    /// The files that the lab needs for it.
    pub files: &'a mut Vec<NewFile>,
    pub differences: &'a mut Differences,
    pub private: &'a mut Private,
}

/// A name for a node, a volume or a folder.
pub fn plain_name(name: &str) -> String {
    let name = name.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let name = name.trim_matches('-');
    if name.starts_with(|c: char| c.is_ascii_lowercase()) { name.to_owned() } else { format!("n{name}") }
}

impl Converter<'_> {
    /// The node, or why there can be none.
    pub fn node(&mut self) -> Result<Value, Text> {
        let service = self.service;
        let mut needs = self.submission.project.services.iter().flat_map(|other| &other.depends_on);
        let ends = Some("service_completed_successfully");
        if needs.any(|need| need.service == service.name && need.condition.as_deref() == ends) {
            return Err(text!(
                "он выполняется один раз, а лабораторная запускала бы его снова",
                "it runs only once, and a lab would start it again"
            ));
        }
        let mut node = json!({"kind": "service"});
        let (key, value) = self.image()?;
        node[key] = json!(value);
        node["command"] = self.words(self.command());
        node["environment"] = self.environment();
        self.ports(&mut node);
        self.mounts(&mut node);
        node["ready"] = json!({"exec": self.health_check()});
        let needs: Vec<_> = service.depends_on.iter().map(|need| self.node_of(&need.service)).collect();
        node["needs"] = json!(Some(needs).filter(|needs| !needs.is_empty()));
        self.other_settings();
        Ok(node)
    }

    fn node_of(&self, service: &str) -> String {
        if self.submission.runs_node(service) && !self.submission.members.is_empty() {
            service.to_owned()
        } else {
            plain_name(service)
        }
    }

    fn leave_out(&mut self, what: &Text) {
        let name = &self.service.name;
        self.differences.left_out.push(text!("у сервиса `{name}`: {what}", "of the service `{name}`: {what}"));
    }

    /// `image` or `build`. A node has no `entrypoint`, `user` and `working_dir`, so they become lines of a Dockerfile.
    fn image(&mut self) -> Result<(&'static str, String), Text> {
        let service = self.service;
        let entrypoint = service.entrypoint.iter().map(|words| format!("ENTRYPOINT {}\nCMD []\n", json!(words)));
        let user = service.user.iter().map(|user| format!("USER {user}\n"));
        let folder = service.working_dir.iter().map(|folder| format!("WORKDIR {folder}\n"));
        let more: String = entrypoint.chain(user).chain(folder).collect();
        let (mut context, dockerfile) = match service.dockerfile.as_ref() {
            Some(_) if !service.build_args.is_empty() || service.build_target.is_some() => {
                return Err(text!("его сборке нужны `args` или `target`", "its build needs `args` or `target`"));
            }
            Some(path) => {
                let dockerfile = self.read(path)?.text;
                (self.context(service.context.as_deref().unwrap_or("."), &dockerfile)?, dockerfile)
            }
            None => match service.image.as_ref().filter(|image| !is_open(image)) {
                Some(image) if more.is_empty() => return Ok(("image", image.clone())),
                Some(image) => (Vec::new(), format!("FROM {image}")),
                None => return Err(text!("его образ неизвестен", "its image is not known")),
            },
        };
        context.retain(|file| file.path != "Dockerfile");
        let text = format!("{}\n{more}", dockerfile.trim_end());
        context.push(NewFile { path: "Dockerfile".to_owned(), text, secret: false });
        let folder = format!("images/{}", plain_name(&service.name));
        self.files.extend(context.into_iter().map(|file| NewFile { path: format!("{folder}/{}", file.path), ..file }));
        Ok(("build", folder))
    }

    /// The texts that a Dockerfile takes from its build context, with their paths in it.
    fn context(&mut self, folder: &str, dockerfile: &str) -> Result<Vec<NewFile>, Text> {
        let mut files = Vec::new();
        let sources = copied_sources(dockerfile);
        for name in self.below(folder)?.into_iter().filter(|name| is_copied(name, &sources)) {
            let path = format!("{folder}/{name}");
            match self.read(path.trim_start_matches("./")) {
                Ok(file) => files.push(NewFile { path: name, ..file }),
                Err(why) => self.leave_out(&why),
            }
        }
        Ok(files)
    }

    fn below(&self, folder: &str) -> Result<Vec<String>, Text> {
        let names = in_folder(self.dir).files_below(if folder == "." { "" } else { folder }, MAX_FILES);
        match names.map_err(|finding| finding.message)? {
            names if names.len() < MAX_FILES => Ok(names),
            _ => Err(text!("в `{folder}` слишком много файлов", "`{folder}` has too many files")),
        }
    }

    /// A text file of the project, without its secrets. One that others cannot read stays private.
    fn read(&mut self, path: &str) -> Result<NewFile, Text> {
        let found = self.dir.join(path).metadata().map_err(|error| text!("{path}: {error}"))?;
        let file = in_folder(self.dir).file(path).map_err(|finding| text!("{path}: {}", finding.message))?;
        let text = file.map(|file| file.text.clone()).unwrap_or_default();
        let text =
            self.private.copied_text(path, &text, &self.submission.project).map_err(|why| text!("{path} {why}"))?;
        Ok(NewFile { path: path.to_owned(), text, secret: found.permissions().mode() & 0o004 == 0 })
    }

    /// `command` as in the compose file: without the entry point, and without the command of the Dockerfile.
    fn command(&self) -> Vec<String> {
        let service = self.service;
        let stage = image(&self.submission.project, service).map(|built| &built.stage);
        let entrypoint = service.entrypoint.as_ref().or(stage.map(|stage| &stage.entrypoint));
        let command = service.command.get(entrypoint.map_or(0, Vec::len)..).unwrap_or_default();
        let is_default = service.entrypoint.is_none() && stage.is_some_and(|stage| stage.command == command);
        if is_default { Vec::new() } else { command.to_vec() }
    }

    fn words(&mut self, words: Vec<String>) -> Value {
        if words.is_empty() { Value::Null } else { words.iter().map(|word| self.literal(word)).collect() }
    }

    /// A template that gives this text.
    fn literal(&mut self, text: &str) -> Value {
        // `$$` has already become `$`, which is meant for the program.
        let has_escapes = self.submission.compose_trees.iter().any(|(file, _)| file.text.contains("$$"));
        if is_open(&text.replace("{{", "")) && (!has_escapes || text.contains("${")) {
            let name = &self.service.name;
            let note = text!(
                "у сервиса `{name}` есть переменные без значений; они остались как написаны",
                "the service `{name}` has variables without a value; they stay as written"
            );
            if !self.differences.changed.contains(&note) {
                self.differences.changed.push(note);
            }
        }
        if is_template(text) { json!(format!("{{{{ {} }}}}", json!(text))) } else { json!(text) }
    }

    fn environment(&mut self) -> Value {
        let mut variables = Map::new();
        for (name, value) in &self.service.environment {
            let fits = |c: char| c.is_ascii_alphanumeric() || "_.".contains(c);
            if name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && name.chars().all(fits) {
                variables.insert(name.clone(), self.literal(value));
            } else {
                self.leave_out(&text!("переменная `{name}`", "the variable `{name}`"));
            }
        }
        self.service.unread_env_files.iter().for_each(|path| self.leave_out(&path.as_str().into()));
        Value::Object(variables)
    }

    fn ports(&mut self, node: &mut Value) {
        for port in &self.service.ports {
            match port.container.parse::<std::num::NonZeroU16>().ok().filter(|_| !port.is_udp) {
                Some(number) => {
                    let name = format!("tcp-{number}");
                    node["ports"][&name] = json!(number);
                    node["publish"][&name] = json!(self.service.host_port(number.get()).filter(|host| *host != 0));
                }
                None => {
                    let (port, protocol) = (&port.container, if port.is_udp { "/udp" } else { "" });
                    self.leave_out(&text!("порт {port}{protocol}", "the port {port}{protocol}"));
                }
            }
        }
    }

    fn mounts(&mut self, node: &mut Value) {
        let volumes = &self.service.volumes;
        // What is mounted inside a volume cannot be expressed, so the outer one must come first.
        let mut volumes: Vec<&Volume> = volumes.iter().collect();
        volumes.sort_by_key(|volume| volume.target.len());
        for volume in volumes {
            if let Err(why) = self.mount(volume, node) {
                self.leave_out(&text!("{}: {why}", volume.target));
            }
        }
    }

    fn mount(&mut self, volume: &Volume, node: &mut Value) -> Result<(), Text> {
        let target = volume.target.trim_end_matches('/');
        let mut outer = node["volumes"].as_object().into_iter().flat_map(Map::values).filter_map(Value::as_str);
        if !target.starts_with('/') || !is_plain(&target[1..]) || outer.any(|at| Path::new(target).starts_with(at)) {
            return Err(text!("такого пути у узла быть не может", "a node cannot have this path"));
        }
        let own_name = format!("{}{target}", self.service.name);
        let source = volume.source.as_deref().unwrap_or(&own_name);
        let is_file = volume.is_path && self.dir.join(source).is_file();
        if volume.source.is_none() && volume.is_read_only || volume.is_path && source.contains(['$', '~', '#']) {
            return Err(text!("это не файл проекта", "it is not a file of the project"));
        }
        let mut names = Vec::new();
        if volume.is_path && !is_file {
            for name in self.below(source)? {
                let path = within_project(&format!("{source}/{name}"));
                if self.private.is_ignored(&path) {
                    self.leave_out(&text!("{path} {}", super::private::ignored()));
                } else {
                    names.push(name);
                }
            }
        }
        // Docker creates a missing folder, and the service keeps its data there.
        if !is_file && names.is_empty() {
            let name = plain_name(source);
            if node["volumes"][&name].is_string() {
                return Err(text!("этот том уже подключён", "this volume is already mounted"));
            }
            node["volumes"][name] = json!(target);
            return Ok(());
        }
        if let Some(name) = names.iter().find(|name| !is_plain(name)) {
            return Err(text!("у узла не может быть файла `{name}`", "a node cannot have the file `{name}`"));
        }
        let paths = names.iter().map(|name| format!("{source}/{name}")).chain(is_file.then(|| source.to_owned()));
        let files = paths.map(|path| self.read(path.trim_start_matches("./"))).collect::<Result<Vec<_>, _>>()?;
        let copy = if source == "." { "files".to_owned() } else { format!("files/{source}") };
        node["files"][target] = json!({"copy": copy, "secret": files.iter().any(|file| file.secret).then_some(true)});
        self.files.extend(files.into_iter().map(|file| NewFile { path: format!("files/{}", file.path), ..file }));
        if !is_file && !volume.is_read_only {
            let name = &self.service.name;
            self.differences.changed.push(text!(
                "сервис `{name}` получает копию папки `{source}`, а не саму папку",
                "the service `{name}` gets a copy of the folder `{source}`, not the folder itself"
            ));
        }
        Ok(())
    }

    fn health_check(&mut self) -> Value {
        match self.service.healthcheck.as_ref().and_then(|(test, _)| test.split_first()) {
            Some((kind, words)) if kind == "CMD" => self.words(words.to_vec()),
            Some((kind, words)) if kind == "CMD-SHELL" => self.words(vec!["sh".into(), "-c".into(), words.join(" ")]),
            _ => Value::Null,
        }
    }

    fn other_settings(&mut self) {
        let service = self.service;
        let trees =
            self.submission.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["services", &service.name]));
        let keys = trees.flat_map(|tree| tree.entries()).map(|entry| entry.key.as_str());
        let keys: BTreeSet<_> = keys.filter(|key| !KNOWN_KEYS.contains(key) && !key.starts_with("x-")).collect();
        keys.into_iter().for_each(|key| self.leave_out(&text!("`{key}`")));
        for host in service.names().filter(|host| **host != service.name).collect::<BTreeSet<_>>() {
            self.leave_out(&text!("имя хоста `{host}`", "the host name `{host}`"));
        }
    }
}

/// The sources of `COPY` and `ADD` in all stages. One that is known only during the build stands for the whole context.
fn copied_sources(dockerfile: &str) -> Vec<String> {
    let mut sources = Vec::new();
    for step in instructions(dockerfile) {
        let (options, mut paths) = copy_arguments(&step.arguments);
        if step.keyword == "RUN" && options.iter().any(|option| option.starts_with("--mount")) {
            sources.push(".".to_owned());
        }
        if !["COPY", "ADD"].contains(&step.keyword.as_str()) || options.iter().any(|it| it.starts_with("--from")) {
            continue;
        }
        paths.pop();
        for path in paths {
            let is_known = !path.contains(['$', '[']);
            sources.push(if is_known { within_project(&format!("./{path}")) } else { ".".to_owned() });
        }
    }
    sources
}

/// A pattern can match a file or one of its folders.
fn is_copied(name: &str, sources: &[String]) -> bool {
    let mut paths = name.match_indices('/').map(|(end, _)| &name[..end]).chain([name]);
    paths.any(|path| sources.iter().any(|source| matches(source, path)))
}

/// Whether a lab accepts this relative path for a file or a volume.
fn is_plain(path: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || "._-@+".contains(c);
    path.split('/').all(|part| !["", ".", ".."].contains(&part) && part.chars().all(fits))
}
