//! Writes `RUN`, with its here-documents and mounts.
//!
//! The legacy builder mounts nothing. So one step before the command moves the files at the target aside and puts those of
//! the mount there, and one step after it undoes that.

use std::path::PathBuf;

use super::obstacle::{Obstacle, Reason};
use super::rewrite::{OWN_FOLDER, Writer};
use super::script;
use super::statements::Statement;
use super::words::{for_shell, literal};
use crate::digest::digest;

/// Where a script with `#!` is written. The folder is in no layer.
const SCRIPT: &str = "/dev/shm/script";

struct Mount {
    target: PathBuf,
    content: Content,
}

enum Content {
    /// A folder that the steps share. `place` has it in between.
    Cache { place: String, mode: String, owner: String },
    /// `tmpfs`.
    Empty,
    /// Files of the context or of an image, with the option that selects it.
    Files { from_option: String, source: String },
}

impl Writer<'_> {
    pub fn run(&mut self, statement: &Statement) -> Result<(), Obstacle> {
        let line = statement.line;
        for (name, word) in &statement.options {
            if !matches!((name.as_str(), word.as_str()), ("mount", _) | ("network", "none" | "default")) {
                return Err(Reason::OnlyBuildKit.at(line));
            }
        }
        let mut mounts = Vec::new();
        for settings in statement.mounts() {
            mounts.push(self.read_mount(&settings, line)?);
        }
        if mounts.is_empty() {
            self.script.keep(line, self.command(statement));
            return Ok(());
        }

        // One target can be inside another.
        mounts.sort_by(|one, other| one.target.cmp(&other.target));
        self.script.has_mounts = true;
        self.run_as_root(&mounts.iter().enumerate().map(mounting).collect::<String>(), line);
        for Mount { target, content } in &mounts {
            if let Content::Files { from_option, source } = content {
                let paths = script::paths([source.as_str(), &target.to_string_lossy()]);
                self.script.add(line, format!("COPY{from_option} {paths}"));
            }
        }
        self.script.keep(line, self.command(statement));
        self.run_as_root(&mounts.iter().enumerate().rev().map(unmounting).collect::<String>(), line);
        Ok(())
    }

    /// The instruction without its options.
    fn command(&self, statement: &Statement) -> String {
        let is_only_document = statement.rest.starts_with("<<") && statement.arguments().len() == 1;
        let text = match &statement.documents[..] {
            [] => return format!("RUN {}", statement.rest),
            [document] if is_only_document => {
                if let Some(interpreter) = document.text.lines().next().and_then(|first| first.strip_prefix("#!")) {
                    let command = format!("printf %s \"$0\" >{SCRIPT} && exec {interpreter} {SCRIPT}");
                    return script::run(&["/bin/sh", "-c", &command, &document.text]);
                }
                document.text.clone()
            }
            // The shell reads these documents itself.
            documents => {
                let texts = documents.iter().map(|document| format!("\n{}{}", document.text, document.name));
                statement.rest.clone() + &texts.collect::<String>()
            }
        };
        let mut command = self.settings.shell.clone().unwrap_or_else(|| vec!["/bin/sh".to_owned(), "-c".to_owned()]);
        command.push(text);
        script::run(&command)
    }

    fn read_mount(&self, settings: &[(&str, &str)], line: usize) -> Result<Mount, Obstacle> {
        let setting = |names: &[&str], default: &str| {
            let found = settings.iter().find(|(name, _)| names.contains(name));
            self.value(found.map_or(default, |(_, word)| word), line)
        };
        let target = setting(&["target", "dst", "destination"], "/")?;
        let from = settings.iter().find(|(name, _)| *name == "from").map(|(_, word)| &self.stage.sources[*word]);

        let content = match (setting(&["type"], "bind")?.as_str(), from) {
            ("cache", None) => {
                let id = setting(&["id"], &literal(&target))?;
                Content::Cache {
                    place: format!("{OWN_FOLDER}/cache-{}", &digest(id.as_bytes())[..12]),
                    mode: setting(&["mode"], "755")?,
                    owner: format!("{}:{}", setting(&["uid"], "0")?, setting(&["gid"], "0")?),
                }
            }
            ("tmpfs", None) => Content::Empty,
            ("bind", _) => Content::Files {
                from_option: from.map_or_default(|source| format!(" --from={}", self.name(source))),
                source: setting(&["source", "src"], ".")?,
            },
            _ => return Err(Reason::OnlyBuildKit.at(line)),
        };
        let target = self.absolute(&target);
        if target.parent().is_none() {
            return Err(Reason::OnlyBuildKit.at(line));
        }
        Ok(Mount { target, content })
    }

    fn run_as_root(&mut self, commands: &str, line: usize) {
        let changes_user = !self.settings.is_root();
        if changes_user {
            self.script.add(line, "USER 0".to_owned());
        }
        self.script.add(line, script::run(&["/bin/sh", "-ec", &format!("cd /; mkdir -p {OWN_FOLDER}\n{commands}")]));
        if changes_user {
            self.script.add(line, format!("USER {}", literal(&self.settings.user)));
        }
    }
}

fn mounting((number, mount): (usize, &Mount)) -> String {
    let target = for_shell(&mount.target.to_string_lossy());
    let parent = for_shell(&mount.target.with_file_name("").to_string_lossy());
    let filling = match &mount.content {
        Content::Cache { place, mode, owner } => format!(
            "if [ -e {place} ]; then mv {place} {target}; else mkdir -m {} {target}; chown {} {target}; fi",
            for_shell(mode),
            for_shell(owner)
        ),
        Content::Empty => format!("mkdir -m 1777 {target}"),
        Content::Files { .. } => String::new(),
    };
    format!("if [ -e {target} ]; then mv {target} {OWN_FOLDER}/hidden-{number}; fi; mkdir -p {parent}\n{filling}\n")
}

fn unmounting((number, mount): (usize, &Mount)) -> String {
    let target = for_shell(&mount.target.to_string_lossy());
    let emptying = match &mount.content {
        Content::Cache { place, .. } => format!("mv {target} {place}"),
        Content::Empty | Content::Files { .. } => format!("rm -rf {target}"),
    };
    let hidden = format!("{OWN_FOLDER}/hidden-{number}");
    format!("{emptying}; if [ -e {hidden} ]; then mv {hidden} {target}; fi\n")
}
