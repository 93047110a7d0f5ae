//! Actions on a copy of a project, and the evaluation of their effects: whether a restart, an `up` or a build applies
//! an edit, and which image the container uses after each.

use serde_json::{Value, json};

use crate::recorder::{Observation, TypedResult};
use labrun_deploy::trial::{Steps, Subject, TrialContainer};
use labrun_lab::model::{Experiment, Text};
use labrun_lab::text;
use labrun_record::Source;

/// The line that is added to a node's configuration: a comment, which changes nothing.
const CONFIG_LINE: &str = "# labrun: an edit";
/// The line that is added to the Dockerfile; the variable is then visible in the container.
const DOCKERFILE_LINE: &str = "ENV LABRUN_TRIED=edit";
/// The length of shortened ids, as in Docker's output.
const SHORT: usize = 12;

/// The actions, in order.
pub const ACTS: [Act; 4] = [Act::Begin, Act::Restart, Act::Up, Act::Build];

/// An action on the copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Act {
    /// Build and start the copy.
    Begin,
    /// Restart its container, after the edit.
    Restart,
    /// Recreate its container from the image with the same name.
    Up,
    /// Rebuild its image and recreate its container.
    Build,
}

/// An edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The file, in the copy.
    pub file: String,
    /// The line that is appended to it.
    pub line: &'static str,
}

/// The edit of an experiment, if it has one, or why it is impossible.
pub fn edit(experiment: Experiment, subject: &Subject) -> Result<Option<Edit>, Text> {
    match (experiment, &subject.config) {
        (Experiment::EditConfig, Some((file, _))) => Ok(Some(Edit { file: file.clone(), line: CONFIG_LINE })),
        (Experiment::EditConfig, None) => Err(text!(
            "образ {} не содержит конфигурации узла",
            "image {} does not contain the node's configuration",
            subject.image
        )),
        (Experiment::EditDockerfile, _) => Ok(Some(Edit { file: subject.dockerfile.clone(), line: DOCKERFILE_LINE })),
        (Experiment::Restart | Experiment::Ports, _) => Ok(None),
    }
}

impl Act {
    /// Its id as a step.
    pub fn id(self) -> &'static str {
        match self {
            Act::Begin => "begin",
            Act::Restart => "restart",
            Act::Up => "up",
            Act::Build => "build",
        }
    }

    /// Whether it builds the image. An `up` does this only if the project sets `pull_policy: build`.
    pub fn builds(self, subject: &Subject) -> bool {
        match self {
            Act::Begin | Act::Build => true,
            Act::Restart => false,
            Act::Up => subject.always_built,
        }
    }

    /// Its title as a step.
    pub fn title(self, edit: Option<&Edit>) -> Text {
        match (self, edit) {
            (Act::Begin, _) => text!("Копия собрана и запущена", "A copy is built and started"),
            (Act::Restart, None) => text!("Контейнер перезапущен", "The container is restarted"),
            (Act::Restart, Some(edit)) => {
                text!("{} изменён, контейнер перезапущен", "{} is edited and the container restarted", edit.file)
            }
            (Act::Up, _) => text!("Контейнер создан заново", "The container is recreated"),
            (Act::Build, _) => {
                text!("Образ пересобран, контейнер создан заново", "The image is rebuilt and the container recreated")
            }
        }
    }

    /// The command with the same effect on a compose project.
    fn command(self, subject: &Subject, edit: Option<&Edit>) -> String {
        let node = &subject.node;
        match (self, edit) {
            (Act::Begin | Act::Build, _) => format!("docker compose up -d --build {node}"),
            (Act::Restart, None) => format!("docker compose restart {node}"),
            (Act::Restart, Some(edit)) => {
                format!("echo '{}' >> {} && docker compose restart {node}", edit.line, edit.file)
            }
            (Act::Up, _) => format!("docker compose up -d --force-recreate {node}"),
        }
    }
}

/// The effect of an action that changed the copy from `before` to `now`.
pub fn seen(
    act: Act,
    subject: &Subject,
    edit: Option<&Edit>,
    before: Option<&TrialContainer>,
    now: &TrialContainer,
    steps: Option<Steps>,
) -> Observation {
    let mut lines = Vec::new();
    if let Some(Steps { all, cached }) = steps {
        lines.push(format!("build: {all} steps, {cached} of them cached"));
    }
    let earlier = |id: fn(&TrialContainer) -> &str| before.map(id);
    lines.push(change("image", earlier(|look| &look.image), &now.image));
    lines.push(change("container", earlier(|look| &look.container), &now.container));
    let edited = edit.filter(|_| before.is_some()).map(|edit| holds(now, edit));
    if let (Some(edit), Some(edited)) = (edit, edited) {
        let word = if edited { "is" } else { "is not" };
        lines.push(format!("the edit of {} {word} in the container", edit.file));
    }
    let same = |id: fn(&TrialContainer) -> &str| before.map(|before| id(before) == id(now));
    let value: Value = json!({
        "name": subject.image,
        "image": short(&now.image),
        "same_image": same(|look| &look.image),
        "container": short(&now.container),
        "same_container": same(|look| &look.container),
        "edited": edited,
        "file": edit.map(|edit| edit.file.as_str()),
        "steps": steps.map(|steps| steps.all),
        "cached": steps.map(|steps| steps.cached),
    });
    // labrun always replaces the container. Compose keeps it if the image is the same.
    let command = match (act, same(|look| &look.image)) {
        (Act::Build, Some(true)) => format!("docker compose up -d --build --force-recreate {}", subject.node),
        _ => act.command(subject, edit),
    };
    Observation {
        node: Some(subject.node.clone()),
        role: None,
        source: Source::Tried { command },
        output: lines.join("\n"),
        value,
        typed: TypedResult::Other,
    }
}

/// Whether the container has the edited line.
fn holds(look: &TrialContainer, edit: &Edit) -> bool {
    match edit.line.strip_prefix("ENV ") {
        Some(variable) => look.environment.iter().any(|there| there == variable),
        None => look.config.iter().flat_map(|text| text.lines()).any(|line| line == edit.line),
    }
}

fn change(what: &str, before: Option<&str>, now: &str) -> String {
    let now_short = short(now);
    match before {
        None => format!("{what} {now_short}"),
        Some(before) if before == now => format!("{what} {now_short}, unchanged"),
        Some(before) => format!("{what} {now_short}, previously {}", short(before)),
    }
}

/// Shortens an id, like `docker ps` and `docker images`.
fn short(id: &str) -> String {
    id.trim_start_matches("sha256:").chars().take(SHORT).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subject() -> Subject {
        Subject {
            node: "pg-master".into(),
            image: "my-postgres-patroni".into(),
            dockerfile: "Dockerfile".into(),
            config: Some(("postgres0.yml".into(), "/postgres0.yml".into())),
            always_built: false,
        }
    }

    fn look(image: &str, container: &str, config: &str) -> TrialContainer {
        TrialContainer {
            container: container.into(),
            image: format!("sha256:{image}"),
            config: Some(config.into()),
            environment: vec!["PATH=/bin".into()],
        }
    }

    #[test]
    fn each_experiment_edits_the_right_file() {
        let edited = |experiment| edit(experiment, &subject()).unwrap().map(|edit| edit.file);
        assert_eq!(edited(Experiment::Restart), None);
        assert_eq!(edited(Experiment::EditConfig).as_deref(), Some("postgres0.yml"));
        assert_eq!(edited(Experiment::EditDockerfile).as_deref(), Some("Dockerfile"));
        let without = Subject { config: None, ..subject() };
        assert!(edit(Experiment::EditConfig, &without).is_err() && edit(Experiment::Restart, &without).is_ok());
    }

    #[test]
    fn up_builds_only_if_the_project_always_builds() {
        let built = |subject: &Subject| ACTS.map(|act| act.builds(subject));
        assert_eq!(built(&subject()), [true, false, false, true]);
        assert_eq!(built(&Subject { always_built: true, ..subject() }), [true, false, true, true]);
    }

    #[test]
    fn edits_are_detected_and_images_are_compared() {
        let edit = edit(Experiment::EditConfig, &subject()).unwrap();
        let (old, new) = ("name: a\n", "name: a\n\n# labrun: an edit\n");
        let before = look("0123456789abcdef", "c1", old);
        let kept = seen(Act::Up, &subject(), edit.as_ref(), Some(&before), &look("0123456789abcdef", "c2", old), None);
        insta::assert_snapshot!(kept.output, @r"
        image 0123456789ab, unchanged
        container c2, previously c1
        the edit of postgres0.yml is not in the container
        ");
        assert_eq!((&kept.value["same_image"], &kept.value["edited"]), (&json!(true), &json!(false)));
        let steps = Some(Steps { all: 9, cached: 5 });
        let built = seen(Act::Build, &subject(), edit.as_ref(), Some(&before), &look("fedc", "c3", new), steps);
        insta::assert_snapshot!(built.output, @r"
        build: 9 steps, 5 of them cached
        image fedc, previously 0123456789ab
        container c3, previously c1
        the edit of postgres0.yml is in the container
        ");
        assert_eq!((&built.value["same_image"], &built.value["edited"]), (&json!(false), &json!(true)));
        let Source::Tried { command } = built.source else { panic!() };
        assert_eq!(command, "docker compose up -d --build pg-master");
        let unchanged = seen(Act::Build, &subject(), None, Some(&before), &look("0123456789abcdef", "c3", old), steps);
        assert!(matches!(unchanged.source, Source::Tried { command } if command.contains("--build --force-recreate")));
    }

    #[test]
    fn an_edit_of_the_dockerfile_is_detected_in_the_environment() {
        let edit = edit(Experiment::EditDockerfile, &subject()).unwrap().unwrap();
        let mut now = look("1", "c", "ENV LABRUN_TRIED=edit\n");
        assert!(!holds(&now, &edit));
        now.environment.push("LABRUN_TRIED=edit".into());
        assert!(holds(&now, &edit));
        assert_eq!(
            Act::Restart.command(&subject(), Some(&edit)),
            "echo 'ENV LABRUN_TRIED=edit' >> Dockerfile && docker compose restart pg-master"
        );
    }
}
