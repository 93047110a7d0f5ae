//! The statements of templates, and the variables that they define.

use std::collections::BTreeMap;

use minijinja::machinery::ast::{self, Expr, Stmt};

use super::BUILTIN_TEMPLATE as BUILTIN;
use super::{Infer, Local, syntax};
use crate::types::{Field, Type};
use labrun_locale::text;

impl<'a, 't> Infer<'a, 't> {
    pub(super) fn statements(&mut self, statements: &'a [Stmt<'t>]) {
        statements.iter().for_each(|statement| self.statement(statement));
    }

    pub(super) fn statement(&mut self, statement: &'a Stmt<'t>) {
        match statement {
            Stmt::Template(template) => self.statements(&template.children),
            Stmt::EmitExpr(emit) => drop(self.value(&emit.expr)),
            Stmt::EmitRaw(_) => {}
            Stmt::ForLoop(repeated) => self.repeated(repeated),
            Stmt::IfCond(condition) => {
                self.value(&condition.expr);
                self.branches(&condition.true_body, &condition.false_body);
            }
            Stmt::WithBlock(with) => self.framed(|infer| {
                for (target, value) in &with.assignments {
                    let is = infer.value(value);
                    infer.assign(target, is);
                }
                infer.statements(&with.body);
            }),
            Stmt::Set(set) => {
                let is = self.value(&set.expr);
                self.assign(&set.target, is);
            }
            Stmt::SetBlock(set) => {
                self.framed(|infer| infer.statements(&set.body));
                set.filter.iter().for_each(|filter| drop(self.value(filter)));
                self.assign(&set.target, Type::Text);
            }
            Stmt::AutoEscape(escape) => {
                self.value(&escape.enabled);
                self.statements(&escape.body);
            }
            Stmt::FilterBlock(block) => {
                self.value(&block.filter);
                self.framed(|infer| infer.statements(&block.body));
            }
            Stmt::Block(block) => self.framed(|infer| infer.statements(&block.body)),
            Stmt::Import(import) => {
                self.other_template(&import.expr);
                self.imported(&import.name);
            }
            Stmt::FromImport(import) => {
                self.other_template(&import.expr);
                for (name, alias) in &import.names {
                    self.imported(alias.as_ref().unwrap_or(name));
                }
            }
            Stmt::Extends(extends) => self.other_template(&extends.name),
            Stmt::Include(include) if !include.ignore_missing => self.other_template(&include.name),
            Stmt::Include(include) => drop(self.value(&include.name)),
            Stmt::Macro(defined) => self.define(defined.name, Local::Macro(defined)),
            Stmt::CallBlock(block) => self.call_block(block),
            Stmt::Do(call) => drop(self.call(&call.call)),
        }
    }

    fn repeated(&mut self, repeated: &'a ast::ForLoop<'t>) {
        let item = self.value(&repeated.iter).item();
        self.framed(|infer| {
            infer.assign(&repeated.target, item.clone());
            repeated.filter_expr.iter().for_each(|filter| drop(infer.value(filter)));
            infer.define("loop", Local::Value(of_loop(&item)));
            infer.statements(&repeated.body);
        });
        self.framed(|infer| infer.statements(&repeated.else_body));
    }

    /// Checks both branches of a condition. A variable that both set can have either type afterwards.
    fn branches(&mut self, first: &'a [Stmt<'t>], second: &'a [Stmt<'t>]) {
        let before = self.frames.last().cloned().unwrap_or_default();
        self.statements(first);
        let after = match self.frames.last_mut() {
            Some(frame) => std::mem::replace(frame, before),
            None => return,
        };
        self.statements(second);
        let Some(frame) = self.frames.last_mut() else { return };
        for (name, local) in after {
            let joined = match (frame.remove(name), local) {
                (Some(Local::Value(one)), Local::Value(other)) => Local::Value(one.or(other)),
                (_, local) => local,
            };
            frame.insert(name, joined);
        }
    }

    /// Defines the variables of `set`, `for` and `with`, which can unpack a list.
    fn assign(&mut self, target: &'a Expr<'t>, is: Type) {
        match target {
            Expr::Var(var) => self.define(var.id, Local::Value(is)),
            Expr::List(list) => {
                for (position, item) in list.items.iter().enumerate() {
                    let one = match &is {
                        Type::Tuple(items) => items.get(position).cloned().unwrap_or(Type::Any),
                        list => list.item(),
                    };
                    self.assign(item, one);
                }
            }
            // A field of a `namespace`, which can have any name.
            Expr::GetAttr(get) => drop(self.value(&get.expr)),
            _ => {}
        }
    }

    fn imported(&mut self, name: &'a Expr<'t>) {
        if let Expr::Var(var) = name {
            self.define(var.id, Local::Imported);
        }
    }

    /// Checks the name of a template that this one includes, imports or extends.
    fn other_template(&mut self, name: &'a Expr<'t>) {
        self.value(name);
        let (Some(written), Some(templates)) = (syntax::literal(name), self.scope.templates()) else { return };
        if !templates.contains(written) {
            let message = text!("шаблона `{written}` нет", "there is no template `{written}`");
            let is_alike = |known: &&String| known.starts_with(BUILTIN) == written.starts_with(BUILTIN);
            self.report(syntax::range(name), message, written, templates.iter().filter(is_alike).map(String::as_str));
        }
    }

    /// `{% call(…) NAME(…) %}…{% endcall %}`. For `claim`, the parameter is the evidence.
    fn call_block(&mut self, block: &'a ast::CallBlock<'t>) {
        self.call(&block.call);
        let is_claim = matches!(&block.call.expr, Expr::Var(var) if var.id == "claim");
        let evidence = is_claim.then(|| self.evidence_of(&block.call.args));
        let parameter = block.macro_decl.args.first().and_then(|first| match first {
            Expr::Var(var) => Some(var.id),
            _ => None,
        });
        let given: BTreeMap<&str, Type> = parameter.into_iter().zip(evidence).collect();
        self.body(&block.macro_decl, &given);
    }
}

/// The type of `loop`.
fn of_loop(item: &Type) -> Type {
    let numbers = ["index", "index0", "revindex", "revindex0", "length", "depth", "depth0"];
    let fields = (numbers.into_iter().map(|name| (name, Type::Number)))
        .chain(["first", "last"].map(|name| (name, Type::Bool)))
        .chain(["previtem", "nextitem"].map(|name| (name, item.clone())));
    Type::record(fields.map(|(name, is)| (name.into(), Field::of(is))))
}
