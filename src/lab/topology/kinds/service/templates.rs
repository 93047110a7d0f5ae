//! The values that the templates of a service can read, and the files and words that result from them.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value, json};

use super::{FOLDER, FileSource, Scalar, ServiceNode, secrets};
use crate::diagnostic::{Code, Diagnostic};
use crate::kinds::{ConfigFile, LocalFolders, Site, TemplateError, postgres};
use crate::on_disk::LargeFile;
use crate::{Library, Text, expr, text};

/// The limits for the files of a node: their number, and their size together in MiB.
const MAX_FILES: usize = 200;
const MAX_MIB: usize = 4;

/// Renders the templates of one node for one backend.
pub struct Templates<'a> {
    pub site: &'a Site<'a>,
    pub name: &'a str,
    /// The values for files and variables.
    pub private: Value,
    /// The same without the superuser's password. Every user of a machine can read command lines.
    pub public: Value,
}

impl<'a> Templates<'a> {
    /// `folders` is `None` for a container.
    pub fn new(site: &'a Site<'a>, name: &'a str, node: &ServiceNode, folders: Option<LocalFolders<'_>>) -> Self {
        let has_fixed_address = |name: &str| folders.is_some() && site.topology().moving_name() != Some(name);
        let address = |name: &str| if has_fixed_address(name) { site.address(name) } else { name.to_owned() };
        let of_node = |name: &str| {
            let ports = site.topology().ports_of(name).into_iter().map(|port| (port.name, json!(port.number)));
            json!({"name": name, "address": address(name), "ports": ports.collect::<Map<_, _>>()})
        };
        let volume = |(volume, path): (&String, &String)| match folders {
            Some(folders) => (volume.clone(), json!(folders.nodes.join(volume_folder(volume)))),
            None => (volume.clone(), json!(in_container(path))),
        };
        let mut own = of_node(name);
        own["listen"] = json!(folders.map_or("0.0.0.0".to_owned(), |_| site.address(name)));
        own["dir"] = folders.map_or(json!(FOLDER), |folders| json!(folders.nodes.join(name)));
        if !site.topology().certificates.is_empty() {
            let parent = own["dir"].as_str().filter(|_| folders.is_some() || node.uses_folder()).unwrap_or_default();
            own["certificates"] = json!(format!("{parent}/certificates"));
        }
        own["volumes"] = node.volumes.iter().map(volume).collect();
        let nodes: Map<_, _> = site.nodes().map(|(name, _)| (name.to_owned(), of_node(name))).collect();
        let mut public = json!({"node": own, "nodes": nodes, "vars": site.vars});
        let mut private = public.clone();
        if site.topology().postgres_nodes().next().is_some() {
            let users = postgres::credentials(site.topology());
            public["postgres"] = json!({"user": users.superuser});
            private["postgres"] = json!({"user": users.superuser, "password": users.superuser_password});
        }
        Templates { site, name, private, public }
    }

    /// The words of a command.
    pub fn words(&self, words: &[Scalar]) -> Result<Vec<String>, TemplateError> {
        words.iter().map(|word| self.inline(&word.to_string(), &self.public)).collect()
    }

    /// The node's environment.
    pub fn environment(&self, node: &ServiceNode) -> Result<Vec<(String, String)>, TemplateError> {
        let variable =
            |(name, value): (&String, &Scalar)| Ok((name.clone(), self.inline(&value.to_string(), &self.private)?));
        node.environment.iter().map(variable).collect()
    }

    /// The node's files, with their paths as in the lab.
    pub fn files(&self, node: &ServiceNode) -> Result<Vec<ConfigFile>, TemplateError> {
        let (mut files, values) = (Vec::new(), self.secret_values(node));
        let has_secret =
            |text: &str| values.iter().any(|value| text.contains(value)) || !secrets::in_text(text).is_empty();
        for (path, file) in &node.files {
            let source = file.source();
            for (path, text) in read(self.site.library, path, &source).map_err(|finding| self.error(finding))? {
                let is_template = source.copy.is_none();
                let prints_secret = is_template && prints_secret(&text);
                let content = match is_template {
                    true => self.site.renderer.text(&path, &text, &self.private).map_err(|error| self.error(error))?,
                    false => text,
                };
                let secret = source.secret.unwrap_or_else(|| prints_secret || has_secret(&content));
                files.push(ConfigFile { path, content, secret });
            }
            within_limits(files.iter().map(|file| &file.content)).map_err(|finding| self.error(finding))?;
        }
        Ok(files)
    }

    fn inline(&self, template: &str, values: &Value) -> Result<String, TemplateError> {
        expr::render(template, values).map_err(|error| self.error(error))
    }

    pub fn error(&self, why: impl std::fmt::Display) -> TemplateError {
        TemplateError { template: format!("topology.nodes.{}", self.name), why: Text::of(&why) }
    }
}

/// The folder of a volume beside the folders of local nodes.
pub fn volume_folder(volume: &str) -> String {
    format!(".volume-{volume}")
}

/// The place of a file or volume in a container.
pub fn in_container(path: &str) -> String {
    if path.starts_with('/') { path.to_owned() } else { format!("{FOLDER}/{path}") }
}

/// The unrendered texts that an entry of `files` stands for, with their paths on the node. A copied file that is large or no text
/// gets a line that stands for it.
pub fn read(library: &Library, path: &str, source: &FileSource) -> Result<Vec<(String, String)>, Diagnostic> {
    if let Some(from) = &source.template {
        return Ok(vec![(path.to_owned(), text_of(library, plain_path(from))?)]);
    }
    if source.copy.is_none() {
        return Ok(vec![(path.to_owned(), source.text.clone().unwrap_or_default())]);
    }

    let mut texts: Vec<(String, String)> = Vec::new();
    for (path, from) in copied_paths(library, path, source)? {
        let text = match stand_in(library, &from) {
            Some(line) => line,
            None => text_of(library, &from)?,
        };
        texts.push((path, text));
        within_limits(texts.iter().map(|(_, text)| text))?;
    }
    Ok(texts)
}

/// Each file of a `copy`: its path on the node, and that in the lab's folder.
pub fn copied_paths(library: &Library, path: &str, source: &FileSource) -> Result<Vec<(String, String)>, Diagnostic> {
    let Some(from) = source.copy.as_deref().map(plain_path) else { return Ok(Vec::new()) };
    let below = library.files_below(from, MAX_FILES + 1)?;
    if below.is_empty() {
        return Ok(vec![(path.to_owned(), from.to_owned())]);
    }
    Ok(below.iter().map(|name| (format!("{path}/{name}"), format!("{from}/{name}"))).collect())
}

/// The files of an entry for which [`read`] gives only a line.
pub fn large_files(library: &Library, path: &str, source: &FileSource) -> Vec<LargeFile> {
    let mut files = Vec::new();
    for (path, from) in copied_paths(library, path, source).unwrap_or_default() {
        if stand_in(library, &from).is_some()
            && let Some(source) = library.real_path(&from)
        {
            files.push(LargeFile { path, source });
        }
    }
    files
}

/// The line that stands for the lab's file `from`, if that is large or no text.
pub fn stand_in(library: &Library, from: &str) -> Option<String> {
    LargeFile::stand_in(&library.real_path(from)?, from)
}

fn plain_path(written: &str) -> &str {
    written.trim_start_matches("./").trim_end_matches('/')
}

fn text_of(library: &Library, from: &str) -> Result<String, Diagnostic> {
    let Some(file) = library.file(from)? else {
        let message = text!("в папке лабораторной нет `{from}`", "the lab's folder has no `{from}`");
        return Err(Diagnostic::error(Code::MissingFile, message).advice(text!(
            "укажите путь от папки, в которой лежит lab.yaml",
            "write the path from the folder that contains lab.yaml"
        )));
    };
    Ok(with_script_line_ends(&file.text))
}

/// Git on Windows converts line ends, and the kernel would take the carriage return for a part of the interpreter.
pub fn with_script_line_ends(text: &str) -> String {
    if text.starts_with("#!") { text.replace("\r\n", "\n") } else { text.to_owned() }
}

pub fn within_limits<'t>(texts: impl ExactSizeIterator<Item = &'t String>) -> Result<(), Diagnostic> {
    if texts.len() <= MAX_FILES && texts.map(String::len).sum::<usize>() <= MAX_MIB << 20 {
        return Ok(());
    }
    let message = text!(
        "у узла может быть не больше {MAX_FILES} файлов общим размером до {MAX_MIB} МиБ",
        "a node can have at most {MAX_FILES} files, with {MAX_MIB} MiB together"
    );
    Err(Diagnostic::error(Code::TooLarge, message))
}

pub fn prints_secret(template: &str) -> bool {
    static SECRET: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(r"(?i)\{[{%][^}]*(password|secret|token)").ok());
    SECRET.as_ref().is_none_or(|secret| secret.is_match(template))
}
