//! Every statement that an answer may make, with its proof.

use std::collections::BTreeSet;

use regex::Regex;

use super::observed::{Nodes, Observed};
use super::projects::Generated;

type Proof = fn(&mut Judge<'_>, &[&str]);

/// The English lines, with `{}` for the parts that the proof gets.
const STATEMENTS: [(&str, Proof); 17] = [
    (
        "**No.** `docker compose restart` starts the same containers again, and `docker compose up -d` builds only an \
         image that does not exist yet. `docker compose up -d --build` builds it anyway.",
        nothing_is_rebuilt,
    ),
    ("**No.** Compose does not build an image because a file has changed.", nothing_is_rebuilt),
    (
        "**Also no.** Compose does not compare the Dockerfile with the image; it only checks that the image exists.",
        nothing_is_rebuilt,
    ),
    (
        "**At `docker compose up` yes, at `docker compose restart` no.** With `pull_policy: build`, every `up` builds \
         the image of {}.",
        only_these_are_rebuilt,
    ),
    ("This project builds:", about_no_project),
    ("- the image `{}` for {} ({}){}", named_image),
    ("- a separate image for `{}`, which has no `image` ({}){}", separate_image),
    (
        "The image contains {}. After a restart the container still has the old text, and gets the edit with \
         `docker compose up -d --build`.",
        copied_files,
    ),
    ("A mount provides {}. After a restart the container has the edit, without a build.", mounted_files),
    (
        "Variables hold settings of {}. After a restart the container still has the old values, and gets the edit with \
         `docker compose up -d`.",
        variables,
    ),
    (
        "The section `bootstrap.dcs` ({}) is an exception: Patroni reads it only when it creates the cluster. Later, \
         `patronictl edit-config` changes these settings.",
        |judge, parts| judge.assert_line(parts[0], "  dcs:"),
    ),
    ("An edit of `{}` reaches {} with `docker compose up -d --build`, and not with a restart.", edited_dockerfile),
    (
        "**`ports` publishes a container's port on the host, and `expose` does not.** `expose` only documents the port: \
         containers in the same network reach each other's ports without it.",
        about_no_project,
    ),
    ("In this project:", about_no_project),
    ("| Service | Port | Directive | Port of the host |", about_no_project),
    ("| --- | --- | --- | --- |", about_no_project),
    ("| `{}` | {} ({}) | {} | {} |", port),
];

struct Judge<'a> {
    project: &'a Generated,
    seen: &'a Observed,
    /// What the statements so far were about, such as `pg1: image`.
    covered: BTreeSet<String>,
}

/// Asserts that each line is true, and that the answers leave out no node.
pub fn assert_true(lines: &[String], project: &Generated, seen: &Observed) {
    let mut judge = Judge { project, seen, covered: BTreeSet::new() };
    for line in lines {
        println!("judging: {line}");
        let known = STATEMENTS.iter().find_map(|(form, proof)| Some((parts(form, line)?, proof)));
        let (parts, proof) = known.expect("the statement has a proof");
        proof(&mut judge, &parts);
    }

    let mut wanted = vec![format!("haproxy: {}", project.entry_point.number)];
    for node in &project.nodes {
        let settings = node.configuration().unwrap_or("variables".to_owned());
        let topics = ["image", "Dockerfile", &settings, &node.sql.number.to_string(), &node.rest.number.to_string()];
        wanted.extend(topics.map(|topic| format!("{}: {topic}", node.name)));
    }
    wanted.retain(|topic| !judge.covered.contains(topic));
    assert!(wanted.is_empty(), "the answers leave out {wanted:?}");
}

fn parts<'l>(form: &str, line: &'l str) -> Option<Vec<&'l str>> {
    let pattern = regex::escape(form).replace(r"\{\}", "(.+?)");
    all_parts(&format!("^{pattern}$"), line).pop()
}

/// The groups of each match.
fn all_parts<'t>(pattern: &str, text: &'t str) -> Vec<Vec<&'t str>> {
    let pattern = Regex::new(pattern).unwrap();
    let matches = pattern.captures_iter(text);
    matches.map(|found| found.iter().skip(1).flatten().map(|part| part.as_str()).collect()).collect()
}

/// The names in `a`, `b`.
fn listed(text: &str) -> Vec<&str> {
    text.split(", ").map(|name| name.trim_matches('`')).collect()
}

impl Judge<'_> {
    fn line(&self, place: &str) -> String {
        let (path, number) = place.split_once(':').unwrap();
        let (_, text) = self.project.files().into_iter().find(|(own, _)| own == path).unwrap();
        text.lines().nth(number.parse::<usize>().unwrap() - 1).unwrap().to_owned()
    }

    fn assert_line(&self, place: &str, part: &str) {
        assert!(self.line(place).contains(part), "no `{part}` at {place}");
    }

    /// The service and the key to which a line of the compose file belongs.
    fn owner(&self, place: &str) -> (String, String) {
        let number = place.strip_prefix("compose.yaml:").unwrap().parse().unwrap();
        let (mut service, mut key) = (String::new(), String::new());
        for line in self.project.compose(true).lines().take(number) {
            let name = line.trim_start().split(':').next().unwrap().to_owned();
            match line.len() - line.trim_start().len() {
                2 => service = name,
                4 => key = name,
                _ => {}
            }
        }
        (service, key)
    }

    fn assert_key(&self, place: &str, services: &[&str], wanted: &str) {
        let (service, key) = self.owner(place);
        assert!(services.contains(&service.as_str()) && key == wanted, "{place} is in `{key}` of {service}");
    }

    /// The nodes whose image is not that of the first start any more.
    fn rebuilt<'n>(&self, nodes: &'n Nodes) -> Vec<&'n str> {
        let changed = nodes.iter().filter(|(name, node)| node.image_id != self.seen.started[*name].image_id);
        changed.map(|(name, _)| name.as_str()).collect()
    }

    fn with_image(&self, image: &str) -> Vec<&str> {
        let users = self.seen.created.iter().filter(|(_, found)| found["Config"]["Image"] == image);
        users.map(|(name, _)| name.as_str()).collect()
    }

    /// Asserts that each service has a file, and gets its edit at this stage. Before a restart, it never has it.
    fn assert_edit(&mut self, services: &[&str], path: &str, is_at_restart: bool, stage: &Nodes) {
        for service in services {
            assert!(self.seen.started[*service].has(path, "old"), "{service} does not read {path}");
            assert_eq!(self.seen.restarted[*service].has(path, "new"), is_at_restart, "{service}, {path}");
            assert!(stage[*service].has(path, "new"), "{service} has not got the edit of {path}");
            self.cover(service, path);
        }
    }

    fn cover(&mut self, service: &str, topic: &str) {
        self.covered.insert(format!("{service}: {topic}"));
    }
}

fn about_no_project(_: &mut Judge<'_>, _: &[&str]) {}

fn nothing_is_rebuilt(judge: &mut Judge<'_>, _: &[&str]) {
    assert_rebuilt_by_up(judge, &[]);
}

fn only_these_are_rebuilt(judge: &mut Judge<'_>, parts: &[&str]) {
    let mut services = listed(parts[0]);
    services.sort_unstable();
    assert_rebuilt_by_up(judge, &services);
}

fn assert_rebuilt_by_up(judge: &Judge<'_>, services: &[&str]) {
    let seen = judge.seen;
    assert!(seen.restarted.iter().all(|(name, node)| node.container == seen.started[name].container));
    assert_eq!(judge.rebuilt(&seen.after_up), services);
    assert_eq!(judge.rebuilt(&seen.after_build).len(), seen.started.len());
}

fn named_image(judge: &mut Judge<'_>, parts: &[&str]) {
    let services = listed(parts[1]);
    assert_eq!(judge.with_image(parts[0]), services);

    for place in parts[2].split(", ") {
        judge.assert_key(place, &services, "build");
    }
    services.iter().for_each(|service| judge.cover(service, "image"));
}

fn separate_image(judge: &mut Judge<'_>, parts: &[&str]) {
    let service = parts[0];
    let image = judge.seen.created[service]["Config"]["Image"].as_str().unwrap();
    assert_eq!(judge.with_image(image), [service]);
    assert!(!judge.project.compose(true).contains(&format!("image: {image}\n")));
    judge.assert_key(parts[1], &[service], "build");
    judge.cover(service, "image");
}

/// The path, the services and the place of each file in a list.
fn files(list: &str) -> Vec<Vec<&str>> {
    let found = all_parts(r"`([^`]+)` for (.+?) \((.+?)\)", list);
    assert_eq!(found.len(), list.matches('(').count());
    found
}

fn copied_files(judge: &mut Judge<'_>, parts: &[&str]) {
    for file in files(parts[0]) {
        judge.assert_line(file[2], &format!("COPY {} ", file[0]));
        judge.assert_edit(&listed(file[1]), file[0], false, &judge.seen.after_build);
    }
}

fn mounted_files(judge: &mut Judge<'_>, parts: &[&str]) {
    for file in files(parts[0]) {
        judge.assert_key(file[2], &listed(file[1]), "volumes");
        judge.assert_edit(&listed(file[1]), file[0], true, &judge.seen.restarted);
    }
}

fn variables(judge: &mut Judge<'_>, parts: &[&str]) {
    for source in all_parts(r"(`.+?) \((.+?)\)", parts[0]) {
        judge.assert_key(source[1], &listed(source[0]), "environment");
        judge.assert_edit(&listed(source[0]), "variables", false, &judge.seen.after_up);
    }
}

fn edited_dockerfile(judge: &mut Judge<'_>, parts: &[&str]) {
    let services = listed(parts[1]);
    judge.assert_edit(&services, parts[0], false, &judge.seen.after_build);
    services.iter().for_each(|service| judge.cover(service, "Dockerfile"));
}

fn port(judge: &mut Judge<'_>, parts: &[&str]) {
    let &[service, number, purpose, directives, on_host] = parts else { panic!("{parts:?}") };
    let node = judge.project.nodes.iter().find(|node| node.name == service);
    let port = match (purpose, node) {
        ("SQL", Some(node)) => &node.sql,
        ("REST API", Some(node)) => &node.rest,
        ("entry point", None) => &judge.project.entry_point,
        _ => panic!("{service} has no such port"),
    };
    assert_eq!(number, port.number.to_string());

    let binding = &judge.seen.created[service]["HostConfig"]["PortBindings"][format!("{number}/tcp")][0];
    let expected = match (binding["HostIp"].as_str(), binding["HostPort"].as_str()) {
        (_, None) => "not published".to_owned(),
        (_, Some("")) => "chosen by Docker".to_owned(),
        (None | Some(""), Some(port)) => format!("`{port}`"),
        (Some(address), Some(port)) => format!("`{address}:{port}`"),
    };
    assert_eq!(on_host, expected);

    for entry in all_parts(r"`(\w+)` \((.+?)\)", directives) {
        judge.assert_key(entry[1], &[service], entry[0]);
        judge.assert_line(entry[1], number);
    }
    assert_eq!(directives.contains("`ports`"), !binding.is_null());
    assert_eq!(directives.contains("`expose`"), port.is_exposed());
    assert_eq!(directives == "neither", binding.is_null() && !port.is_exposed());
    judge.cover(service, number);
}
