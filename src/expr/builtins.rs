//! The filters and tests that replace minijinja's where it would invent a result, and those that [`super::strict`] inserts.

use std::cmp::Ordering;

use minijinja::value::{Kwargs, Rest, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, Value, filters, tests};

use super::compare::{self, Given, OPERATORS, Operator};
use super::kinds::{items, kind};
use super::mismatch::Mismatch;
use super::number::{self, Number};
use labrun_locale::{Text, text};

/// How many items of lists, or bytes of texts, a comparison reads for one unit of fuel.
const PER_FUEL: usize = 64;

pub(super) fn install(env: &mut Environment<'_>) {
    inserted(env);
    numbers(env);
    for (operator, names) in OPERATORS {
        for name in names {
            env.add_test(*name, move |state: &State, left: &Value, right: &Value| {
                compared(state, left, operator, right, Given { left: false, right: true })
            });
        }
    }
    for (name, truth, letter) in [("true", true, "t"), ("false", false, "f")] {
        env.add_test(name, move |value: &Value| {
            value.as_str() == Some(letter) || (kind(value) == ValueKind::Bool && value.is_true() == truth)
        });
    }
    for (name, at_start) in [("startingwith", true), ("endingwith", false)] {
        env.add_test(name, move |whole: &Value, part: &Value| {
            let is_single = |value: &Value| value.is_number() || value.as_str().is_some();
            let (text, end) = (whole.to_string(), part.to_string());
            match kind(whole) {
                ValueKind::None | ValueKind::Undefined => Ok(false),
                _ if end.is_empty() || !is_single(whole) || !is_single(part) => Err(Mismatch::of(whole, part).into()),
                _ => Ok::<_, Error>(if at_start { text.starts_with(&end) } else { text.ends_with(&end) }),
            }
        });
    }
    env.add_filter("bool", |state: &State, value: &Value| filters::bool(state, value).map(|_| compare::is_true(value)));
    env.add_filter("min", |state: &State, list: Value, options: Kwargs| extreme(state, list, options, Ordering::Less));
    env.add_filter("max", |state: &State, list: Value, options: Kwargs| {
        extreme(state, list, options, Ordering::Greater)
    });
    env.add_filter("sort", sort);
}

fn inserted(env: &mut Environment<'_>) {
    env.add_filter("_defined", |value: Value, source: &str| match value.is_undefined() {
        true => Err(undefined(text!("`{source}` не определено", "`{source}` is undefined"))),
        false => Ok(value),
    });
    env.add_filter("_present", |value: Value| match value.is_none() {
        true => Err(Error::from(Mismatch::NoValue)),
        false => Ok(value),
    });
    env.add_filter("_items", |state: &State, list: Value| {
        state.consume_fuel(list.len().unwrap_or(0) as u64)?;
        let is_complete = items(&list).all(|item| !item.is_undefined());
        let missing = || undefined(text!("элемент не определён", "an item is undefined"));
        is_complete.then_some(list).ok_or_else(missing)
    });
    env.add_filter("_field", |state: &State, list: Value, paths: String| {
        for path in paths.split(',').map(str::trim).filter(|path| !path.is_empty()) {
            if fields(state, &list, Some(path))?.iter().any(Value::is_undefined) {
                return Err(undefined(text!("у элемента нет поля `{path}`", "an item has no field `{path}`")));
            }
        }
        Ok(list)
    });
    // After the first value and whether it is given, each further value comes with its operator.
    env.add_filter("_compare", |state: &State, first: &Value, is_given: bool, rest: Rest<Value>| {
        let mut left = (first, is_given);
        for [operator, right, is_given] in rest.as_chunks().0 {
            let operator = OPERATORS.iter().find(|(known, _)| Some(*known as usize) == operator.as_usize());
            let (operator, _) = operator.ok_or(ErrorKind::InvalidOperation)?;
            if !compared(state, left.0, *operator, right, Given { left: left.1, right: is_given.is_true() })? {
                return Ok(false);
            }
            left = (right, is_given.is_true());
        }
        Ok::<_, Error>(true)
    });
    env.add_filter("_number", operand);
    env.add_filter("_add", |state: &State, left: Value, right: Value, options: Kwargs| {
        let is_numeric = |value: &Value| value.is_none() || Number::of(value).is_some();
        let is_sum = is_numeric(&left) && is_numeric(&right);
        let (left, right) = if is_sum { (operand(&left)?, operand(&right)?) } else { (left, right) };
        // This is the only way to minijinja's `+`, which also joins texts and lists.
        filters::sum(state, Value::from(vec![right]), None, Some(left), options)
    });
    env.add_test("_true", compare::is_true);
    env.add_function("_unchecked", || {
        let message = text!(
            "labrun не может проверить значения в этом тексте; напишите его проще",
            "labrun cannot check the values in this text; write it in a simpler way"
        );
        Err::<Value, _>(crate::failure::error(ErrorKind::InvalidOperation, message))
    });
}

fn numbers(env: &mut Environment<'_>) {
    env.add_filter(
        "int",
        |state: &State, value: &Value, default: Option<Value>, base: Option<u32>, options: Kwargs| {
            let has_default = default.is_some() || options.has("default");
            let has_digits = (base.is_some() || options.has("base")) && !value.is_none();
            let value = if has_default || has_digits { value.clone() } else { numeric(value)? };
            filters::int(state, &value, default, base, options)
        },
    );
    env.add_filter("float", |state: &State, value: &Value, default: Option<Value>, options: Kwargs| {
        let value =
            if default.is_some() || options.has("default") { number::converted(value) } else { numeric(value)? };
        filters::float(state, &value, default, options)
    });
    env.add_filter("abs", |value: &Value| filters::abs(numeric(value)?));
    env.add_filter("round", |value: &Value, digits: Option<i32>, method: Option<&str>, options: Kwargs| {
        filters::round(numeric(value)?, digits, method, options)
    });
    env.add_filter("sum", |state: &State, list: &Value, path: Option<&str>, start: Option<Value>, options: Kwargs| {
        let terms = fields(state, &filters::list(state, list.clone())?, path.or(options.get("attribute")?))?;
        let terms = terms.iter().map(operand).collect::<Result<Vec<_>, _>>()?;
        filters::sum(state, Value::from(terms), None, start, options)
    });
    env.add_test("odd", |value: &Value| numeric(value).map(tests::is_odd));
    env.add_test("even", |value: &Value| numeric(value).map(tests::is_even));
    env.add_test("divisibleby", |value: &Value, by: &Value| {
        Ok::<_, Error>(tests::is_divisibleby(&numeric(value)?, &numeric(by)?))
    });
}

fn undefined(message: Text) -> Error {
    crate::failure::error(ErrorKind::UndefinedError, message)
}

/// A value that must be a number. minijinja would make 0 of `none` and of `NaN`.
fn numeric(value: &Value) -> Result<Value, Error> {
    let is_number = Number::of(value).is_some() || kind(value) == ValueKind::Bool;
    if is_number { Ok(number::converted(value)) } else { Err(Mismatch::NoNumber(value.clone()).into()) }
}

/// A value in arithmetic, which also repeats texts and lists.
fn operand(value: &Value) -> Result<Value, Error> {
    if value.is_none() { numeric(value) } else { Ok(number::converted(value)) }
}

fn compared(state: &State, left: &Value, operator: Operator, right: &Value, given: Given) -> Result<bool, Error> {
    let mut unpaid = 0;
    charge(state, left, &mut unpaid)?;
    charge(state, right, &mut unpaid)?;
    Ok(compare::compare(left, operator, right, given)?)
}

/// Pays for reading a value. A short template can build a list that contains the same lists billions of times.
fn charge(state: &State, value: &Value, unpaid: &mut usize) -> Result<(), Error> {
    *unpaid += 1 + value.as_str().map_or(0, str::len) / 8;
    state.consume_fuel((*unpaid / PER_FUEL) as u64)?;
    *unpaid %= PER_FUEL;
    match kind(value) {
        ValueKind::Seq => items(value).try_for_each(|item| charge(state, &item, unpaid)),
        ValueKind::Map => items(value).try_for_each(|key| charge(state, &value.get_item(&key)?, unpaid)),
        _ => Ok(()),
    }
}

/// The items of a list, or their values at a path such as `patroni.config_key` or `0`.
fn fields(state: &State, list: &Value, path: Option<&str>) -> Result<Vec<Value>, Error> {
    let step = |value: Value, name: &str| {
        let found = name.parse().map_or_else(|_| value.get_attr(name), |position| value.get_item_by_index(position));
        found.unwrap_or_default()
    };
    let field = |item| path.iter().flat_map(|path| path.split('.')).fold(item, step);
    items(list).map(|item| state.consume_fuel(1).map(|()| field(item))).collect()
}

/// The amounts of values that all have the same unit. `none` comes first.
fn amounts(keys: &[Value]) -> Option<Vec<Option<Number>>> {
    let (mut amounts, mut common) = (Vec::new(), None);
    for key in keys {
        let quantity = key.as_str().map_or_else(|| Some((Number::of(key)?, "")), number::quantity);
        amounts.push(match quantity {
            Some((amount, unit)) if *common.get_or_insert(unit) == unit => Some(amount),
            _ if key.is_none() => None,
            _ => return None,
        });
    }
    Some(amounts)
}

fn extreme(state: &State, list: Value, options: Kwargs, wanted: Ordering) -> Result<Value, Error> {
    let keys = fields(state, &list, options.get("attribute")?)?;
    let is_word = |key: &Value| key.as_str().is_some_and(|text| number::quantity(text).is_none());
    if keys.iter().all(is_word) || keys.iter().all(|key| kind(key) == ValueKind::Bool) {
        return if wanted.is_lt() { filters::min(state, list, options) } else { filters::max(state, list, options) };
    }
    charge(state, &list, &mut 0)?;
    let mut best = 0;
    for (place, key) in keys.iter().enumerate().skip(1) {
        if compare::order(key, &keys[best])? == wanted {
            best = place;
        }
    }
    Ok(items(&list).nth(best).unwrap_or_default())
}

fn sort(state: &State, list: Value, options: Kwargs) -> Result<Value, Error> {
    let keys = fields(state, &list, options.get("attribute")?)?;
    if options.args().next().is_none() && super::rows::is_table(&list) {
        charge(state, &list, &mut 0)?;
        let mut rows = keys;
        rows.sort_by_cached_key(super::rows::sort_key);
        return Ok(Value::from(rows));
    }
    let Some(amounts) = amounts(&keys).filter(|amounts| !amounts.is_empty()) else {
        return filters::sort(state, list, options);
    };
    let is_reversed = options.get::<Option<bool>>("reverse")? == Some(true);
    let mut pairs: Vec<_> = amounts.into_iter().zip(items(&list)).collect();
    pairs.sort_by(|(one, _), (other, _)| if is_reversed { other.cmp(one) } else { one.cmp(other) });
    Ok(pairs.into_iter().map(|(_, item)| item).collect())
}
