//! Warns if the description of a lab alone shows that a check cannot pass.

use serde_json::json;

use super::Meaning;
use super::check::CheckSource;
use super::scope::AssumptionScope;
use crate::declared::features::Features;
use crate::diagnostic::Code;
use crate::model::CheckFile;
use crate::types::{Surroundings, Type};
use crate::valid::resolve::{Use, truth};
use crate::{Text, expr, text};

impl Meaning<'_> {
    /// Validates `assumes` of a check.
    pub(super) fn written_assumptions(&mut self, check: &CheckFile, around: &Surroundings) {
        let scope = AssumptionScope { around, params: Type::names(check.params.keys()) };
        for (index, assumed) in check.assumes.iter().enumerate() {
            let index = index.to_string();
            self.described(assumed, &["assumes", &index], &scope);
            if let Some(when) = &assumed.when {
                self.expression(when, self.value(&["assumes", &index, "when"]), &scope);
            }
        }
    }

    /// `path` is that of the use.
    pub(super) fn assumptions(&mut self, used: &Use, source: &CheckSource, path: &[&str]) {
        let declared = &used.declared;
        let topology = if used.is_known { json!(**declared) } else { json!(declared.features.equipment) };
        let known = json!({"topology": topology, "params": used.check.known_params(), "vars": *used.check.vars});
        let is = |condition: &String| truth(condition, &known);
        let mut all = source.check.assumes.iter().filter(|it| it.when.iter().all(|when| is(when) == Some(true)));
        let Some(assumed) = all.find(|assumed| is(&assumed.holds) == Some(false)) else { return };

        let needed = Text::each(|lang| match assumed.text(lang) {
            Some(template) => expr::message(template, &known).unwrap_or_else(|_| template.to_owned()),
            None => format!("`{}`", assumed.holds),
        });
        let name = source.written_name();
        let message = text!(
            "с этой топологией проверка `{name}` не будет пройдена: не выполнено условие «{needed}»",
            "the check `{name}` cannot pass with this topology: it requires that {needed}"
        );
        let field = assumed.holds.split("topology.").nth(1).unwrap_or_default();
        let field = field.split(|c: char| !c.is_ascii_lowercase() && c != '_').next().unwrap_or_default();
        let setting = match declared.setting_of(field) {
            Some((node, keys)) => self.setting_of(node, &keys),
            None if Features::has_field(field) => self.key(&["topology", field]),
            None => self.key(&["topology", "nodes"]),
        };
        let place = self.value(&[path, &["use"]].concat());
        self.warning(Code::CannotPass, message, place)
            .with_label(text!("проверка", "the check"))
            .with_place(setting, text!("причина", "the reason"))
            .with_help(text!(
                "измените топологию или параметры проверки",
                "change the topology, or the parameters of the check"
            ));
    }
}
