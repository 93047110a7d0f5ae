//! Explains HAProxy's statistics if they do not show just the leader as up. What was seen comes from the statistics, and the
//! cause and its remedy from the rules. A line that the rules accept is never blamed.

use labrun_diagnosis::{Diagnosis, Place};
use labrun_formats::haproxy::Check;
use labrun_lab::design::rules::proxy::{Correction, ProxyFile, ProxyMistake, ServerPorts, check_for_leader};
use labrun_lab::{Text, text};
use labrun_observe::haproxy::idle_backups;
use labrun_observe::{ProxyView, ServerView};

use super::proxy::ProxyConfig;

impl ProxyConfig {
    /// Why HAProxy does not send all sessions to `leader`.
    pub fn misrouted(&self, leader: &str, view: &ProxyView) -> Option<Diagnosis> {
        if self.is_exempt {
            return None;
        }
        let standbys: Vec<&str> = view.up.iter().map(String::as_str).filter(|node| *node != leader).collect();
        if !standbys.is_empty() {
            return Some(self.reaches_standbys(leader, &standbys, view));
        }
        if view.up.iter().any(|node| node == leader) {
            return None;
        }

        if let Some(server) = view.servers.iter().find(|server| server.name == leader) {
            return Some(self.misses_leader(server));
        }
        // A file names a node by its service. It can also have the server, and HAProxy run with an older version of it.
        let node = self.node(leader);
        let mistake =
            ProxyMistake::NoServer { node: node.and_then(|it| it.hosts.first()).map_or(leader, |it| it).into() };
        Some(match node {
            Some(node) if self.server_of(node).is_none() => self.with_remedy(mistake.reason(), &mistake, leader),
            _ => Diagnosis::of_settings(mistake.reason(), &[]),
        })
    }

    fn reaches_standbys(&self, leader: &str, standbys: &[&str], view: &ProxyView) -> Diagnosis {
        let list = standbys.join(", ");
        let are_backups = standbys.iter().all(|node| idle_backups(&view.servers).any(|server| server.name == *node));
        let seen = if are_backups {
            text!(
                "после смены лидера HAProxy отправлял бы записи на {leader}, как только тот вернётся репликой",
                "after a failover, HAProxy would send writes to {leader} as soon as that is back as a standby"
            )
        } else {
            text!(
                "HAProxy отправляет часть записей на {list}, где данные доступны только для чтения",
                "HAProxy sends some writes to {list}, which is read-only"
            )
        };

        let mut servers = standbys.iter().filter_map(|name| self.server_of(self.node(name)?));
        let unchecked = servers.find_map(|server| ServerPorts::from(server).mistake_in_check(None));
        match unchecked.or_else(|| self.mistake_in_check()) {
            Some(mistake) => self.with_remedy(text!("{seen}: {}", mistake.reason()), &mistake, standbys[0]),
            None if self.pool.is_some() => Diagnosis::of_settings(seen, &[]),
            None => Diagnosis::of_settings(seen, &["httpchk"]).advising(check_for_leader()),
        }
    }

    fn misses_leader(&self, server: &ServerView) -> Diagnosis {
        let leader = &server.name;
        let seen = text!("HAProxy считает лидера {leader} недоступным", "HAProxy reports the leader {leader} as down");
        let rejects_success = server.check_code == Some(200);

        let mistake = self.mistake_in_check_port(leader).or_else(|| self.mistake_in_answer(server));
        if let Some(mistake) = mistake {
            return self.with_remedy(text!("{seen}: {}", mistake.reason()), &mistake, leader);
        }
        let summary = text!("{seen}: его проверка даёт {}", "{seen}: its health check gives {}", server.check());
        Diagnosis::of_settings(summary, if rejects_success { &["http-check expect"] } else { &[] })
    }

    fn mistake_in_check(&self) -> Option<ProxyMistake> {
        ProxyMistake::of_check(&self.pool.as_ref()?.check)
    }

    fn mistake_in_check_port(&self, node: &str) -> Option<ProxyMistake> {
        let node = self.node(node)?;
        let is_http = matches!(self.pool.as_ref()?.check, Check::Http { .. });
        ServerPorts::from(self.server_of(node)?).mistake_in_check(if is_http { node.rest } else { None })
    }

    /// Why HAProxy rejects what the leader has answered. Without an answer, the request is not the cause.
    fn mistake_in_answer(&self, leader: &ServerView) -> Option<ProxyMistake> {
        let Check::Http { expect, .. } = &self.pool.as_ref()?.check else { return None };
        match (leader.check_code?, expect) {
            (200, Some(expect)) => Some(ProxyMistake::Expectation { expect: expect.clone() }),
            (200, None) => None,
            _ => self.mistake_in_check(),
        }
    }

    /// The remedy in the words of the file that the user has written. `node` is the one that the mistake concerns.
    fn with_remedy(&self, summary: Text, mistake: &ProxyMistake, node: &str) -> Diagnosis {
        let (Some(file), Some(pool)) = (&self.file, &self.pool) else {
            // The word `check` alone is in too many lines of a lab.
            let key = if *mistake == ProxyMistake::OnlyConnects { "check: tcp" } else { mistake.key_in_lab() };
            return Diagnosis::of_settings(summary, &[key]).advising(mistake.remedy_in_lab());
        };

        let node = self.node(node);
        let sql_port = node.map_or(5432, |it| it.sql);
        let rest_port = node.and_then(|it| it.rest).unwrap_or(8008);
        let Correction { span, remedy } = ProxyFile { text: &file.text, pool, sql_port, rest_port }.correction(mistake);
        let (line, _) = file.position(span.start);
        let text = file.without_passwords().lines().nth(line - 1).unwrap_or_default().trim().to_owned();

        let mut found = Diagnosis::of_settings(summary, &[]).advising(remedy);
        found.places.push(Place { file: file.name.clone(), line, text });
        found
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrun_diagnosis::Sources;
    use labrun_lab::diagnostic::File;
    use labrun_lab::model::Lang;

    use super::super::proxy::tests::{RIGHT, read};
    use super::*;

    /// `a` leads, these servers are up, and the others have answered with `code`.
    fn view(up: &[&str], code: u16) -> ProxyView {
        let servers = ["a", "b"].map(|name| ServerView {
            name: name.to_owned(),
            section: "postgres".to_owned(),
            status: if up.contains(&name) { "UP" } else { "DOWN" }.to_owned(),
            check_status: "L7STS".to_owned(),
            check_code: Some(code),
            sessions: 0,
            is_backup: false,
        });
        ProxyView {
            servers: servers.into(),
            up: up.iter().map(|name| (*name).to_owned()).collect(),
            ..ProxyView::default()
        }
    }

    fn in_lab(up: &[&str], from: &str, to: &str) -> String {
        let found = read(&RIGHT.replace(from, to)).misrouted("a", &view(up, 503));
        found.map_or_default(|found| found.brief_with_remedy().en().to_owned())
    }

    fn in_project(view: &ProxyView, from: &str, to: &str) -> Diagnosis {
        let text = RIGHT.replace(from, to);
        let config = ProxyConfig { file: Some(Arc::new(File::new("haproxy.cfg", &text))), ..read(&text) };
        let mut found = config.misrouted("a", view).unwrap();
        found.locate(&Sources::default());
        found
    }

    #[test]
    fn a_lab_gets_the_remedy_in_its_own_words() {
        let both = ["a", "b"];
        assert_eq!(in_lab(&["a"], "", ""), "");
        assert!(in_lab(&both, "httpchk", "httpchk GET /health").ends_with("on replicas; write `check_path: /primary`"));
        assert!(
            in_lab(&both, "b:5432 check port 8008", "b:5432").ends_with("remove `check: false` from the server `b`")
        );
        assert!(in_lab(&both, " option httpchk\n", "").ends_with("write `check: http`"));
        assert!(in_lab(&[], "8008", "8009").contains("connects to port 8009, but the REST API listens on 8008; write"));
    }

    #[test]
    fn a_project_gets_its_wrong_line_and_one_instruction() {
        let mut found = in_project(&view(&["a", "b"], 200), "httpchk", "httpchk GET /health");
        assert_eq!(
            found.text(Lang::Ru),
            "HAProxy отправляет часть записей на b, где данные доступны только для чтения: на `/health` код 200 возвращают и \
             реплики\nсвязанные строки проекта:\n  haproxy.cfg:5  option httpchk GET /health\n\
             что делать: замените строку 5 на `option httpchk`\n"
        );
        found.defer_to_linter();
        assert_eq!(found.text(Lang::En).lines().count(), 1);

        let found = in_project(&view(&[], 200), "httpchk\n", "httpchk\n http-check expect status 201\n");
        assert_eq!(found.remedy.unwrap().en(), "replace line 6 with `http-check expect status 200`");
    }

    #[test]
    fn a_right_file_is_not_blamed() {
        for seen in [view(&["a", "b"], 200), view(&[], 503)] {
            let found = in_project(&seen, "", "");
            assert!(found.remedy.is_none() && found.places.is_empty() && found.settings.is_empty(), "{found:?}");
        }
    }
}
