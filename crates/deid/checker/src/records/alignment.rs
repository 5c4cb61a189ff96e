//! Finds the source of each released field.
//!
//! A released group matches a source group if each of its members matches another member of that.
//! Taking the first that fits never prevents a later match, so one pass finds an alignment if any
//! exists. Values thus cannot move between the entries of a record.

use foldhash::HashMap;
use medveil_decisions::Decision;
use medveil_decisions::fields::{Duty, Field, FieldPair, FieldReader, Role};
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;
use medveil_treatment::labels::family_of_kind;

use super::expected::{Expected, Report};
use crate::Terms;
use crate::drifts::Move;
use crate::labels::{Labelled, Variable, may_be_lower, takes_lowest};
use crate::proof::{Fault, Standing};

/// The alignment of one pair of records.
pub(super) struct Alignment<'a, 't> {
    pub(super) terms: &'a Terms<'t>,
    pub(super) reader: &'a mut (dyn FieldReader + 't),
    pub(super) fields: &'a FieldPair,
    pub(super) record: &'a Record<'a>,
    pub(super) source: &'a [u8],
    pub(super) decisions: &'a [Decision],
    pub(super) memory: &'a mut Memory<'t>,
}

/// The judgement about one released field.
pub(super) struct Step {
    pub(super) released: usize,
    /// `None` for a label, and for a field without a source.
    pub(super) source: Option<usize>,
    pub(super) judgement: Result<Standing, Fault>,
    pub(super) is_noised: bool,
    /// For a label that needs a lower value in another record: the source field that it replaces.
    pub(super) lower_than: Option<usize>,
}

/// What is kept from record to record, to save allocations.
#[derive(Default)]
pub(super) struct Memory<'t> {
    steps: Vec<Step>,
    /// By source field, whether a released one stands for it.
    is_used: Vec<bool>,
    /// By patient of the record.
    is_refused: Vec<bool>,
    pub(super) expected: Vec<Option<Expected>>,
    pub(super) derived: String,
    pub(super) scratch: String,
    /// The traits on which a patient's records may disagree, with their values after the rules.
    pub(super) traits: Vec<(usize, String)>,
    /// The source fields with dates that have moved back to their true days.
    pub(super) returns: Vec<(usize, Move)>,
    /// The source fields that are direct identifiers.
    pub(super) identifiers: Option<Vec<usize>>,
    /// Whether the reader has told the record its identifiers, once it was asked.
    pub(super) is_told: Option<bool>,
    /// The last text of which a field got only a part.
    pub(super) report: Option<Report>,
    variables: HashMap<(u32, Option<Kind>), Variable<'t>>,
    /// What labels were found to be worth, by place, source value, derived value and label.
    judged: HashMap<(u32, [String; 3]), Option<Standing>>,
}

/// The number of labels whose judgements are remembered.
const MOST_JUDGED: usize = 1 << 14;

/// A source group, with the nearest one around it within which labels find their values.
#[derive(Clone, Copy)]
struct Within {
    group: usize,
    entry: usize,
}

impl Memory<'_> {
    pub(super) fn steps(&self) -> &[Step] {
        &self.steps
    }
}

impl Alignment<'_, '_> {
    /// Returns whether the whole release has a source. If the pair `is_final`, each field gets a
    /// step, with its fault if it has one.
    pub(super) fn run(mut self, is_final: bool) -> bool {
        let (memory, source) = (&mut *self.memory, &self.fields.source);
        memory.steps.clear();
        memory.derived.clear();
        memory.traits.clear();
        memory.returns.clear();
        memory.identifiers = None;
        memory.is_told = None;
        memory.report = None;
        memory.is_used.clear();
        memory.is_used.resize(source.len(), false);
        memory.expected.clear();
        memory.expected.resize(source.len(), None);
        memory.is_refused.clear();
        let refusers = self.terms.study.refusers();
        memory
            .is_refused
            .extend(source.patients().iter().map(|patient| refusers.contains(patient)));

        if self.fields.released.is_empty() || source.is_empty() {
            return self.fields.released.is_empty() || self.add_all(0, Fault::AddedValue);
        }
        if is_final && self.terms.plan.recodes_locally() {
            for at in source.values().filter(|at| is_quantity_of_patient(source.field(*at))) {
                let expected = self.expected(at);
                let value = self.text(at, &expected).to_owned();
                self.memory.traits.push((at, value));
            }
        }

        // No field may escape the check by standing beside the root.
        let outside = self.fields.released.extent(0).end;
        if outside < self.fields.released.len() {
            return self.add_all(outside, Fault::AddedValue);
        }
        self.members(Within { group: 0, entry: 0 }, 0, is_final)
    }

    /// Matches the members of a released group. Unless it `reports`, it stops at the first that has
    /// no source.
    fn members(&mut self, within: Within, released: usize, reports: bool) -> bool {
        let (source, fields) = (&self.fields.source, self.fields);
        let role = source.field(within.group).role;
        let entry =
            if matches!(role, Role::Entry | Role::Patient) { within.group } else { within.entry };
        let within = Within { entry, ..within };
        self.step(released, Some(within.group), Ok(Standing::Proved));

        let mut next = within.group + 1;
        for member in fields.released.members(released) {
            if let Some(found) = self.find(within, next, member) {
                next = next.max(source.extent(found).end);
            } else if !self.labels(within, member) {
                if !reports {
                    return false;
                }
                next = self.report(within, next, member);
            }
        }
        true
    }

    /// The first unused member of the source group that a released field matches. In a sequence, it
    /// must not stand before `next`.
    fn find(&mut self, within: Within, next: usize, released: usize) -> Option<usize> {
        let source = &self.fields.source;
        let end = source.extent(within.group).end;
        let first = match source.field(within.group).duty {
            Duty::Sequence => next,
            _ => within.group + 1,
        };
        for (mut at, end) in [(next, end), (first, next)] {
            while at < end {
                if self.is_candidate(at, released) && self.matches(at, released, within.entry) {
                    return Some(at);
                }
                at = source.extent(at).end;
            }
        }
        None
    }

    #[inline]
    fn is_candidate(&self, source: usize, released: usize) -> bool {
        let (old, new) = (self.fields.source.field(source), self.fields.released.field(released));
        old.place == new.place && old.is_group() == new.is_group() && !self.memory.is_used[source]
    }

    /// Takes the steps for a match, or none.
    fn matches(&mut self, source: usize, released: usize, entry: usize) -> bool {
        if self.fields.source.field(source).is_group() {
            let before = self.memory.steps.len();
            let is_match = self.members(Within { group: source, entry }, released, false);
            if !is_match {
                self.undo(before);
            }
            return is_match;
        }
        let judgement = self.judge_value(source, released);
        if judgement.is_ok() {
            self.step(released, Some(source), judgement);
        }
        judgement.is_ok()
    }

    fn judge_value(&mut self, source: usize, released: usize) -> Result<Standing, Fault> {
        let field = self.fields.source.field(source);
        let (raw, shown) = (self.fields.source.value(source), self.fields.released.value(released));
        if self.is_refused(source) {
            return Err(Fault::NotWithheld);
        }
        if field.duty == Duty::Keep && raw == shown {
            return Ok(Standing::Proved);
        }
        let of_text = (field.duty == Duty::Clean).then(|| self.judge_text(source, shown));
        if let Some(Ok(standing)) = of_text {
            return Ok(standing);
        }

        // A text that is just an identifier or a date may get the action for that.
        match self.expected(source) {
            expected if self.text(source, &expected) == shown => Ok(Standing::Proved),
            _ if let Some(fault) = of_text => fault,
            _ if raw == shown => Err(Fault::Revealed),
            Expected::New(_, true) => Err(Fault::Noise),
            _ if matches!(field.role, Role::Trait | Role::Fact) => Err(Fault::Label),
            _ => Err(Fault::Value),
        }
    }

    /// Takes the steps for a released field whose values are all labels, or none.
    fn labels(&mut self, within: Within, released: usize) -> bool {
        let before = self.memory.steps.len();
        let fields = self.fields;
        for at in fields.released.values_in(released) {
            if let Some(standing) = self.judge_label(within.entry, at) {
                self.step(at, None, Ok(standing));
            } else if let lower_than @ Some(_) = self.higher_trait(within.entry, at) {
                let (judgement, is_noised) = (Ok(Standing::Stated), false);
                let step = Step { released: at, source: None, judgement, is_noised, lower_than };
                self.memory.steps.push(step);
            } else {
                self.undo(before);
                return false;
            }
        }
        self.memory.steps.len() > before
    }

    /// Whether a released value stands for one of the same kind in the source's `entry`.
    fn judge_label(&mut self, entry: usize, released: usize) -> Option<Standing> {
        let FieldPair { source, released: shown } = self.fields;
        let (field, label) = (shown.field(released), shown.value(released));
        let may_be_label =
            field.role == Role::Trait || field.role == Role::Fact && self.terms.recodes_visits();
        if !may_be_label || !self.terms.plan.recodes_locally() || self.is_refused(entry) {
            return None;
        }

        let family = |kind: Option<Kind>| kind.and_then(family_of_kind).or(kind);
        let alike = source.values_in(entry).filter(|at| {
            let old = source.field(*at);
            let is_labelled =
                matches!(old.role, Role::Trait | Role::Fact) || old.place == field.place;
            is_labelled && family(old.kind) == family(field.kind)
        });
        let (mut best, mut has_value, mut is_raw) = (None, false, false);
        for at in alike {
            let expected = self.expected(at);
            let raw = source.value(at);
            // A label may be wider than a cleaned text, but is never that text before its cleaning.
            let value = match source.field(at).duty {
                Duty::Clean if matches!(expected, Expected::Nothing) && raw != label => raw,
                _ => self.text(at, &expected),
            };
            let value = value.to_owned();
            has_value |= !value.is_empty();
            is_raw |= raw == label;
            if !value.is_empty() || source.field(at).place == field.place {
                let standing =
                    self.judge_cell(at, released, Labelled { raw, value: &value, label });
                best = standing.into_iter().chain(best).min();
            }
        }

        // A trait may come from another record of the patient, or from an earlier delivery.
        let is_earlier = self.terms.has_earlier_deliveries()
            && self.decisions.contains(&Decision::EarlierLabels);
        let is_stated = field.role == Role::Trait && !is_raw && (!has_value || is_earlier);
        best.or(is_stated.then_some(Standing::Stated))
    }

    /// The trait in the source's `entry` that a label of a lower value may have replaced.
    fn higher_trait(&self, entry: usize, released: usize) -> Option<usize> {
        let FieldPair { source, released: shown } = self.fields;
        let (field, label) = (shown.field(released), shown.value(released));
        let mut traits = self.memory.traits.iter().filter(|(at, _)| {
            source.extent(entry).contains(at) && source.field(*at).kind == field.kind
        });
        let (at, _) = traits.find(|(at, value)| {
            let raw = source.value(*at);
            raw != label && may_be_lower(Labelled { raw, value, label })
        })?;
        (field.role == Role::Trait && !self.is_refused(*at)).then_some(*at)
    }

    fn judge_cell(
        &mut self,
        source: usize,
        released: usize,
        cell: Labelled<'_>,
    ) -> Option<Standing> {
        let field = self.fields.released.field(released);
        if field.kind == Some(Kind::EventDate) && field.role == Role::Fact {
            let moved = Move::of(Order::Undeclared, cell)?;
            if moved.is_return && self.fields.source.field(source).place == field.place {
                self.memory.returns.push((source, moved));
            }
            return Some(Standing::Stated);
        }
        let Memory { variables, judged, .. } = &mut *self.memory;
        if judged.len() == MOST_JUDGED {
            judged.clear();
        }
        let texts = [cell.raw, cell.value, cell.label].map(str::to_owned);
        *judged.entry((field.place.0, texts)).or_insert_with(|| {
            let variable =
                || Variable::new(self.terms, None, self.reader.name(field.place), field.kind);
            variables.entry((field.place.0, field.kind)).or_insert_with(variable).judge(cell)
        })
    }

    /// Finds the faults in a released field that matches nothing, by holding it against the next
    /// source field at its place. Returns where the following field may begin.
    fn report(&mut self, within: Within, next: usize, released: usize) -> usize {
        let source = &self.fields.source;
        let candidates =
            || source.members(within.group).filter(|at| self.is_candidate(*at, released));
        let Some(at) = candidates().find(|at| *at >= next).or_else(|| candidates().next()) else {
            self.add_all(released, Fault::AddedValue);
            return next;
        };

        let is_misplaced = at < next && source.field(within.group).duty == Duty::Sequence;
        if is_misplaced {
            self.add_all(released, Fault::Value);
        } else if source.field(at).is_group() {
            self.members(Within { group: at, ..within }, released, true);
        } else {
            let judgement = self.judge_value(at, released);
            self.step(released, Some(at), judgement);
        }
        next.max(source.extent(at).end)
    }

    /// Gives a fault to each value in a released field, or to the field itself if it has none.
    fn add_all(&mut self, released: usize, fault: Fault) -> bool {
        let fields = self.fields;
        let values = Vec::from_iter(fields.released.values_in(released));
        for at in if values.is_empty() { vec![released] } else { values } {
            self.step(at, None, Err(fault));
        }
        false
    }

    #[inline]
    fn is_refused(&self, source: usize) -> bool {
        let patient = self.fields.source.field(source).patient;
        patient.is_some_and(|patient| self.memory.is_refused[patient as usize])
    }

    #[inline]
    fn step(&mut self, released: usize, source: Option<usize>, judgement: Result<Standing, Fault>) {
        let is_noised = source
            .is_some_and(|at| matches!(self.memory.expected[at], Some(Expected::New(_, true))));
        source.into_iter().for_each(|at| self.memory.is_used[at] = true);
        self.memory.steps.push(Step { released, source, judgement, is_noised, lower_than: None });
    }

    fn undo(&mut self, steps: usize) {
        let Memory { steps: all, is_used, .. } = &mut *self.memory;
        all.drain(steps..).filter_map(|step| step.source).for_each(|at| is_used[at] = false);
    }
}

fn is_quantity_of_patient(field: &Field) -> bool {
    field.role == Role::Trait && takes_lowest(field.kind)
}
