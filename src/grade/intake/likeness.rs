//! Decides which file is meant if a submission has none at a wanted path.

use std::path::Path;

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::content::{Content, Origin};

/// A path, without the differences that say nothing: case, accents, separators and leading zeros.
#[derive(Debug, PartialEq, Eq)]
pub struct Name {
    /// The words of the folder that has the file.
    folder: Vec<String>,
    words: Vec<String>,
    /// The same without the number that Canvas or a browser gives to a second copy.
    original_words: Vec<String>,
    extension: String,
}

/// The runs of letters and of digits.
fn words(text: &str) -> Vec<String> {
    let characters = Vec::from_iter(text.nfd().filter(|c| !is_combining_mark(*c)));
    let runs = characters.chunk_by(|a, b| (a.is_alphabetic(), a.is_numeric()) == (b.is_alphabetic(), b.is_numeric()));
    let runs = runs.filter(|run| run[0].is_alphanumeric()).map(String::from_iter);
    runs.map(|run| run.parse::<u64>().map_or(run, |number| number.to_string())).collect()
}

impl Name {
    /// That of a relative path.
    pub fn of(path: &Path) -> Name {
        let last = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().trim().to_lowercase();
        let name = last(path);
        // Notepad adds this, and Windows hides it.
        let name = name.strip_suffix(".txt").filter(|rest| rest.ends_with(".sql")).unwrap_or(&name);
        let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
        let is_number = |text: &str| text.trim_end_matches(')').parse::<u8>().is_ok();
        let original = stem.rsplit_once(['-', '(']).filter(|(_, end)| is_number(end)).map_or(stem, |(start, _)| start);
        Name {
            folder: words(&path.parent().map(last).unwrap_or_default()),
            words: words(stem),
            original_words: words(original),
            extension: if ["psql", "pgsql"].contains(&extension) { "sql" } else { extension }.to_owned(),
        }
    }

    fn last_number(&self) -> Option<u64> {
        self.words.iter().rev().find_map(|word| word.parse().ok())
    }

    /// Whether it has these words in this order, perhaps among others.
    fn has_words_of(&self, wanted: &Name) -> bool {
        let mut own = self.words.iter();
        !wanted.words.is_empty() && wanted.words.iter().all(|word| own.any(|it| it == word))
    }
}

/// The signs that a file with the right extension is a wanted one, the strongest first.
const SIGNS: [fn(&Name, &Name) -> bool; 6] = [
    |file, wanted| file.words == wanted.words && file.folder == wanted.folder,
    |file, wanted| file.words == wanted.words,
    |file, wanted| file.original_words == wanted.words,
    |file, wanted| !wanted.extension.is_empty() && file.has_words_of(wanted),
    |file, wanted| !wanted.extension.is_empty() && !wanted.folder.is_empty() && file.folder == wanted.folder,
    |_, wanted| !wanted.extension.is_empty(),
];

/// The number of signs that are about the file's own name.
const SIGNS_IN_NAME: usize = 4;

/// A file of a submission that is not used yet.
pub struct Unused<'p> {
    /// Its path in the submission.
    pub path: &'p Path,
    /// The same for comparisons.
    pub name: Name,
    /// What it contains.
    pub content: Content,
}

impl Unused<'_> {
    /// Whether a person could take it for the wanted file. If no wanted file was found, any document can be the work.
    pub fn could_be(&self, wanted: &Name, is_any_found: bool) -> bool {
        let extension = self.name.extension.as_str();
        if extension == wanted.extension || self.name.has_words_of(wanted) || !(is_any_found || self.content.is_text) {
            return true;
        }
        match wanted.extension.as_str() {
            // A README often quotes the task.
            "sql" => self.content.has_sql && (extension != "md" || !is_any_found),
            // The files of a wanted folder can have any names.
            "" => {
                self.content.origin == Origin::Own && !self.name.words.is_empty() && !["md", "txt"].contains(&extension)
            }
            _ => false,
        }
    }

    /// Whether it is the student's own file with the wanted extension.
    pub fn is_like(&self, wanted: &Name) -> bool {
        self.content.origin == Origin::Own && self.name.extension == wanted.extension
    }
}

/// Gives each of the `missing` paths the only file that can be meant, and removes that from `unused`. A sign counts only if it
/// points to none of the other `wanted` paths.
pub fn assign<'p>(wanted: &[String], missing: &[String], unused: &mut Vec<Unused<'p>>) -> Vec<(String, &'p Path)> {
    let all = Vec::from_iter(wanted.iter().map(|path| Name::of(Path::new(path))));
    let (mut open, mut taken) = (missing.to_vec(), Vec::new());
    for (place, sign) in SIGNS.into_iter().enumerate() {
        if place == SIGNS_IN_NAME
            && wanted.len() > 1
            && let Some(numbered) = by_numbers(&open, &all, unused)
        {
            unused.retain(|file| numbered.iter().all(|(_, path)| *path != file.path));
            taken.extend(numbered);
            break;
        }
        let fits = |file: &Unused<'_>, wanted: &Name| file.is_like(wanted) && sign(&file.name, wanted);
        for path in std::mem::take(&mut open) {
            let name = Name::of(Path::new(&path));
            let fitting = Vec::from_iter(unused.iter().filter(|file| fits(file, &name)));
            let Some(first) = fitting.first() else {
                open.push(path);
                continue;
            };
            let is_only_file = fitting.iter().all(|file| file.content.digest == first.content.digest);
            if is_only_file && all.iter().filter(|wanted| fits(first, wanted)).count() == 1 {
                taken.push((path, first.path));
                unused.retain(|file| !fits(file, &name));
            }
        }
    }
    taken
}

/// A file for each of the `open` paths, if each one's number fits exactly one file. A lone `hw1.sql` can have all tasks.
fn by_numbers<'p>(open: &[String], all: &[Name], unused: &[Unused<'p>]) -> Option<Vec<(String, &'p Path)>> {
    let mut taken = Vec::new();
    for path in open {
        let name = Name::of(Path::new(path));
        let number = Some(name.last_number()?);
        let mut fitting = unused.iter().filter(|file| file.is_like(&name) && file.name.last_number() == number);
        let file = fitting.next()?;
        if fitting.next().is_some() || all.iter().filter(|other| other.last_number() == number).count() > 1 {
            return None;
        }
        taken.push((path.clone(), file.path));
    }
    Some(taken)
}

/// Gives a missing SQL file the Markdown or text file that has its name, or that is the student's only work.
pub fn assign_documents<'p>(
    wanted: &[String],
    missing: &[String],
    unused: &mut Vec<Unused<'p>>,
) -> Vec<(String, &'p Path)> {
    let mut taken = Vec::new();
    for path in missing {
        let name = Name::of(Path::new(path));
        if name.extension != "sql" || unused.iter().any(|file| file.is_like(&name)) {
            continue;
        }

        let is_only_work = wanted.len() == 1 && unused.iter().filter(|file| file.could_be(&name, false)).count() == 1;
        let fits = |file: &Unused<'_>| {
            let is_document = file.content.has_sql && ["md", "txt"].contains(&file.name.extension.as_str());
            is_document && file.content.origin == Origin::Own && (is_only_work || file.name.words == name.words)
        };
        if unused.iter().filter(|file| fits(file)).count() == 1 {
            taken.extend(unused.extract_if(.., |file| fits(file)).map(|file| (path.clone(), file.path)));
        }
    }
    taken
}
