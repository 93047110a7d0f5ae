//! A part of a course, for grading on several machines.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use labrun_lab::localized;
use labrun_report::put;

use crate::GradeError;

/// The file in a folder of results that says which part they are.
const FILE: &str = ".partition";

/// Part `index` of `count`, counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Partition {
    index: usize,
    count: usize,
}

impl Partition {
    /// The whole course.
    pub const ALL: Partition = Partition { index: 1, count: 1 };

    fn new(index: usize, count: usize) -> Option<Partition> {
        (1..=count).contains(&index).then_some(Partition { index, count })
    }

    /// Whether the submission with this place belongs to it.
    pub fn has(self, place: usize) -> bool {
        place % self.count == self.index - 1
    }

    /// The part that was graded in a folder of results before.
    pub fn stored(to: &Path) -> Option<Partition> {
        std::fs::read_to_string(to.join(FILE)).ok()?.trim().parse().ok()
    }

    /// Notes in a folder of results which part they are.
    pub fn store(self, to: &Path) -> Result<(), GradeError> {
        if self != Partition::ALL || Partition::stored(to).is_some() {
            put(&to.join(FILE), format!("{self}\n").as_bytes())?;
        }
        Ok(())
    }

    /// The part of a job: from the variables of a Slurm array or of GitLab's `parallel`. Slurm describes only the array that
    /// was just submitted, which can be some tasks of an earlier one; `stored` is the part that such a task had then.
    pub fn of_job(
        variable: impl Fn(&str) -> Option<String>,
        stored: Option<Partition>,
    ) -> Result<Partition, GradeError> {
        let number = |name: &str| variable(name)?.parse::<usize>().ok();
        let Some(task) = number("SLURM_ARRAY_TASK_ID") else {
            let of_gitlab = || Partition::new(number("CI_NODE_INDEX")?, number("CI_NODE_TOTAL")?);
            return Ok(of_gitlab().unwrap_or(Partition::ALL));
        };
        // A whole array has several tasks at equal distances, beginning with any number.
        let of_array = || {
            let [first, last, count] = ["MIN", "MAX", "COUNT"].map(|name| number(&format!("SLURM_ARRAY_TASK_{name}")));
            let (first, count, step) = (first?, count?, number("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1));
            let is_whole = count > 1 && last?.checked_sub(first)? == (count - 1).checked_mul(step)?;
            Partition::new(task.checked_sub(first)? / step + 1, count).filter(|_| is_whole)
        };
        match (of_array(), stored) {
            (Some(part), None) | (None, Some(part)) => Ok(part),
            (Some(part), Some(stored)) if part == stored => Ok(part),
            _ => Err(GradeError::UnknownPartition(task)),
        }
    }
}

impl FromStr for Partition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parsed =
            text.split_once('/').and_then(|(index, count)| Partition::new(index.parse().ok()?, count.parse().ok()?));
        parsed.ok_or_else(|| {
            localized!("укажите номер части и их число: 2/5", "use the number of the part and of all parts: 2/5")
        })
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_have_every_submission_once() {
        let parts: Vec<Partition> = ["1/3", "2/3", "3/3"].iter().map(|text| text.parse().unwrap()).collect();
        for place in 0..20 {
            assert_eq!(parts.iter().filter(|part| part.has(place)).count(), 1);
        }
        for wrong in ["0/3", "4/3", "1", "a/b", "1/0"] {
            assert!(wrong.parse::<Partition>().is_err(), "{wrong}");
        }
    }

    /// The part of a task in an array with these values of `MIN`, `MAX`, `COUNT` and `STEP`.
    fn of_task(task: usize, array: [usize; 4], stored: &str) -> Option<String> {
        let values = ["MIN", "MAX", "COUNT", "STEP"].into_iter().zip(array).chain([("ID", task)]);
        let variable = |name: &str| {
            values
                .clone()
                .find(|(own, _)| name == format!("SLURM_ARRAY_TASK_{own}"))
                .map(|(_, value)| value.to_string())
        };
        Partition::of_job(variable, stored.parse().ok()).ok().map(|part| part.to_string())
    }

    #[test]
    fn jobs_know_their_part() {
        assert_eq!(Partition::of_job(|_| None, "2/3".parse().ok()).unwrap(), Partition::ALL);
        let gitlab = |name: &str| name.starts_with("CI_NODE_").then(|| "3".to_owned());
        assert_eq!(Partition::of_job(gitlab, None).unwrap().to_string(), "3/3");
        assert_eq!(of_task(11, [10, 13, 4, 1], "").unwrap(), "2/4");
        assert_eq!([1, 3, 5, 7].map(|task| of_task(task, [1, 7, 4, 2], "").unwrap()), ["1/4", "2/4", "3/4", "4/4"]);
    }

    #[test]
    fn a_repeated_task_keeps_its_part_or_is_refused() {
        let (single, list, range) = ([4, 4, 1, 1], [1, 9, 3, 1], [3, 4, 2, 1]);
        assert_eq!([single, list].map(|array| of_task(4, array, "4/10").unwrap()), ["4/10", "4/10"]);
        assert_eq!([of_task(4, single, ""), of_task(4, list, ""), of_task(4, range, "4/10")], [None, None, None]);
    }
}
