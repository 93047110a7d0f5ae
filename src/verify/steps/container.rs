//! Reads a node's container: its service in the project's files, and what the engine says about it.

use serde_json::{Value, json};

use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, target};
use crate::conditions::words::mentions;
use crate::{Observation, TypedResult};
use labrun_compose::project::as_written;
use labrun_lab::model::{ContainerStep, Step};
use labrun_lab::results::ContainerResult;
use labrun_lab::{Text, expr, text};
use labrun_record::Source;

/// The user of the empty image that grading gives a service whose own image cannot be built.
pub const NOT_BUILT: &str = "labrun-image-not-built";

pub(super) async fn run(step: &ContainerStep, whole: &Step, env: &CheckEnv<'_>) -> Attempt {
    let target = target::resolve(&expr::render(&step.on, &env.context())?, env.world).await?;
    let (node, plan) = (&target.node, &env.world.deployment().plan);
    let facts = env.world.container_facts(node).await.map_err(|error| Trouble::Infra(Text::of(&error)))?;
    if facts.image_user == NOT_BUILT && (mentions(whole, "image") || mentions(whole, "user")) {
        return Err(Trouble::NotThere(text!(
            "образ узла {node} не собрался",
            "the image of {node} could not be built"
        )));
    }
    let service = plan.nodes.iter().find(|it| it.name == *node).and_then(|it| it.compose_service.as_ref());
    let node_of = |service: &str| {
        let node = plan.nodes.iter().find(|it| it.compose_service.as_deref() == Some(service));
        node.map_or(service, |node| &node.name).to_owned()
    };
    let Some(mut written) =
        as_written(&plan.project, env.world.deployment().text_files(), service.unwrap_or(node), node_of)
    else {
        return Err(Trouble::NoValue(text!(
            "в файлах проекта нет сервиса для узла {node}",
            "the project's files have no service for the node {node}"
        )));
    };
    written.image.user = user(&facts.image_user).to_owned();
    written.image.size_mb = (facts.image_bytes + 500_000) / 1_000_000;
    for line in written.written.values_mut().flatten() {
        keep_only_place_if_ignored(line, &plan.ignored_files);
    }
    // In JSON, a word after a line break would seem to begin with `n`.
    let texts = json!([written, facts.user]).to_string().replace("\\n", " ");
    env.recorder.hide_words(plan.private_words().among(&texts));

    let value = json!(ContainerResult {
        node: node.clone(),
        user: user(&facts.user).to_owned(),
        state: facts.state,
        health: facts.health,
        exit_code: facts.exit_code,
        restarts: facts.restarts,
        ..written
    });
    let source = Source::Step { action: "container".to_owned(), command: None };
    let observation = Observation {
        output: output(&value, whole),
        value,
        node: Some(target.node),
        role: target.role,
        source,
        typed: TypedResult::Other,
    };
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, unmet: None, observation })
}

/// `line` is like ``compose.yaml:7: `restart: always` ``.
fn keep_only_place_if_ignored(line: &mut String, ignored_files: &[String]) {
    let is_ignored = ignored_files.iter().any(|path| line.starts_with(&format!("{path}:")));
    if let Some(end) = line.find(": `").filter(|_| is_ignored) {
        line.truncate(end);
    }
}

fn user(setting: &str) -> &str {
    match setting.split(':').next().unwrap_or_default() {
        name if name.chars().all(|c| c == '0') => "root",
        name => name,
    }
}

/// The fields that the step reads.
fn output(value: &Value, step: &Step) -> String {
    let read = value.as_object().into_iter().flatten().filter(|(name, _)| *name == "service" || mentions(step, name));
    Vec::from_iter(read.map(|(name, value)| format!("{name}: {value}"))).join("\n")
}

#[cfg(test)]
#[test]
fn root_has_one_name() {
    assert_eq!(
        ["", "0", "0:0", "root:staff", "1000:0", "app"].map(user),
        ["root", "root", "root", "root", "1000", "app"]
    );
}
