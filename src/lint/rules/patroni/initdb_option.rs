use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_yaml::diagnostic::{Code, did_you_mean, typo};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::is_false;
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "initdb-option",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni passes each item of `bootstrap.initdb` to initdb as a long option: `data-checksums` becomes \
             `--data-checksums`. If initdb rejects an option, no cluster is created.",
        ru: "Каждый элемент `bootstrap.initdb` Patroni передаёт initdb как длинный параметр: `data-checksums` \
             превращается в `--data-checksums`. Если initdb отвергнет параметр, кластер не будет создан.",
    },
    example: Example { file: "patroni.yml", wrong: "- data-checksums: true", right: "- data-checksums", setup: &[] },
    check: |context| context.each_node(check),
};

/// The long options of initdb without a value.
const FLAGS: &str = "allow-group-access data-checksums debug discard-caches no-clean noclean no-data-checksums no-instructions \
                     no-locale no-sync no-sync-data-files show";

/// Those with a value. Patroni refuses `pgdata` and `pwfile`, which it sets itself.
const VALUES: &str = "auth auth-host auth-local builtin-locale encoding icu-locale icu-rules lc-collate lc-ctype lc-messages \
                      lc-monetary lc-numeric lc-time locale locale-provider set sync-method text-search-config username \
                      wal-segsize waldir xlogdir";

fn check(_: &Context, member: &Member) -> Option<Problem> {
    let is_custom = |method: String| member.tree.find(&["bootstrap", &method, "command"]).is_some();
    let is_used = !member.text(&["bootstrap", "method"]).is_some_and(is_custom)
        && member.tree.find(&["bootstrap", "dcs", "standby_cluster"]).is_none();
    let options = member.tree.find(&["bootstrap", "initdb"]).filter(|_| is_used)?;
    let listed = options.items().iter().filter_map(|item| match (item.text(), item.entries()) {
        (Some(text), _) => Some((text, None, true, &item.span)),
        (_, [first, rest @ ..]) => Some((first.key.as_str(), Some(&first.value), rest.is_empty(), &item.span)),
        _ => None,
    });
    // In a mapping, Patroni skips the options without a value.
    let mapped = options.entries().iter().filter(|entry| !is_false(&entry.value));
    let mapped = mapped.map(|entry| (entry.key.as_str(), Some(&entry.value), true, &entry.key_span));
    listed.chain(mapped).filter(|(text, ..)| !is_open(text)).find_map(|(text, value, is_alone, span)| {
        let name = text.split('=').next()?;
        // initdb accepts the beginning of a name.
        let is_among = |names: &str| names.split(' ').any(|known| known.starts_with(name));
        let has_value = value.is_some() || text.contains('=');
        let mut is_certain = true;
        let help = if name.starts_with('-') {
            text!(
                "пишите длинное имя без дефисов в начале: их добавляет Patroni",
                "write the long name without leading dashes: Patroni adds them"
            )
        } else if is_among(FLAGS) && has_value {
            text!(
                "у него нет значения: напишите элемент списка `- {name}`",
                "it takes no value: write the list item `- {name}`"
            )
        } else if is_among(FLAGS) {
            return None;
        } else if is_among(VALUES) {
            match has_value && is_alone && value.is_none_or(|value| value.text().is_some()) {
                true => wrong_value(name, value?.text().filter(|text| !is_open(text))?)?,
                false => text!(
                    "пишите `- имя` или `- имя: \"текст\"`, по одному в строке",
                    "write `- name` or `- name: \"text\"`, one in each item"
                ),
            }
        } else if let Some(near) = typo(name, FLAGS.split(' ').chain(VALUES.split(' '))) {
            did_you_mean(near)
        } else {
            // Other distributions of PostgreSQL have further options.
            is_certain = ["pgdata", "pwfile"].contains(&name);
            text!("удалите его или проверьте отступ", "remove it, or check its indentation")
        };
        let message = text!(
            "initdb не запустится с параметром `{name}` в таком виде",
            "initdb cannot run with the option `{name}` in this form"
        );
        Some(Problem::new(message).doubtful_if(!is_certain).on(&member.file, span.clone()).advice(help))
    })
}

/// The advice for a value that initdb rejects.
fn wrong_value(option: &str, value: &str) -> Option<Text> {
    let right = match (option, value) {
        ("encoding", _) if value.to_lowercase().contains(".utf") => "UTF8",
        ("auth" | "auth-host" | "auth-local", "scram" | "scram-sha256") | ("auth-host", "peer") => "scram-sha-256",
        ("wal-segsize", _) if value.ends_with("MB") => &format!("\"{}\"", value.trim_end_matches("MB")),
        _ => return None,
    };
    Some(text!("напишите `{option}: {right}`", "write `{option}: {right}`"))
}
