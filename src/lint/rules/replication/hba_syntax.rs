use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "hba-syntax",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "PostgreSQL does not start if it cannot parse a line of pg_hba. An IP address needs a prefix length, such \
             as `/0`. An authentication method, such as `md5`, must follow the address.",
        ru: "PostgreSQL не запускается, если не может разобрать строку pg_hba. У IP-адреса должна быть длина \
             префикса, например `/0`. За адресом должен идти метод аутентификации, например `md5`.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "host all all 0.0.0.0 md5",
        right: "host all all 0.0.0.0/0 md5",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

/// The ways to authenticate.
const METHODS: [&str; 15] = [
    "trust",
    "reject",
    "scram-sha-256",
    "md5",
    "password",
    "gss",
    "sspi",
    "ident",
    "peer",
    "ldap",
    "radius",
    "cert",
    "pam",
    "bsd",
    "oauth",
];

fn check(_: &Context, member: &Member) -> Option<Problem> {
    let is_valid = |line: &str| {
        let fields: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
        let has_method = |place: usize| fields.get(place).is_some_and(|method| METHODS.contains(method));
        let is_address = |text: &str| {
            text.split_once('/').is_none_or(|(ip, bits)| {
                ip.starts_with(|c: char| c.is_ascii_hexdigit() || c == ':')
                    && bits.parse::<u8>().is_ok_and(|bits| bits <= if ip.contains(':') { 128 } else { 32 })
            })
        };
        match fields[..] {
            [] | ["include" | "include_if_exists" | "include_dir", _] => true,
            _ if is_open(line) || line.contains('"') || line.contains(", ") => true,
            ["local", ..] => has_method(3) && fields[3] != "cert",
            // These methods need a socket and TLS.
            [_, _, _, _, "peer", ..] | ["host" | "hostnossl", _, _, _, "cert", ..] => false,
            ["host" | "hostssl" | "hostnossl" | "hostgssenc" | "hostnogssenc", _, _, address, ..] => {
                match address.parse::<std::net::IpAddr>() {
                    Ok(_) => has_method(5),
                    Err(_) => has_method(4) && is_address(address),
                }
            }
            _ => false,
        }
    };
    let (_, span) = hba::pg_hba(member)?.0.into_iter().find(|(line, _)| !is_valid(line))?;
    let message =
        text!("PostgreSQL не запустится с этой строкой pg_hba", "PostgreSQL does not start with this line of pg_hba");
    let help = text!(
        "строка выглядит так: `host БАЗА ПОЛЬЗОВАТЕЛЬ 0.0.0.0/0 scram-sha-256`",
        "a line has this form: `host DATABASE USER 0.0.0.0/0 scram-sha-256`"
    );
    Some(Problem::new(message).on(&member.file, span).advice(help))
}
