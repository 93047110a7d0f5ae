//! Validates a service. Its names and paths end up in Dockerfiles, compose files and folders of this machine, so only plain
//! ones are accepted.

use std::borrow::Cow;
use std::collections::HashMap;

use indexmap::IndexMap;
use serde_json::Value;

use crate::diagnostic::{Code, Diagnostic, did_you_mean, listed, nearest};
use crate::expr::infer::Scope;
use crate::kinds::Site;
use crate::kinds::service::own_image::own_image;
use crate::kinds::service::templates::{self, Templates};
use crate::kinds::service::{Readiness, Scalar, ServiceFile, ServiceNode};
use crate::meaning::Meaning;
use crate::types::{Field, Type};
use crate::{Text, text};

/// The first port that needs no privileges.
const FIRST_PORT: u16 = 1024;
/// The starts of the names of labrun's own files in a node's folder.
const RESERVED: [&str; 3] = ["node.json", "service.log", "supervisor."];

struct Validator<'a, 'm> {
    node: &'a ServiceNode,
    name: &'a str,
    site: &'a Site<'a>,
    meaning: &'a mut Meaning<'m>,
}

pub fn validate(node: &ServiceNode, meaning: &mut Meaning<'_>, site: &Site<'_>, name: &str) {
    let templates = Templates::new(site, name, node, None);
    let (public, private) = (Values(type_of(&templates.public)), Values(type_of(&templates.private)));
    let mut validator = Validator { node, name, site, meaning };
    validator.program(&public);
    validator.in_project();
    validator.ports();
    validator.readiness(&public);
    validator.environment(&private);
    validator.files(&private);
    if node.client {
        validator.only_small_texts();
    }
    validator.volumes();
}

/// Validates only the `files`, for a node of another kind.
pub fn files(files: &IndexMap<String, ServiceFile>, meaning: &mut Meaning<'_>, site: &Site<'_>, name: &str) {
    // The values for templates describe all nodes, so they are built only for a node that has files.
    if files.is_empty() {
        return;
    }

    let node = &ServiceNode { files: files.clone(), ..ServiceNode::default() };
    let values = Values(type_of(&Templates::new(site, name, node, None).private));
    let mut validator = Validator { node, name, site, meaning };
    validator.files(&values);
    validator.only_small_texts();
}

impl Validator<'_, '_> {
    fn program(&mut self, values: &Values) {
        let node = self.node;
        if node.program.is_none() && node.image.is_none() && node.build.is_none() && !node.has_only_ports() {
            let message = text!("не указано, что запускает `{}`", "`{}` has nothing to run", self.name);
            self.error(&[], Code::MissingKey, message).with_help(text!(
                "добавьте `program: {{command: […], package: …}}`, `image:` или `build:`; у сервиса, который приносит студент, есть только `ports`",
                "add `program: {{command: […], package: …}}`, `image:` or `build:`; a service that students bring has only `ports`"
            ));
        }
        match &node.build {
            Some(_) if node.image.is_some() => {
                let message = text!("укажите либо `image`, либо `build`", "use either `image` or `build`");
                self.error(&["build"], Code::UnknownValue, message);
            }
            Some(folder) => {
                if let Err(finding) = own_image(self.site.library, self.name, folder) {
                    self.add(&["build"], finding);
                }
            }
            None => {}
        }
        self.words(&["command"], &node.command, values);
        let Some(program) = &node.program else { return };
        if !node.client || !program.command.is_empty() {
            self.command(&["program", "command"], &program.command, values);
        }
        let packages = program.package.iter().map(|package| (vec!["program", "package"], package));
        let of_tools = program.tools.iter().map(|(tool, package)| (vec!["program", "tools", tool], package));
        for (path, package) in packages.chain(of_tools) {
            let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "+.-".contains(c);
            if !package.starts_with(|c: char| c.is_ascii_alphanumeric()) || !package.chars().all(fits) {
                let message =
                    text!("`{package}` — не имя пакета Debian", "`{package}` is not the name of a Debian package");
                self.error(&path, Code::BadName, message).with_help(text!(
                    "укажите один пакет; остальные перечислите в `tools: {{ПРОГРАММА: ПАКЕТ}}`",
                    "name one package, and others in `tools: {{PROGRAM: PACKAGE}}`"
                ));
            }
        }
    }

    fn command(&mut self, path: &[&str], words: &[Scalar], values: &Values) {
        let argv: Vec<String> = words.iter().map(ToString::to_string).collect();
        if let Some(mistake) = crate::steps::Mistake::in_command(path, &argv) {
            self.meaning.mistake(&["topology", "nodes", self.name], mistake);
        }
        self.words(path, words, values);
    }

    fn words(&mut self, path: &[&str], words: &[Scalar], values: &Values) {
        for (index, word) in words.iter().enumerate() {
            let place = self.place(&[path, &[&index.to_string()]].concat());
            self.meaning.template(&word.to_string(), place.clone(), values);
            if templates::prints_secret(&word.to_string()) {
                let message = text!(
                    "командные строки видны всем пользователям компьютера",
                    "every user of the machine can read command lines"
                );
                self.meaning.warning(Code::UnknownValue, message, place).with_help(text!(
                    "передайте секрет через `environment` или в файле",
                    "pass the secret in `environment` or in a file"
                ));
            }
        }
    }

    fn in_project(&mut self) {
        let node = self.node;
        let of_servers = [
            ("ports", !node.ports.is_empty()),
            ("volumes", !node.volumes.is_empty()),
            ("in_project", node.in_project.is_some()),
        ];
        for (key, _) in of_servers.into_iter().filter(|(_, is_set)| node.client && *is_set) {
            let message = text!("у клиента не может быть `{key}`", "a client cannot have `{key}`");
            self.error(&[key], Code::UnknownValue, message).with_help(text!(
                "клиент не входит в проект студента и закрыт для него; уберите `{key}` или `client`",
                "a client is no part of a student's project, and is closed to it; remove `{key}` or `client`"
            ));
        }
        if let Some(Err(error)) = node.in_project.as_ref().and_then(|it| it.process.as_deref()).map(regex::Regex::new) {
            let message = text!("`process` — не регулярное выражение", "`process` is not a regular expression");
            self.error(&["in_project", "process"], Code::BadExpression, message).with_help(Text::of(&error));
        }
    }

    fn ports(&mut self) {
        let (node, mut names) = (self.node, HashMap::new());
        for (name, port) in &node.ports {
            let place = self.place(&["ports", name]);
            self.meaning.id(name, place);
            if let Some(first) = names.insert(port, name) {
                let message = text!("у `{first}` и `{name}` один порт", "`{first}` and `{name}` are the same port");
                self.error(&["ports", name], Code::PortTwice, message);
            }
            if port.get() < FIRST_PORT && node.program.is_some() {
                let message = text!(
                    "программа работает без прав root и не может открыть порт {port}",
                    "the program runs without root, so it cannot open port {port}"
                );
                let help = text!("выберите порт от {FIRST_PORT}", "use a port from {FIRST_PORT}");
                self.error(&["ports", name], Code::UnknownValue, message).with_help(help);
            }
        }
        for name in node.publish.keys() {
            self.port(&["publish", name], Some(name));
        }
    }

    /// Checks that a port exists. `None` means the first one.
    fn port(&mut self, path: &[&str], name: Option<&String>) {
        let ports = &self.node.ports;
        let message = match name {
            Some(name) if !ports.contains_key(name) => {
                text!("у `{}` нет порта `{name}`", "`{}` has no port `{name}`", self.name)
            }
            None if ports.is_empty() => text!("у `{}` нет портов", "`{}` has no ports", self.name),
            _ => return,
        };
        let known = || ports.keys().map(String::as_str);
        let help = match name.and_then(|name| nearest(name, known())) {
            Some(near) => did_you_mean(near),
            None if ports.is_empty() => text!("добавьте `ports: {{http: 8080}}`", "add `ports: {{http: 8080}}`"),
            None => text!("его порты: {}", "its ports are {}", listed(known())),
        };
        self.error(path, Code::UnknownName, message).with_help(help);
    }

    fn readiness(&mut self, values: &Values) {
        match &self.node.ready {
            Some(Readiness::Http(request)) => {
                self.port(&["ready", "http", "port"], request.port.as_ref());
                let is_path = |path: &String| path.starts_with('/') && path.chars().all(|c| c.is_ascii_graphic());
                if !request.path.as_ref().is_none_or(is_path) {
                    let message = text!(
                        "путь должен начинаться с `/` и состоять из знаков ASCII без пробелов",
                        "the path must start with `/` and consist of ASCII characters without spaces"
                    );
                    self.error(&["ready", "http", "path"], Code::UnknownValue, message);
                }
            }
            Some(Readiness::Tcp(port)) => self.port(&["ready", "tcp"], Some(port)),
            Some(Readiness::Exec(command)) => self.command(&["ready", "exec"], command, values),
            Some(Readiness::Log(pattern)) => {
                if let Err(error) = regex::Regex::new(pattern) {
                    let message = text!("это не регулярное выражение", "this is not a regular expression");
                    self.error(&["ready", "log"], Code::BadExpression, message).with_help(Text::of(&error));
                }
            }
            None => {}
        }
    }

    fn environment(&mut self, values: &Values) {
        for (name, value) in &self.node.environment {
            let fits = |c: char| c.is_ascii_alphanumeric() || "_.".contains(c);
            if !name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') || !name.chars().all(fits) {
                let message =
                    text!("`{name}` — недопустимое имя переменной", "`{name}` is not a valid name of a variable");
                self.error(&["environment", name], Code::BadName, message);
            }
            let place = self.place(&["environment", name]);
            self.meaning.template(&value.to_string(), place, values);
        }
    }

    fn files(&mut self, values: &Values) {
        let mut texts = Vec::new();
        for (path, file) in &self.node.files {
            let (at, source) = (["files", path.as_str()], file.source());
            if [&source.template, &source.copy, &source.text].into_iter().flatten().count() != 1 {
                let message = text!(
                    "нужен ровно один из ключей `template`, `copy` и `text`",
                    "a file needs exactly one of `template`, `copy` and `text`"
                );
                self.error(&at, Code::MissingKey, message);
                continue;
            }
            match templates::read(self.site.library, path, &source) {
                Ok(read) => {
                    read.iter().for_each(|(path, _)| self.path(&at, path));
                    texts.extend(read.into_iter().map(|(_, text)| text));
                }
                Err(finding) => self.add(&at, finding),
            }
            if let Err(finding) = templates::within_limits(texts.iter()) {
                return self.add(&at, finding);
            }
            if let Some(text) = &source.text {
                let place = self.place(&["files", path, "text"]);
                self.meaning.template(text, place, values);
            }
            let template =
                source.template.and_then(|from| self.site.library.file(from.trim_start_matches("./")).ok()?);
            if let Some(file) = template {
                let first = self.meaning.findings.len();
                crate::templates::config_file(&file, values, self.meaning.findings);
                for finding in &mut self.meaning.findings[first..] {
                    let help = finding.help.take().map(|help| text!("{help}\n")).unwrap_or_default();
                    finding.help = Some(text!(
                        "{help}если это не шаблон labrun, напишите `{path}: {{copy: …}}`",
                        "{help}if this is not a template for labrun, write `{path}: {{copy: …}}`"
                    ));
                }
            }
        }
    }

    /// Only a service of the lab's own deployment can get large or binary files.
    fn only_small_texts(&mut self) {
        for (path, file) in &self.node.files {
            let Ok(copied) = templates::copied_paths(self.site.library, path, &file.source()) else { continue };
            for (_, from) in copied.iter().filter(|(_, from)| templates::stand_in(self.site.library, from).is_some()) {
                if let Err(finding) = self.site.library.file(from) {
                    self.add(&["files", path], finding);
                }
            }
        }
    }

    fn volumes(&mut self) {
        let node = self.node;
        for (name, path) in &node.volumes {
            let at = ["volumes", name.as_str()];
            let place = self.place(&at);
            self.meaning.id(name, place);
            self.path(&at, path);
            let is_below = |other: &&String| std::path::Path::new(other).starts_with(path);
            let others = node.volumes.iter().filter(|(other, _)| *other != name).map(|(_, path)| path);
            if let Some(inside) = node.files.keys().chain(others).find(is_below) {
                let message =
                    text!("`{inside}` находится внутри тома `{name}`", "`{inside}` is inside the volume `{name}`");
                self.error(&at, Code::UnknownValue, message).with_help(text!(
                    "новый том пуст; файлы в него может скопировать скрипт запуска",
                    "a new volume is empty; a start script can copy files into it"
                ));
            }
        }
    }

    /// Checks the path of a file or volume on the node.
    fn path(&mut self, at: &[&str], path: &str) {
        let has_image = self.node.image.is_some() || self.node.build.is_some();
        let is_plain = |part: &str| {
            !["", ".", ".."].contains(&part) && part.chars().all(|c| c.is_ascii_alphanumeric() || "._-@+".contains(c))
        };
        if !path.strip_prefix('/').filter(|_| has_image).unwrap_or(path).split('/').all(is_plain) {
            let message = text!("`{path}` — не путь в папке узла", "`{path}` is not a path in the node's folder");
            self.error(at, Code::OutsideFolder, message).with_help(text!(
                "допустимы латинские буквы, цифры и `._-@+/`, без `..`; абсолютный путь возможен только с `image` или `build`",
                "use letters, digits and `._-@+/`, without `..`; an absolute path needs `image` or `build`"
            ));
        } else if RESERVED.iter().any(|name| path.starts_with(name)) {
            let message = text!("имя `{path}` использует сам labrun", "labrun itself uses the name `{path}`");
            self.error(at, Code::BadName, message).with_help(text!("выберите другое имя", "choose another name"));
        }
    }

    fn place(&self, path: &[&str]) -> std::ops::Range<usize> {
        self.meaning.value(&[&["topology", "nodes", self.name], path].concat())
    }

    fn error(&mut self, path: &[&str], code: Code, message: Text) -> &mut Diagnostic {
        let place = self.place(path);
        self.meaning.error(code, message, place)
    }

    /// A finding about a file keeps its place in that file.
    fn add(&mut self, path: &[&str], finding: Diagnostic) {
        let place = self.place(path);
        if finding.file.is_some() {
            self.meaning.findings.push(finding);
        } else {
            self.meaning.add(finding, place);
        }
    }
}

/// The names that a template can read.
struct Values(Type);

impl Scope for Values {
    fn get(&self, name: &str) -> Option<Type> {
        self.0.fields()?.get(name).map(|field| field.is.clone())
    }

    fn names(&self) -> Vec<String> {
        self.0.fields().into_iter().flat_map(|fields| fields.keys()).map(ToString::to_string).collect()
    }
}

fn type_of(value: &Value) -> Type {
    match value {
        Value::Object(map) => {
            Type::record(map.iter().map(|(key, value)| (Cow::Owned(key.clone()), Field::of(type_of(value)))))
        }
        _ => Type::Any,
    }
}
