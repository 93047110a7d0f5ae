//! The values that a column can get: at and beside the constants of the queries, and real ones.

use jiff::ToSpan;
use jiff::civil::{Date, DateTime};

use super::catalog::{Column, Kind};
use super::hints::{Condition, Operator};

/// The longest text that is made for a condition on its length.
const LONGEST_TEXT: f64 = 200.0;
/// The most values in each list of a column.
const MAX_VALUES: usize = 100;
const YEARS: std::ops::RangeInclusive<f64> = 1900.0..=2100.0;

#[derive(Debug, Clone, Default)]
pub(super) struct Values {
    /// Those that probably fulfil one of the model's conditions. Without them, most variants would have no result.
    pub passing: Vec<String>,
    /// Those at which a near miss can behave differently.
    pub near: Vec<String>,
    /// Those that are worth an occasional try: constants that belong to no column, and related real values.
    pub rare: Vec<String>,
    /// Those of the real rows, each once.
    pub real: Vec<String>,
}

impl Values {
    /// The values of a column that no condition compares with a constant.
    pub fn of_real(kind: Kind, real: Vec<String>) -> Values {
        let mut values = Values { real, ..Values::default() };
        match kind {
            Kind::Boolean => values.real = vec!["t".to_owned(), "f".to_owned()],
            Kind::Integer | Kind::Decimal => values.rare.push("0".to_owned()),
            // The same month of another year, and another time of the same day.
            Kind::Date | Kind::Timestamp => {
                if let Some(day) = values.first_day() {
                    let related = [day, day.saturating_add(1.year()), day.saturating_add(1.day())];
                    values.rare = related.into_iter().flat_map(|day| times_of(day, kind)).collect();
                }
            }
            Kind::Text | Kind::Other => {}
        }
        values
    }

    fn first_day(&self) -> Option<Date> {
        self.real.first()?.get(..10)?.parse().ok()
    }

    /// The values for conditions on the column. Only the model's decide which ones pass.
    pub fn add(&mut self, kind: Kind, conditions: &[&Condition], is_model: bool) {
        let mut found = Values { real: self.real.clone(), ..Values::default() };
        match kind {
            Kind::Integer | Kind::Decimal => conditions.iter().for_each(|it| found.add_numbers(kind, it)),
            Kind::Date | Kind::Timestamp => found.add_dates(kind, conditions),
            Kind::Text => conditions.iter().for_each(|it| found.add_texts(it)),
            Kind::Other => found.passing.extend(conditions.iter().flat_map(|it| it.texts.clone())),
            Kind::Boolean => {}
        }

        self.near.append(&mut found.near);
        if is_model { &mut self.passing } else { &mut self.near }.append(&mut found.passing);
    }

    /// The values for conditions on something else, such as the alias of a sum.
    pub fn add_rare(&mut self, kind: Kind, conditions: &[&Condition]) {
        let mut found = Values::default();
        found.add(kind, conditions, false);
        self.rare.append(&mut found.near);
    }

    /// Leaves each value once, and only if it fits the column.
    pub fn tidy(&mut self, column: &Column) {
        // The lab's rows can lack a label that a query forgets.
        self.near.extend_from_slice(&column.labels);
        if let Some(codes) = &column.codes {
            for list in [&mut self.passing, &mut self.near, &mut self.rare] {
                list.retain(|value| codes.contains(value) || self.real.contains(value));
            }
        }

        for list in [&mut self.passing, &mut self.near, &mut self.rare, &mut self.real] {
            let mut seen = std::collections::HashSet::new();
            list.retain(|value| {
                column.max_length.is_none_or(|most| value.chars().count() <= most) && seen.insert(value.clone())
            });
            list.truncate(MAX_VALUES);
        }
    }

    /// `below`, `at` and `above` are the values around one constant.
    fn add_around(&mut self, operator: Option<Operator>, [below, at, above]: [Vec<String>; 3]) {
        self.passing.extend_from_slice(match operator {
            Some(Operator::Greater) => &above,
            Some(Operator::Less) => &below,
            Some(Operator::Excludes) => &[],
            _ => &at,
        });
        self.near.extend([below, at, above].concat());
    }

    fn add_numbers(&mut self, kind: Kind, condition: &Condition) {
        let mut numbers = condition.numbers.clone();
        numbers.extend(condition.texts.iter().filter_map(|text| text.parse::<f64>().ok()));
        if condition.has_product && numbers.len() > 1 {
            // In `seconds / 60 > 5`, the limit of the column is 300.
            let product = numbers.iter().product();
            if condition.columns.len() == 1 {
                numbers.clear();
            }
            numbers.push(product);
        }
        if condition.has_product && condition.columns.len() > 1 && !numbers.is_empty() {
            // `price * quantity` is at its limit if one factor is, and the other is 1.
            self.passing.push("1".to_owned());
        }

        for number in numbers {
            let around = match kind {
                Kind::Integer => [number.ceil() - 1.0, number.round(), number.floor() + 1.0],
                _ => [number - 0.01, number, number + 0.01],
            };
            self.add_around(condition.operator, around.map(|value| vec![decimal(value)]));
        }
    }

    fn add_texts(&mut self, condition: &Condition) {
        for text in &condition.texts {
            let is_pattern = matches!(condition.operator, Some(Operator::Like | Operator::Unlike));
            let core = if is_pattern { shortest_match(text) } else { text.clone() };
            let longer = [format!("{core} x"), format!("x {core}"), format!("x {core} x")];
            match condition.operator {
                Some(Operator::Excludes) => {}
                // Almost all real values can match the pattern.
                Some(Operator::Unlike) => self.passing.extend(["x".to_owned(), "z".to_owned()]),
                Some(Operator::Like) if text.ends_with('%') => {
                    let with_more = if text.starts_with('%') { &longer[2] } else { &longer[0] };
                    self.passing.extend([core.clone(), with_more.clone()]);
                }
                _ => self.passing.push(core.clone()),
            }
            self.near.extend(longer);
            self.near.push(core);
        }

        for length in condition.numbers.iter().filter(|length| (1.0..LONGEST_TEXT).contains(*length)) {
            if condition.texts.is_empty() {
                let around = [length - 1.0, *length, length + 1.0];
                self.add_around(condition.operator, around.map(|length| vec!["x".repeat(length as usize)]));
            }
        }
    }

    fn add_dates(&mut self, kind: Kind, conditions: &[&Condition]) {
        let numbers: Vec<f64> = conditions.iter().flat_map(|it| it.numbers.clone()).collect();
        let month = numbers.iter().find(|number| (1.0..=12.0).contains(*number)).map(|month| *month as i8);
        let real_day = self.first_day();
        for condition in conditions {
            let mut periods: Vec<(Date, Date)> = condition.texts.iter().filter_map(|text| period_in(text)).collect();
            for number in &condition.numbers {
                if YEARS.contains(number) {
                    periods.extend(period(*number as i16, month));
                } else if condition.columns.len() == 1 && !numbers.iter().any(|other| YEARS.contains(other)) {
                    periods.extend(real_day.and_then(|day| period(day.year(), Some(*number as i8))));
                }
            }
            for (first, last) in periods {
                let before = times_of(first.saturating_sub(1.day()), kind);
                let within = [times_of(first, kind), times_of(last, kind)].concat();
                self.add_around(condition.operator, [before, within, times_of(last.saturating_add(1.day()), kind)]);
                self.near.push(first.saturating_add(1.year()).to_string());
            }

            let exact_times =
                condition.texts.iter().filter(|text| text.contains(':') && text.parse::<DateTime>().is_ok());
            self.near.extend(exact_times.cloned());
            if let (Some(day), 2..) = (real_day, condition.columns.len()) {
                self.add_distances(day, condition);
            }
        }
    }

    /// For a condition on the days between two columns.
    fn add_distances(&mut self, day: Date, condition: &Condition) {
        let in_intervals = condition.texts.iter().filter_map(|text| text.split(' ').next()?.parse::<f64>().ok());
        for days in condition.numbers.iter().copied().chain(in_intervals) {
            let later = |days: f64| {
                let span = jiff::Span::new().try_days(days as i64).unwrap_or_default();
                vec![day.saturating_add(span).to_string()]
            };
            self.passing.push(day.to_string());
            self.add_around(condition.operator, [days - 1.0, days, days + 1.0].map(later));
        }
    }
}

fn decimal(number: f64) -> String {
    format!("{number:.4}").trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// A text that matches a pattern of `LIKE`, or a simple regular expression.
fn shortest_match(pattern: &str) -> String {
    pattern.replace(".*", "").replace(['%', '^', '$', '\\'], "").replace('_', "x")
}

/// A day as the values of a column. `BETWEEN` two dates misses the noon of the last one.
fn times_of(day: Date, kind: Kind) -> Vec<String> {
    match kind {
        Kind::Timestamp => vec![format!("{day} 00:00:00"), format!("{day} 12:00:00")],
        _ => vec![day.to_string()],
    }
}

/// The first and the last day of a year, or of one of its months.
fn period(year: i16, month: Option<i8>) -> Option<(Date, Date)> {
    let first = Date::new(year, month.unwrap_or(1), 1).ok()?;
    Some((first, if month.is_some() { first.last_of_month() } else { first.last_of_year() }))
}

/// The same for a constant such as `2024-03-08`, `2024-03` or `2024%`.
fn period_in(text: &str) -> Option<(Date, Date)> {
    let mut parts = text.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty());
    let year = parts.next()?.parse().ok().filter(|year: &i16| YEARS.contains(&f64::from(*year)))?;
    let month = parts.next().and_then(|month| month.parse().ok());
    match month.zip(parts.next().and_then(|day| day.parse().ok())) {
        Some((month, day)) => Date::new(year, month, day).ok().map(|day| (day, day)),
        None => period(year, month),
    }
}

/// The `number`th value for a key whose real values are used up.
pub(super) fn new_key(column: &Column, real: Option<&str>, number: usize) -> Option<String> {
    if let Some(codes) = &column.codes {
        return codes.get(number % codes.len().max(1)).cloned();
    }
    match column.kind {
        Kind::Integer | Kind::Decimal => Some((1_000 + number).to_string()),
        Kind::Date | Kind::Timestamp => {
            Some(Date::constant(2020, 1, 1).saturating_add((number as i64).days()).to_string())
        }
        Kind::Boolean => Some("t".to_owned()),
        Kind::Text => {
            let suffix = number.to_string();
            let kept = column.max_length.map_or(usize::MAX, |most| most.saturating_sub(suffix.len()));
            Some(real.unwrap_or("x").chars().take(kept).chain(suffix.chars()).collect())
        }
        // A UUID ends with twelve digits.
        Kind::Other => Some(format!("{}{number:012}", real.filter(|real| real.len() == 36)?.get(..24)?)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::hints::Hints;
    use super::*;

    fn values(kind: Kind, condition: &str) -> Values {
        let hints = Hints::of(condition, &BTreeSet::from(["c"]));
        let mut values = Values::default();
        values.add(kind, &hints.conditions.iter().collect::<Vec<_>>(), true);
        values
    }

    #[test]
    fn the_values_are_at_and_beside_each_constant() {
        for (kind, condition, passing, near) in [
            (Kind::Integer, "c > 400", "401", "400"),
            (Kind::Integer, "c / 60 < 5", "299", "300"),
            (Kind::Decimal, "c >= 0.99", "0.99", "0.98"),
            (Kind::Text, "c LIKE 'The%'", "The x", "x The"),
            (Kind::Text, "c NOT ILIKE '%data%'", "z", "x data x"),
            (Kind::Text, "c = 'Omsk'", "Omsk", "Omsk x"),
            (Kind::Text, "length(c) > 2", "xxx", "xx"),
            (Kind::Date, "extract(year FROM c) = 2024 AND extract(month FROM c) = 2", "2024-02-29", "2025-02-01"),
            (Kind::Timestamp, "c < '2024-03-01'", "2024-02-29 12:00:00", "2024-03-01 00:00:00"),
        ] {
            let found = values(kind, condition);
            assert!(found.passing.iter().any(|it| it == passing), "{condition}: {found:?}");
            assert!(found.near.iter().any(|it| it == near), "{condition}: {found:?}");
        }
    }
}
