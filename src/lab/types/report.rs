//! The values of the report's templates.

use super::evidence::{outage_fields, settings};
use super::project::{DIRECTIVES, place, project, project_facts};
use super::workload::VERDICTS;
use super::{Type, field, or_none};

/// The languages of reports.
const LANGUAGES: &[&str] = &["ru", "en"];

/// `templates/questions/NAME.LANG.md.j2`: the answer to a control question. `words` is the type of `w`.
pub fn question(words: Type) -> Type {
    let port = Type::record([
        field("service", Type::Text, "the service"),
        field("directive", Type::Word(DIRECTIVES), "the list that contains it"),
        field("container", Type::Text, "the container's port"),
        or_none("host", Type::Text, "the host's port"),
        or_none("host_ip", Type::Text, "the host's address"),
        field("at", place(), "its line"),
        or_none("leads_to_sql_through", Type::Text, "the program, if this is the SQL port of a proxy or a pooler"),
    ]);
    Type::record([
        w(words),
        short(),
        dcs(),
        field("vars", Type::Any, "the lab's values"),
        field("topology", crate::declared::type_of(), "what the lab's description says about its first cluster"),
        field("checks", Type::Any, "the values that each passed check has captured"),
        field("project", project(), "the compose project"),
        or_none("project_facts", project_facts(), "what follows from it; `none` if the run lacks its compose file"),
        field("ports", Type::list(port), "the ports of all services"),
        or_none("sql_port", Type::Text, "the SQL port of a PostgreSQL node"),
        or_none("rest_port", Type::Text, "the port of its REST API"),
    ])
}

/// `templates/report/checks/NAME.LANG.md.j2`: the text about a check.
pub fn check(words: Type) -> Type {
    Type::record([
        w(words),
        short(),
        lang(),
        dcs(),
        field("agent", Type::Text, "what to call the agent: `Patroni`, `labrun-agent`, or a word for both"),
        field("part_id", Type::Text, "the part"),
        field("check_id", Type::Text, "the check's name in the lab"),
        field("alone", Type::Bool, "whether it is the only check of its part"),
        field("check", checked(), "the check"),
        field("settings", settings(), "the settings that affect times"),
    ])
}

fn checked() -> Type {
    let commands = Type::record([
        field("labrun", Type::list(Type::Text), "commands of labrun"),
        field("preparation", Type::list(Type::Text), "what `by_hand` needs; only the first check has it"),
        field("by_hand", Type::list(Type::Text), "commands for the compose project"),
        field("clean_up", Type::list(Type::Text), "commands that remove the project; only the last check has them"),
    ]);
    Type::record([
        field("id", Type::Text, "its name in the lab"),
        field("uses", Type::Text, "its name in the library; `part_ID` for the steps of a part"),
        field("in_place", Type::Bool, "whether it consists of the `steps` of its part"),
        field("title", Type::Text, "its title"),
        field("proves", Type::Text, "what a pass proves"),
        field("verdict", verdict(), "its verdict"),
        or_none("reason", Type::Text, "the reason, unless it passed"),
        field("points", points(), "its points"),
        field("took_ms", Type::Number, "its duration"),
        field("params", Type::map(Type::Any), "its parameters"),
        field("steps", Type::list(step()), "its steps"),
        or_none("failed", step(), "the first step that did not pass"),
        or_none("diagnosis", Type::Text, "what the nodes showed when it did not pass"),
        field("has_run_diagnosis", Type::Bool, "whether that is also the diagnosis of the run"),
        field("collected", Type::list(reference()), "the facts collected for the diagnosis"),
        field("commands", commands, "its commands"),
        field("complete", Type::Bool, "whether all its facts exist"),
    ])
}

/// `templates/report/check.md.j2`: the layout of all checks.
pub fn check_layout(words: Type) -> Type {
    with(
        check(words),
        [
            field("prose", Type::Text, "the text about the check"),
            or_none("sequel", Type::Text, "what followed the failed step, if the text uses `narration()`"),
        ],
    )
}

/// `templates/report/tried.LANG.md.j2`: the experiment for a control question.
pub fn tried(words: Type) -> Type {
    Type::record([
        w(words),
        short(),
        field("part_id", Type::Text, "`questions`"),
        field("check_id", Type::Text, "the question"),
        field("experiment", Type::Word(&["restart", "edit-config", "edit-dockerfile", "ports"]), "the experiment"),
        field("verdict", verdict(), "its verdict"),
        or_none("reason", Type::Text, "the reason, unless it passed"),
        field("steps", Type::list(Type::Text), "its steps"),
    ])
}

/// The result of a step of an experiment.
pub fn tried_step(name: &str) -> Type {
    if matches!(name, "host" | "container") {
        let port = Type::record([
            field("port", Type::Number, "the node's port"),
            or_none("at", Type::Text, "the address that was used"),
            or_none("answer", Type::Text, "the answer"),
        ]);
        return Type::record([
            field("node", Type::Text, "the node"),
            field("asker", Type::Text, "the container that sent the requests"),
            field("ports", Type::list(port), "its ports"),
        ]);
    }
    Type::record([
        field("name", Type::Text, "the image's name"),
        field("image", Type::Text, "the image's id"),
        or_none("same_image", Type::Bool, "whether it is the same image as before"),
        field("container", Type::Text, "the container's id"),
        or_none("same_container", Type::Bool, "whether it is the same container as before"),
        or_none("edited", Type::Bool, "whether the container has the edit"),
        or_none("file", Type::Text, "the edited file"),
        or_none("steps", Type::Number, "the steps of the build"),
        or_none("cached", Type::Number, "how many of them came from the cache"),
    ])
}

/// The steps of experiments.
pub const TRIED_STEPS: [&str; 6] = ["begin", "restart", "up", "build", "host", "container"];

/// `templates/report/report.md.j2`: the page.
pub fn page(words: Type) -> Type {
    let names = Type::record([
        or_none("author", Type::Text, "`--author`"),
        or_none("group", Type::Text, "`--group`"),
        or_none("instructor", Type::Text, "`--instructor`"),
    ]);
    with(
        page_frame(words),
        [
            field("parts", parts(), "the parts"),
            field("questions", Type::list(answer()), "the control questions with their answers"),
            field("names", names, "the names below the title; only the report to hand in has them"),
        ],
    )
}

/// The values of the page that do not contain other texts.
pub fn page_frame(words: Type) -> Type {
    Type::record([
        w(words),
        short(),
        lang(),
        field("lab", lab(), "the lab"),
        field("run", run(), "the run"),
        field("checks", Type::list(checked()), "all checks that ran"),
        field("figures", figures(), "the key figures"),
        field("nodes", Type::list(node()), "the nodes"),
        field("facts", Type::list(fact()), "the facts"),
        field("roles", Type::list(role()), "the changes of roles"),
        field("settings", settings(), "the settings that affect times"),
        field("project_files", Type::list(project_file()), "the files of the compose project"),
    ])
}

fn w(words: Type) -> (std::borrow::Cow<'static, str>, super::Field) {
    field("w", words, "the texts under `page` in `templates/report/words.LANG.yaml`")
}

fn short() -> (std::borrow::Cow<'static, str>, super::Field) {
    field("short", Type::Bool, "whether this is the report to hand in, which shows no points")
}

fn lang() -> (std::borrow::Cow<'static, str>, super::Field) {
    field("lang", Type::Word(LANGUAGES), "the language of the report")
}

fn dcs() -> (std::borrow::Cow<'static, str>, super::Field) {
    field(
        "dcs",
        Type::Word(&["ZooKeeper", "etcd", "DCS"]),
        "the store with the cluster's state; `DCS` if its kind is unknown",
    )
}

fn with<const N: usize>(record: Type, more: [(std::borrow::Cow<'static, str>, super::Field); N]) -> Type {
    let fields = record.fields().map(|fields| (**fields).clone()).unwrap_or_default();
    Type::record(fields.into_iter().chain(more))
}

fn verdict() -> Type {
    Type::record([
        field("id", Type::Word(VERDICTS), "its name in files"),
        field("sign", Type::Text, "its sign"),
        field("word", Type::Text, "its name in the report's language"),
    ])
}

fn points() -> Type {
    Type::record([
        field("reached", Type::Number, "the reached points"),
        field("of", Type::Number, "the possible points"),
    ])
}

fn reference() -> Type {
    Type::record([field("text", Type::Text, "the text of a link"), field("anchor", Type::Text, "its target")])
}

fn step() -> Type {
    Type::record([
        field("id", Type::Text, "its name"),
        field("title", Type::Text, "its title"),
        field("action", Type::Text, "its action"),
        or_none("condition", Type::Text, "the expression that decided against it, with its values"),
        field("verdict", verdict(), "its verdict"),
        or_none("reason", Type::Text, "the reason, unless it passed"),
        field("took_ms", Type::Number, "its duration"),
        or_none("deadline_ms", Type::Number, "its time limit"),
        or_none("derivation", Type::Text, "how the limit was calculated"),
        or_none("fact", reference(), "its last fact"),
        field("complete", Type::Bool, "whether all its facts exist"),
    ])
}

fn lab() -> Type {
    let title_page = Type::record([
        field("top", Type::list(Type::Text), "the lines at the top"),
        field("bottom", Type::list(Type::Text), "the lines at the bottom"),
    ]);
    Type::record([
        or_none("title_page", title_page, "its title page"),
        field("name", Type::Text, "its name"),
        field("title", Type::Text, "its title"),
        field("topic", Type::Text, "its topic"),
        field("goal", Type::Text, "its goal"),
        field("sha256", Type::Text, "the checksum of its file"),
    ])
}

fn run() -> Type {
    let mistake = Type::record([
        or_none("place", Type::Text, "its file and line"),
        field("message", Type::Text, "what is wrong"),
        or_none("help", Type::Text, "what to do"),
    ]);
    Type::record([
        field("is_design", Type::Bool, "whether the run has tested a design with `survival`, and is no assignment"),
        field("mistakes", Type::list(mistake), "the errors that `labrun check` has found in the project's files"),
        field("id", Type::Text, "its id"),
        field("labrun_version", Type::Text, "labrun's version"),
        field("deployment", Type::Text, "the deployment"),
        field("backend", Type::Text, "where the nodes run"),
        field("is_own_project", Type::Bool, "whether the nodes are those of the user's own compose project"),
        field(
            "changes_in_copy",
            Type::list(Type::Text),
            "how labrun's copy of the project differs, if the checks ran on one",
        ),
        or_none("compose_file", Type::Text, "the path of the project's compose file"),
        field("compose_command", Type::Text, "`docker compose`, with the profiles that the project needs"),
        field("agents", Type::list(Type::Text), "the agents that labrun has started: `Patroni`, `labrun-agent`"),
        field("started", Type::Text, "its start"),
        field("took_ms", Type::Number, "its duration"),
        field("verdict", verdict(), "its verdict"),
        field("points", points(), "its points"),
        field("versions", Type::map(Type::Text), "the versions of the programs"),
        field("programs", Type::list(Type::Text), "the programs with their versions, such as `PostgreSQL 15.14`"),
        field("notes", Type::list(Type::Text), "notes about the run"),
        or_none("untested", Type::Text, "the one of `caveats` that says what no check has tested"),
        field("caveats", Type::list(Type::Text), "the lab's warnings, and what no check has tested"),
        field("passed", Type::Number, "the number of passed parts"),
        field("parts", Type::Number, "the number of all parts"),
        or_none("diagnosis", Type::Text, "what the nodes showed when the first check did not pass"),
    ])
}

fn figures() -> Type {
    let outage = outage_fields().into_iter().chain([field("references", Type::list(reference()), "its facts")]);
    let workload = Type::record([
        field("name", Type::Text, "its name"),
        field("acked", Type::Number, "acknowledged writes"),
        field("lost", Type::Number, "how many of them were lost"),
        field("reference", reference(), "its fact"),
    ]);
    let row = Type::record([
        or_none("part", Type::Number, "the number of the part that measured it"),
        field("title", Type::Text, "what was measured"),
        field("value", Type::Text, "the value with its unit"),
        field("reference", reference(), "its fact"),
    ]);
    Type::record([
        field("rows", Type::list(row), "the figures that the lab names; without them, the outages and lost writes"),
        or_none("ready_after_ms", Type::Number, "the time until the cluster was ready"),
        field("outages", Type::list(Type::record(outage)), "the outages"),
        field("workloads", Type::list(workload), "the workloads"),
    ])
}

fn node() -> Type {
    let published = Type::Tuple([Type::Number, Type::Number].into());
    Type::record([
        field("name", Type::Text, "its name"),
        field("kind", Type::Word(&crate::kinds::NAMES), "its kind"),
        field("kind_word", Type::Text, "its kind in the report's language, or the program of a service"),
        or_none("member", Type::Text, "its name in the cluster"),
        field("address", Type::Text, "its address"),
        field("ports", Type::map(Type::Number), "the ports of a service by name; empty for the nodes of a cluster"),
        field("published", Type::list(published), "its published ports: host and node"),
        or_none("compose_service", Type::Text, "its service in a student's project, if that has another name"),
        or_none("first_role", Type::Text, "its role at the start, in the report's language"),
        or_none("last_role", Type::Text, "its role at the end"),
    ])
}

/// The parts on the page.
pub fn parts() -> Type {
    let sibling = Type::record([
        field("path", Type::Text, "its path"),
        field("differences", Type::Text, "the lines that differ, after `-` and `+`"),
    ]);
    let file = Type::record([
        or_none("sibling", sibling, "an earlier file that is nearly the same"),
        field("path", Type::Text, "its path"),
        field("anchor", Type::Text, "its link target"),
        field("language", Type::Text, "its language, for `fence`"),
        field("content", Type::Text, "its content"),
    ]);
    Type::list(Type::record([
        field("number", Type::Number, "its number"),
        field("id", Type::Text, "its name"),
        field("title", Type::Text, "its title"),
        field("text", Type::Text, "its description"),
        field("reached", Type::Bool, "whether the run reached it"),
        field("verdict", verdict(), "its verdict"),
        or_none("reason", Type::Text, "the reason, unless it passed"),
        field("points", points(), "its points"),
        field("proves", Type::list(Type::Text), "what its checks prove"),
        field("complete", Type::Bool, "whether all its facts exist"),
        field("facts", Type::list(reference()), "its facts"),
        field("files", Type::list(file), "the project's files that it shows"),
        field("checks", Type::list(Type::Text), "the texts about its checks"),
    ]))
}

fn answer() -> Type {
    Type::record([
        field("number", Type::Number, "its number"),
        field("id", Type::Text, "its name"),
        field("ask", Type::Text, "the question"),
        field("answer", Type::Text, "the answer"),
    ])
}

fn fact() -> Type {
    Type::record([
        field("id", Type::Text, "its id"),
        field("anchor", Type::Text, "its link target"),
        field("scope", Type::Text, "the part, the check and the step"),
        field("at_ms", Type::Number, "when the observation began"),
        field("took_ms", Type::Number, "how long the observation took"),
        or_none("node", Type::Text, "the node"),
        or_none("role", Type::Text, "its role, in the report's language"),
        field("source", Type::Text, "the kind of source"),
        or_none("command", Type::Text, "the command, if it has printed exactly this output"),
        or_none("request", Type::Text, "what labrun has asked, such as a statement or a URL"),
        or_none("transcript", Type::Text, "a command that was run for the reader, with its prompt and its output"),
        field("output", Type::Text, "the start of the output"),
        field("left_bytes", Type::Number, "the length of the rest"),
        field("sha256", Type::Text, "the checksum of the output"),
    ])
}

fn role() -> Type {
    Type::record([
        field("id", Type::Text, "its id"),
        field("at_ms", Type::Number, "when"),
        field("node", Type::Text, "the node"),
        field("role", Type::Text, "its new role, in the report's language"),
        or_none("timeline", Type::Number, "its timeline"),
    ])
}

fn project_file() -> Type {
    Type::record([
        field("path", Type::Text, "its path"),
        field("anchor", Type::Text, "its link target"),
        field("printed", Type::Bool, "whether a part shows all of it"),
        field("in_evidence", Type::Bool, "whether the evidence shows it instead"),
        field("sha256", Type::Text, "its checksum"),
        field("language", Type::Text, "its language, for `fence`"),
        field("content", Type::Text, "its content"),
        field("bytes", Type::Number, "its size"),
        field("lines", Type::Number, "the number of its lines"),
    ])
}
