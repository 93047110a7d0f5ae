//! Why the result of a run in the isolated copy may not be that of the project.

use labrun_attach::{Counterparts, Doubt as MappingDoubt};
use labrun_compose::project::{Project, Service};
use labrun_diagnosis::{Diagnosis, Origin};
use labrun_lab::model::Step;
use labrun_lab::text;
use labrun_record::{Run, Verdict, definition};

use super::confined::with_trust_advice;
use crate::run::MOST_ORDERS;
use crate::run::assess::{Doubt, Explains};

/// Programs that download something.
const DOWNLOADERS: [&str; 12] =
    ["apk", "apt", "apt-get", "curl", "dnf", "git", "npm", "npx", "pip", "pip3", "wget", "yum"];

/// Whether a container may download something when it starts. In the copy, that can fail without any message.
pub fn may_download(project: &Project) -> bool {
    project.services.iter().any(downloads)
}

fn downloads(service: &Service) -> bool {
    service.startup.commands.iter().any(|command| DOWNLOADERS.contains(&command.program()))
}

/// A service that may have failed for lack of the Internet. A server's unknown name is more likely a typing error, but a job's
/// error often names no address.
pub fn of_isolation(found: &Diagnosis, is_job: bool, project: &Project) -> Option<Doubt> {
    let service = project.service(found.node.as_ref()?)?;
    let is_inside = found.is_refusal() || (named_service(found, project).is_some() && !downloads(service));
    let is_outside = found.may_need_internet() || is_job || downloads(service);
    (found.origin == Origin::Network && is_outside && !is_inside).then(|| {
        Explains::Answers.because(text!(
            "у копии проекта нет выхода в сеть; {}",
            "the project's copy has no external network; {}",
            found.brief()
        ))
    })
}

/// A service that has ended because it did not find the name of another one, which runs now. Compose has started both at
/// once, so the project may well work for its author.
pub fn of_start_order(found: &Diagnosis, project: &Project, is_running: impl Fn(&str) -> bool) -> Option<Doubt> {
    let client = project.service(found.node.as_ref()?)?;
    let error = found.error()?.lines.concat();
    let is_named = |name: &String| {
        ['"', '\''].iter().any(|quote| [*quote, ':'].iter().any(|end| error.contains(&format!("{quote}{name}{end}"))))
    };
    let server = project.services.iter().find(|other| other.name != client.name && other.names().any(is_named))?;
    let is_reachable = is_running(&server.name) && client.shares_network(server);
    let is_ordered =
        |first: &Service, second: &Service| second.depends_on.iter().any(|need| need.service == first.name);
    if !found.has_unknown_address() || !is_reachable || is_ordered(server, client) || is_ordered(client, server) {
        return None;
    }
    Some(Explains::Answers.because(text!(
        "результат может зависеть от порядка запуска: `{0}` не нашёл `{1}`, которого нет в его `depends_on`",
        "the result can depend on the order of the start: `{0}` did not find `{1}`, which is not in its `depends_on`",
        client.name,
        server.name
    )))
}

/// The other service whose address is in an error.
pub fn named_service<'p>(found: &Diagnosis, project: &'p Project) -> Option<&'p Service> {
    let lines = Vec::from_iter(found.quotes.iter().flat_map(|quote| &quote.lines));
    project.services.iter().filter(|service| Some(&service.name) != found.node.as_ref()).find(|service| {
        let name = &service.name;
        let forms = [
            format!("\"{name}\""),
            format!("'{name}'"),
            format!("//{name}:"),
            format!("@{name}:"),
            format!(" to {name}:"),
        ];
        forms.iter().any(|form| lines.iter().any(|line| line.contains(form)))
    })
}

/// The choices of nodes and ports that can have caused a failure, and a service that may only have been slow, because
/// `diagnosis` shows no error.
pub fn of_mapping(found: &Counterparts, diagnosis: Option<&Diagnosis>) -> Vec<Doubt> {
    let has_cause = diagnosis.is_some_and(|found| found.error().is_some() || found.ending.is_some());
    let doubts = found.doubts.iter().filter_map(|doubt| {
        let explains = match doubt {
            MappingDoubt::Order(..) if found.orders <= MOST_ORDERS => return None,
            MappingDoubt::NotListening(..) if has_cause => return None,
            MappingDoubt::NotListening(..) => Explains::Answers,
            MappingDoubt::Choice(..) | MappingDoubt::Order(..) => Explains::Choice(doubt.nodes()),
        };
        Some(explains.because(doubt.text().clone()))
    });
    doubts.collect()
}

/// A command of the lab that has failed in a PostgreSQL container of the project.
pub fn of_command(run: &Run) -> Option<Doubt> {
    let steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    let mut failed = steps.filter(|step| step.action == "exec" && step.verdict == Verdict::Fail);
    let node = failed.find_map(|step| {
        let node = run.facts.iter().find(|fact| step.facts.contains(&fact.id))?.node.as_ref()?;
        run.nodes.iter().find(|it| it.name == *node && it.service.is_plain())
    })?;
    Some(Explains::AnswersOf(vec![node.name.clone()]).because(text!(
        "команда лабораторной не сработала на {}, но у контейнера проекта могут быть другие пользователь и папки",
        "a command of the lab failed on {}, but the project's container can have another user and other folders",
        node.name
    )))
}

fn reads_image_size(step: &Step) -> bool {
    let conditions = step.require.iter().chain(&step.expect).chain(&step.never).map(|condition| condition.as_str());
    let captures = step.capture.values().map(String::as_str);
    conditions.chain(captures).any(|expression| expression.contains("size_mb"))
}

/// A failed step about the size of an image, for a project whose build has left the files of its mounts in a layer.
pub fn of_image_size(run: &Run) -> Option<Doubt> {
    let mut nodes = Vec::new();
    for check in run.parts.iter().flat_map(|part| &part.checks) {
        for step in check.steps.iter().filter(|step| step.verdict == Verdict::Fail) {
            if definition::of(step).is_some_and(|step| reads_image_size(&step)) {
                let facts = run.facts.iter().filter(|fact| step.facts.contains(&fact.id));
                nodes.extend(facts.filter_map(|fact| fact.node.clone()));
            }
        }
    }
    if nodes.is_empty() {
        return None;
    }
    Some(Explains::Choice(nodes).because(with_trust_advice(&text!(
        "без BuildKit в образе остаются файлы из `RUN --mount`, поэтому он больше, чем у автора",
        "without BuildKit, the files of `RUN --mount` stay in the image, so it is larger than the author's"
    ))))
}

/// A diagnosis whose node has the project's name.
pub fn with_service(diagnosis: &Diagnosis, found: &Counterparts) -> Diagnosis {
    let own = found.nodes.iter().find(|it| Some(&it.node) == diagnosis.node.as_ref());
    Diagnosis { node: own.map(|it| &it.service).or(diagnosis.node.as_ref()).cloned(), ..diagnosis.clone() }
}

#[cfg(test)]
mod tests {
    use labrun_diagnosis::{Log, Node, Observations, Process};
    use labrun_topology::ConfigFile;

    use super::*;

    #[test]
    fn a_name_that_was_looked_up_too_early_gives_no_final_mark() {
        let is_in_doubt = |host: &str, settings: &str, is_running: bool| {
            let text =
                format!("services:\n  web: {{image: a, container_name: site}}\n  proxy: {{image: a, {settings}}}\n");
            let project = Project::read(&[ConfigFile::plain("compose.yaml".to_owned(), text)]);
            let node = Node {
                name: "proxy".into(),
                process: Process::Exited(1),
                symptom: Some(Default::default()),
                log: Log::of(&format!("[emerg] host not found in upstream \"{host}\"")),
                ..Node::default()
            };
            of_start_order(&Observations::default().of_node(&node).unwrap(), &project, |_| is_running).is_some()
        };
        assert!(is_in_doubt("site", "", true) && is_in_doubt("web:80", "", true));
        assert!(!is_in_doubt("sitee", "", true) && !is_in_doubt("site", "", false));
        assert!(!is_in_doubt("site", "depends_on: [web]", true) && !is_in_doubt("site", "networks: [other]", true));
    }

    #[test]
    fn an_error_about_an_own_container_has_nothing_to_do_with_the_internet() {
        let text = "services:\n  db: {image: a}\n  init: {image: a}\n";
        let project = Project::read(&[ConfigFile::plain("compose.yaml".to_owned(), text.to_owned())]);
        for (error, is_job, is_in_doubt) in [
            ("psql: error: connection to server at \"db\" (10.0.0.2) failed: Connection refused", true, false),
            ("driver.errors.Error: cannot connect: Connection refused", true, false),
            ("error: could not translate host name \"db\" to address", true, false),
            ("error: host not found in upstream \"dbb\" in /etc/nginx/conf.d/site.conf:3", false, false),
            ("error: Temporary failure in name resolution", true, true),
            ("error: could not resolve host: example.org", false, true),
        ] {
            let (process, symptom) = (Process::Exited(1), Some(Default::default()));
            let node = Node { name: "init".into(), process, symptom, log: Log::of(error), ..Node::default() };
            let found = Observations::default().of_node(&node).unwrap();
            assert_eq!(of_isolation(&found, is_job, &project).is_some(), is_in_doubt, "{error}");
        }
    }
}
