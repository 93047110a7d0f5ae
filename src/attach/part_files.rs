//! Selects the files that each part of a report shows. A lab names its own files; a project's files with the same roles
//! replace them, whatever their names are.

use std::collections::HashSet;
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::service_files::{is_given, is_private};
use labrun_compose::Submission;
use labrun_compose::files::is_yaml;
use labrun_lab::Loaded;
use labrun_lab::diagnostic::File;
use labrun_lab::kinds::Site;
use labrun_lab::model::Node;
use labrun_topology::ConfigFile;

/// The compose file of every lab.
const COMPOSE: &str = "docker-compose.yml";

/// The files of a project by their roles.
#[derive(Debug, Clone)]
pub struct FileRoles {
    paths: Vec<String>,
    /// The compose file with its overrides and includes.
    compose: Vec<String>,
    used: Vec<UsedFile>,
}

#[derive(Debug, Clone)]
struct UsedFile {
    service: String,
    path: String,
    is_dockerfile: bool,
}

impl FileRoles {
    pub fn of(files: &[ConfigFile]) -> FileRoles {
        let texts: Vec<_> = files.iter().map(|file| Arc::new(File::new(&file.path, &file.content))).collect();
        let submission = Submission::of(&texts);
        let (project, mut used) = (&submission.project, Vec::new());
        for service in &project.services {
            // A server's own configuration can also come from its container, or from a mount of the whole project.
            let member = submission.member_of(&service.name).filter(|member| member.has_file);
            let mut proxies = submission.proxies.iter();
            let proxy = proxies.find(|(_, runs)| runs.as_ref().is_some_and(|runs| runs.name == service.name));
            let config = member.map(|member| &member.file.name).or(proxy.map(|(haproxy, _)| &haproxy.file.name));
            let others = project.files.iter().map(|file| &file.path).filter(|path| {
                (config == Some(*path) || is_given(project, service, path)) && !is_private(project, path)
            });
            used.extend(service.dockerfile.iter().chain(others).map(|path| UsedFile {
                service: service.name.clone(),
                path: path.clone(),
                is_dockerfile: service.dockerfile.as_ref() == Some(path),
            }));
        }
        let compose = project.compose.iter().chain(project.parts.iter().filter(|path| is_yaml(path)));
        let paths = files.iter().map(|file| file.path.clone()).collect();
        FileRoles { paths, compose: compose.cloned().collect(), used }
    }

    /// Nodes that were found by what they do keep the lab's names, which another service of the project can have.
    pub fn with_lab_names(mut self, nodes: &[crate::Counterpart]) -> FileRoles {
        for used in &mut self.used {
            match nodes.iter().find(|found| found.service == used.service) {
                Some(found) => used.service.clone_from(&found.node),
                None if nodes.iter().any(|found| found.node == used.service) => used.service.clear(),
                None => {}
            }
        }
        self
    }

    /// The files for each part of the lab. `nodes` are the kinds and names of the project's nodes. No file is shown twice, and
    /// those of other services follow the compose file.
    pub fn of_parts(&self, loaded: &Loaded, nodes: &[(&str, String)]) -> Vec<Vec<String>> {
        let (lab, mut seen) = (&loaded.lab.file, HashSet::new());
        let site = Site::new(lab, &loaded.library, Ipv4Addr::LOCALHOST);
        let mut is_new = |path: &String| self.paths.contains(path) && seen.insert(path.clone());
        let mut parts: Vec<Vec<String>> = Vec::new();
        for part in &lab.parts {
            let files = part.files.iter().flat_map(|file| self.in_place_of(file, &site, nodes));
            parts.push(files.filter(&mut is_new).collect());
        }
        if let Some(place) = lab.parts.iter().position(|part| part.files.iter().any(|file| file == COMPOSE)) {
            parts[place].extend(self.used.iter().map(|used| used.path.clone()).filter(is_new));
        }
        parts
    }

    /// The project's files with the role of a lab's file.
    fn in_place_of(&self, file: &str, site: &Site<'_>, nodes: &[(&str, String)]) -> Vec<String> {
        if file == COMPOSE {
            return self.compose.clone();
        }
        let has_file =
            |(name, node): &(&str, &Node)| node.described().project_files(site, name).iter().any(|it| it == file);
        let Some((name, node)) = site.nodes().find(has_file) else { return vec![file.to_owned()] };
        let is_service = matches!(node, Node::Service(_));
        let is_of_node = |used: &&UsedFile| match is_service {
            true => used.service == name,
            false => nodes.iter().any(|(kind, own)| *kind == node.kind().name && *own == used.service),
        };
        let found =
            self.used.iter().filter(is_of_node).filter(|used| used.is_dockerfile == file.contains("Dockerfile"));
        let found: Vec<String> = found.map(|used| used.path.clone()).collect();
        // A service can have many files, of which the lab shows a few.
        let is_named_alike = is_service && found.iter().any(|path| path == file);
        if found.is_empty() || is_named_alike { vec![file.to_owned()] } else { found }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(lab: &str, compose: &str, others: &[&str], nodes: &[(&'static str, &str)]) -> Vec<String> {
        let text = |path: &str| if path.ends_with("Containerfile") { "FROM postgres:15\nCOPY run.sh /\n" } else { "" };
        let mut files: Vec<_> = others.iter().map(|path| ConfigFile::plain(*path, text(path).to_owned())).collect();
        files.push(ConfigFile::plain("compose.yaml", compose.to_owned()));
        let nodes: Vec<_> = nodes.iter().map(|(kind, name)| (*kind, (*name).to_owned())).collect();
        let parts = FileRoles::of(&files).of_parts(&labrun_lab::load(lab).unwrap(), &nodes);
        parts.iter().filter(|files| !files.is_empty()).map(|files| files.join(" ")).collect()
    }

    #[test]
    fn files_are_selected_by_their_roles() {
        let compose = "services:
  a: {build: {context: db, dockerfile: Containerfile}, volumes: ['./a.yml:/p.yml', './.env:/.env']}
  b: {build: {context: db, dockerfile: Containerfile}, volumes: ['./b.yml:/p.yml']}
  lb: {image: haproxy, volumes: ['./lb:/usr/local/etc/haproxy']}
  web: {image: nginx, volumes: ['./site.conf:/etc/nginx/nginx.conf']}
";
        let files =
            [".env", "a.yml", "b.yml", "db/Containerfile", "db/run.sh", "lb/haproxy.cfg", "postgres0.yml", "site.conf"];
        assert_eq!(
            shown("builtin:ha-postgres", compose, &files, &[("postgres", "a"), ("postgres", "b"), ("haproxy", "lb")]),
            ["db/Containerfile a.yml db/run.sh b.yml compose.yaml site.conf", "lb/haproxy.cfg"]
        );
    }

    #[test]
    fn the_checks_of_an_instructor_keep_the_selected_files() {
        let mut own = labrun_lab::load("builtin:ha-postgres").unwrap();
        own.lab.file.parts[0].files = vec!["compose.yaml".to_owned()];
        let graded = labrun_lab::with_checks_of(own, "builtin:ha-postgres").unwrap();
        assert_eq!(graded.lab.file.parts[0].files, ["compose.yaml"]);
    }

    #[test]
    fn the_files_of_a_service_are_found_under_other_names() {
        let compose = "services:\n  prometheus: {image: prom/prometheus, volumes: ['./prom:/etc/prometheus']}\n";
        let files = ["prom/main.yml", "prom/rules.yml", "other.yml"];
        assert_eq!(shown("builtin:monitoring", compose, &files, &[]), ["prom/main.yml prom/rules.yml"]);
    }
}
