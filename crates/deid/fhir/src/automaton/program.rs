//! The compiled rules, and the positions in their paths that a node reaches.

use super::index;
use crate::criteria::DecidingMembers;
use crate::model::{Model, TypeId};
use crate::path::{Criteria, Path, Step};

/// A rule's place in the plan's list of FHIR rules.
pub type RuleId = u32;

/// The effect of a rule on the structure of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuleEffect {
    /// Elements stay as they are.
    Keep,
    /// Elements are removed, whatever they hold.
    Remove,
    /// Values are transformed one by one, if their type is in the scope.
    Apply(Scope),
    /// Objects are replaced as a whole.
    Replace,
}

/// The types that an action can read. An element of another type counts as unmatched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All.
    Any,
    /// `date`, `dateTime`, `instant`.
    Dates,
    /// `decimal`, `integer` and its kin.
    Numbers,
    /// All types, but only the figure of a quantity: a rule for the figure does not fit its unit.
    Figures,
}

/// The treatment of elements that no rule governs or that the model does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// It is not released.
    Drop,
    /// It is released.
    Keep,
}

/// Compiled rules.
#[derive(Debug)]
pub struct Program {
    pub(super) model: &'static Model,
    pub(super) steps: Vec<Instruction>,
    /// The rule that each step belongs to.
    pub(super) rules: Vec<RuleId>,
    pub(super) starts: Vec<u32>,
    pub(super) effects: Vec<RuleEffect>,
    unmatched: Policy,
    pub(super) unknown: Policy,
}

#[derive(Debug)]
pub(super) enum Instruction {
    Step(Step),
    Accept,
}

impl Program {
    /// Compiles rules, in order of precedence.
    pub fn new(rules: &[(Path, RuleEffect)], unmatched: Policy, unknown: Policy) -> Program {
        let mut program = Program {
            model: Model::r4(),
            steps: Vec::new(),
            rules: Vec::new(),
            starts: Vec::new(),
            effects: rules.iter().map(|(_, effect)| *effect).collect(),
            unmatched,
            unknown,
        };
        for (rule, (path, _)) in (0..).zip(rules) {
            for steps in &path.alternatives {
                program.starts.push(index(program.steps.len()));
                program.steps.extend(steps.iter().cloned().map(Instruction::Step));
                program.steps.push(Instruction::Accept);
                program.rules.resize(program.steps.len(), rule);
            }
        }
        program
    }

    /// The number of rules.
    pub fn rule_count(&self) -> usize {
        self.effects.len()
    }

    /// The effect on a value of this type under its governing rule.
    pub(super) fn effect(&self, govern: Option<RuleId>, ty: TypeId) -> RuleEffect {
        let unmatched = match self.unmatched {
            Policy::Drop => RuleEffect::Remove,
            Policy::Keep => RuleEffect::Keep,
        };
        match govern.map(|rule| self.effects[rule as usize]) {
            None => unmatched,
            Some(RuleEffect::Apply(scope)) if !scope.contains(self.model.instance_name(ty)) => {
                unmatched
            }
            Some(effect) => effect,
        }
    }

    /// Follows the steps from position `at` that apply to the node itself, without moving to a
    /// child.
    pub(super) fn enter(&self, at: u32, node: &Node<'_>, reached: &mut ReachedPositions) {
        let Instruction::Step(step) = &self.steps[at as usize] else {
            let rule = self.rules[at as usize];
            reached.govern = Some(reached.govern.map_or(rule, |govern| govern.min(rule)));
            return;
        };
        let here = match step {
            // The type of this resource is known only at its root.
            Step::OfType(ty) if node.ty == self.model.resource() && *ty != node.ty => {
                reached.pending.push(at);
                false
            }
            Step::OfType(ty) => self.model.is_a(node.ty, *ty),
            Step::Child(_) | Step::Children | Step::Descendants => {
                reached.live.push(at);
                false
            }
            Step::NodesByType(name) => {
                reached.live.push(at);
                self.model.instance_name(node.ty) == name
            }
            Step::NodesByName(name) => {
                reached.live.push(at);
                node.is_named(name)
            }
            Step::Where(_) => {
                reached.pending.push(at);
                false
            }
        };
        if here {
            self.enter(at + 1, node, reached);
        }
    }

    /// Follows position `at` of the parent to a child.
    pub(super) fn advance(&self, at: u32, child: &Node<'_>, reached: &mut ReachedPositions) {
        let Instruction::Step(step) = &self.steps[at as usize] else { return };
        match step {
            Step::Child(name) if child.is_named(name) => self.enter(at + 1, child, reached),
            Step::Children => self.enter(at + 1, child, reached),
            Step::Descendants => {
                reached.live.push(at);
                self.enter(at + 1, child, reached);
            }
            Step::NodesByType(_) | Step::NodesByName(_) => self.enter(at, child, reached),
            Step::Child(_) | Step::OfType(_) | Step::Where(_) => {}
        }
    }

    /// Whether a path has reached position `at` by the name of an element. Such a path continues in
    /// the resource that stands there. A search for nodes does not.
    pub(super) fn continues_into_resource(&self, at: u32) -> bool {
        let stays = |step: &&Instruction| {
            matches!(step, Instruction::Step(Step::OfType(_) | Step::Where(_)))
        };
        let before = self.steps[..at as usize].iter().rev().find(|step| !stays(step));
        matches!(self.steps[at as usize], Instruction::Step(Step::Child(_) | Step::Children))
            && matches!(before, Some(Instruction::Step(Step::Child(_))))
    }

    /// Whether the rule applies only to the figure of this quantity.
    pub(super) fn governs_only_figure(&self, govern: Option<RuleId>, ty: TypeId) -> bool {
        let of_figure = govern
            .is_some_and(|rule| self.effects[rule as usize] == RuleEffect::Apply(Scope::Figures));
        of_figure
            && self.model.find("Quantity").is_some_and(|quantity| self.model.is_a(ty, quantity))
    }

    /// The criteria that position `at` waits for; `None` if it waits for the type of a resource.
    pub(super) fn criteria(&self, at: u32) -> Option<&Criteria> {
        match &self.steps[at as usize] {
            Instruction::Step(Step::Where(criteria)) => Some(criteria),
            _ => None,
        }
    }

    /// The names of the node's members that decide about these positions, sorted; `None` if the
    /// whole node decides.
    pub(super) fn deciding(&self, pending: &[u32]) -> Option<DecidingMembers> {
        let mut names = DecidingMembers::new();
        for at in pending {
            // Criteria may follow others at the same node.
            let here = self.steps[*at as usize..].iter().take_while(|step| {
                matches!(step, Instruction::Step(Step::Where(_) | Step::OfType(_)))
            });
            for step in here {
                if let Instruction::Step(Step::Where(criteria)) = step
                    && !criteria.members(&mut names)
                {
                    return None;
                }
            }
        }
        Some(names)
    }
}

impl Scope {
    pub(super) fn contains(self, ty: &str) -> bool {
        match self {
            Scope::Any | Scope::Figures => true,
            Scope::Dates => matches!(ty, "date" | "dateTime" | "instant"),
            Scope::Numbers => matches!(ty, "decimal" | "integer" | "unsignedInt" | "positiveInt"),
        }
    }
}

/// The parts of a node that paths test.
pub(super) struct Node<'a> {
    pub(super) ty: TypeId,
    pub(super) property: &'a str,
    pub(super) name: &'a str,
}

impl Node<'_> {
    fn is_named(&self, name: &str) -> bool {
        self.name == name || self.property == name
    }
}

/// The positions that reach a node.
#[derive(Default)]
pub(super) struct ReachedPositions {
    pub(super) live: Vec<u32>,
    pub(super) pending: Vec<u32>,
    pub(super) govern: Option<RuleId>,
}
