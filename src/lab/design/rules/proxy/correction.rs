//! The edit of haproxy.cfg that corrects a mistake. It names the line, and asks for nothing that the file has already.

use std::ops::Range;

use labrun_formats::haproxy::{self, Check, Pool, Server, Word};

use super::check::{expects_failure, reads_body};
use super::{ProxyMistake, ServerPorts};
use crate::{Text, text};

/// A section of haproxy.cfg, and the ports of the nodes behind it.
#[derive(Debug, Clone, Copy)]
pub struct ProxyFile<'a> {
    /// The whole file.
    pub text: &'a str,
    pub pool: &'a Pool,
    pub sql_port: u16,
    pub rest_port: u16,
}

/// Where the file is wrong, and what to do there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Correction {
    pub span: Range<usize>,
    pub remedy: Text,
}

impl ProxyFile<'_> {
    pub fn correction(&self, mistake: &ProxyMistake) -> Correction {
        match mistake {
            ProxyMistake::ExpectsHttp => self.correct_mode(),
            ProxyMistake::OnlyConnects | ProxyMistake::Request { .. } => self.correct_request(),
            ProxyMistake::Expectation { .. } => self.correct_expectation(),
            ProxyMistake::Unchecked { server } => self.add_check_port(server),
            ProxyMistake::CheckPort { server, asked, .. } => self.correct_check_port(server, *asked),
            ProxyMistake::SqlPort { server, port, sql } => {
                let span = self.server(server).map_or(&self.pool.span, |it| &it.address_span);
                self.replace_words(span, &format!(":{port}"), &format!(":{sql}"))
            }
            ProxyMistake::NoServer { node } => {
                let last = self.pool.servers.last().map_or(&self.pool.span, |it| &it.span);
                let line = format!("server {node} {node}:{} check port {}", self.sql_port, self.rest_port);
                Correction { span: self.pool.span.clone(), ..self.add_line(last, &line) }
            }
        }
    }

    fn correct_mode(&self) -> Correction {
        let span = self.pool.http.as_ref().unwrap_or(&self.pool.span);
        // The statistics page can need the `mode http` of `defaults`.
        if self.section_of(span) == "defaults" && self.section_of(&self.pool.span) == "listen" {
            return Correction { span: span.clone(), ..self.add_line(&self.pool.span, "mode tcp") };
        }
        self.replace_line(span, "mode tcp")
    }

    fn correct_request(&self) -> Correction {
        let (span, expect) = match &self.pool.check {
            Check::Connect { span } => (span.as_ref(), None),
            Check::Http { span, expect, .. } => (Some(span), expect.as_deref()),
        };
        // The answer to the default method, OPTIONS, has no text.
        let option = if expect.is_some_and(reads_body) { "option httpchk GET /primary" } else { "option httpchk" };
        let right = match span.map(|span| self.line_at(span).split_whitespace().next()) {
            Some(Some("http-check")) => "http-check send meth GET uri /primary",
            Some(Some("tcp-check")) => r"tcp-check send GET\ /primary\ HTTP/1.0\r\n\r\n",
            _ => option,
        };

        // Other sections can rely on a line in `defaults`, such as one for reads.
        let is_in_defaults = span.is_some_and(|span| self.section_of(span) == "defaults");
        let is_shared = is_in_defaults && right == option && read_pools(self.text).len() > 1;
        let mut edited = self.text.to_owned();
        let mut correction = match span {
            Some(span) if !is_shared => {
                edited.replace_range(self.line_range(span), right);
                self.replace_line(span, right)
            }
            _ => {
                edited.insert_str(self.line_range(&self.pool.span).end, &format!("\n{right}"));
                Correction { span: span.unwrap_or(&self.pool.span).clone(), ..self.add_line(&self.pool.span, right) }
            }
        };

        if expect.is_some_and(expects_failure) {
            correction.remedy = text!("{} и {}", "{}, and {}", correction.remedy, self.correct_expectation().remedy);
        }
        // A wrong port of an HTTP check is a mistake of its own.
        if matches!(self.pool.check, Check::Connect { .. }) && self.misses_rest_api(&edited) {
            correction.remedy = text!(
                "{} и задайте каждому серверу `check port {}`",
                "{}, and give each server `check port {}`",
                correction.remedy,
                self.rest_port
            );
        }
        correction
    }

    /// Whether a health check of the section goes to another port than the REST API in this version of the file.
    fn misses_rest_api(&self, text: &str) -> bool {
        let pools = read_pools(text).into_iter().filter(|pool| pool.name == self.pool.name);
        let mut servers = pools.flat_map(|pool| pool.servers).filter(|server| server.checked);
        servers.any(|server| ServerPorts::from(&server).mistake_in_check(Some(self.rest_port)).is_some())
    }

    fn correct_expectation(&self) -> Correction {
        let lines = self.applying_lines();
        let expectation = lines.iter().rfind(|words| words.get(1).is_some_and(|word| word.text == "expect"));
        let Some([first, .., last]) = expectation.map(Vec::as_slice) else {
            return self.add_line(&self.pool.span, "http-check expect status 200");
        };
        let right = match first.text.as_str() {
            "tcp-check" => r"tcp-check expect rstring HTTP/1.[01]\ 200",
            _ => "http-check expect status 200",
        };
        self.replace_line(&(first.span.start..last.span.end), right)
    }

    fn correct_check_port(&self, server: &str, asked: Option<u16>) -> Correction {
        let Some((own, asked)) = self.server(server).filter(|it| it.check_port.is_some()).zip(asked) else {
            return self.add_check_port(server);
        };

        // `http-check connect` overrides the server's own line, and that overrides `default-server`.
        let mut written = Vec::new();
        for words in self.applying_lines() {
            let rank = match words[0].text.as_str() {
                "http-check" | "tcp-check" => 2,
                "default-server" => 0,
                _ if words[0].span.start == own.span.start => 1,
                _ => continue,
            };
            for [key, value] in words.array_windows() {
                if key.text == "port" && value.text == asked.to_string() {
                    written.push((rank, key.span.start..value.span.end));
                }
            }
        }
        let span = written.iter().max_by_key(|(rank, _)| *rank).map_or(&own.span, |(_, span)| span);
        self.replace_words(span, &format!("port {asked}"), &format!("port {}", self.rest_port))
    }

    fn add_check_port(&self, server: &str) -> Correction {
        let span = self.server(server).map_or(&self.pool.span, |it| &it.span);
        let right = format!("check port {}", self.rest_port);
        let own: Vec<&str> = self.line_at(span).split_whitespace().collect();
        if own.contains(&"no-check") {
            return self.replace_words(span, "no-check", &right);
        }
        if own.contains(&"check") {
            return self.replace_words(span, "check", &right);
        }

        let has_port = self.server(server).is_some_and(|it| it.check_port == Some(self.rest_port));
        let missing = if has_port { "check" } else { &right };
        let line = self.number(span);
        let remedy = text!("допишите `{missing}` в строку {line}", "add `{missing}` to line {line}");
        Correction { span: span.clone(), remedy }
    }

    fn replace_line(&self, span: &Range<usize>, right: &str) -> Correction {
        let line = self.number(span);
        let remedy = text!("замените строку {line} на `{right}`", "replace line {line} with `{right}`");
        Correction { span: span.clone(), remedy }
    }

    fn replace_words(&self, span: &Range<usize>, wrong: &str, right: &str) -> Correction {
        let line = self.number(span);
        let remedy = text!(
            "в строке {line} замените `{wrong}` на `{right}`",
            "in line {line}, replace `{wrong}` with `{right}`"
        );
        Correction { span: span.clone(), remedy }
    }

    fn add_line(&self, after: &Range<usize>, right: &str) -> Correction {
        let line = self.number(after);
        let remedy =
            text!("после строки {line} добавьте строку `{right}`", "after line {line}, add the line `{right}`");
        Correction { span: after.clone(), remedy }
    }

    fn server(&self, name: &str) -> Option<&Server> {
        self.pool.servers.iter().find(|server| server.name == name)
    }

    /// The lines of the section, after those of the `defaults` above it.
    fn applying_lines(&self) -> Vec<Vec<Word>> {
        let mut applies = false;
        let mut lines = Vec::new();
        for words in haproxy::lines(self.text, &str::to_owned) {
            let first = &words[0];
            if haproxy::SECTIONS.contains(&first.text.as_str()) {
                let is_above = first.span.start < self.pool.span.start;
                applies = first.span.start == self.pool.span.start || (is_above && first.text == "defaults");
            } else if applies {
                lines.push(words);
            }
        }
        lines
    }

    /// The kind of the section that has this place, such as `defaults`.
    fn section_of(&self, span: &Range<usize>) -> &str {
        let above = self.text[..self.line_range(span).end].lines().rev();
        let mut keywords = above.filter_map(|line| line.split_whitespace().next());
        keywords.find(|word| haproxy::SECTIONS.contains(word)).unwrap_or_default()
    }

    fn line_range(&self, span: &Range<usize>) -> Range<usize> {
        let start = self.text[..span.start].rfind('\n').map_or(0, |at| at + 1);
        let end = self.text[span.start..].find('\n').map_or(self.text.len(), |at| span.start + at);
        start..end
    }

    fn line_at(&self, span: &Range<usize>) -> &str {
        &self.text[self.line_range(span)]
    }

    fn number(&self, span: &Range<usize>) -> usize {
        self.text[..span.start].matches('\n').count() + 1
    }
}

fn read_pools(text: &str) -> Vec<Pool> {
    haproxy::read(text, &str::to_owned).pools
}
