//! The settings of this machine that are copied to the images, so that apt and pip work there too: package sources,
//! proxies and additional trusted certificates. What has a login is not copied, but lent to the build.

mod apt;
mod certificates;
mod logins;
mod pip;

use std::path::{Path, PathBuf};

pub use apt::SUITE;
pub use logins::Logins;

use crate::ImageError;
use labrun_operation::file_error::FileAct;

/// The folder in an image for copied pip packages.
const WHEELS: &str = "usr/local/share/labrun/wheels";
/// The folder in an image for copied certificates.
const CERTIFICATES: &str = "usr/local/share/ca-certificates/labrun";

/// The settings to copy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HandedIn {
    /// apt's sources without their logins, as a file in apt's deb822 format.
    pub sources: String,
    /// Files for the image: path and content.
    pub files: Vec<(String, Vec<u8>)>,
    /// What must be in no image.
    pub logins: Logins,
}

/// The machine whose settings are read.
#[derive(Debug, Clone)]
pub struct Host {
    root: PathBuf,
    env: Vec<(String, String)>,
}

impl Host {
    /// This machine, with the environment of this process.
    pub fn this() -> Host {
        Host { root: "/".into(), env: std::env::vars().collect() }
    }

    /// Reads all settings to copy.
    pub fn gather(&self) -> Result<HandedIn, ImageError> {
        let sources = apt::sources(self)?;
        let mut files = sources.keyrings;
        let mut logins = Logins { apt_sources: sources.logins, ..Logins::default() };
        match apt::proxies(self) {
            // Later lines replace earlier ones, so they stay together.
            Some(proxies) if logins::has_login(&proxies) => logins.apt_proxies = proxies,
            Some(proxies) => files.push(("etc/apt/apt.conf.d/91host".to_owned(), proxies.into_bytes())),
            None => {}
        }
        let certificates = certificates::own(self);
        let pip = pip::config(self, !certificates.is_empty(), &mut logins)?;
        files.extend(certificates.into_iter().enumerate().map(|(number, text)| {
            let path = format!("{CERTIFICATES}/host-{number:02}.crt");
            (path, text.into_bytes())
        }));
        files.extend(pip);
        Ok(HandedIn { sources: sources.text, files, logins })
    }

    fn path(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// A file's text, or an empty text if it cannot be read.
    fn text(&self, path: &str) -> Option<String> {
        std::fs::read_to_string(self.path(path)).ok()
    }

    /// The files of a folder, sorted by name.
    fn listed(&self, folder: &str) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.path(folder)).into_iter().flatten().flatten();
        let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
        paths.sort();
        paths
    }

    fn var(&self, name: &str) -> Option<&str> {
        self.env.iter().find(|(key, value)| key == name && !value.is_empty()).map(|(_, value)| value.as_str())
    }
}

fn read(path: &Path) -> Result<Vec<u8>, ImageError> {
    std::fs::read(path).map_err(ImageError::io(FileAct::Read, path))
}

#[cfg(test)]
#[test]
fn no_login_is_copied() {
    let dir = tempfile::tempdir().unwrap();
    let files = [("etc/apt/sources.list", "deb https://ann:plum%40one@mirror/debian bookworm main\n")];
    let variables = [
        ("http_proxy", "http://ann:plum-two@proxy:1"),
        ("PIP_INDEX_URL", "https://plum-three@index/simple"),
        ("PIP_PROXY", "ann:plum-four@proxy:1"),
        ("PIP_RETRIES", "2"),
    ];
    let found = testing::host(dir.path(), &files, &variables).gather().unwrap();
    assert_eq!(found.files, [("etc/pip.conf".to_owned(), b"[global]\nretries = 2\n".to_vec())]);
    assert!(found.sources.contains("URIs: https://mirror/debian\n"), "{}", found.sources);
    assert_eq!(found.logins.apt_sources, "machine https://mirror/debian login ann password plum@one\n");
    assert!(found.logins.apt_proxies.contains("plum-two"));
    assert!(found.logins.pip.contains("plum-three") && found.logins.pip.contains("plum-four"));
}

#[cfg(test)]
mod testing {
    use super::Host;

    /// A machine with these files.
    pub fn host(root: &std::path::Path, files: &[(&str, &str)], env: &[(&str, &str)]) -> Host {
        for (path, text) in files {
            let path = root.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        Host { root: root.to_owned(), env: env.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect() }
    }
}
