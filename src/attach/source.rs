//! The value of `--attach`: where to find a cluster.

use labrun_lab::{Text, text};
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// Where to find a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// The running containers of the compose project in this folder.
    Compose(PathBuf),
    /// The running containers of the compose project with this name. Its files are optional.
    Docker(String),
    /// A file of endpoints.
    Endpoints(PathBuf),
}

impl FromStr for Source {
    type Err = Text;

    fn from_str(text: &str) -> Result<Source, Text> {
        match text.split_once(':') {
            Some(("compose", dir)) if !dir.is_empty() => Ok(Source::Compose(dir.into())),
            Some(("docker", project)) if !project.is_empty() => Ok(Source::Docker(project.to_owned())),
            _ if text.ends_with(".yaml") || text.ends_with(".yml") => Ok(Source::Endpoints(text.into())),
            _ => Err(text!(
                "укажите compose:ПАПКА, docker:ПРОЕКТ или файл с адресами, имя которого оканчивается на .yaml",
                "use compose:DIR, docker:PROJECT, or a file of endpoints that ends in .yaml"
            )),
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Compose(dir) => write!(f, "compose:{}", dir.display()),
            Source::Docker(project) => write!(f, "docker:{project}"),
            Source::Endpoints(path) => write!(f, "{}", path.display()),
        }
    }
}

impl Source {
    /// The source with absolute paths, so that it can be used from any folder.
    pub fn absolute(&self) -> Source {
        let absolute = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
        match self {
            Source::Compose(dir) => Source::Compose(absolute(dir)),
            Source::Docker(project) => Source::Docker(project.clone()),
            Source::Endpoints(path) => Source::Endpoints(absolute(path)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_source_is_parsed() {
        assert_eq!("compose:/a:b".parse(), Ok(Source::Compose("/a:b".into())));
        assert_eq!("docker:lab1".parse(), Ok(Source::Docker("lab1".to_owned())));
        assert_eq!("sites/prod.yaml".parse(), Ok(Source::Endpoints("sites/prod.yaml".into())));
        for text in ["compose:/a:b", "docker:lab1", "/sites/prod.yaml"] {
            assert_eq!(text.parse::<Source>().unwrap().absolute().to_string(), text);
        }
        for bad in ["compose:", "docker:", "prod", ""] {
            assert!(bad.parse::<Source>().is_err(), "{bad}");
        }
    }
}
