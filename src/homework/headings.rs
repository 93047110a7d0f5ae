//! Finds the task under whose number or text a query stands.

use std::collections::HashSet;
use std::sync::LazyLock;

use regex::Regex;

use crate::answers::Answer;
use crate::{nearest, parts};

/// The part of a task's words that a heading must have.
const QUOTED_SHARE: f64 = 0.8;
/// A shorter title can be in any comment by chance.
const LEAST_WORDS: usize = 3;

/// The number with which a heading begins: `-- 2.`, `/* Task 2`, `2)` or `## Q2`, but not `2.5`.
static NUMBER: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(concat!(
        r"^[-/*#= \t]*(?:(?:task|question|exercise|query|problem|q|ex|задание|задача|вопрос|запрос)[. ]*)?[#№ ]*",
        r"([0-9]{1,3})(?:[):,*]|\.?[ \t]|\.[^0-9]|\.?$)",
    ))
    .ok()
});

/// A task as a student's heading can name it.
#[derive(Debug, Clone)]
pub struct TaskName {
    /// The number in its title, or else at the end of its id.
    number: Option<u32>,
    words: HashSet<String>,
    /// The text of its model, if that is known before the run.
    model: String,
}

impl TaskName {
    /// That of a check with this id and the text of this task.
    pub fn new(id: &str, title: &str) -> TaskName {
        TaskName { number: leading_number(title).or(last_number(id)), words: words(title), model: String::new() }
    }

    /// The same task, which a query can also resemble.
    #[must_use]
    pub fn with_model(self, model: &str) -> TaskName {
        TaskName { model: model.to_owned(), ..self }
    }

    /// The part of its words that a heading has.
    fn share_in(&self, heading: &HashSet<String>) -> f64 {
        if self.words.len() < LEAST_WORDS {
            return 0.0;
        }
        self.words.intersection(heading).count() as f64 / self.words.len() as f64
    }
}

fn words(text: &str) -> HashSet<String> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

fn leading_number(line: &str) -> Option<u32> {
    NUMBER.as_ref()?.captures(&line.trim_end().to_lowercase())?.get(1)?.as_str().parse().ok()
}

fn last_number(name: &str) -> Option<u32> {
    name.rsplit(|c: char| !c.is_ascii_digit()).find(|digits| !digits.is_empty())?.parse().ok()
}

/// What stands above a query.
struct Heading {
    number: Option<u32>,
    words: HashSet<String>,
}

impl Heading {
    /// `above` are the lines since the previous query. The query's own `first_line` can begin with a number.
    fn of(above: &[&str], first_line: &str) -> Heading {
        // The headings of skipped tasks can come first.
        let numbered = above.iter().rposition(|line| leading_number(line).is_some());
        let own = &above[numbered.unwrap_or(0)..];

        let in_comment = numbered.and_then(|place| leading_number(above[place]));
        let of_file = above.iter().rev().find_map(|line| parts::file_begun_by(line)).and_then(last_number);
        Heading { number: leading_number(first_line).or(in_comment).or(of_file), words: words(&own.join(" ")) }
    }

    fn quoted_task(&self, tasks: &[TaskName]) -> Option<usize> {
        let mut quoted: Vec<(usize, f64)> = tasks.iter().map(|task| task.share_in(&self.words)).enumerate().collect();
        quoted.retain(|(_, share)| *share >= QUOTED_SHARE);
        // One task can repeat another one, and add something.
        quoted.sort_by(|one, other| {
            let by_length = tasks[other.0].words.len().cmp(&tasks[one.0].words.len());
            other.1.total_cmp(&one.1).then(by_length)
        });
        match quoted[..] {
            [(first, _), (second, _), ..] if tasks[first].words == tasks[second].words => None,
            [(first, _), ..] => Some(first),
            [] => None,
        }
    }
}

/// The number by which the student's headings know each task. It is empty if their numbers cannot be trusted.
fn task_numbers(tasks: &[TaskName], headings: &[Heading]) -> Vec<u32> {
    let written: Vec<u32> = headings.iter().filter_map(|heading| heading.number).collect();
    // The numbers begin again in each section, or they are pasted results.
    if written.len() < 2 || !written.is_sorted() {
        return Vec::new();
    }

    let stated: Vec<u32> = tasks.iter().filter_map(|task| task.number).collect();
    if stated.len() == tasks.len() && stated.is_sorted_by(|one, next| one < next) {
        return stated;
    }
    // If the assignment has more tasks than the lab, the lab's second one need not be number 2.
    let count = tasks.len() as u32;
    if written.iter().all(|number| *number <= count) { (1..=count).collect() } else { Vec::new() }
}

/// Gives each query of the file `text` the place of its task, as far as the file shows it.
pub fn assign(text: &str, answers: &mut [Answer], tasks: &[TaskName]) {
    if tasks.len() < 2 {
        return;
    }

    let models = nearest::Models::new(tasks.iter().map(|task| task.model.as_str()));
    for answer in &mut *answers {
        answer.resembles = models.most_similar(&answer.query.text);
    }

    let lines: Vec<&str> = text.lines().collect();
    let mut headings = Vec::new();
    let mut previous_end = 0;
    for answer in &*answers {
        let first = answer.query.line.saturating_sub(1);
        let first_line = lines.get(first..).and_then(|rest| rest.first().filter(|line| !line.is_empty()));
        let is_on_new_line = first >= previous_end;
        let above = lines.get(previous_end..first).unwrap_or_default();
        headings.push(Heading::of(above, if is_on_new_line { first_line.unwrap_or(&"") } else { "" }));
        previous_end = answer.last_line;
    }

    let numbers = task_numbers(tasks, &headings);
    for (answer, heading) in answers.iter_mut().zip(headings) {
        let by_number = numbers.iter().position(|number| Some(*number) == heading.number);
        answer.task = heading.quoted_task(tasks).or(by_number);
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::results::Query;

    use super::*;

    /// The task of each line with `SELECT`.
    fn tasks_of(text: &str, tasks: &[(&str, &str)]) -> Vec<Option<usize>> {
        let mut answers = Vec::new();
        for (place, _) in text.lines().enumerate().filter(|(_, line)| line.contains("SELECT")) {
            let mut answer = Answer::of(Query { line: place + 1, ..Query::default() });
            answer.last_line = place + 1;
            answers.push(answer);
        }
        let tasks: Vec<TaskName> = tasks.iter().map(|(id, title)| TaskName::new(id, title)).collect();
        assign(text, &mut answers, &tasks);
        answers.iter().map(|answer| answer.task).collect()
    }

    #[test]
    fn a_query_belongs_to_the_task_above_it() {
        let tasks = [("thick", "The titles of the thick books"), ("names", "The names of the readers in Tver")];
        for (text, expected) in [
            ("-- the names of the readers in Tver\nSELECT\n-- 4. All readers\nSELECT", [Some(1), None]),
            ("/* Task 1 */\nSELECT\n2) SELECT", [Some(0), Some(1)]),
            ("-- 1.\n-- 2.\nSELECT\n-- 2\nSELECT", [Some(1), Some(1)]),
            ("-- labrun: hw1.sql\nSELECT\n-- labrun: hw2.sql\nSELECT", [Some(0), Some(1)]),
            ("-- 2\nSELECT\n-- 1\nSELECT", [None, None]),
            ("-- 1\nSELECT\n-- 7\nSELECT", [None, None]),
        ] {
            assert_eq!(tasks_of(text, &tasks), expected, "{text}");
        }
        assert_eq!(tasks_of("-- 1\nSELECT\n-- 7\nSELECT", &[("q7", ""), ("q9", "")]), [None, Some(0)]);
    }
}
