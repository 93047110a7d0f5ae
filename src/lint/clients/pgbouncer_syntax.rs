//! Rules for the lines of pgbouncer.ini with which PgBouncer exits, in every image.

use std::ops::Range;
use std::sync::Arc;

use super::pgbouncer::{Setting, settings};
use crate::Located;
use crate::haproxy::keywords::has;
use crate::lab::diagnostic::{Code, Diagnostic, File, did_you_mean, typo};
use crate::lab::localized;
use labrun_compose::project::is_open;

/// The settings of the section `[pgbouncer]`, except those for TLS.
const NAMES: &str = "\
    admin_users application_name_add_host auth_dbname auth_file auth_hba_file auth_ident_file auth_ldap_options \
    auth_query auth_type auth_user autodb_idle_timeout cancel_wait_timeout client_idle_timeout \
    client_login_timeout conffile default_pool_size disable_pqexec dns_max_ttl dns_nxdomain_ttl \
    dns_zone_check_period idle_transaction_timeout ignore_startup_parameters job_name listen_addr listen_backlog \
    listen_port log_connections log_disconnections log_pooler_errors log_stats logfile max_client_conn \
    max_db_client_connections max_db_connections max_packet_size max_prepared_statements \
    max_user_client_connections max_user_connections min_pool_size peer_id pidfile pkt_buf pool_idle_timeout \
    pool_mode query_timeout query_wait_notify query_wait_timeout reserve_pool_size reserve_pool_timeout \
    resolv_conf sbuf_loopcnt scram_iterations server_check_delay server_check_query server_connect_timeout \
    server_fast_close server_idle_timeout server_lifetime server_login_retry server_reset_query \
    server_reset_query_always server_round_robin so_reuseport stats_period stats_users suspend_timeout syslog \
    syslog_facility syslog_ident tcp_defer_accept tcp_keepalive tcp_keepcnt tcp_keepidle tcp_keepintvl \
    tcp_socket_buffer tcp_user_timeout track_extra_parameters transaction_timeout unix_socket_dir \
    unix_socket_group unix_socket_mode user verbose";

/// The settings with any text, besides those that start with `auth_`. The other ones are numbers, even the switches.
const TEXTS: &str = "\
    admin_users conffile ignore_startup_parameters job_name logfile pidfile resolv_conf server_check_query \
    server_reset_query stats_users syslog_facility syslog_ident track_extra_parameters unix_socket_dir \
    unix_socket_group user";

/// The settings for TLS, after `client_tls_` or `server_tls_`.
const TLS_NAMES: &str = "ca_file cert_file ciphers dheparams ecdhcurve key_file protocols sslmode";
/// The most unknown settings of a file that are reported.
const MAX_UNKNOWN: usize = 20;

/// Checks a file. Unless it `is_unchanged`, a script can fill in its variables.
pub(crate) fn judge(file: &Arc<File>, is_unchanged: bool) -> Vec<Diagnostic> {
    let all = settings(&file.text, "[pgbouncer]");
    let mut findings: Vec<_> = all.iter().filter_map(|setting| unknown(file, setting)).take(MAX_UNKNOWN).collect();
    let is_final =
        |setting: &&Setting<'_>| is_unchanged || !(is_open(setting.value) || setting.value.contains(['_', '@', '%']));
    findings.extend(all.iter().filter(is_final).find(|setting| is_invalid(setting)).map(
        |Setting { name, span, .. }| {
            let message = localized!(
                "PgBouncer не примет это значение `{name}`",
                "PgBouncer does not accept this value of `{name}`"
            );
            let help = localized!(
                "напишите допустимое значение, без единиц, кавычек, переменных и комментария после него; «да» и «нет» — это 1 и 0",
                "write a valid value, without a unit, quotes, variables, or a comment after it; a switch is 1 or 0"
            );
            Diagnostic::warning(Code::CannotStart, message).on(file, span.clone()).advice(help)
        },
    ));
    findings.extend(invalid_line(file));
    if is_unchanged {
        findings.extend(without_key(file, &all));
        findings.extend(with_variable(file));
    }
    findings
}

fn exits(file: &Arc<File>, span: Range<usize>, reason: &str, help: String) -> Diagnostic {
    let message =
        localized!("PgBouncer, вероятно, не запустится: {reason}", "PgBouncer probably does not start: {reason}");
    Diagnostic::warning(Code::CannotStart, message).on(file, span).advice(help)
}

fn is_invalid(Setting { name, value, .. }: &Setting<'_>) -> bool {
    let is_among = |list: &str| has(list, &value.to_lowercase());
    let is_text = has(TEXTS, name) || name.starts_with("auth_");
    let is_number = value.parse::<f64>().is_ok() || value.starts_with("0x");
    match *name {
        "pool_mode" => !is_among("session transaction statement"),
        "auth_type" => !is_among("any trust plain md5 scram-sha-256 cert hba pam ldap"),
        "client_tls_sslmode" | "server_tls_sslmode" => !is_among("disable allow prefer require verify-ca verify-full"),
        "listen_addr" => {
            value.contains([';', '#', '"', '\'']) || (value.contains('.') && value.matches(':').count() == 1)
        }
        _ if is_text || !has(NAMES, name) => false,
        _ => !is_number || (name.ends_with("_timeout") && value.starts_with('-')),
    }
}

fn unknown(file: &Arc<File>, Setting { name, span, .. }: &Setting<'_>) -> Option<Diagnostic> {
    let of_tls = ["client_tls", "server_tls"].iter().find_map(|start| name.strip_prefix(start));
    let is_known = has(NAMES, name)
        || of_tls.is_some_and(|rest| rest == "13_ciphers" || has(TLS_NAMES, rest.trim_start_matches('_')));
    if is_known || !name.chars().all(|c| c.is_ascii_alphabetic() || c == '_') {
        return None;
    }
    let help =
        typo(name, NAMES.split(' ')).map_or_else(|| localized!("удалите эту строку", "remove this line"), did_you_mean);
    Some(exits(file, span.clone(), &localized!("у него нет настройки `{name}`", "it has no setting `{name}`"), help))
}

/// Reports an unknown section, a line that is no setting, and a password in `[users]`.
fn invalid_line(file: &Arc<File>) -> Option<Diagnostic> {
    let (mut next, mut section) = (0, "");
    file.text.split_inclusive('\n').find_map(|whole| {
        let (span, line) = (next..next + whole.trim_end().len(), whole.trim());
        next += whole.len();
        if let Some((name, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            section = name;
            let reason = localized!("у него нет раздела `[{name}]`", "it has no section `[{name}]`");
            let help = localized!(
                "есть только `[databases]`, `[pgbouncer]`, `[users]` и `[peers]`",
                "there are only `[databases]`, `[pgbouncer]`, `[users]` and `[peers]`"
            );
            return (!has("databases pgbouncer users peers", name)).then(|| exits(file, span, &reason, help));
        }
        if line.is_empty() || line.starts_with([';', '#', '%', '{', '_', '@']) || is_open(line) {
            return None;
        }
        let (reason, help) = match (section, line.split_once('=')) {
            ("users", pair) if pair.is_none_or(|(_, value)| !value.contains('=') || value.contains("password")) => (
                localized!("в `[users]` не бывает паролей", "`[users]` cannot have passwords"),
                localized!("перенесите их в `auth_file`", "move them to the `auth_file`"),
            ),
            ("", _) | (_, None) => (
                localized!("эта строка — не настройка какого-либо раздела", "this line is not a setting of a section"),
                localized!(
                    "пишите `имя = значение` в одну строку, после заголовка раздела",
                    "write `name = value` on one line, after the header of a section"
                ),
            ),
            ("databases", Some((name, _))) if name.trim() == "pgbouncer" => (
                localized!("имя базы `pgbouncer` зарезервировано", "the name `pgbouncer` is reserved for its console"),
                localized!("удалите эту строку", "remove this line"),
            ),
            _ => return None,
        };
        Some(exits(file, span, &reason, help))
    })
}

/// Reports TLS for clients without a key.
fn without_key(file: &Arc<File>, all: &[Setting<'_>]) -> Option<Diagnostic> {
    let mode =
        all.iter().rfind(|setting| setting.name == "client_tls_sslmode").filter(|mode| mode.value != "disable")?;
    let has_key = file.text.contains("%include") || all.iter().any(|setting| setting.name == "client_tls_key_file");
    let reason = localized!("для TLS у него нет ключа", "it has no key for TLS");
    let help = localized!(
        "задайте `client_tls_key_file` и `client_tls_cert_file` или удалите эту строку",
        "set `client_tls_key_file` and `client_tls_cert_file`, or remove this line"
    );
    (!has_key).then(|| exits(file, mode.span.clone(), &reason, help))
}

/// Reports a variable in the line of a database.
fn with_variable(file: &Arc<File>) -> Option<Diagnostic> {
    let has_variable = |line: &Setting<'_>| line.name.contains("${") || line.value.contains("=${");
    let line = settings(&file.text, "[databases]").into_iter().find(has_variable)?;
    let message = localized!(
        "PgBouncer, вероятно, не подключится к этой базе: он не подставляет переменные в свой файл",
        "PgBouncer probably cannot connect to this database: it does not replace variables in its file"
    );
    let help = localized!("напишите сами значения", "write the values themselves");
    Some(Diagnostic::warning(Code::CannotStart, message).on(file, line.span).advice(help))
}
