//! The syntax tree of expressions and templates, as minijinja parses them.

use std::ops::Range;

use minijinja::machinery::{self, Span, Token, ast};
use minijinja::syntax::SyntaxConfig;

use super::compare::Operator;

/// Parses an expression. The caller has already reported syntax errors.
pub(super) fn expression(text: &str) -> Option<ast::Expr<'_>> {
    machinery::parse_expr(text).ok()
}

/// Parses a template.
pub(super) fn template(text: &str, syntax: SyntaxConfig) -> Option<ast::Stmt<'_>> {
    machinery::parse(text, "", syntax).ok()
}

/// The location of a part of the text.
pub(super) fn located(span: Span) -> Range<usize> {
    span.start_offset as usize..span.end_offset as usize
}

/// The location of an expression. Opening parentheses at its start may be missing, and so may the `not` of `not a in b`.
pub(super) fn range(expr: &ast::Expr<'_>) -> Range<usize> {
    start("", expr)..expr.span().end_offset as usize
}

/// The location of an expression in its text, such that it can be parsed alone.
pub(super) fn exact_range(text: &str, expr: &ast::Expr<'_>) -> Range<usize> {
    let (mut start, end) = (start(text, expr), expr.span().end_offset as usize);
    let source = text.get(start..end).filter(|source| source.contains(')')).unwrap_or_default();
    let mut open = 0_usize;
    for (token, _) in machinery::tokenize(source, true, SyntaxConfig::default()).map_while(Result::ok) {
        match token {
            Token::ParenOpen => open += 1,
            Token::ParenClose if open > 0 => open -= 1,
            Token::ParenClose => start = text[..start].rfind('(').unwrap_or(start),
            _ => {}
        }
    }
    start..end
}

/// An expression as it is written.
pub(super) fn source<'t>(text: &'t str, expr: &ast::Expr<'_>) -> &'t str {
    text.get(exact_range(text, expr)).unwrap_or_default()
}

/// In minijinja's tree, only the ends of expressions are reliable, and the starts of those without a left side.
fn start(text: &str, expr: &ast::Expr<'_>) -> usize {
    use ast::Expr;
    let own = expr.span().start_offset as usize;
    let first = match expr {
        Expr::GetAttr(get) => &get.expr,
        Expr::GetItem(get) => &get.expr,
        Expr::Slice(slice) => &slice.expr,
        Expr::Call(call) => &call.expr,
        Expr::Test(test) => &test.expr,
        Expr::Filter(filter) => return filter.expr.as_ref().map_or(own, |value| start(text, value)),
        Expr::BinOp(op) => &op.left,
        Expr::Compare(compare) => &compare.expr,
        Expr::IfExpr(choice) => &choice.true_expr,
        Expr::UnaryOp(op) => match &op.expr {
            // `a not in b` has the same tree as `not a in b`.
            Expr::BinOp(inner) if matches!(inner.op, ast::BinOpKind::In) => {
                let after = text.get(inner.left.span().end_offset as usize..).unwrap_or_default();
                if after.trim_start_matches(|c: char| c == ')' || c.is_whitespace()).starts_with("in") {
                    return own;
                }
                &op.expr
            }
            // `x is not none` is the opposite of a test.
            inner => return own.min(start(text, inner)),
        },
        Expr::Var(_) | Expr::Const(_) | Expr::List(_) | Expr::Tuple(_) | Expr::Map(_) => return own,
    };
    start(text, first)
}

/// A comparison in any notation: `a < b`, `a < b <= c` or `a is lt(b)`.
pub(super) struct Comparison<'a, 't> {
    pub first: &'a ast::Expr<'t>,
    pub rest: Vec<(Operator, &'a ast::Expr<'t>)>,
}

pub(super) fn comparison<'a, 't>(expr: &'a ast::Expr<'t>) -> Option<Comparison<'a, 't>> {
    use ast::{BinOpKind, CompareOpKind, Expr};
    let (first, rest) = match expr {
        Expr::BinOp(op) => {
            let operator = match op.op {
                BinOpKind::Eq => Operator::Eq,
                BinOpKind::Ne => Operator::Ne,
                BinOpKind::Lt => Operator::Lt,
                BinOpKind::Lte => Operator::Le,
                BinOpKind::Gt => Operator::Gt,
                BinOpKind::Gte => Operator::Ge,
                BinOpKind::In => Operator::In,
                _ => return None,
            };
            (&op.left, vec![(operator, &op.right)])
        }
        Expr::Compare(chain) => {
            let operator = |op: &CompareOpKind| match op {
                CompareOpKind::Eq => Operator::Eq,
                CompareOpKind::Ne => Operator::Ne,
                CompareOpKind::Lt => Operator::Lt,
                CompareOpKind::Lte => Operator::Le,
                CompareOpKind::Gt => Operator::Gt,
                CompareOpKind::Gte => Operator::Ge,
                CompareOpKind::In => Operator::In,
                CompareOpKind::NotIn => Operator::NotIn,
            };
            (&chain.expr, chain.ops.iter().map(|op| (operator(&op.op), &op.expr)).collect())
        }
        Expr::Test(test) if test.args.len() == 1 => {
            (&test.expr, vec![(Operator::of_test(test.name)?, positional(&test.args, 0)?)])
        }
        _ => return None,
    };
    Some(Comparison { first, rest })
}

/// The word and the terms of `a and b and c`, or of `a or b or c`.
pub(super) fn terms<'a, 't>(expr: &'a ast::Expr<'t>) -> Option<(&'static str, Vec<&'a ast::Expr<'t>>)> {
    let ast::Expr::BinOp(op) = expr else { return None };
    let word = match op.op {
        ast::BinOpKind::ScAnd => "and",
        ast::BinOpKind::ScOr => "or",
        _ => return None,
    };
    let mut all = terms(&op.left).filter(|(inner, _)| *inner == word).map_or(vec![&op.left], |(_, all)| all);
    all.push(&op.right);
    Some((word, all))
}

pub(super) fn is_same_operator(one: &ast::BinOp<'_>, other: &ast::BinOp<'_>) -> bool {
    std::mem::discriminant(&one.op) == std::mem::discriminant(&other.op)
}

/// Whether the value can be read from the text.
pub(super) fn is_literal(expr: &ast::Expr<'_>) -> bool {
    reads_only(expr, &[])
}

/// Whether the value comes from the author, and not from an observation.
pub(super) fn is_given(expr: &ast::Expr<'_>) -> bool {
    reads_only(expr, &["params", "vars"])
}

fn reads_only(expr: &ast::Expr<'_>, names: &[&str]) -> bool {
    use ast::Expr;
    let all = |items: &[Expr<'_>]| items.iter().all(|item| reads_only(item, names));
    match expr {
        Expr::Const(_) => true,
        Expr::Var(var) => names.contains(&var.id),
        Expr::GetAttr(get) => reads_only(&get.expr, names),
        Expr::GetItem(get) => reads_only(&get.expr, names) && reads_only(&get.subscript_expr, names),
        Expr::UnaryOp(op) => reads_only(&op.expr, names),
        Expr::Filter(filter) => filter.args.is_empty() && all(filter.expr.as_slice()),
        Expr::List(list) => all(&list.items),
        Expr::Tuple(tuple) => all(&tuple.items),
        Expr::Map(map) => all(&map.values),
        _ => false,
    }
}

/// Whether it is the error of a step, for which `none` is an observation: there was no error.
pub(super) fn is_error(expr: &ast::Expr<'_>) -> bool {
    match expr {
        ast::Expr::Var(var) => matches!(var.id, "error" | "sqlstate"),
        ast::Expr::GetAttr(get) => matches!(get.name, "error" | "sqlstate"),
        _ => false,
    }
}

/// The text of a literal.
pub(super) fn literal<'a>(expr: &'a ast::Expr<'_>) -> Option<&'a str> {
    match expr {
        ast::Expr::Const(value) => value.value.as_str(),
        _ => None,
    }
}

/// The value of an argument, whether it has a name or not.
pub(super) fn argument<'a, 't>(argument: &'a ast::CallArg<'t>) -> &'a ast::Expr<'t> {
    match argument {
        ast::CallArg::Pos(value)
        | ast::CallArg::Kwarg(_, value)
        | ast::CallArg::PosSplat(value)
        | ast::CallArg::KwargSplat(value) => value,
    }
}

/// The argument at a position.
pub(super) fn positional<'a, 't>(args: &'a [ast::CallArg<'t>], position: usize) -> Option<&'a ast::Expr<'t>> {
    match args.get(position)? {
        ast::CallArg::Pos(value) => Some(value),
        _ => None,
    }
}

/// The argument with a name.
pub(super) fn named<'a, 't>(args: &'a [ast::CallArg<'t>], name: &str) -> Option<&'a ast::Expr<'t>> {
    args.iter().find_map(|argument| match argument {
        ast::CallArg::Kwarg(key, value) if *key == name => Some(value),
        _ => None,
    })
}

/// How a statement uses an expression.
#[derive(Debug, Clone, Copy)]
pub(super) enum Use {
    Value,
    Argument,
    Condition,
}

/// Adds the expressions of a statement and of the statements in it, but not the parts of these expressions.
pub(super) fn expressions<'a, 't>(statement: &'a ast::Stmt<'t>, all: &mut Vec<(&'a ast::Expr<'t>, Use)>) {
    use ast::Stmt;
    let (mut found, mut filter) = (Vec::new(), None);
    let mut bodies: Vec<&'a [Stmt<'t>]> = Vec::new();
    match statement {
        Stmt::Template(template) => bodies.push(&template.children),
        Stmt::EmitExpr(emit) => found.push(&emit.expr),
        Stmt::EmitRaw(_) => {}
        Stmt::ForLoop(repeated) => {
            found.push(&repeated.iter);
            all.extend(repeated.filter_expr.iter().map(|test| (test, Use::Condition)));
            bodies.extend([&repeated.body[..], &repeated.else_body]);
        }
        Stmt::IfCond(condition) => {
            all.push((&condition.expr, Use::Condition));
            bodies.extend([&condition.true_body[..], &condition.false_body]);
        }
        Stmt::WithBlock(with) => {
            found.extend(with.assignments.iter().map(|(_, value)| value));
            bodies.push(&with.body);
        }
        Stmt::Set(set) => found.push(&set.expr),
        Stmt::SetBlock(set) => {
            filter = set.filter.as_ref();
            bodies.push(&set.body);
        }
        Stmt::AutoEscape(escape) => {
            found.push(&escape.enabled);
            bodies.push(&escape.body);
        }
        Stmt::FilterBlock(block) => {
            filter = Some(&block.filter);
            bodies.push(&block.body);
        }
        Stmt::Block(block) => bodies.push(&block.body),
        Stmt::Import(import) => found.push(&import.expr),
        Stmt::FromImport(import) => found.push(&import.expr),
        Stmt::Extends(extends) => found.push(&extends.name),
        Stmt::Include(include) => found.push(&include.name),
        Stmt::Macro(defined) => {
            found.extend(&defined.defaults);
            bodies.push(&defined.body);
        }
        Stmt::CallBlock(block) => {
            found.extend(block.call.args.iter().map(argument));
            bodies.push(&block.macro_decl.body);
        }
        Stmt::Do(call) => found.extend(call.call.args.iter().map(argument)),
    }
    // The filters of a block and a tuple without parentheses are not expressions that can be parsed alone.
    while let Some(ast::Expr::Filter(last)) = filter {
        all.extend(last.args.iter().map(|value| (argument(value), Use::Argument)));
        filter = last.expr.as_ref();
    }
    for expr in found {
        match expr {
            ast::Expr::Tuple(tuple) => all.extend(tuple.items.iter().map(|item| (item, Use::Argument))),
            _ => all.push((expr, Use::Value)),
        }
    }
    bodies.into_iter().flatten().for_each(|inner| expressions(inner, all));
}
