//! The control questions are answered from the project's files, so different files give different answers.

use labrun::deploy::trial::{Steps, Subject, TrialContainer};
use labrun::lab::model::{Experiment, Lang};
use labrun::record::run::Tried;
use labrun::record::{Fact, Run, StepResult, Verdict};
use labrun::verify::experiments::rebuild::{self, ACTS, Act};

use super::read::section;
use super::{LANGS, fixture, report};

fn answer(run: &Run, lang: Lang, question: usize) -> String {
    let markdown = report(run, lang).markdown;
    let heading = if lang == Lang::Ru { "## Ответы" } else { "## Answers" };
    let all = section(&markdown, heading).to_owned();
    section(&all, &format!("### {question}.")).to_owned()
}

fn with_file(path: &str, change: impl Fn(&str) -> String) -> Run {
    let mut run = fixture::passed();
    let file = run.project.iter_mut().find(|file| file.path == path).expect(path);
    let changed = change(&file.content);
    assert_ne!(changed, file.content, "{path} is changed");
    file.content = changed;
    run
}

fn of_lab(from: &str, to: &str) -> Run {
    fixture::passed_of(|text| {
        assert!(text.contains(from), "{from}");
        text.replace(from, to)
    })
}

#[test]
fn every_question_is_answered_in_both_languages() {
    let run = fixture::passed();
    for lang in LANGS {
        for question in 1..=4 {
            let text = answer(&run, lang, question);
            assert!(text.lines().count() > 3 && text.contains("docker"), "{text}");
        }
    }
}

#[test]
fn answers_quote_the_lines_that_they_are_based_on() {
    let run = fixture::passed();
    let compose = &run.project.iter().find(|file| file.path == "docker-compose.yml").expect("compose").content;
    let line = 1 + compose.lines().position(|line| line.trim() == "build: .").expect("a build");
    assert!(answer(&run, Lang::Ru, 1).contains(&format!("[docker-compose.yml:{line}](#file-docker-compose-yml)")));
}

#[test]
fn the_answer_on_restarts_depends_on_the_projects_build_settings() {
    assert!(answer(&fixture::passed(), Lang::En, 1).contains("**No.**"));
    let always = with_file("docker-compose.yml", |text| {
        text.replacen("    build: .\n", "    build: .\n    pull_policy: build\n", 1)
    });
    assert!(
        answer(&always, Lang::En, 1).contains("every `up` builds the image of `pg-master`."),
        "{}",
        answer(&always, Lang::En, 1)
    );
    let ready = with_file("docker-compose.yml", |text| text.replace("    build: .\n", ""));
    assert!(answer(&ready, Lang::En, 1).contains("there is nothing to build"), "{}", answer(&ready, Lang::En, 1));
}

#[test]
fn both_images_of_the_reference_project_are_named() {
    let text = answer(&fixture::passed(), Lang::En, 1);
    for image in ["the image `my-postgres-patroni` for `pg-master` (", "a separate image for `pg-slave`"] {
        assert!(text.contains(image), "{text}");
    }
}

#[test]
fn an_edited_file_takes_effect_if_mounted_and_not_if_copied() {
    let one_mounted = with_file("docker-compose.yml", |text| {
        text.replace("      - pg-slave-data:", "      - ./postgres1.yml:/postgres1.yml:ro\n      - pg-slave-data:")
    });
    let text = answer(&one_mounted, Lang::Ru, 2);
    for source in ["В образ скопирован `postgres0.yml` для `pg-master` (", "подключён `postgres1.yml` для `pg-slave` ("]
    {
        assert!(text.contains(source), "{text}");
    }
}

#[test]
fn the_answer_on_an_edited_dockerfile_depends_on_whether_the_project_builds() {
    assert!(answer(&fixture::passed(), Lang::Ru, 3).contains("**Тоже нет.**"));
    let ready = with_file("docker-compose.yml", |text| text.replace("    build: .\n", ""));
    assert!(!answer(&ready, Lang::Ru, 3).contains("**Тоже нет.**"));
}

#[test]
fn the_reference_project_has_the_two_directives_of_the_question() {
    let text = answer(&fixture::passed(), Lang::En, 4);
    for node in ["pg-master", "pg-slave"] {
        assert!(text.contains(&format!("| `{node}` | 5432 (SQL) | `ports` (")), "{text}");
        assert!(text.contains(&format!("| `{node}` | 8008 (REST API) | `expose` (")), "{text}");
    }
}

#[test]
fn the_answer_shows_the_ports_that_the_lab_publishes() {
    let text = answer(&of_lab("        sql: 5433\n", "        sql: 5433\n        rest: 18008\n"), Lang::Ru, 4);
    assert!(text.contains("`127.0.0.1:18008`") && text.matches("не опубликован").count() == 1, "{text}");
}

#[test]
fn ports_that_are_open_to_the_network_are_not_said_to_have_passwords() {
    let open = with_file("docker-compose.yml", |text| text.replace("\"127.0.0.1:", "\""));
    for (lang, word) in [(Lang::En, "password"), (Lang::Ru, "парол")] {
        let text = answer(&open, lang, 4);
        assert!(text.contains("| `5433` |") && !text.contains(word), "{text}");
    }
}

#[test]
fn without_the_files_there_is_no_answer() {
    let mut run = fixture::passed();
    run.project.clear();
    for question in 1..=4 {
        let text = answer(&run, Lang::Ru, question);
        assert!(text.contains("В этом испытании нет фактов для ответа."), "{text}");
    }
}

#[test]
fn a_question_without_a_template_says_so() {
    let mut run = fixture::passed();
    run.lab.questions[0].answer = Some("unknown".to_owned());
    assert!(answer(&run, Lang::En, 1).contains("The lab has no template in English"));
    assert!(answer(&run, Lang::Ru, 1).contains("нет шаблона ответа на русском языке"));
}

/// Adds an experiment in which the question's edit reaches the container only after a build.
fn with_experiment(run: &mut Run, question: &str, experiment: Experiment) {
    let subject = Subject {
        node: "pg-master".into(),
        image: "my-postgres-patroni".into(),
        dockerfile: "Dockerfile".into(),
        config: Some(("postgres0.yml".into(), "/postgres0.yml".into())),
        always_built: false,
    };
    let edit = rebuild::edit(experiment, &subject).expect("an edit");
    let look = |image: &str, container: &str, edited: bool| TrialContainer {
        container: container.into(),
        image: format!("sha256:{image}"),
        config: Some(if edited { edit.as_ref().expect("an edit").line.to_owned() } else { String::new() }),
        environment: Vec::new(),
    };
    let looks =
        [look("aaaa", "c1", false), look("aaaa", "c1", false), look("aaaa", "c2", false), look("bbbb", "c3", true)];
    let mut tried = Tried::of(question, experiment);
    for (place, act) in ACTS.into_iter().enumerate() {
        let before = place.checked_sub(1).map(|before| &looks[before]);
        let steps = matches!(act, Act::Begin | Act::Build).then_some(Steps { all: 9, cached: 6 });
        let seen = rebuild::seen(act, &subject, edit.as_ref(), before, &looks[place], steps);
        let id = format!("F9{place}");
        tried.steps.push(StepResult {
            hint: None,
            condition: None,
            id: act.id().into(),
            title: act.title(edit.as_ref()),
            action: "try".into(),
            definition: None,
            borrowed_definition: None,
            verdict: Verdict::Pass,
            reason: None,
            deadline: None,
            facts: vec![id.clone()],
            earlier: Vec::new(),
            violated: Vec::new(),
            outcome: None,
            span_ms: (33_000, 33_100),
        });
        run.facts.push(Fact {
            id,
            scope: format!("questions/{question}/{}", act.id()),
            at_ms: 33_000,
            took_ms: 100,
            node: seen.node,
            role: None,
            source: seen.source,
            output: seen.output,
            value: seen.value,
            transcript: None,
        });
    }
    tried.verdict = Verdict::Pass;
    run.backend = "docker".into();
    run.tried.push(tried);
}

#[test]
fn an_answer_shows_its_experiment_with_facts() {
    let mut run = fixture::passed();
    with_experiment(&mut run, "edit-yaml", Experiment::EditConfig);
    let message = answer(&run, Lang::En, 2);
    for sentence in [
        "After a restart the container still has the old text",
        "After `docker compose restart`: the same container, the same image; the edit **is not** in the container. [F91](#f91)",
        "After `docker compose up -d --build` (6 of 9 steps from the cache): a different container, a different image; the edit **is** in the container. [F93](#f93)",
    ] {
        assert!(message.contains(sentence), "{sentence}\n{message}");
    }
    let message = answer(&run, Lang::Ru, 2);
    for sentence in ["образ прежний; правка в контейнере **не видна**", "образ новый; правка в контейнере **есть**"]
    {
        assert!(message.contains(sentence), "{sentence}\n{message}");
    }
    let html = report(&run, Lang::Ru).html;
    assert!(html.contains("<strong>не видна</strong>") && html.contains("href=\"#f93\""), "the page lacks it");
    // The answer to another question does not mention it, and a result without its fact is omitted.
    assert!(!answer(&run, Lang::En, 1).contains("Experiment"));
    run.facts.retain(|fact| fact.id != "F93");
    let message = answer(&run, Lang::En, 2);
    assert!(message.contains("[F91](#f91)") && !message.contains("a different image"), "{message}");
}

#[test]
fn an_experiment_that_did_not_run_is_mentioned_only_for_containers() {
    let mut run = fixture::passed();
    let before = answer(&run, Lang::En, 1);
    let mut tried = Tried::of("restart", Experiment::Restart);
    tried.reason = Some(labrun::lab::model::Text::Same("the folder is not here".into()));
    run.tried.push(tried);
    assert_eq!(answer(&run, Lang::En, 1), before);
    run.backend = "attached".into();
    let message = answer(&run, Lang::En, 1);
    assert!(message.contains("*The experiment did not run: the folder is not here.*"), "{message}");
    run.tried[0].verdict = Verdict::InfraError;
    assert!(answer(&run, Lang::Ru, 1).contains("Опыт не проведён: the folder is not here."));
}
