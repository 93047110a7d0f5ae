//! Finds a service that was copied from another one, and still starts that one's file instead of its own.

use labrun_compose::Submission;
use labrun_compose::member::Member;
use labrun_compose::project::Service;
use labrun_locale::text;
use labrun_yaml::diagnostic::File;

use crate::problem::Problem;

/// Removes such a node, because the lines of the other one's file are right, and returns its mistake.
pub(crate) fn extract(submission: &Submission, nodes: &mut Vec<&Member>) -> Option<Problem> {
    if submission.unused.is_empty() {
        return None;
    }
    let with_problem = |(place, member): (usize, &&Member)| Some((place, problem(submission, member, nodes)?));
    let (place, problem) = nodes.iter().enumerate().find_map(with_problem)?;
    nodes.remove(place);
    Some(problem)
}

fn problem(submission: &Submission, member: &Member, nodes: &[&Member]) -> Option<Problem> {
    let service = member.service.as_ref()?;
    // A variable can give a node its own address in spite of a shared file.
    let (host, _) = member.connect("postgresql")?;
    let owner = submission.service_at(&host).filter(|owner| owner.name != service.name)?;
    let is_owner = |other: &&Member| {
        other.file.name == member.file.name && other.service.as_ref().is_some_and(|it| it.name == owner.name)
    };
    if !member.has_file || !nodes.iter().any(is_owner) {
        return None;
    }
    let own = submission.unused.iter().find(|file| has_address_of(file, service))?;

    let wrong = member.file.name.rsplit('/').next()?;
    let start = mention(submission, service, wrong)?;
    let message = text!(
        "`{}` запускается с файлом {} сервиса `{}`, а {} не используется",
        "`{}` starts with the file {} of `{}`, and {} is unused",
        service.name,
        member.file.name,
        owner.name,
        own.name
    );
    let help =
        text!("в этом сервисе замените {} на {}", "in this service, replace {} with {}", member.file.name, own.name);
    Some(Problem::new(message).on(submission.file(&service.at), start..start + wrong.len()).advice(help))
}

fn has_address_of(file: &File, service: &Service) -> bool {
    let addresses = file.text.lines().filter_map(|line| Some(line.split_once("connect_address:")?.1));
    let mut hosts = addresses.filter_map(|address| address.trim_start_matches([' ', '"', '\'']).split(':').next());
    hosts.any(|host| service.names().any(|name| name == host))
}

/// Where the lines of a service first have this text.
fn mention(submission: &Submission, service: &Service, text: &str) -> Option<usize> {
    let lines = &submission.file(&service.at).text;
    let start = service.at.span.start;
    let others = submission.project.services.iter().filter(|other| other.at.file == service.at.file);
    let end = others.map(|other| other.at.span.start).filter(|at| *at > start).min().unwrap_or(lines.len());
    Some(start + lines.get(start..end)?.find(text)?)
}
