//! The image of a service: what `build` says after Compose has completed it.

use std::path::PathBuf;

use labrun_lab::{Text, text};
use serde_json::{Value, json};

use super::{Failure, Subject};
use crate::digest::digest;

/// An image to build.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Build {
    /// The folder with the files for the image.
    pub context: PathBuf,
    /// The Dockerfile, relative to that folder.
    pub dockerfile: Option<String>,
    /// The text of `dockerfile_inline`, which is written to the Dockerfile's path before the build.
    pub inline: Option<String>,
    /// The build arguments.
    pub args: Vec<(String, String)>,
    /// The stage to build.
    pub target: Option<String>,
    /// The service's `platform`.
    pub platform: Option<String>,
    /// `additional_contexts`.
    pub contexts: Vec<(String, String)>,
    /// `extra_hosts`.
    pub hosts: Vec<(String, String)>,
    /// `none` or `default`.
    pub network: Option<String>,
}

impl Build {
    /// Reads a service, if it has an image to build.
    pub fn of(service: &Value) -> Option<Build> {
        Some(Build { platform: service["platform"].as_str().map(str::to_owned), ..Build::read(service.get("build")?)? })
    }

    /// The options of `docker build` for these settings.
    pub fn options(&self) -> Vec<String> {
        let lists =
            [("build-arg", '=', &self.args), ("build-context", '=', &self.contexts), ("add-host", ':', &self.hosts)];
        let of_lists = lists.into_iter().flat_map(|(option, sign, pairs)| {
            pairs.iter().map(move |(name, value)| format!("--{option}={name}{sign}{value}"))
        });
        let single = [("target", &self.target), ("platform", &self.platform), ("network", &self.network)];
        of_lists
            .chain(single.iter().filter_map(|(option, value)| Some(format!("--{option}={}", value.as_ref()?))))
            .collect()
    }

    /// Reads a `build` section. The context is absolute.
    fn read(build: &Value) -> Option<Build> {
        if let Some(context) = build.as_str() {
            return Some(Build { context: context.into(), ..Build::default() });
        }
        // Compose's output can be read by Compose again, so each `$` is doubled.
        let unescaped = |text: &str| text.replace("$$", "$");
        let text = |key: &str| build.get(key).and_then(Value::as_str).map(unescaped);
        let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), unescaped);
        let pairs = |key: &str| match build.get(key) {
            Some(Value::Object(args)) => args
                .iter()
                .filter(|(_, value)| !value.is_null())
                .map(|(name, value)| (name.clone(), plain(value)))
                .collect(),
            Some(Value::Array(args)) => {
                let pairs = args.iter().filter_map(|arg| arg.as_str()?.split_once(['=', ':']));
                pairs.map(|(name, value)| (name.to_owned(), unescaped(value))).collect()
            }
            _ => Vec::new(),
        };
        let inline = text("dockerfile_inline");
        let of_inline = inline.as_ref().map(|text| format!(".inline-{}", &digest(text.as_bytes())[..12]));
        let dockerfile = of_inline.or(text("dockerfile"));
        Some(Build {
            context: text("context")?.into(),
            dockerfile,
            inline,
            args: pairs("args"),
            target: text("target"),
            platform: None,
            contexts: pairs("additional_contexts"),
            hosts: pairs("extra_hosts"),
            network: text("network"),
        })
    }

    /// The path of the Dockerfile. BuildKit also accepts `dockerfile`, and Windows and macOS any case of the default name.
    pub fn dockerfile_path(&self) -> PathBuf {
        let path = self.context.join(self.dockerfile.as_deref().unwrap_or("Dockerfile"));
        let is_same_name = |other: &PathBuf| other.as_os_str().eq_ignore_ascii_case(&path);
        let folder = path.parent().filter(|_| !path.exists()).and_then(|folder| folder.read_dir().ok());
        let mut others =
            folder.into_iter().flatten().flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        others.find_map(|entry| Some(entry.path()).filter(is_same_name)).unwrap_or(path)
    }

    /// Makes sure that there is a file at that path.
    pub fn provide_dockerfile(&self, subject: &Subject<'_>) -> Result<(), Failure> {
        if let Some(text) = &self.inline {
            std::fs::write(self.dockerfile_path(), text).map_err(|error| Failure::of_files(Text::of(error)))?;
        }
        if self.dockerfile_path().is_file() {
            return Ok(());
        }
        let path = subject.sources.name_of(&self.dockerfile_path());
        let why = text!("образ не собирается: файла `{path}` нет", "the image cannot be built: there is no `{path}`");
        Err(Failure::of_files(why).certain())
    }

    /// Its content; empty if it cannot be read, which the builder then reports.
    pub fn dockerfile_text(&self) -> String {
        self.inline.clone().or_else(|| std::fs::read_to_string(self.dockerfile_path()).ok()).unwrap_or_default()
    }

    /// Services with the same settings use the same image.
    pub fn digest(&self) -> String {
        digest(json!([self.context, self.dockerfile, self.options()]).to_string().as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_has_the_values_that_compose_would_use() {
        let build = json!({"context": "/p", "dockerfile_inline": "FROM $$A", "args": {"A": "a$$b", "UNSET": null}});
        let build = Build::read(&build).unwrap();
        assert_eq!((&*build.dockerfile_text(), build.args), ("FROM $A", vec![("A".into(), "a$b".into())]));
    }

    #[test]
    fn the_platform_and_further_contexts_reach_the_build() {
        let service =
            json!({"platform": "linux/arm64", "build": {"context": "/p", "additional_contexts": {"a": "/p/a"}}});
        assert_eq!(Build::of(&service).unwrap().options(), ["--build-context=a=/p/a", "--platform=linux/arm64"]);
    }

    #[test]
    fn the_name_of_the_dockerfile_can_have_another_case() {
        let dir = tempfile::tempdir().unwrap();
        let build = Build::read(&json!({"context": dir.path(), "dockerfile": "Dockerfile"})).unwrap();
        for name in ["dockerfile", "Dockerfile"] {
            std::fs::write(dir.path().join(name), "").unwrap();
            assert_eq!(build.dockerfile_path(), dir.path().join(name));
        }
    }
}
