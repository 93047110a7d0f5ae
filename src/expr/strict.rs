//! Rewrites expressions so that they never have a result without the values for it.
//!
//! minijinja's operators cannot be replaced, and it accepts undefined values in tests, lists and arguments:
//! `cluster.missing is not none` would be true. So each expression is printed again from its syntax tree, with the filters
//! of [`super::builtins`] in place of the operators and after the values.

use minijinja::machinery::ast::{BinOp, BinOpKind, CallArg, Expr, Filter, UnaryOpKind};
use minijinja::syntax::SyntaxConfig;

use super::compare::Operator;
use super::syntax::{self, Comparison, Use};
use super::{plain, search};
use crate::types::language::{LAB, Reads};

/// The filters that have a meaning for `none`, or reject it themselves.
const TAKE_NONE: [&str; 5] = ["bool", "float", "int", "pprint", "tojson"];
/// The tests that would take `none` for a text.
const TESTS_OF_TEXTS: [&str; 4] = ["startingwith", "endingwith", "lower", "upper"];

/// Prints the expressions of a text.
#[derive(Clone, Copy)]
pub(super) struct Strict<'t> {
    text: &'t str,
    /// A report passes undefined values to macros and tests; it leaves out a sentence that would print one.
    allows_undefined: bool,
    /// Whether the value decides a condition, so that `none` must not become a text or an empty list.
    is_tested: bool,
}

impl<'t> Strict<'t> {
    /// For a text of a lab or a check.
    pub fn new(text: &'t str) -> Self {
        Strict { text, allows_undefined: false, is_tested: false }
    }

    /// For a template of a report.
    pub fn page(text: &'t str) -> Self {
        Strict { allows_undefined: true, ..Strict::new(text) }
    }

    pub fn tested(self) -> Self {
        Strict { is_tested: true, ..self }
    }

    /// The text as a strict template with the same line numbers. Syntax errors are left to the compiler.
    pub fn template(self, syntax: SyntaxConfig) -> String {
        let Some(template) = syntax::template(self.text, syntax) else { return self.text.to_owned() };
        let mut found = Vec::new();
        syntax::expressions(&template, &mut found);
        found.sort_by_key(|(expr, _)| syntax::range(expr).start);
        self.replaced(&found).unwrap_or_else(|| "{{ _unchecked() }}".to_owned())
    }

    /// `None` if an expression is not where minijinja's syntax tree says.
    fn replaced(self, found: &[(&Expr<'_>, Use)]) -> Option<String> {
        let (mut whole, mut from) = (String::new(), 0);
        for (expr, used) in found {
            let print = |strict: Strict<'_>, expr: &Expr<'_>| match used {
                Use::Value => strict.print(expr),
                Use::Argument => strict.argument(expr),
                Use::Condition => strict.truth(expr),
            };
            let at = syntax::exact_range(self.text, expr);
            let (source, strict) = (self.text.get(at.clone())?, print(self, expr));
            if strict == source {
                continue;
            }
            if print(Strict { text: source, ..self }, &syntax::expression(source)?) != strict {
                return None;
            }
            let lines = source.matches('\n').count().saturating_sub(strict.matches('\n').count());
            whole.extend([self.text.get(from..at.start)?, " ", &strict, " ", &"\n".repeat(lines)]);
            from = at.end;
        }
        Some(whole + self.text.get(from..)?)
    }

    /// An expression in a form that a filter can follow.
    pub fn print(self, expr: &Expr<'_>) -> String {
        if let Some(Comparison { first, rest }) = syntax::comparison(expr) {
            let side = |expr| (self.tested().defined(expr), syntax::is_given(expr));
            let filter = match rest[..] {
                [(Operator::In | Operator::NotIn, whole)] if !self.allows_undefined => {
                    search::search_filter(whole, &self.print(whole)).unwrap_or_default()
                }
                _ => String::new(),
            };
            let rest = joined(rest.iter().map(|(operator, expr)| {
                let (value, is_given) = side(expr);
                format!("{}, {value}, {is_given}", *operator as usize)
            }));
            let (first, is_given) = side(first);
            return format!("{first}{filter}|_compare({is_given}, {rest})");
        }
        let all = |items: &[Expr<'_>]| items.iter().map(|item| self.argument(item) + ",").collect::<String>();
        match expr {
            Expr::Var(_) | Expr::Const(_) | Expr::Compare(_) => syntax::source(self.text, expr).to_owned(),
            Expr::GetAttr(get) => {
                let owner = self.owner(&get.expr);
                match search::key_filter(&get.expr, &owner) {
                    Some(filter) => format!("{owner}['{}'{filter}]", get.name),
                    None => format!("{owner}.{}", get.name),
                }
            }
            Expr::GetItem(get) => {
                let (owner, key) = (self.owner(&get.expr), self.argument(&get.subscript_expr));
                format!("{owner}[{key}{}]", search::key_filter(&get.expr, &owner).unwrap_or_default())
            }
            Expr::Slice(slice) => {
                let bounds = [&slice.start, &slice.stop, &slice.step];
                let bounds = bounds.map(|bound| bound.as_ref().map(|bound| self.argument(bound)).unwrap_or_default());
                format!("({})[{}]", self.present(&slice.expr), bounds.join(":"))
            }
            Expr::UnaryOp(op) if matches!(op.op, UnaryOpKind::Not) => format!("(not {})", self.truth(&op.expr)),
            Expr::UnaryOp(op) => format!("(-({}))", self.number(&op.expr)),
            Expr::BinOp(op) => format!("({})", self.operation(op)),
            Expr::IfExpr(choice) => {
                let other = choice.false_expr.as_ref().map(|other| format!(" else {}", self.print(other)));
                let (value, test) = (self.print(&choice.true_expr), self.truth(&choice.test_expr));
                format!("({value} if {test}{})", other.unwrap_or_default())
            }
            Expr::Test(test) => {
                let value = match test.name {
                    "defined" | "undefined" => self.print(&test.expr),
                    name if TESTS_OF_TEXTS.contains(&name) => self.tested().present(&test.expr),
                    _ => self.argument(&test.expr),
                };
                format!("{value} is {}({})", test.name, self.arguments(&test.args, Self::argument))
            }
            Expr::Filter(filter) => self.filter(filter),
            Expr::Call(call) => format!("{}({})", self.owner(&call.expr), self.arguments(&call.args, Self::argument)),
            Expr::List(list) => format!("[{}]", all(&list.items)),
            Expr::Tuple(tuple) => format!("({})", all(&tuple.items)),
            Expr::Map(map) => {
                let pair = |(key, value)| format!("{}: {}", self.print(key), self.argument(value));
                format!("{{ {} }}", joined(map.keys.iter().zip(&map.values).map(pair)))
            }
        }
    }

    /// A value that must be defined. The error names it.
    pub fn defined(self, expr: &Expr<'_>) -> String {
        if matches!(expr, Expr::Const(_) | Expr::List(_) | Expr::Test(_) | Expr::UnaryOp(_)) {
            return self.print(expr);
        }
        let source = serde_json::Value::from(plain::brief(syntax::source(self.text, expr)));
        format!("{}|_defined({source})", self.print(expr))
    }

    /// A value in a place where minijinja accepts an undefined one.
    fn argument(self, expr: &Expr<'_>) -> String {
        if self.allows_undefined { self.print(expr) } else { self.defined(expr) }
    }

    /// A value that is read as a text or a list.
    fn present(self, expr: &Expr<'_>) -> String {
        let refuses_none = self.is_tested && !syntax::is_given(expr) && !syntax::is_error(expr);
        self.argument(expr) + if refuses_none { "|_present" } else { "" }
    }

    fn number(self, expr: &Expr<'_>) -> String {
        self.defined(expr) + if matches!(expr, Expr::Const(_)) { "" } else { "|_number" }
    }

    fn truth(self, expr: &Expr<'_>) -> String {
        match syntax::terms(expr) {
            Some((word, terms)) => {
                let terms: Vec<String> = terms.into_iter().map(|term| self.truth(term)).collect();
                format!("({})", terms.join(&format!(" {word} ")))
            }
            None => self.print(expr) + "|bool",
        }
    }

    /// The value before `.`, `[` or `(`.
    fn owner(self, expr: &Expr<'_>) -> String {
        match expr {
            Expr::Var(_) | Expr::GetAttr(_) | Expr::GetItem(_) | Expr::Call(_) => self.print(expr),
            _ => format!("({})", self.argument(expr)),
        }
    }

    fn operation(self, op: &BinOp<'_>) -> String {
        let has_text = syntax::literal(&op.left).or(syntax::literal(&op.right)).is_some();
        let (sign, side): (_, fn(Self, &Expr<'_>) -> String) = match op.op {
            BinOpKind::ScAnd => ("and", Self::print),
            BinOpKind::ScOr => ("or", Self::print),
            BinOpKind::Concat => ("~", Self::present),
            BinOpKind::Add if has_text => ("+", Self::print),
            BinOpKind::Add => return format!("{}|_add({})", self.defined(&op.left), self.defined(&op.right)),
            BinOpKind::Sub => ("-", Self::number),
            BinOpKind::Mul => ("*", Self::number),
            BinOpKind::Div => ("/", Self::number),
            BinOpKind::FloorDiv => ("//", Self::number),
            BinOpKind::Rem => ("%", Self::number),
            BinOpKind::Pow => ("**", Self::number),
            _ => return "_unchecked()".to_owned(),
        };
        let left = match (&op.left, sign) {
            // Without parentheses, a long chain stays below the parser's limit of depth.
            (Expr::BinOp(inner), "and" | "or" | "~") if syntax::is_same_operator(inner, op) => self.operation(inner),
            _ => side(self, &op.left),
        };
        format!("{left} {sign} {}", side(self, &op.right))
    }

    fn arguments(self, args: &[CallArg<'_>], print: fn(Self, &Expr<'_>) -> String) -> String {
        joined(args.iter().map(|argument| match argument {
            CallArg::Pos(value) => print(self, value),
            CallArg::Kwarg(name, value) => format!("{name}={}", print(self, value)),
            CallArg::PosSplat(value) => format!("*{}", print(self, value)),
            CallArg::KwargSplat(value) => format!("**{}", print(self, value)),
        }))
    }

    fn filter(self, filter: &Filter<'_>) -> String {
        let (Some(value), name) = (&filter.expr, filter.name) else { return "_unchecked()".to_owned() };
        if matches!(name, "default" | "d") {
            return format!("{}|{name}({})", self.print(value), self.arguments(&filter.args, Self::print));
        }
        let mut text = if TAKE_NONE.contains(&name) { self.argument(value) } else { self.present(value) };
        if let Some(path) = field(filter).filter(|_| !self.allows_undefined) {
            text += &format!("|_field({})", syntax::source(self.text, path));
        }
        let test = match (name, &filter.args[..]) {
            ("select" | "reject", []) => "'_true'",
            ("selectattr" | "rejectattr", [CallArg::Pos(_)]) => ", '_true'",
            _ => "",
        };
        let applies_filter = name == "map" && syntax::positional(&filter.args, 0).is_some();
        let after = if applies_filter && !self.allows_undefined { "|_items" } else { "" };
        format!("{text}|{name}({}{test}){after}", self.arguments(&filter.args, Self::argument))
    }
}

fn joined(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}

/// The argument with the field that a filter reads from each item, if every item must have it.
fn field<'a, 't>(filter: &'a Filter<'t>) -> Option<&'a Expr<'t>> {
    let args = &filter.args;
    let attribute = syntax::named(args, "attribute");
    let field = match LAB.filter(filter.name)?.reads {
        Reads::Attribute(position) => position.and_then(|at| syntax::positional(args, at)).or(attribute),
        Reads::AttributeOrFilter => attribute,
        Reads::AttributeAndTest => {
            let test = syntax::positional(args, 1).and_then(syntax::literal);
            syntax::positional(args, 0).filter(|_| !matches!(test, Some("defined" | "undefined")))
        }
        Reads::Nothing | Reads::Test | Reads::Pattern => None,
    };
    let is_short = |field: &&Expr<'_>| matches!(field, Expr::Const(_) | Expr::Var(_) | Expr::GetAttr(_));
    field.filter(is_short).filter(|_| syntax::named(args, "default").is_none())
}
