//! A course of 150 submissions with the expected result for each: the reference project, its typical mistakes, unusual
//! archives, projects that want access to the computer, and submissions without a project.

use std::fs;
use std::io::Write;
use std::path::Path;

use zip::write::SimpleFileOptions;

use crate::variants::TWELVE;

pub const SIZE: usize = 150;

/// The expected result of `--lint-only`: a status, and whether there are no errors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    Right,
    Wrong,
    Rejected,
    Open,
}

/// The files of a project by path.
type Files = Vec<(String, String)>;

/// The reference project.
pub fn reference() -> Files {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/projects/reference");
    let names = ["Dockerfile", "docker-compose.yml", "haproxy.cfg", "postgres0.yml", "postgres1.yml"];
    names.map(|name| (name.to_owned(), fs::read_to_string(folder.join(name)).unwrap())).to_vec()
}

/// Replaces a text in a file.
pub fn edited(mut files: Files, edits: &[(&str, &str, &str)]) -> Files {
    for (name, from, to) in edits {
        let (_, text) = files.iter_mut().find(|(path, _)| path == name).unwrap();
        assert!(text.contains(from), "{name} has no `{from}`");
        *text = text.replace(from, to);
    }
    files
}

/// The ways to hand in files.
#[derive(Debug, Clone, Copy)]
enum Form {
    Folder,
    Zip,
    /// With a Russian folder name in the code page of the Windows Explorer.
    OldZip,
    ZipInTar,
    SingleFiles,
}

const FORMS: [Form; 5] = [Form::Folder, Form::Zip, Form::OldZip, Form::ZipInTar, Form::SingleFiles];

/// Writes the submissions as Moodle's download, and returns the expected results in the order of the participants.
pub fn write(dir: &Path) -> Vec<Expected> {
    (0..SIZE)
        .map(|number| {
            let (files, expected) = submission(number);
            let prefix = format!("Студент {number}_{}_assignsubmission_file_", number + 1);
            match files {
                Some(files) => hand_in(dir, &prefix, &files, FORMS[number % FORMS.len()]),
                None => {
                    fs::create_dir(dir.join(&prefix)).unwrap();
                    fs::write(dir.join(&prefix).join("report.pdf"), "%PDF-1.7").unwrap();
                }
            }
            expected
        })
        .collect()
}

fn submission(number: usize) -> (Option<Files>, Expected) {
    let access = [
        ("docker-compose.yml", "    restart: always\n    hostname: zoo\n", "    privileged: true\n    hostname: zoo\n"),
        ("docker-compose.yml", "    restart: always\n    hostname: zoo\n", "    network_mode: host\n"),
        ("docker-compose.yml", "./haproxy.cfg:", "../../../haproxy.cfg:"),
        ("docker-compose.yml", "./haproxy.cfg:", "/var/run/docker.sock:/var/run/docker.sock\n      - ./haproxy.cfg:"),
        (
            "docker-compose.yml",
            "    restart: always\n    hostname: zoo\n",
            "    cap_add: [SYS_ADMIN]\n    hostname: zoo\n",
        ),
    ];
    match number {
        0..5 => (Some(edited(reference(), &[access[number]])), Expected::Rejected),
        5..8 => (None, Expected::Open),
        // Every third submission has one of the typical mistakes that the files show.
        _ if number.is_multiple_of(3) => {
            // The edits of the first one need placeholders for ports, and the others are only warnings.
            let is_left_out = |name: &str| {
                ["port", "rewind", "bootstrap-postgresql", "parameters-under-authentication", "recovery-conf"]
                    .contains(&name)
            };
            let variants = TWELVE.iter().filter(|variant| variant.code.is_some() && !is_left_out(variant.name));
            let variants: Vec<_> = variants.collect();
            let variant = variants[number / 3 % variants.len()];
            (Some(edited(reference(), variant.edits)), Expected::Wrong)
        }
        // The others differ in things that make no difference.
        _ => {
            let port = format!("{}:5432", 20_000 + number);
            (Some(edited(reference(), &[("docker-compose.yml", "5000:5432", &port)])), Expected::Right)
        }
    }
}

fn hand_in(dir: &Path, prefix: &str, files: &Files, form: Form) {
    let folder = dir.join(prefix);
    fs::create_dir(&folder).unwrap();
    match form {
        Form::Folder => write_files(&folder.join("lab/my project"), files),
        Form::Zip => fs::write(folder.join("lab.ZIP"), zip(files, b"lab/")).unwrap(),
        // "Работа" in code page 866.
        Form::OldZip => fs::write(folder.join("lab.zip"), zip(files, b"\x90\xa0\xa1\xae\xe2\xa0/")).unwrap(),
        Form::ZipInTar => {
            let packed = zip(files, b"");
            let mut archive = tar::Builder::new(Vec::new());
            let mut header = tar::Header::new_gnu();
            header.set_size(packed.len() as u64);
            header.set_mode(0o644);
            archive.append_data(&mut header, "deep/er/lab.zip", packed.as_slice()).unwrap();
            fs::write(folder.join("lab.tar"), archive.into_inner().unwrap()).unwrap();
        }
        Form::SingleFiles => {
            fs::remove_dir(folder).unwrap();
            files.iter().for_each(|(name, text)| fs::write(dir.join(format!("{prefix}{name}")), text).unwrap());
        }
    }
}

/// Writes a project to a folder.
pub fn write_files(folder: &Path, files: &Files) {
    fs::create_dir_all(folder).unwrap();
    files.iter().for_each(|(name, text)| fs::write(folder.join(name), text).unwrap());
}

/// A zip file whose names begin with these bytes, as they are.
pub fn zip(files: &Files, folder: &[u8]) -> Vec<u8> {
    // The writer accepts only UTF-8, so the bytes replace a placeholder of the same length.
    let place = "?".repeat(folder.len());
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, text) in files {
        archive.start_file(format!("{place}{name}"), SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    let mut packed = archive.finish().unwrap().into_inner();
    for (name, _) in files {
        let (from, to) = (format!("{place}{name}").into_bytes(), [folder, name.as_bytes()].concat());
        let places: Vec<usize> =
            packed.windows(from.len()).enumerate().filter(|(_, at)| *at == from).map(|(at, _)| at).collect();
        for at in places.into_iter().filter(|_| !folder.is_empty()) {
            packed[at..at + to.len()].copy_from_slice(&to);
        }
    }
    packed
}
