//! Compiles policies, and evaluates them on a request.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use cedar_policy_core::ast::{
    Effect, Expr, ExprKind, Literal, Policy, PolicyID, PolicySet, SlotEnv, Value, ValueKind, Var,
};
use cedar_policy_core::evaluator::Evaluator;
use cedar_policy_core::extensions::Extensions;
use cedar_policy_core::parser::Loc;
use cedar_policy_core::parser::parse_policyset;
use cedar_policy_core::validator::{ValidationMode, ValidationWarning, Validator, ValidatorSchema};
use miette::Diagnostic;

use crate::error::{PolicyError, Position};
use crate::limits::{MAX_BYTES, MAX_DEPTH, MAX_EXPRESSIONS, MAX_ID, MAX_POLICIES, MAX_REASON};
use crate::question::{Question, UsedAttributes};
use crate::{SCHEMA, stack};

/// The compiled policies of a contract.
#[derive(Debug)]
pub struct Policies {
    /// The policies, sorted by id.
    rules: Vec<Rule>,
    used: UsedAttributes,
    expressions: usize,
}

#[derive(Debug)]
struct Rule {
    id: String,
    reason: Option<String>,
    effect: Effect,
    condition: Expr,
}

/// The policies' answer to a question. Ids are sorted and joined by commas, so that a record can
/// hold them as one fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The policies do not object.
    Allowed,
    /// Some policies forbid it.
    Forbidden {
        /// The dataset that they forbid.
        dataset: String,
        /// The ids of these policies.
        policies: String,
        /// The reasons that these policies give, if any.
        because: String,
    },
    /// Some policies permit, but none of them applies.
    NotPermitted {
        /// The dataset that is not permitted.
        dataset: String,
        /// The ids of these policies.
        policies: String,
    },
    /// The evaluation of some policies failed by an overflow or a limit of Cedar. A policy that
    /// cannot be evaluated forbids.
    Failed {
        /// The dataset for which they failed.
        dataset: String,
        /// The ids of these policies.
        policies: String,
    },
}

impl Policies {
    /// Compiles a text.
    ///
    /// # Errors
    /// [`PolicyError`] for the first fault. It is the same on every node, except for its `detail`.
    pub fn compile(text: &str) -> Result<Self, PolicyError> {
        if text.len() > MAX_BYTES {
            return Err(PolicyError::Size { bytes: text.len() });
        }
        check_characters(text)?;
        check_brackets(text)?;
        stack::for_compiling(|| read(text))
    }

    /// Answers a question. Every policy is evaluated for every dataset. The first dataset that is
    /// not allowed decides.
    pub fn decide(&self, question: &Question<'_>) -> Verdict {
        stack::for_decision(|| {
            let known = question.known(&self.used);
            question
                .asked(&self.used)
                .map(|(dataset, asked)| {
                    self.decide_one(dataset, &Evaluator::new(asked, &known, Extensions::none()))
                })
                .find(|verdict| *verdict != Verdict::Allowed)
                .unwrap_or(Verdict::Allowed)
        })
    }

    #[allow(clippy::result_large_err, reason = "the error type is Cedar's")]
    fn decide_one(&self, dataset: &str, evaluator: &Evaluator<'_>) -> Verdict {
        let (mut forbid, mut failed, mut permits, mut permitted) = (vec![], vec![], vec![], false);
        let no_slots = SlotEnv::new();
        for rule in &self.rules {
            let applies = match stack::evaluate(|| evaluator.interpret(&rule.condition, &no_slots))
            {
                Ok(Value { value: ValueKind::Lit(Literal::Bool(applies)), .. }) => applies,
                _ => {
                    failed.push(rule);
                    continue;
                }
            };
            match rule.effect {
                Effect::Forbid if applies => forbid.push(rule),
                Effect::Forbid => {}
                Effect::Permit => {
                    permits.push(rule);
                    permitted |= applies;
                }
            }
        }
        let dataset = dataset.to_owned();
        if !forbid.is_empty() {
            let reasons: Vec<&str> =
                forbid.iter().filter_map(|rule| rule.reason.as_deref()).collect();
            Verdict::Forbidden { dataset, policies: ids(&forbid), because: reasons.join("; ") }
        } else if !failed.is_empty() {
            Verdict::Failed { dataset, policies: ids(&failed) }
        } else if !permitted && !permits.is_empty() {
            Verdict::NotPermitted { dataset, policies: ids(&permits) }
        } else {
            Verdict::Allowed
        }
    }

    /// The number of expressions. Memory use is roughly proportional to it.
    pub(crate) fn expressions(&self) -> usize {
        self.expressions
    }

    /// Whether an attribute of this name can change a verdict, on any entity.
    pub fn look_at(&self, name: &str) -> bool {
        self.used.has(name)
    }

    /// The ids, sorted.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().map(|rule| rule.id.as_str())
    }
}

fn ids(rules: &[&Rule]) -> String {
    rules.iter().map(|rule| rule.id.as_str()).collect::<Vec<_>>().join(",")
}

/// Refuses invisible characters, so that signers see on a terminal exactly what is evaluated.
fn check_characters(text: &str) -> Result<(), PolicyError> {
    let unseen = |at: usize, c: char| match c {
        '\n' | '\t' => false,
        // A lone carriage return moves a terminal back to the start of the line, and ends a comment
        // for Cedar.
        '\r' => !text[at + 1..].starts_with('\n'),
        c => c.is_control() || is_invisible(c),
    };
    match text.char_indices().find(|(at, c)| unseen(*at, *c)) {
        None => Ok(()),
        Some((at, c)) => {
            let what = format!("the character U+{:04X}", u32::from(c));
            Err(PolicyError::NotAdmitted { at: Position::of(text, at), what })
        }
    }
}

/// Refuses brackets that are nested too deep, before anything recurses into them.
fn check_brackets(text: &str) -> Result<(), PolicyError> {
    let (mut depth, mut string, mut comment, mut escaped) = (0usize, false, false, false);
    let mut before = 0;
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            b'\n' | b'\r' => comment = false,
            _ if comment => {}
            _ if escaped => escaped = false,
            b'\\' if string => escaped = true,
            b'"' => string = !string,
            _ if string => {}
            b'/' if before == b'/' => comment = true,
            b'(' | b'[' | b'{' => {
                depth += 1;
                if depth > MAX_DEPTH {
                    return Err(PolicyError::Depth { at: Position::of(text, at), depth });
                }
            }
            b')' | b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        before = byte;
    }
    Ok(())
}

fn read(text: &str) -> Result<Policies, PolicyError> {
    let set = parse_policyset(text).map_err(|errors| {
        let (at, detail) = first(text, errors.iter());
        PolicyError::Syntax { at, detail }
    })?;
    let position = |loc: Option<&Loc>| Position::of(text, loc.map_or(0, Loc::start));
    if let Some(template) =
        set.templates().min_by_key(|template| template.loc().map_or(0, Loc::start))
    {
        return Err(PolicyError::NotAdmitted {
            at: position(template.loc()),
            what: "a template".to_owned(),
        });
    }
    let mut policies: Vec<&Policy> = set.policies().collect();
    policies.sort_by_key(|policy| policy.loc().map_or(0, Loc::start));
    if policies.is_empty() || policies.len() > MAX_POLICIES {
        return Err(PolicyError::Count { policies: policies.len() });
    }
    let (mut rules, mut named, mut taken) = (Vec::new(), PolicySet::new(), BTreeSet::new());
    let (mut used, mut expressions) = (UsedAttributes::Named(BTreeSet::new()), 0);
    for (number, policy) in policies.into_iter().enumerate() {
        if let Some(condition) = policy.non_scope_constraints() {
            expressions = check_shape(condition, policy, &position, expressions, &mut used)?;
        }
        let (id, reason) = annotations(policy, number, &mut taken, &position)?;
        let renamed = policy.new_id(PolicyID::from_string(&id));
        rules.push(Rule { id, reason, effect: policy.effect(), condition: renamed.condition() });
        named.add(renamed).expect("ids are used once");
    }
    check_types(text, &named)?;
    rules.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(Policies { rules, used, expressions })
}

/// Refuses conditions that are too deep or too large, and parts of Cedar that are not admitted.
/// Notes the attributes that are used. Returns the number of expressions so far.
fn check_shape(
    condition: &Expr,
    policy: &Policy,
    position: &impl Fn(Option<&Loc>) -> Position,
    mut expressions: usize,
    used: &mut UsedAttributes,
) -> Result<usize, PolicyError> {
    let mut open = vec![(condition, 1)];
    while let Some((expr, depth)) = open.pop() {
        let at = || position(expr.source_loc().or(policy.loc()));
        expressions += 1;
        if expressions > MAX_EXPRESSIONS {
            return Err(PolicyError::Expressions { at: at() });
        }
        if depth > MAX_DEPTH {
            return Err(PolicyError::Depth { at: at(), depth });
        }
        let mut below = |expr| open.push((expr, depth + 1));
        match expr.expr_kind() {
            // Its attributes are handled below.
            ExprKind::Var(Var::Context) => *used = UsedAttributes::All,
            ExprKind::Lit(_) | ExprKind::Var(_) => {}
            ExprKind::Slot(_) | ExprKind::Unknown(_) => {
                return Err(PolicyError::NotAdmitted { at: at(), what: "a slot".to_owned() });
            }
            ExprKind::Like { .. } => {
                return Err(PolicyError::NotAdmitted { at: at(), what: "`like`".to_owned() });
            }
            ExprKind::ExtensionFunctionApp { fn_name, .. } => {
                return Err(PolicyError::NotAdmitted { at: at(), what: format!("`{fn_name}`") });
            }
            ExprKind::If { test_expr, then_expr, else_expr } => {
                below(else_expr);
                below(then_expr);
                below(test_expr);
            }
            ExprKind::And { left, right } | ExprKind::Or { left, right } => {
                below(right);
                below(left);
            }
            ExprKind::BinaryApp { arg1, arg2, .. } => {
                below(arg2);
                below(arg1);
            }
            ExprKind::UnaryApp { arg: expr, .. } | ExprKind::Is { expr, .. } => below(expr),
            ExprKind::GetAttr { expr: of, attr } | ExprKind::HasAttr { expr: of, attr } => {
                used.add([attr]);
                if !matches!(of.expr_kind(), ExprKind::Var(_)) || depth == MAX_DEPTH {
                    below(of);
                }
            }
            ExprKind::ExtHasAttr { expr: of, attrs } => {
                used.add(attrs.iter());
                if !matches!(of.expr_kind(), ExprKind::Var(_)) || depth == MAX_DEPTH {
                    below(of);
                }
            }
            ExprKind::Set(elements) => elements.iter().rev().for_each(below),
            ExprKind::Record(fields) => fields.values().rev().for_each(below),
        }
    }
    Ok(expressions)
}

/// The id of a policy, or `policy0` and so on if it has none, and its reason.
fn annotations(
    policy: &Policy,
    number: usize,
    taken: &mut BTreeSet<String>,
    position: &impl Fn(Option<&Loc>) -> Position,
) -> Result<(String, Option<String>), PolicyError> {
    let (mut id, mut reason) = (format!("policy{number}"), None);
    let mut at = position(policy.loc());
    for (key, annotation) in policy.annotations() {
        let (text, here) =
            (annotation.val.as_str(), position(annotation.loc.as_ref().or(policy.loc())));
        let is_id = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        match key.as_ref() {
            "id" if !text.is_empty() && text.len() <= MAX_ID && text.chars().all(is_id) => {
                (id, at) = (text.to_owned(), here);
            }
            "reason"
                if !text.trim().is_empty()
                    && text.chars().count() <= MAX_REASON
                    && !text.chars().any(|c| c.is_control() || is_invisible(c)) =>
            {
                reason = Some(text.to_owned());
            }
            _ => return Err(PolicyError::Annotation { at: here }),
        }
    }
    if !taken.insert(id.clone()) {
        return Err(PolicyError::Annotation { at });
    }
    Ok((id, reason))
}

/// Invisible characters that change how the text around them reads.
fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\u{ad}'
            | '\u{61c}'
            | '\u{180e}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{feff}'
            | '\u{e0000}'..='\u{e0fff}'
    )
}

/// `resource.owner in ..` goes through an attribute and through the entity that it names.
const DEREFERENCES: u32 = 2;

/// Checks every policy against the schema, strictly.
fn check_types(text: &str, policies: &PolicySet) -> Result<(), PolicyError> {
    static VALIDATOR: LazyLock<Validator> = LazyLock::new(|| {
        let (schema, _) = ValidatorSchema::from_cedarschema_str(SCHEMA, Extensions::none())
            .expect("a test reads the schema");
        Validator::new(schema)
    });
    // A decision knows only its own account and dataset. So attributes of other entities are
    // refused here, whether they are named or reached through these two.
    let result = VALIDATOR.validate_with_level(policies, ValidationMode::Strict, DEREFERENCES);
    if !result.validation_passed() {
        let (at, detail) = first(text, result.validation_errors());
        return Err(PolicyError::Type { at, detail });
    }
    let never = |warning: &&ValidationWarning| {
        matches!(
            warning,
            ValidationWarning::ImpossiblePolicy(_) | ValidationWarning::InvalidActionApplication(_)
        )
    };
    if result.validation_warnings().any(|warning| never(&warning)) {
        let (at, _) = first(text, result.validation_warnings().filter(never));
        return Err(PolicyError::NeverApplies { at });
    }
    // The other warnings are about characters that look alike. They come from Unicode tables, which
    // change with each version and would change what is admitted.
    let unseen = |warning: &&ValidationWarning| {
        matches!(
            warning,
            ValidationWarning::BidiCharsInString(_) | ValidationWarning::BidiCharsInIdentifier(_)
        )
    };
    if result.validation_warnings().any(|warning| unseen(&warning)) {
        let (at, what) = first(text, result.validation_warnings().filter(unseen));
        return Err(PolicyError::NotAdmitted { at, what });
    }
    Ok(())
}

/// The problem that comes first in the text, since Cedar lists them in no order.
fn first<'a, D: Diagnostic + 'a>(
    text: &str,
    problems: impl Iterator<Item = &'a D>,
) -> (Position, String) {
    let place = |problem: &D| {
        let spans = problem.labels().into_iter().flatten();
        spans.map(|span| span.offset()).min().unwrap_or(0)
    };
    let told = |problem: &D| {
        let help = problem.help().map(|help| format!(" ({help})")).unwrap_or_default();
        format!("{problem}{help}")
    };
    let found = problems.map(|problem| (place(problem), told(problem))).min();
    let (offset, detail) = found.unwrap_or((0, "unreadable".to_owned()));
    (Position::of(text, offset), detail)
}

#[cfg(test)]
mod tests;
