//! Keeps a project's secrets, and the files that Git ignores, out of its lab, which is meant to be committed.
//!
//! The files are changed before they are analyzed, so that no setting of the lab can come from a secret. Equal secrets get the
//! same example and different ones get different examples. So a wrong password is still wrong in the lab.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use crate::lab::diagnostic::{Diagnostic, File};
use crate::lab::secrets::{self, EXAMPLES};
use crate::lab::{Text, text};
use labrun_compose::Submission;
use labrun_compose::files::{GitRules, Read, Unread};
use labrun_compose::folder::is_env_file;
use labrun_compose::project::{Project, TextFiles, assignments, is_name};

/// Parts of the names of variables that select images and compose files. A lab could not run with examples for them.
const SELECTING: [&str; 5] = ["IMAGE", "IMG", "VERSION", "TAG", "COMPOSE"];
/// The most digits of a number that is a port or a limit, and no secret.
const LONGEST_NUMBER: usize = 5;

/// What is private in a project.
pub struct Private {
    git: GitRules,
    /// The secrets that the services get, whatever their names in the files are.
    of_services: Vec<String>,
    /// The secrets that are replaced wherever they stand, the longest first.
    everywhere: Vec<String>,
    /// The words of the files that Git does not ignore.
    public_words: HashSet<String>,
    replaced: Vec<Replaced>,
}

/// A value for which the lab has an example.
struct Replaced {
    value: String,
    /// Where it was found first.
    place: String,
}

/// Reads the project in a folder as the lab may have it.
pub fn read(dir: &Path) -> Result<(Submission, Private), Diagnostic> {
    let mut read = labrun_compose::read_files(dir)?;
    let original = Submission::read(&read);
    let mut private = Private::of(dir, &read, &original);

    for file in std::mem::take(&mut read.files) {
        match private.analyzed_text(&file, &original.project) {
            Ok(text) => read.files.push(Arc::new(File::new(&file.name, text))),
            Err(why) => read.unread.push(Unread::skipped(file.name.clone(), why)),
        }
    }
    let mut others = Vec::from_iter(std::mem::take(&mut read.folder.texts));
    // The numbers of the examples follow from the order.
    others.sort_by(|one, other| one.0.cmp(&other.0));
    for (path, file) in others {
        if let Ok(text) = private.analyzed_text(&file, &original.project) {
            read.folder.texts.insert(path, Arc::new(File::new(&file.name, text)));
        }
    }
    Ok((Submission::read(&read), private))
}

impl Private {
    fn of(dir: &Path, read: &Read, original: &Submission) -> Private {
        let git = GitRules::of(dir);
        let folder = TextFiles { root: dir, output: dir };
        let of_services = labrun_compose::secrets::of_services(&original.project, Some(folder));
        let mut all = of_services.clone();
        let mut public_words = HashSet::new();
        for file in read.files.iter().chain(read.folder.texts.values()) {
            all.extend(secrets::values(&file.name, &file.text));
            if git.ignores(&file.name) {
                // One variable can use another.
                for assignment in assignments(&file.text) {
                    public_words.extend(words(&assignment.name).map(str::to_owned));
                }
            } else {
                public_words.extend(words(&file.text).map(str::to_owned));
            }
        }

        let mut names = labrun_compose::secrets::names(original);
        names.extend(EXAMPLES.map(str::to_owned));
        let everywhere = secrets::distinctive(all, &names);
        Private { git, of_services, everywhere, public_words, replaced: Vec::new() }
    }

    /// Whether Git ignores this file of the project.
    pub fn is_ignored(&self, path: &str) -> bool {
        self.git.ignores(path)
    }

    /// The text from which the lab's settings are made, or why there is none.
    fn analyzed_text(&mut self, file: &File, project: &Project) -> Result<String, Text> {
        let is_part = project.parts.contains(&file.name) && !labrun_compose::files::is_yaml(&file.name);
        if is_part || file.name.ends_with(".env") || is_env_file(&file.name) {
            return Ok(self.variables(&file.name, &file.text));
        }
        if self.is_ignored(&file.name) {
            return Err(ignored());
        }
        // A file that cannot be parsed gives no settings, and the message about its mistake masks the lines that it shows.
        Ok(self.with_examples(&file.name, &file.text))
    }

    /// The text for the lab's copy of a file, or why it has none.
    pub fn copied_text(&mut self, path: &str, text: &str, project: &Project) -> Result<String, Text> {
        if labrun_compose::secrets::is_whole_file(project, path, text) {
            return Ok(text.replace(text.trim(), &self.example(text.trim(), path)));
        }
        if self.is_ignored(path) {
            return Err(ignored());
        }
        if text.contains("PRIVATE KEY-----") || project.services.iter().any(|service| service.has_secret(path)) {
            return Err(text!("не скопирован: это секрет", "was not copied: it is a secret"));
        }
        if !secrets::can_be_masked(path, text) {
            return Err(text!(
                "не скопирован: он не читается как YAML, поэтому в нём нельзя найти секреты",
                "was not copied: it is not valid YAML, so its secrets cannot be found"
            ));
        }
        Ok(self.with_examples(path, text))
    }

    fn with_examples(&mut self, path: &str, text: &str) -> String {
        let file = File::new(path, text);
        let mut result = secrets::replaced(path, text, |secret, at| {
            self.example(secret, &format!("{path}:{}", file.position(at).0))
        });
        for secret in self.everywhere.clone() {
            if result.contains(&secret) && !example_name(0).contains(&secret) {
                result = result.replace(&secret, &self.example(&secret, path));
            }
        }
        result
    }

    /// A file with variables, each on its line. Of one that Git ignores, only the values stay that show nothing new.
    fn variables(&mut self, path: &str, text: &str) -> String {
        let is_ignored = self.is_ignored(path);
        let text = self.with_examples(path, text);
        // A name alone takes its value from elsewhere.
        let mut lines: Vec<String> =
            text.lines().map(|line| if is_name(line.trim()) { line } else { "" }.to_owned()).collect();
        for one in assignments(&text) {
            let is_secret = self.of_services.contains(&one.value);
            let is_selecting = one.name.split('_').any(|word| SELECTING.contains(&word));
            let value = if is_secret || (is_ignored && !is_selecting && !self.is_public(&one.value)) {
                self.example(&one.value, &format!("{path}:{}", one.line))
            } else {
                one.value
            };
            let value = if one.is_literal { value.replace('$', "$$") } else { value };
            lines[one.line - 1] = format!("{}={}", one.name, serde_json::Value::from(value));
        }
        lines.join("\n") + "\n"
    }

    fn is_public(&self, value: &str) -> bool {
        let mut rest = value.to_owned();
        for place in 0..self.replaced.len() {
            rest = rest.replace(&example_name(place), "");
        }
        words(&rest).all(|word| {
            let is_number = word.len() <= LONGEST_NUMBER && word.chars().all(|c| c.is_ascii_digit());
            is_number || ["true", "false", "yes", "no", "on", "off"].contains(&word) || self.public_words.contains(word)
        })
    }

    /// What the lab has for a value. The passwords of the included labs are examples already.
    fn example(&mut self, written: &str, place: &str) -> String {
        if EXAMPLES.contains(&written) {
            return written.to_owned();
        }
        let value = secrets::unescaped(written);
        if let Some(known) = self.replaced.iter().position(|known| known.value == value) {
            return example_name(known);
        }
        self.replaced.push(Replaced { value, place: place.to_owned() });
        example_name(self.replaced.len() - 1)
    }

    /// Names the examples that are in these texts of the lab.
    pub fn notes(&self, texts: &[&str]) -> Vec<Text> {
        let mut notes = Vec::new();
        for (number, Replaced { place, .. }) in self.replaced.iter().enumerate() {
            let example = example_name(number);
            if texts.iter().any(|text| text.contains(&example)) {
                notes.push(text!(
                    "вместо закрытого значения из {place} в лабораторной стоит `{example}`",
                    "the lab has `{example}` instead of the private value in {place}"
                ));
            }
        }
        notes
    }
}

fn example_name(place: usize) -> String {
    format!("example-{}-value", place + 1)
}

/// Why a file is not in the lab, after its path.
pub fn ignored() -> Text {
    text!("не взят: Git игнорирует этот файл", "was left out: Git ignores it")
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}
