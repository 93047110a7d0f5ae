//! Writes `COPY` and `ADD`. What only BuildKit can do to the files is done in a stage of its own, from which they are copied.

use super::obstacle::{Obstacle, Reason};
use super::rewrite::{OWN_FOLDER, Writer};
use super::script::{self, Script};
use super::statements::Statement;
use super::{sources, words};

/// `link` only changes how the result is cached.
const OPTIONS: [&str; 4] = ["from", "chown", "chmod", "link"];

/// What an instruction copies.
struct Files {
    /// The instructions that put them into [`OWN_FOLDER`].
    gathering: Script,
    /// The path to copy from there.
    gathered: String,
}

impl Writer<'_> {
    pub fn copy(&mut self, statement: &Statement) -> Result<(), Obstacle> {
        let Statement { line, keyword, .. } = *statement;
        if statement.options.iter().any(|(name, _)| !OPTIONS.contains(&name.as_str())) {
            return Err(Reason::OnlyBuildKit.at(line));
        }
        let mut sources = self.values(&statement.arguments(), line)?;
        let mut destination = sources.pop().unwrap_or_default();
        check_servers(&sources, statement)?;
        // For several files, the legacy builder demands the slash even after the name of the working directory.
        if self.absolute(&destination) == self.absolute(".") && !destination.ends_with('/') {
            destination.push('/');
        }

        let from = statement.option("from").map(|word| &self.stage.sources[word]);
        let from_option = from.map_or_default(|source| format!(" --from={}", self.name(source)));
        let owner = match statement.option("chown") {
            Some(word) => script::option("chown", &self.value(word, line)?, line)?,
            None => String::new(),
        };
        let mode = statement.option("chmod").map(|word| self.value(word, line)).transpose()?;
        if mode.is_none() && statement.documents.is_empty() {
            let paths = script::paths(sources.iter().chain([&destination]));
            self.script.keep(line, format!("{keyword}{from_option}{owner} {paths}"));
            return Ok(());
        }

        let mut files = match statement.documents[..] {
            [] => gathered_files(&format!("{keyword}{from_option}"), &sources, line),
            _ => self.gathered_documents(statement, &sources)?,
        };
        if files.gathered.ends_with('/') && !destination.ends_with('/') {
            return Err(Reason::OnlyBuildKit.at(line));
        }
        if let Some(mode) = &mode {
            files.gathering.add(line, script::run(&["chmod", "-R", mode, OWN_FOLDER]));
        }
        // The last stage often starts from an image without programs, and copies from one that has them.
        let base = self.base(from.unwrap_or(&self.stage.base))?;
        let helper = self.script.add_helper(line, &base, files.gathering);
        let paths = script::paths([files.gathered, destination]);
        self.script.add(line, format!("COPY --from={helper}{owner} {paths}"));
        Ok(())
    }

    fn gathered_documents(&self, statement: &Statement, sources: &[String]) -> Result<Files, Obstacle> {
        let line = statement.line;
        let ([document], [_]) = (&statement.documents[..], sources) else {
            return Err(Reason::OnlyBuildKit.at(line));
        };
        let text = match document.is_quoted {
            true => document.text.clone(),
            false => words::expand_document(&document.text, &self.variables()).ok_or(Reason::OnlyBuildKit.at(line))?,
        };

        let gathered = format!("{OWN_FOLDER}/{}", document.name);
        let command = format!("mkdir -p {OWN_FOLDER} && printf %s \"$0\" >\"$1\"");
        let mut gathering = as_root(line);
        gathering.add(line, script::run(&["/bin/sh", "-c", &command, &text, &gathered]));
        Ok(Files { gathering, gathered })
    }
}

/// `start` is the instruction without its paths.
fn gathered_files(start: &str, sources: &[String], line: usize) -> Files {
    // A single file keeps its name, in case the destination is a folder.
    let name = match sources {
        [source] if !source.contains(['*', '?', '[']) => source.rsplit('/').next().filter(|name| *name != "."),
        _ => None,
    };
    let gathered = format!("{OWN_FOLDER}/{}", name.unwrap_or_default());
    let mut gathering = as_root(line);
    gathering.keep(line, format!("{start} {}", script::paths(sources.iter().chain([&gathered]))));
    Files { gathering, gathered }
}

fn as_root(line: usize) -> Script {
    let mut script = Script::default();
    script.add(line, "USER 0".to_owned());
    script
}

/// `COPY` never downloads.
fn check_servers(sources: &[String], statement: &Statement) -> Result<(), Obstacle> {
    for url in sources.iter().filter(|source| statement.keyword == "ADD" && sources::is_remote(source)) {
        if !sources::has_known_server(url) {
            return Err(Reason::UnknownServer.at(statement.line));
        }
        let is_repository = url.ends_with(".git") || url.contains(".git#");
        if is_repository {
            return Err(Reason::OnlyBuildKit.at(statement.line));
        }
    }
    Ok(())
}
