//! Validates the key figures that a lab names for a check.

use super::Meaning;
use super::check::CheckSource;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::expr::infer::Scope;
use crate::model::{Figure, named_steps};
use crate::text;
use crate::types::{Type, workload};

/// The names for the expressions of a figure.
struct FigureScope<'a> {
    params: Type,
    result: Type,
    captures: &'a Type,
}

impl Scope for FigureScope<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        let field = |of: &Type| of.fields()?.get(name).map(|field| field.is.clone());
        match name {
            "params" => Some(self.params.clone()),
            "vars" => Some(Type::Any),
            _ => field(&self.result).or_else(|| field(self.captures)),
        }
    }

    fn names(&self) -> Vec<String> {
        let fields = [&self.result, self.captures].into_iter().filter_map(Type::fields);
        fields.flat_map(|fields| fields.keys()).map(ToString::to_string).chain(["params".to_owned()]).collect()
    }
}

impl Meaning<'_> {
    pub(super) fn figures(&mut self, figures: &[Figure], source: &CheckSource, path: &[&str]) {
        for (index, figure) in figures.iter().enumerate() {
            self.figure(figure, source, &[path, &["figures", &index.to_string()]].concat());
        }
    }

    fn figure(&mut self, figure: &Figure, source: &CheckSource, path: &[&str]) {
        if !matches!((&figure.ms, &figure.count, &figure.of), (Some(_), None, None) | (None, Some(_), _)) {
            let message = text!("показателю нужен либо `ms`, либо `count`", "a figure needs either `ms` or `count`");
            let place = self.key(path);
            self.error(Code::UnknownValue, message, place).with_help(text!(
                "`ms` — длительность, `count` — число; `of` указывают только вместе с `count`",
                "`ms` is a duration and `count` a number; `of` can only be used with `count`"
            ));
        }
        let check = &source.check;
        let Some((step, _)) = named_steps(&check.steps, "").find(|(_, id)| *id == figure.step) else {
            let ids = || check.steps.iter().filter_map(|step| step.id.as_deref());
            let help = nearest(&figure.step, ids())
                .map_or_else(|| text!("её шаги: {}", "its steps are {}", listed(ids())), did_you_mean);
            let message = text!(
                "в проверке `{}` нет шага `{}`",
                "the check `{}` has no step `{}`",
                source.written_name(),
                figure.step
            );
            let place = self.value(&[path, &["step"]].concat());
            self.error(Code::UnknownName, message, place).with_help(help);
            return;
        };
        let result = step.result(&workload::started(check.steps.iter().map(|step| &step.action)));
        let scope = FigureScope { params: Type::names(check.params.keys()), result, captures: &source.captures };
        for (key, expression) in
            [("ms", &figure.ms), ("count", &figure.count), ("of", &figure.of), ("when", &figure.when)]
        {
            if let Some(expression) = expression {
                let place = self.value(&[path, &[key]].concat());
                self.expression(expression, place, &scope);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::library::{builtin, builtin_labs};
    use crate::load::{load, load_text};

    #[test]
    fn every_included_lab_names_its_figures() {
        for name in builtin_labs() {
            let lab = load(&format!("builtin:{name}")).expect(name).lab.file;
            assert!(lab.parts.iter().flat_map(|part| &part.checks).any(|used| !used.figures.is_empty()), "{name}");
        }
    }

    #[test]
    fn mistakes_in_a_figure_are_reported() {
        let (lab, used) = (builtin("labs/ha-postgres/lab.yaml").expect("included"), "      - use: routing\n");
        let findings = |figure: &str| {
            let text = lab.replace(used, &format!("{used}        figures: [{{title: T, {figure}}}]\n"));
            let found = load_text("mine", &text).err().map(|error| error.diagnostics).unwrap_or_default();
            found
                .iter()
                .map(|one| format!("{} {}", one.message, one.help.as_ref().map(crate::Text::en).unwrap_or("")))
                .collect::<String>()
        };
        assert_eq!(findings("step: sessions, count: count, of: written | length + params.table | length"), "");
        for (figure, expected) in [
            ("step: sesions, count: count", "has no step `sesions` did you mean `sessions`?"),
            ("step: sessions, count: cuont", "did you mean `count`?"),
            ("step: sessions", "either `ms` or `count`"),
            ("step: sessions, ms: count, of: count", "either `ms` or `count`"),
        ] {
            assert!(findings(figure).contains(expected), "{figure}: {}", findings(figure));
        }
    }
}
