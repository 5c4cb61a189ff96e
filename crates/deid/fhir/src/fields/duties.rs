//! What the plan requires of each value of a source record.

use medveil_decisions::fields::{Duty, Field};

use super::lister::{Lister, Slot};
use super::notes::Derivation;
use crate::actions::{Operand, Position};
use crate::automaton::{Edge, Policy, Role, RuleId, StateId, Verdict};
use crate::content::Content;
use crate::masking::can_mask;
use crate::model::{Model, TypeId};
use crate::node::Node;
use crate::plain_text::Wrapping;
use crate::scan::{self, Fault, Token};
use crate::versions::is_of_other_version;

/// What decides about a JSON value.
#[derive(Clone, Copy)]
pub(super) enum Governor {
    /// It is the record, at which all rules begin.
    Plan,
    State(StateId),
    /// All values in it have the same duty and the same rule.
    Whole {
        duty: Duty,
        rule: Option<u16>,
    },
}

/// The treatment of a JSON value, once its shape is known.
pub(super) enum Step {
    Governed(Governor),
    /// A rule replaces the object.
    Replace(RuleId),
}

/// What the rules take from an object or a list.
#[derive(Clone, Copy, Default)]
pub(super) struct Losses {
    loses_any: bool,
    keeps_any: bool,
    /// An id, or the URL of an extension, is no content by itself.
    loses_content: bool,
    keeps_content: bool,
    /// Whether a member goes that is required and cannot be masked.
    is_invalid: bool,
}

impl Governor {
    #[inline]
    pub(super) fn removes(self) -> bool {
        matches!(self, Governor::Whole { duty: Duty::Remove, .. })
    }
}

impl Losses {
    #[inline]
    pub(super) fn add(&mut self, is_gone: bool, is_inert: bool) {
        self.loses_any |= is_gone;
        self.keeps_any |= !is_gone;
        self.loses_content |= is_gone && !is_inert;
        self.keeps_content |= !is_gone && !is_inert;
    }

    /// Adds a member that stays, and is no content.
    pub(super) fn add_inert(&mut self) {
        self.add(false, true);
    }

    /// States that a required member goes. `first` is the first byte of its value.
    pub(super) fn add_required(&mut self, property: &str, first: u8) {
        self.is_invalid |= !can_mask(property, first);
    }

    /// FHIR has no empty objects or lists, so one that is emptied goes too.
    #[inline]
    pub(super) fn leave_nothing(self) -> bool {
        self.is_invalid
            || self.loses_any && !self.keeps_any
            || self.loses_content && !self.keeps_content
    }
}

impl Lister<'_> {
    /// Begins a resource, which goes together with `group`. Returns the governor of its members.
    pub(super) fn enter(&mut self, slot: Slot, ty: TypeId, group: usize) -> Governor {
        let inside = match slot.governor {
            Governor::Plan => None,
            Governor::State(state) => Some(state),
            whole @ Governor::Whole { .. } => return whole,
        };
        if !self.is_contained {
            let holder = inside.map(|_| slot.holder);
            self.resource = self.notes.resources.add(ty, slot.at, holder, self.resource);
            self.notes.groups.push(group);
        }

        let automaton = &mut self.notes.automaton;
        let state = automaton.root(ty, inside);
        Governor::State(match automaton.verdict(state) {
            Verdict::Undecided => automaton.decide(state, self.text.as_bytes(), slot.at),
            _ => state,
        })
    }

    /// The edge to a member whose slot has the governor of its object; `None` if that governs all.
    #[inline]
    pub(super) fn edge(&mut self, member: Slot) -> Option<Edge> {
        let Governor::State(state) = member.governor else { return None };
        let (path, automaton) = (self.places.get_mut(member.path), &mut self.notes.automaton);
        let edge = match path.edge {
            Some((last, edge)) if last == state => edge,
            _ => {
                let known = automaton.edge(state, path.property().as_bytes());
                let edge = known.or_else(|| automaton.new_edge(state, path.property()));
                let edge = edge.expect("paths and states follow the same model");
                path.edge = Some((state, edge));
                edge
            }
        };
        if self.resource == 0 && automaton.content(edge.child) == Content::Modifier {
            self.notes.may_lose_meaning = true;
        }
        Some(edge)
    }

    /// The governor of a property that the model lacks. `slot` has the governor of its object.
    pub(super) fn unknown_governor(&mut self, slot: Slot, property: &str) -> Governor {
        let Governor::State(state) = slot.governor else { return slot.governor };
        let ty = self.notes.automaton.ty(state);
        if self.resource == 0 && ty != TypeId::UNKNOWN {
            self.notes.may_lose_meaning |= is_of_other_version(Model::r4().get(ty).name, property);
        }
        Governor::State(self.notes.automaton.unknown(state, property))
    }

    /// Decides about a value that begins with `first`, and is no resource.
    #[inline]
    pub(super) fn step(
        &mut self,
        slot: Slot,
        first: u8,
        holds_resource: bool,
    ) -> Result<Step, Fault> {
        let Governor::State(state) = slot.governor else {
            return Ok(Step::Governed(slot.governor));
        };
        let is_list = first == b'[' && !slot.is_item;
        if holds_resource {
            let governor = if is_list { slot.governor } else { self.removal(slot.governor) };
            return Ok(Step::Governed(governor));
        }
        self.step_in(state, slot, first)
    }

    fn step_in(&mut self, state: StateId, slot: Slot, first: u8) -> Result<Step, Fault> {
        let (verdict, role) =
            (self.notes.automaton.verdict(state), self.notes.automaton.role(state));
        let names_somebody = role != Role::None && !self.is_contained;
        if names_somebody
            && first == b'"'
            && matches!(verdict, Verdict::Value | Verdict::Apply(_) | Verdict::Remove)
        {
            let token = scan::string(self.text.as_bytes(), slot.at)?;
            self.notes.resources.note(self.resource, role, token, self.text);
        }

        let governor = Governor::State(state);
        Ok(Step::Governed(match (verdict, first) {
            // Labels are added to `meta.security`, so both must have their shapes.
            _ if role == Role::Security && !slot.is_item && first != b'[' => self.removal(governor),
            (_, b'[') if role == Role::Meta && !slot.is_item => self.removal(governor),
            (Verdict::Keep, _) => self.retention(state),
            (Verdict::Remove, _) => self.removal(governor),
            (_, b'[') if !slot.is_item => governor,
            (Verdict::Undecided, _) => {
                let decided = self.notes.automaton.decide(state, self.text.as_bytes(), slot.at);
                return self.step_in(decided, slot, first);
            }
            (Verdict::Walk, b'{') => governor,
            (Verdict::Replace(rule), b'{') => {
                if names_somebody {
                    self.notes.resources.note_inside(self.resource, role, slot.at, self.text);
                }
                return Ok(Step::Replace(rule));
            }
            (Verdict::Value | Verdict::Apply(_), b'n') => self.retention(state),
            (Verdict::Walk, b'n') if slot.is_item => self.retention(state),
            (Verdict::Value | Verdict::Apply(_), _) if !matches!(first, b'{' | b'[') => governor,
            _ => self.misshapen(state, slot),
        }))
    }

    /// The governor of JSON that does not have the shape of its element.
    #[cold]
    fn misshapen(&mut self, state: StateId, slot: Slot) -> Governor {
        if self.notes.automaton.mismatch(state) == Policy::Keep {
            return self.retention(state);
        }
        // STU3 has codes where R4 has concepts for a status, which may be "refuted".
        let is_status = self.places.get(slot.path).property().ends_with("Status");
        self.notes.may_lose_meaning |= is_status && self.resource == 0;
        self.removal(Governor::State(state))
    }

    /// Gives a field its duty, rule and note. Returns its words if they differ from its `value`.
    #[inline]
    pub(super) fn assign_duty(
        &mut self,
        slot: Slot,
        token: Token,
        value: &str,
        field: &mut Field,
    ) -> Option<String> {
        (field.duty, field.rule) = self.whole(slot.governor);
        let Governor::State(state) = slot.governor else { return None };
        let content = self.notes.automaton.content(state);
        let rule = match self.notes.automaton.verdict(state) {
            Verdict::Apply(rule) => Some(rule),
            _ => None,
        };

        // A media type is not cleaned: it stays, goes, or becomes that of the cleaned words.
        if content == Content::MediaType && rule.is_none_or(|rule| self.rules.action(rule).cleans())
        {
            field.note = self.notes.add(Derivation::MediaType { holder: slot.holder });
            return None;
        }
        let rule = rule?;
        if content == Content::Text && self.rules.withholds_comments {
            field.duty = Duty::Remove;
            return None;
        }

        let occurrence = self.notes.occurrences[rule as usize];
        self.notes.occurrences[rule as usize] += 1;
        let position =
            Position { at: slot.at, holder: slot.holder, resource: self.resource, occurrence };
        let operand = Operand::new(&self.notes.automaton, rule, state, position);
        if self.rules.action(rule).cleans() {
            return self.words_to_clean(operand, content, value, field);
        }
        field.duty = Duty::Derive;
        field.note = self.notes.add(Derivation::Action { operand, token });

        // An action may make a value of an empty string, which must then be a field too.
        value.is_empty().then(|| "\"\"".to_owned())
    }

    /// The words of a narrative or an attachment. One that cannot be read is removed.
    fn words_to_clean(
        &mut self,
        operand: Operand,
        content: Content,
        value: &str,
        field: &mut Field,
    ) -> Option<String> {
        field.duty = Duty::Clean;
        field.note = self.notes.add(Derivation::Text { operand, content });

        let holder = Node { bytes: self.text.as_bytes(), at: operand.position.holder };
        let extracted =
            Wrapping::of_type(operand.ty)?.extract(value, holder, self.notes.reads_hidden);
        let words = extracted.map(|found| found.text).filter(|text| !text.trim().is_empty());
        if words.is_none() {
            field.duty = Duty::Remove;
        } else if content == Content::Document {
            self.notes.documents.insert(holder.at);
        }
        words
    }

    /// The duty and the rule of a value to which no action applies.
    #[inline]
    pub(super) fn whole(&self, governor: Governor) -> (Duty, Option<u16>) {
        match governor {
            Governor::Plan => (Duty::Remove, None),
            Governor::State(state) => (Duty::Keep, self.number(self.notes.automaton.govern(state))),
            Governor::Whole { duty, rule } => (duty, rule),
        }
    }

    /// The governor that removes all of a value, unless one decides about all of it already.
    pub(super) fn removal(&self, governor: Governor) -> Governor {
        match governor {
            Governor::Whole { .. } => governor,
            _ => Governor::Whole { duty: Duty::Remove, rule: self.whole(governor).1 },
        }
    }

    fn retention(&self, state: StateId) -> Governor {
        Governor::Whole { duty: Duty::Keep, rule: self.whole(Governor::State(state)).1 }
    }

    /// The place of a rule in the plan.
    #[inline]
    pub(super) fn number(&self, rule: Option<RuleId>) -> Option<u16> {
        u16::try_from(self.rules.numbers[rule? as usize]).ok()
    }
}
