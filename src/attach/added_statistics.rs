//! The checks read HAProxy's statistics, which many working projects do not configure. In containers that labrun creates
//! for a project, it can add the page.

use std::sync::Arc;

use super::{containers, files, proxy};
use labrun_compose::haproxy;
use labrun_engine::Engine;
use labrun_lab::diagnostic::File;
use labrun_lab::model::Text;

/// It has its own `defaults`, so that no setting for PostgreSQL applies to it.
pub(crate) const SECTIONS: &str = "
defaults
    mode http
    timeout connect 10s
    timeout client 10s
    timeout server 10s
frontend labrun_statistics
    bind *:28404
    stats uri /
";

/// The new content of a file in a container.
#[derive(Debug)]
pub struct ChangedFile {
    /// The container's name.
    pub container: String,
    /// The absolute path in it.
    pub path: String,
    /// The content.
    pub text: String,
}

/// The configurations in a project's containers that lack a statistics page, with one. Those that a script creates do not
/// exist before the start.
pub async fn configurations_with_statistics(engine: &Engine, project: &str) -> Vec<ChangedFile> {
    let mut changed = Vec::new();
    for found in containers::of_project(engine, project).await.unwrap_or_default().all {
        let mut existing = Vec::new();
        for path in files::configurations(&found).into_iter().filter(|path| path.ends_with(".cfg")) {
            existing.extend(found.file(engine, &path).await.map(|text| (path, text)));
        }
        if let Ok([(path, text)]) = <[_; 1]>::try_from(existing) {
            changed.extend(with_page(text).map(|text| ChangedFile { container: found.container, path, text }));
        }
    }
    changed
}

/// The addition must not repair a file that HAProxy rejects: one without a line break at its end, or without a port. To one
/// without servers, a script probably appends them.
fn with_page(text: String) -> Option<String> {
    let read = haproxy::read(&Arc::new(File::new("haproxy.cfg", &text)), &|_| None);
    let has_port = read.sections.iter().any(|section| section.values(&["bind"]).next().is_some());
    let has_servers = read.pools.iter().any(|pool| !pool.servers.is_empty());
    (has_port && has_servers && text.ends_with('\n') && proxy::statistics(&read).is_none()).then(|| text + SECTIONS)
}

pub(crate) fn note(service: &str) -> Text {
    Text::Each {
        ru: format!("для проверок labrun добавил страницу статистики в настройки HAProxy в контейнере {service}"),
        en: format!(
            "for the checks, labrun added a statistics page to HAProxy's settings in the container of {service}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_added_once_and_repairs_nothing() {
        assert!(SECTIONS.contains(&format!("bind *:{}\n", haproxy::ADDED_STATISTICS_PORT)));
        let text = "listen pg\n bind *:5000\n stats enable\n server a a:5432\n";
        for unchanged in [&with_page(text.to_owned()).unwrap(), text.trim_end(), "global\n", "listen pg\n bind *:1\n"] {
            assert_eq!(with_page(unchanged.to_owned()), None, "{unchanged}");
        }
    }
}
