//! The median and the range of a figure.

use std::fmt;

/// The value of one round; `None` if writes did not come back.
pub type Value = Option<f64>;

/// The values of a figure in all rounds.
#[derive(Debug, Clone, PartialEq)]
pub struct Spread {
    /// Sorted.
    numbers: Vec<f64>,
    /// In how many rounds writes did not come back.
    pub never: usize,
    /// Whether the values are counts, which are shown without decimals.
    counts: bool,
}

impl Spread {
    /// `None` if there are no values.
    pub fn of(values: &[Value], counts: bool) -> Option<Spread> {
        let mut numbers: Vec<_> = values.iter().flatten().copied().collect();
        numbers.sort_by(f64::total_cmp);
        (!values.is_empty()).then(|| Spread { never: values.len() - numbers.len(), numbers, counts })
    }

    pub fn rounds(&self) -> usize {
        self.numbers.len() + self.never
    }

    /// A round without recovery counts as longer than any other.
    pub fn median(&self) -> Value {
        let (lower, upper) = ((self.rounds() - 1) / 2, self.rounds() / 2);
        Some(self.numbers.get(lower)?.midpoint(*self.numbers.get(upper)?))
    }

    /// The minimum and the maximum of the rounds that have a number.
    pub fn range(&self) -> Option<(f64, f64)> {
        Some((*self.numbers.first()?, *self.numbers.last()?))
    }

    /// A value with the digits that are significant.
    pub fn number(&self, value: f64) -> String {
        let digits = match value {
            _ if self.counts => usize::from(value.fract() != 0.0),
            ..0.995 => 2,
            _ => 1,
        };
        format!("{value:.digits$}")
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((least, most)) = self.range() else { return f.write_str("no recovery") };
        let (least, most) = (self.number(least), self.number(most));
        let range = if least == most { least } else { format!("{least}–{most}") };
        let never = format!("no recovery in {} of {}", self.never, self.rounds());
        let Some(median) = self.median() else { return write!(f, "{never} (otherwise {range})") };
        let median = self.number(median);
        if median == range {
            write!(f, "**{median}**")?
        } else {
            write!(f, "**{median}** ({range})")?
        }
        if self.never > 0 { write!(f, ", {never}") } else { Ok(()) }
    }
}
