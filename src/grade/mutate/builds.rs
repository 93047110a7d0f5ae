//! What must not be changed, because a build has a network. With another word or without a line, it could download
//! something else, or from elsewhere. Containers have no network, so the rest can be changed.

use std::collections::HashMap;

use labrun_compose::project::Project;
use labrun_lab::dockerfile::{Instruction, copy_arguments, instructions};

/// Programs that do not use the network.
const LOCAL: [&str; 13] =
    ["addgroup", "adduser", "chgrp", "chmod", "chown", "cp", "groupadd", "ln", "mkdir", "mv", "rm", "touch", "useradd"];

/// The parts of a project that a build can see before its last download.
#[derive(Debug, Default)]
pub struct BuildInputs {
    /// The number of such lines at the start of each Dockerfile.
    lines: HashMap<String, usize>,
    /// The starts of the paths of such files.
    paths: Vec<String>,
}

impl BuildInputs {
    /// `read` returns the text of a file of the project.
    pub fn of(project: &Project, read: impl Fn(&str) -> Option<String>) -> BuildInputs {
        let mut inputs = BuildInputs::default();
        for service in project.services.iter().chain(&project.inactive) {
            let Some(path) = &service.dockerfile else { continue };
            let Some(text) = read(path) else {
                // Nothing is known about this build.
                inputs.paths.push(String::new());
                continue;
            };
            let steps = instructions(&text);
            let online = &steps[..steps.iter().rposition(may_download).map_or(0, |last| last + 1)];
            inputs.lines.insert(path.clone(), online.last().map_or(0, |last| text[..last.end].lines().count()));
            for step in online {
                for source in sources(step) {
                    let fixed = source.split(['*', '?', '[', '$']).next().unwrap_or_default();
                    let start = service.copied_path(fixed.trim_start_matches('/'));
                    inputs.paths.push(if start == "." { String::new() } else { start });
                }
            }
        }
        inputs
    }

    pub fn is_dockerfile(&self, path: &str) -> bool {
        self.lines.contains_key(path)
    }

    /// Whether a line of a file can affect a download. A build does not read the compose files that it copies.
    pub fn contains(&self, path: &str, line: usize, is_compose_file: bool) -> bool {
        match self.lines.get(path) {
            Some(last) => line <= *last,
            None => {
                path.ends_with(".dockerignore")
                    || (!is_compose_file && self.paths.iter().any(|it| path.starts_with(it)))
            }
        }
    }
}

/// The paths of the build's context that an instruction reads.
fn sources(instruction: &Instruction) -> Vec<String> {
    match instruction.keyword.as_str() {
        "COPY" | "ADD" => {
            let (_, mut paths) = copy_arguments(&instruction.arguments);
            paths.pop();
            paths
        }
        _ if instruction.arguments.contains("--mount") => vec![".".to_owned()],
        _ => Vec::new(),
    }
}

/// Anything unknown may, such as a here-document.
fn may_download(instruction: &Instruction) -> bool {
    let rest = &instruction.arguments;
    match instruction.keyword.as_str() {
        _ if rest.contains("<<") => true,
        "RUN" => {
            let is_local = |command: &str| command.split_whitespace().next().is_none_or(|word| LOCAL.contains(&word));
            rest.contains(['`', '(', '<']) || !rest.split(['&', ';', '|']).all(is_local)
        }
        "COPY" => rest.contains("--from"),
        "ARG" | "CMD" | "ENTRYPOINT" | "ENV" | "EXPOSE" | "HEALTHCHECK" | "LABEL" | "STOPSIGNAL" | "USER"
        | "VOLUME" | "WORKDIR" => false,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use labrun_topology::ConfigFile;

    use super::*;

    #[test]
    fn all_that_a_build_sees_before_its_last_download_is_kept() {
        let dockerfile = "FROM python\nCOPY req*.txt ./\nRUN pip install \\\n  -r requirements.txt\nCOPY . .\n\
                          RUN useradd app && chown app .\nUSER app\n";
        let files = [("compose.yaml", "services: {a: {build: app}}"), ("app/Dockerfile", dockerfile)];
        let project = Project::read(&files.map(|(path, text)| ConfigFile::plain(path, text.to_owned())));
        let inputs = BuildInputs::of(&project, |_| Some(dockerfile.to_owned()));
        let lines = [1, 4, 5, 7].map(|line| inputs.contains("app/Dockerfile", line, false));
        assert_eq!(lines, [true, true, false, false]);
        let others =
            ["app/requirements.txt", "app/.dockerignore", "app/main.py"].map(|path| inputs.contains(path, 1, false));
        assert_eq!(others, [true, true, false]);
        let inputs = BuildInputs::of(&project, |_| Some(format!("{dockerfile}RUN ./setup.sh\n")));
        assert!(inputs.contains("app/main.py", 1, false) && !inputs.contains("init.sql", 1, false));
    }
}
