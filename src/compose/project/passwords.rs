//! Finds the lines of a project that contain a password of a service.

use std::collections::BTreeSet;

use super::{MountKind, Service, TextFiles, assignments, environment};
use crate::folder::made_from;
use crate::lab::diagnostic::passwords::masked;
use crate::topology::ConfigFile;

/// The length from which a password is taken for itself wherever it stands, unless it looks like a name.
const UNMISTAKABLE: usize = 8;
/// The most lines that are reported for a file, and the most places that are examined in a line.
const MOST_PLACES: usize = 20;
/// The extensions of languages in which a word without quotes is a variable.
const PROGRAMS: [&str; 15] =
    ["c", "cjs", "cpp", "cs", "go", "java", "js", "jsx", "kt", "mjs", "py", "rb", "rs", "ts", "tsx"];
const QUOTES: [char; 3] = ['"', '\'', '`'];

/// The passwords of a service, and where it gets them from.
#[derive(Default)]
struct Passwords {
    values: BTreeSet<String>,
    /// The variables of `.env` that they are made of.
    variables: BTreeSet<String>,
    /// The files that consist of one.
    files: BTreeSet<String>,
}

/// The file and the number of each such line. `written_value` gives a variable of the service before `${…}` is replaced.
pub(super) fn lines_with_passwords(
    service: &Service,
    written_value: impl Fn(&str) -> Option<String>,
    files: &[ConfigFile],
    folder: Option<TextFiles<'_>>,
) -> Vec<(String, usize)> {
    let read = |path: &str| match files.iter().find(|file| file.path == path) {
        Some(file) => Some(file.content.clone()),
        None => folder?.read(path),
    };
    let (passwords, mut found) = (Passwords::of(service, written_value, read), Vec::new());
    if passwords.values.is_empty() {
        return found;
    }
    let mut paths = BTreeSet::from_iter(files.iter().map(|file| file.path.clone()));
    paths.extend(folder.into_iter().flat_map(TextFiles::paths));
    for path in paths.iter().filter(|path| !is_template_of_variables(path)) {
        let text = read(path).unwrap_or_default();
        let lines = text.lines().zip(1..).filter(|(line, _)| passwords.are_in(path, line));
        found.extend(lines.take(MOST_PLACES).map(|(_, number)| (path.clone(), number)));
    }
    found
}

impl Passwords {
    fn of(
        service: &Service,
        written_value: impl Fn(&str) -> Option<String>,
        read: impl Fn(&str) -> Option<String>,
    ) -> Passwords {
        let mut all = Passwords::default();
        for (name, value) in service.environment.iter().filter(|(name, value)| is_password(name, value)) {
            all.values.insert(value.clone());
            let written = written_value(name).unwrap_or_default();
            all.variables.extend(written.split(|c| !is_of_word(c)).map(str::to_owned));
        }
        for mount in &service.volumes {
            // Other secrets have the name of a user or a database.
            let named_by = service.environment.iter().filter(|(_, value)| **value == mount.target);
            let mut names = named_by.filter_map(|(name, _)| name.strip_suffix("_FILE")).chain([mount.target.as_str()]);
            if !names.any(|name| is_password(name, "x")) {
                continue;
            }
            if let MountKind::Given(Some(variable)) = &mount.kind {
                all.values.extend(environment(&read(".env").unwrap_or_default()).remove(variable));
                all.variables.insert(variable.clone());
            } else if let Some(path) = mount.source.as_ref().filter(|_| mount.is_path) {
                all.values.extend(read(path).map(|text| text.trim().to_owned()));
                all.files.insert(path.clone());
            }
        }
        all.values.remove("");
        all
    }

    fn are_in(&self, path: &str, line: &str) -> bool {
        let is_source = || {
            self.files.contains(path)
                || (path.ends_with(".env") && assignments(line).iter().any(|it| self.variables.contains(&it.name)))
        };
        self.values.iter().any(|value| line.contains(value) && (is_source() || has_password(path, line, value)))
    }
}

fn is_password(name: &str, value: &str) -> bool {
    !value.is_empty() && masked(&format!("{name}: {value}")) == format!("{name}: {}", "*".repeat(value.len()))
}

fn is_template_of_variables(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name == "example.env" || made_from(name).is_some_and(|made| made == "env" || made.ends_with(".env"))
}

fn is_of_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// A password such as `postgres` is also a name, so it counts only in the place of a password.
fn has_password(path: &str, line: &str, password: &str) -> bool {
    let is_unmistakable =
        password.len() >= UNMISTAKABLE && !password.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let is_program = path.rsplit_once('.').is_some_and(|(_, extension)| PROGRAMS.contains(&extension));
    let hidden = masked(line);
    line.match_indices(password).take(MOST_PLACES).any(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + password.len()..]);
        // MySQL's programs take `-pWORD`.
        if (before.ends_with(is_of_word) && !before.ends_with("-p")) || after.starts_with(is_of_word) {
            return false;
        }
        let is_in_place = hidden[at..].starts_with('*') && !hidden[..at].ends_with('*');
        let is_literal = !is_program || QUOTES.iter().any(|quote| before.matches(*quote).count() % 2 == 1);
        is_unmistakable || (is_in_place && is_literal) || is_default_after(before)
    })
}

/// Whether the default of a password follows, as in `getenv("DB_PASSWORD", "`.
fn is_default_after(before: &str) -> bool {
    let before = before.replace(' ', "").replace(QUOTES, "'");
    ["PASSWORD','", "PASSWORD||'", "PASSWORD??'"].iter().any(|end| before.ends_with(end))
}

#[cfg(test)]
#[test]
fn a_password_is_told_from_a_name_that_looks_like_it() {
    for (line, password, expected) in [
        ("connect(user='postgres', password='postgres')", "postgres", true),
        ("url = 'postgres://app:postgres@db/app'", "postgres", true),
        ("getenv(\"DB_PASSWORD\", \"postgres\")", "postgres", true),
        ("word = 'Plum-4711'", "Plum-4711", true),
        ("connect(user='postgres', password=settings.postgres.word)", "postgres", false),
        ("self.password = password", "password", false),
        ("url = f'postgres://app:{password}@db/app'", "password", false),
        ("db_password = read()", "db_password", false),
        ("digits = '0123456789'", "12345678", false),
    ] {
        assert_eq!(has_password("main.py", line, password), expected, "{line}");
    }
}
