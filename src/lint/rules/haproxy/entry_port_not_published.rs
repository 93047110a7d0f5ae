use labrun_compose::project::Service;
use labrun_yaml::diagnostic::{Code, listed};

use crate::context::Context;
use crate::ports::{mistaken_entry_port, proxy_ports};
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "entry-port-not-published",
    code: Code::NothingListens,
    effect: Effect::Routing,
    explanation: Explanation {
        en: "Clients on the host reach HAProxy through an entry of `ports` in the compose file. The last number of \
             that entry is the port in the container. It must be the port in HAProxy's `bind` line.",
        ru: "Клиенты на хосте попадают в HAProxy через запись `ports` в файле compose. Последнее число в этой записи \
             — порт контейнера. Он должен совпадать с портом в строке `bind` HAProxy.",
    },
    example: Example { file: "compose.yaml", wrong: "127.0.0.1::5432", right: "127.0.0.1::5000", setup: &[] },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    let port = mistaken_entry_port(context, service)?;
    let names: Vec<_> = proxy_ports(context, service)?.iter().map(u16::to_string).collect();
    let message =
        text!("порт {} в `{}` никто не слушает", "nothing listens on port {} in `{}`", port.container, service.name);
    Some(Problem::new(message).within(context, &port.at).advice(text!(
        "укажите справа от двоеточия порт, который слушает сервис: {}",
        "change the port to the right of the colon; it listens on {}",
        listed(names.iter().map(String::as_str))
    )))
}
