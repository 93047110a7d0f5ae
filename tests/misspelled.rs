//! A misspelled name in a check, a lab or a template is an error with a suggestion.

use std::fs;
use std::path::Path;

use labrun::lab::{self, Diagnostic};
use tempfile::TempDir;

use crate::translated;

/// Writes a lab that uses the check `names`, and validates it with one changed or additional file.
fn validate(file: &str, text: &str) -> Vec<Diagnostic> {
    let dir = TempDir::new().expect("a folder");
    let small = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/labs/small/lab.yaml");
    // Network faults need access rules.
    let rules = "        postgresql:\n          pg_hba: [host all all all md5]\n";
    let lab = fs::read_to_string(small).expect("the lab").replace("        postgresql:\n", rules);
    let (before, after) = lab.split_once("parts:").expect("parts");
    let questions = &after[after.find("questions:").expect("questions")..];
    let parts = "parts:\n  - id: first\n    title: First\n    checks:\n      - {use: names, with: {limit: \"{{ vars.rows }}\"}}\n  \
                 - id: second\n    title: Second\n    checks:\n      - {use: names, id: again, with: {limit: \"{{ \
                 checks.names.standby }}\"}}\n\n";
    let answer = "Because.\n";
    for (path, text) in [
        ("lab.yaml", format!("{before}{parts}{questions}").as_str()),
        ("checks/names.yaml", &check("  - cluster: {}\n", "cluster.leader is not none")),
        ("templates/questions/why.en.md.j2", answer),
        ("templates/questions/why.ru.md.j2", answer),
        (file, text),
    ] {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a folder");
        let text = match text.split_once(" => ") {
            Some((from, to)) => {
                let old = fs::read_to_string(&path).expect("the file");
                assert_eq!(old.matches(from).count(), 1, "{from}");
                old.replace(from, to)
            }
            None => text.to_owned(),
        };
        fs::write(path, text).expect("written");
    }
    let validate = || lab::validate(&dir.path().display().to_string()).diagnostics;
    translated::assert_in_russian(validate);
    validate()
}

/// A check whose last step has this expectation.
fn check(step: &str, expect: &str) -> String {
    format!(
        "check: labrun/v1\nname: names\ntitle: Names\nproves: Something.\nparams:\n  limit: {{about: a limit, default: \
         1}}\nsteps:\n  - id: look\n    cluster: {{}}\n    capture:\n      before: cluster\n      standby: \
         (cluster.members | first).node\n    expect: [proxy.up | length > 0]\n  - id: begin\n    workload: {{start: {{name: \
         writers, paths: [proxy, direct]}}}}\n{step}    expect:\n      - >-\n        {expect}\n"
    )
}

/// Returns what is wrong if the only finding is not the name `wrong` with the suggestion `right`.
fn complaint(found: &[Diagnostic], wrong: &str, right: &str, what: &str) -> Option<String> {
    let is_reported = |finding: &Diagnostic| {
        let place = finding.labels.first().and_then(|(span, _)| finding.file.as_ref()?.text.get(span.clone()));
        let is_suggested = finding.help.as_ref().is_some_and(|help| help.en().contains(right));
        !finding.warning && place == Some(wrong) && is_suggested
    };
    let message: Vec<String> = found
        .iter()
        .map(|finding| {
            let place = finding.labels.first().and_then(|(span, _)| finding.file.as_ref()?.text.get(span.clone()));
            format!("{finding} at {place:?}: {:?}", finding.help)
        })
        .collect();
    (found.len() != 1 || !found.iter().all(is_reported)).then(|| format!("{what}: {message:#?}"))
}

fn assert_none(complaints: impl Iterator<Item = String>) {
    let complaints: Vec<String> = complaints.collect();
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}

const SQL: &str = "  - sql: {on: leader, run: SELECT 1}\n";
const CLUSTER: &str = "  - cluster: {}\n";
const STOP: &str = "  - workload: {stop: writers}\n";

#[test]
fn a_correct_lab_is_valid() {
    for (step, expect) in [
        (SQL, "first == 1 and rows[0][0] == params.limit and before.leader == node"),
        (CLUSTER, "cluster.members | selectattr('state', 'equalto', 'failed') | list | length == 0"),
        (STOP, "paths.proxy.gap_ms < 10 and workload.writers.direct.acked > 0 and workload.other.proxy.acked == 0"),
        (CLUSTER, "vars.more | default(1) == 1 and vars.rows == 3 and checks.names is not defined"),
    ] {
        let found = validate("checks/names.yaml", &check(step, expect));
        assert!(found.is_empty(), "{expect}: {found:?}");
    }
}

#[test]
fn misspelled_names_in_a_check_are_reported() {
    let table = [
        // Fields of the cluster, of its nodes and of the proxy.
        (CLUSTER, "cluster.leadr is not none", "cluster.leadr", "`cluster.leader`"),
        (CLUSTER, "cluster.leadr is defined", "cluster.leadr", "`cluster.leader`"),
        (CLUSTER, "cluster.sync_standby == []", "cluster.sync_standby", "`cluster.sync_standbys`"),
        (CLUSTER, "cluster['timelin'] is none", "'timelin'", "timeline"),
        (CLUSTER, "clster.leader is none", "clster", "`cluster`"),
        (CLUSTER, "result.clustr is none", "result.clustr", "`result.cluster`"),
        (CLUSTER, "cluster.members[0].rol == 'leader'", "cluster.members[0].rol", "role"),
        (CLUSTER, "cluster.members.node == 'a'", "node", "`cluster.members[0].node`"),
        (CLUSTER, "(cluster.members | first).stat == 'running'", "stat", "`state`"),
        (CLUSTER, "proxy.upp == []", "proxy.upp", "`proxy.up`"),
        (CLUSTER, "cluster.proxy.severs | length == 0", "cluster.proxy.severs", "servers"),
        (CLUSTER, "proxy.servers | map(attribute='chek_code') | list == []", "chek_code", "`check_code`"),
        // Fields that filters read.
        (CLUSTER, "cluster.members | selectattr('stat', 'equalto', 'failed') | list | length == 0", "stat", "`state`"),
        (CLUSTER, "cluster.members | rejectattr('primry') | list == []", "primry", "`primary`"),
        (CLUSTER, "cluster.members | map(attribute='nod') | list == []", "nod", "`node`"),
        (CLUSTER, "(cluster.members | sort(attribute='lagg') | first).node == 'a'", "lagg", "`lag`"),
        (CLUSTER, "(cluster.members | sort(attribute='role, nodee') | first).node == 'a'", "nodee", "`node`"),
        (CLUSTER, "cluster.members | groupby('rolle') | length == 1", "rolle", "`role`"),
        (CLUSTER, "cluster.members | unique(attribute='timline') | list | length == 1", "timline", "`timeline`"),
        (CLUSTER, "cluster.members | sum(attribute='lg') == 0", "lg", "`lag`"),
        (CLUSTER, "(cluster.members | max(attribute='lns')).node == 'a'", "lns", "`lsn`"),
        (CLUSTER, "(cluster.members | min(attribute='lsnn')).node == 'a'", "lsnn", "`lsn`"),
        (CLUSTER, "cluster.members | join(',', attribute='nde') == ''", "nde", "`node`"),
        // Filters, tests, functions and their arguments.
        (CLUSTER, "cluster.members | selectatr('primary') | list == []", "selectatr", "`selectattr`"),
        (CLUSTER, "cluster.members | map('uper') | list == []", "uper", "`upper`"),
        (CLUSTER, "cluster.members | selectattr('node', 'equalt', 'a') | list == []", "equalt", "`equalto`"),
        (CLUSTER, "cluster.members | sort(atribute='node') | list == []", "atribute", "`attribute`"),
        (CLUSTER, "cluster.leader is non", "non", "`none`"),
        (CLUSTER, "cluster.leader is not definde", "definde", "`defined`"),
        (CLUSTER, "cluster.members | lenght == 2", "lenght", "`length`"),
        (CLUSTER, "rnge(3) | list == []", "rnge", "`range`"),
        (CLUSTER, "cluster.leader.startswith('pg')", "startswith", "`is startingwith(…)`"),
        // Values that a field can never have.
        (CLUSTER, "cluster.members | selectattr('role', 'eq', 'leadr') | list == []", "'leadr'", "`'leader'`"),
        (CLUSTER, "cluster.members[0].role != 'replca'", "'replca'", "`'replica'`"),
        (CLUSTER, "cluster.members[0].role not in ['leader', 'dwn']", "'dwn'", "`'down'`"),
        // Results of other kinds of steps.
        (SQL, "cout == 1", "cout", "`count`"),
        (SQL, "row[0][0] == 1", "row", "`rows`"),
        (SQL, "sqlstat is none", "sqlstat", "`sqlstate`"),
        ("  - http: {on: leader, path: /}\n", "statsu == 200", "statsu", "`status`"),
        ("  - dcs: {get: leader}\n", "exist", "exist", "`exists`"),
        ("  - haproxy: {}\n", "servers | selectattr('setled') | list == []", "setled", "`settled`"),
        ("  - exec: {on: leader, argv: [ls]}\n", "stdot == ''", "stdot", "`stdout`"),
        ("  - logs: {on: leader}\n", "line == []", "line", "`lines`"),
        ("  - fault: {do: stop, on: leader}\n", "tok_ms < 5", "tok_ms", "`took_ms`"),
        ("  - operate: {do: restart, on: leader}\n", "operation == 'restrt'", "'restrt'", "`'restart'`"),
        (STOP, "lost_cont == 0", "lost_cont", "`lost_count`"),
        (STOP, "paths.prxy.acked == 0", "paths.prxy", "`paths.proxy`"),
        (STOP, "paths.proxy.gap_mss is none", "paths.proxy.gap_mss", "gap_ms"),
        (STOP, "overlap | map(attribute='oldr') | list == []", "oldr", "`older`"),
        // Parameters, captured values, the lab's values, workloads, earlier checks.
        (SQL, "params.limt is none", "params.limt", "`params.limit`"),
        (SQL, "befor is none", "befor", "`before`"),
        (SQL, "before.leadr is none", "before.leadr", "`before.leader`"),
        (SQL, "vars.row is none", "vars.row", "`vars.rows`"),
        (SQL, "vars.row | default(3) == 3", "vars.row", "`vars.rows`"),
        (SQL, "run.di is none", "run.di", "`run.id`"),
        (SQL, "workload.writrs.proxy.acked == 0", "workload.writrs", "`workload.writers`"),
        (SQL, "workload.writers.proxy.aked == 0", "workload.writers.proxy.aked", "acked"),
    ];
    assert_none(table.iter().filter_map(|(step, expect, wrong, right)| {
        let found = validate("checks/names.yaml", &check(step, expect));
        complaint(&found, wrong, right, expect)
    }));
}

#[test]
fn misspelled_names_elsewhere_in_a_check_are_reported() {
    let table = [
        ("  - {when: params.limti > 1, cluster: {}}\n", "params.limti", "`params.limit`"),
        ("  - {title: 'on {{ standb }}', cluster: {}}\n", "standb", "`standby`"),
        ("  - {hint: 'on {{ cluster.leadr }}', cluster: {}}\n", "cluster.leadr", "`cluster.leader`"),
        ("  - {hint: {ru: 'на {{ cluster.leadr }}', en: here}, cluster: {}}\n", "cluster.leadr", "`cluster.leader`"),
        ("  - {capture: {x: cluster.leadr}, cluster: {}}\n", "cluster.leadr", "`cluster.leader`"),
        ("  - {require: [cluster.timlin == 1], cluster: {}}\n", "cluster.timlin", "`cluster.timeline`"),
        ("  - {wait: {until: {a leader: cluster.leadr is not none}}}\n", "cluster.leadr", "`cluster.leader`"),
        ("  - {wait: {until: {a: {holds: proxy.dwn is true, ru: б}}}}\n", "proxy.dwn", "`proxy.down`"),
        ("  - {during: 2s, never: [cluster.leadr is none], cluster: {}}\n", "cluster.leadr", "`cluster.leader`"),
        ("  - {sql: {on: '{{ standbi }}', run: SELECT 1}}\n", "standbi", "`standby`"),
        ("  - sql: {on: leader, run: \"{% for m in before.members %}{{ m.nod }}{% endfor %}\"}\n", "m.nod", "`m.node`"),
        ("  - sql: {on: leader, run: \"{% set l = before.leader %}SELECT '{{ ll }}'\"}\n", "ll", "`l`"),
        ("  - sql: {on: leader, run: \"{% for m in before.members %}{{ lop.index }}{% endfor %}\"}\n", "lop", "`loop`"),
        ("  - {exec: {on: leader, argv: [echo, '{{ before.timline }}']}}\n", "before.timline", "`before.timeline`"),
    ];
    assert_none(table.iter().filter_map(|(step, wrong, right)| {
        let text = check(&format!("{step}  - cluster: {{}}\n"), "cluster.leader is not none");
        complaint(&validate("checks/names.yaml", &text), wrong, right, step)
    }));
}

#[test]
fn misspelled_keys_and_names_of_steps_are_reported() {
    let table = [
        ("sqll: {on: leader, run: SELECT 1}", "sqll", "`sql`"),
        ("sql: {on: leader, rn: SELECT 1}", "rn", "`run`"),
        ("sql: {on: leadr, run: SELECT 1}", "leadr", "`leader`"),
        ("sql: {on: pg-aa, run: SELECT 1}", "pg-aa", "`pg-a`"),
        ("sql: {on: nobody, run: SELECT 1}", "nobody", "roles are `leader`, `sync_standby`"),
        ("http: {on: leader, path: /, methd: GET}", "methd", "`method`"),
        ("http: {on: leader, path: /, method: GTE}", "GTE", "`GET`"),
        ("dcs: {get: leadr}", "leadr", "`leader`"),
        ("dcs: {get: membrs/pg-a}", "membrs/pg-a", "`members`"),
        ("exec: {on: leader, arv: [ls]}", "arv", "`argv`"),
        ("logs: {on: leader, match: x}", "match", "`matches`"),
        ("fault: {do: stpo, on: replica}", "stpo", "`stop`"),
        ("fault: {do: cut, on: replica, to: leadr}", "leadr", "`leader`"),
        ("operate: {do: switchovr, on: leader}", "switchovr", "`switchover`"),
        ("operate: {do: switchover, on: leader, to: replca}", "replca", "`replica`"),
        ("operate: {do: restart, on: replica, expect_stats: 200}", "expect_stats", "`expect_status`"),
        ("chaos: {duration: 5s, mix: {stp: 1}}", "stp", "`stop`"),
        ("wait: {untl: {a: cluster.leader is none}}", "untl", "`until`"),
        ("workload: {strat: {name: w, paths: [proxy]}}", "strat", "`start`"),
        ("workload: {start: {name: w, paths: [prxy]}}", "prxy", "`proxy`"),
        ("workload: {start: {name: w, paths: [proxy], evry: 5ms}}", "evry", "`every`"),
        ("workload: {stop: writrs}", "writrs", "`writers`"),
        ("cluster: {}, withn: 5s", "withn", "`within`"),
        ("cluster: {}, within: failovr", "failovr", "`failover`"),
        ("cluster: {}, expct: [true]", "expct", "`expect`"),
        ("cluster: {}, requir: [true]", "requir", "`require`"),
        ("cluster: {}, expect: [rn.id is none]", "rn", "`run`"),
        ("cluster: {}, expect: [wrkload.writers is none]", "wrkload", "`workload`"),
        ("cluster: {}, expect: [reslt is none]", "reslt", "`result`"),
    ];
    assert_none(table.iter().filter_map(|(step, wrong, right)| {
        let text = check(&format!("  - {{{step}}}\n  - cluster: {{}}\n"), "cluster.leader is not none");
        complaint(&validate("checks/names.yaml", &text), wrong, right, step)
    }));
}

#[test]
fn misspelled_names_in_a_lab_are_reported() {
    let table = [
        ("needs: [zoo]\n      publish => nees: [zoo]\n      publish", "nees", "`needs`"),
        ("needs: [zoo, pg-a] => needs: [zo, pg-a]", "zo", "`zoo`"),
        ("kind: haproxy => kind: haproxi", "haproxi", "`haproxy`"),
        ("inter: 1s => intr: 1s", "intr", "`inter`"),
        ("title: Second => titel: Second", "titel", "`title`"),
        ("{use: names, id: => {use: nams, id:", "nams", "`names`"),
        ("{use: names, id: => {usee: names, id:", "usee", "`use`"),
        ("{limit: \"{{ vars.rows => {limt: \"{{ vars.rows", "limt", "`limit`"),
        ("answer: why => answer: wyy", "wyy", "`why`"),
        ("{{ vars.rows }} => {{ vars.row }}", "vars.row", "`vars.rows`"),
        ("{{ vars.rows }} => {{ vrs.rows }}", "vrs", "`vars`"),
        ("{{ checks.names.standby }} => {{ checks.names.standb }}", "checks.names.standb", "`checks.names.standby`"),
        ("{{ checks.names.standby }} => {{ checks.name.standby }}", "checks.name", "`checks.names`"),
        ("{{ checks.names.standby }} => {{ checks.names.before.leadr }}", "checks.names.before.leadr", "leader"),
    ];
    assert_none(
        table
            .iter()
            .filter_map(|(change, wrong, right)| complaint(&validate("lab.yaml", change), wrong, right, change)),
    );
}

#[test]
fn misspelled_names_in_templates_are_reported() {
    let (question, check) = ("templates/questions/why.en.md.j2", "templates/report/checks/names.en.md.j2");
    let table = [
        (question, "{{ project.servces }}", "project.servces", "`project.services`"),
        (question, "{% set b = project.services | selectattr('bild') %}", "bild", "`build`"),
        (question, "{% for s in project.services %}{{ s.nme }}{% endfor %}", "s.nme", "`s.name`"),
        (question, "{% for p in ports %}{% for q in ports %}{{ p.hst }}{% endfor %}{% endfor %}", "p.hst", "`p.host`"),
        (question, "{% macro m(x) %}{{ x.comose }}{% endmacro %}{{ m(project) }}", "x.comose", "`x.compose`"),
        (question, "{{ sql_prt }}", "sql_prt", "`sql_port`"),
        (question, "{{ w.no_anser }}", "w.no_anser", "`w.no_answer`"),
        (question, "{{ rest_port | cod }}", "cod", "`code`"),
        (question, "{% call(e) clam('first/names/look') %}{% endcall %}", "clam", "`claim`"),
        (question, "{% call(e) claim('first/names/lok') %}{% endcall %}", "'first/names/lok'", "`first/names/look`"),
        (question, "{% call(e) claim('frst/names/look') %}{% endcall %}", "'frst/names/look'", "`first/names/look`"),
        (
            question,
            "{% call(e) claim(l='names/look') %}{{ e.l.value.cluster.leadr }}{% endcall %}",
            "e.l.value.cluster.leadr",
            "leader",
        ),
        (question, "{% call(e) claim(l='names/look') %}{{ e.k.node }}{% endcall %}", "e.k", "`e.l`"),
        (check, "{{ chek.title }}", "chek", "`check`"),
        (check, "{{ check.titel }}", "check.titel", "`check.title`"),
        (check, "{% call(e) claim('look') %}{{ e.look.nod }}{% endcall %}", "e.look.nod", "node"),
        (check, "{% if has('outage:prxy') %}{% endif %}", "'outage:prxy'", "`outage:proxy`"),
        (check, "{{ terminal('begn') }}", "'begn'", "`begin`"),
        (check, "{% include 'report/chek.md.j2' %}", "'report/chek.md.j2'", "`report/check.md.j2`"),
        ("templates/report/report.md.j2", "{{ lab.titl }}", "lab.titl", "`lab.title`"),
        ("templates/report/check.md.j2", "{{ prse }}", "prse", "`prose`"),
        ("templates/report/tried.en.md.j2", "{{ experment }}", "experment", "`experiment`"),
        ("templates/config/haproxy.cfg.j2", "{{ settings.retris }}", "settings.retris", "`settings.retries`"),
        ("templates/report/words.en.yaml", "page:\n  pionts: Marks\n", "pionts", "`points`"),
    ];
    assert_none(
        table.iter().filter_map(|(file, text, wrong, right)| complaint(&validate(file, text), wrong, right, text)),
    );
}
