//! Follows each order through its control segments (ORC).
//!
//! A message that stops, holds or changes an order need not repeat it. It finds the order by the
//! placer's or the filler's number.

use super::dosage::Timing;
use super::segment::{Segment, component};
use super::{Draft, MessageReader};
use crate::builder::{DetailType, concept};
use crate::{ClinicalTime, Doubt, Section, Standing, State};

/// What a control code does to its order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Begin,
    Change,
    RefuseChange,
    /// It acknowledges or reports.
    Keep,
    Set(State),
    Release,
    /// The filler could not put the order into this state.
    Refuse(State),
    Unknown,
}

/// ORC-1, table 0119. A request, its confirmation and the filler's own notice do the same.
const CONTROLS: [(&str, Effect); 13] = [
    ("NW OK RO CH SN", Effect::Begin),
    ("XO XR XX", Effect::Change),
    ("UX", Effect::RefuseChange),
    ("SC SR SS RE NA CN PA LI UN RR RF AF OF FU", Effect::Keep),
    ("DC DR OD RP RQ RU", Effect::Set(State::Stopped)),
    ("CA CR OC", Effect::Set(State::Cancelled)),
    ("HD HR OH", Effect::Set(State::OnHold)),
    ("UA", Effect::Set(State::NotDone)),
    ("RL OR OE", Effect::Release),
    ("UD UM", Effect::Refuse(State::Stopped)),
    ("UC", Effect::Refuse(State::Cancelled)),
    ("UH", Effect::Refuse(State::OnHold)),
    ("UR", Effect::Refuse(State::Active)),
];

/// ORC-5, table 0038.
const STATUSES: [(&str, Effect); 5] = [
    ("IP SC A", Effect::Release),
    ("CM", Effect::Set(State::Completed)),
    ("DC RP", Effect::Set(State::Stopped)),
    ("CA", Effect::Set(State::Cancelled)),
    ("HD", Effect::Set(State::OnHold)),
];

/// The types of message that order no drugs.
const TEST_MESSAGES: [&str; 6] = ["ORU", "OUL", "OML", "ORL", "OMI", "ORI"];

/// Those that order no tests.
const DRUG_MESSAGES: [&str; 6] = ["OMP", "ORP", "RDE", "RRE", "RDS", "RAS"];

/// An ORC, with what the segments after it have added.
pub(super) struct Control {
    /// The control code and the status, as they were written.
    pub(super) codes: String,
    pub(super) steps: Vec<Timing>,
    pub(super) reason: String,
    effect: Effect,
    status: Effect,
    numbers: OrderNumbers,
    parent: OrderNumbers,
    entered: String,
    effective: String,
    /// The position of the first draft after it.
    first: usize,
}

/// The placer's and the filler's number of an order, each with its namespace.
#[derive(Clone, Default)]
pub(super) struct OrderNumbers([[String; 2]; 2]);

impl OrderNumbers {
    /// Reads the fields 2 and 3 of an ORC or an OBR.
    pub(super) fn read(segment: &mut Segment<'_>) -> Self {
        let fields = [2, 3].map(|field| segment.components(field));
        Self(fields.map(|parts| [1, 2].map(|number| component(&parts, number).to_owned())))
    }

    /// Reads a field that has both numbers of a parent.
    pub(super) fn read_parent(segment: &mut Segment<'_>, field: usize) -> Self {
        let parts = segment.components(field);
        Self([1, 2].map(|number| {
            let mut parts = component(&parts, number).split('&');
            [(); 2].map(|()| parts.next().unwrap_or_default().to_owned())
        }))
    }

    /// The filler's number, or else the placer's.
    pub(super) fn best(&self) -> Option<&String> {
        self.0.iter().rev().map(|[number, _]| number).find(|number| !number.is_empty())
    }

    /// Whether they share a number, and contradict each other in nothing.
    pub(super) fn matches(&self, other: &Self) -> bool {
        let mut parts = self.0.iter().flatten().zip(other.0.iter().flatten());
        self.0.iter().zip(&other.0).any(|([own, _], [other, _])| !own.is_empty() && own == other)
            && parts.all(|(own, other)| own == other || own.is_empty() || other.is_empty())
    }

    fn complete(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0).filter(|(own, _)| own[0].is_empty()) {
            own.clone_from(other);
        }
    }
}

impl Control {
    fn time(&self) -> &String {
        if self.effective.is_empty() { &self.entered } else { &self.effective }
    }

    /// Whether it was entered to take effect later.
    fn is_deferred(&self) -> bool {
        let times = ClinicalTime::parse(&self.entered).zip(ClinicalTime::parse(&self.effective));
        times.is_some_and(|(entered, effective)| entered.precedes(effective))
    }

    /// The state that it gives an order, whatever that had before.
    pub(super) fn state(&self) -> Option<State> {
        match (self.effect, self.status) {
            (Effect::Set(state), _) | (_, Effect::Set(state)) => Some(state),
            _ => None,
        }
    }

    fn confirms_change(&self) -> bool {
        self.codes.starts_with("XR")
    }

    /// Whether it leaves an existing order as it is.
    fn only_reports(&self) -> bool {
        matches!(self.effect, Effect::Begin | Effect::Keep) && self.state().is_none()
    }

    fn apply_to_drug(&self, drug: &mut Draft) {
        let before = drug.state;
        let has_ended = before.is_some_and(|state| state.standing() >= Standing::Past);
        match (self.effect, self.state()) {
            (_, Some(State::Stopped)) if self.is_deferred() => {}
            (_, Some(State::OnHold)) if has_ended => {}
            (_, Some(state)) => (drug.state, drug.unknown) = (Some(state), None),
            (Effect::Refuse(state), _) => {
                drug.state = if before == Some(state) { drug.previous } else { before };
                drug.builder.add_detail("refused request", &self.codes, DetailType::Text);
            }
            // No later message could stop an order without a number.
            _ if has_ended || drug.numbers.best().is_none() => {}
            (Effect::Release, _) => drug.state = Some(State::Active),
            _ if self.status == Effect::Release => drug.state = Some(State::Active),
            (Effect::Begin | Effect::Change, _) => drug.state = before.or(Some(State::Active)),
            _ => {}
        }
        if drug.state != before {
            drug.previous = before;
        }
        let is_unknown = self.status == Effect::Unknown && self.state().is_none();
        if is_unknown || self.effect == Effect::Unknown {
            drug.unknown = Some(self.codes.clone());
        }

        let Some(dosage) = &mut drug.dosage else { return };
        if self.state() == Some(State::Stopped) && !has_ended {
            dosage.stopped.clone_from(self.time());
        } else if self.effect == Effect::Refuse(State::Stopped)
            && drug.state != Some(State::Stopped)
        {
            dosage.stopped.clear();
        }
    }

    /// A test that is stopped keeps the results that it already has.
    fn apply_to_test(&self, test: &mut Draft) {
        let is_open = matches!(test.state, Some(State::Ordered | State::Pending | State::OnHold));
        match (self.effect, self.state()) {
            (_, Some(State::Completed)) => {}
            (_, Some(state))
                if test.state != Some(state) && (is_open || state == State::Cancelled) =>
            {
                test.previous = test.state.replace(state);
            }
            (Effect::Refuse(state), _) if test.state == Some(state) => test.state = test.previous,
            (Effect::Release, _) if test.state == Some(State::OnHold) => test.state = test.previous,
            (Effect::Unknown, _) if is_open => test.unknown = Some(self.codes.clone()),
            _ => {}
        }
    }
}

impl MessageReader {
    pub(super) fn read_control(&mut self, segment: &mut Segment<'_>) {
        self.close_control();
        let [code, status] = [1, 5].map(|field| segment.code(field));
        let entered = Some(segment.time(9)).filter(|time| !time.is_empty());
        self.control = Some(Control {
            codes: format!("{code} {status}").trim().to_owned(),
            steps: Timing::read_field(segment, 7),
            reason: segment.names(16),
            effect: effect(&code, &CONTROLS),
            status: effect(&status, &STATUSES),
            numbers: OrderNumbers::read(segment),
            parent: OrderNumbers::read_parent(segment, 8),
            entered: entered.unwrap_or_else(|| segment.to_iso(&self.sent)),
            effective: segment.time(15),
            first: self.drafts.len(),
        });
    }

    /// Applies the open ORC to what has followed it, and to the earlier drafts of its order.
    pub(super) fn close_control(&mut self) {
        self.close_order();
        self.subject = None;
        let Some(mut control) = self.control.take() else { return };
        let own = control.first..self.drafts.len();
        let mut targets = Vec::from_iter(own.clone().filter(|at| self.drafts[*at].is_ordered));
        let mut earlier = self.earlier_drafts(&control, &targets);

        // The pharmacy and the laboratory may each count their orders from 1.
        let drugs = earlier.iter().filter(|at| self.drafts[**at].dosage.is_some()).count();
        if (1..earlier.len()).contains(&drugs) && !control.only_reports() {
            (control.effect, control.status) = (Effect::Unknown, Effect::Keep);
        }
        if control.effect == Effect::RefuseChange {
            if self.undo_change(&earlier, &targets, &control) {
                return;
            }
            control.effect = Effect::Unknown;
        }
        for &at in &targets {
            self.drafts[at].numbers.complete(&control.numbers);
            self.drafts[at].parent_order = control.parent.clone();
            self.restate(at, &earlier, &control);
            earlier.push(at);
        }

        // The status beside an administration is about that dose, and not about the whole order.
        if own.is_empty() || !targets.is_empty() || matches!(control.effect, Effect::Set(_)) {
            targets = earlier;
        }
        targets.retain(|at| self.drafts[*at].state != Some(State::Superseded));
        if targets.is_empty() && own.is_empty() {
            self.add_orphan(&control);
        }
        for at in targets {
            let draft = &mut self.drafts[at];
            draft.builder.add_detail("reason", control.reason.trim(), DetailType::Narrative);
            let Some(dosage) = &mut draft.dosage else {
                control.apply_to_test(draft);
                continue;
            };
            if own.is_empty() && control.effect == Effect::Change {
                let is_answer = draft.unchanged.take().is_some() && control.confirms_change();
                if !control.steps.is_empty() {
                    dosage.steps.clone_from(&control.steps);
                } else if !is_answer {
                    draft.unknown = Some(control.codes.clone());
                }
            }
            if draft.numbers.matches(&control.numbers) {
                draft.numbers.complete(&control.numbers);
            }
            control.apply_to_drug(draft);
        }
    }

    /// The drafts that a control is about. If it names drugs or tests of its order, only those.
    fn earlier_drafts(&self, control: &Control, own: &[usize]) -> Vec<usize> {
        let own = Vec::from_iter(own.iter().map(|at| &self.drafts[*at]));
        let mut found = Vec::from_iter((0..control.first).filter(|at| {
            let draft = &self.drafts[*at];
            let others = if draft.dosage.is_some() { TEST_MESSAGES } else { DRUG_MESSAGES };
            let is_child = own.is_empty() || control.state().is_some();
            (draft.numbers.matches(&control.numbers)
                || is_child && draft.parent_order.matches(&control.numbers))
                && draft.state != Some(State::Superseded)
                && !others.contains(&self.message_type.as_str())
                && (own.is_empty() || own.iter().any(|it| it.group == draft.group))
        }));
        let is_named = |at: &usize| {
            own.iter().any(|it| it.dosage.is_none() || it.item == self.drafts[*at].item)
        };
        if found.iter().any(is_named) {
            found.retain(is_named);
        }
        found
    }

    /// Lets a drug take the place of its earlier versions.
    fn restate(&mut self, at: usize, earlier: &[usize], control: &Control) {
        let (before, [drug, ..]) = self.drafts.split_at_mut(at) else { return };
        let Some(dosage) = &mut drug.dosage else { return };
        let is_change = control.effect == Effect::Change;
        if dosage.steps.is_empty() {
            dosage.steps.clone_from(&control.steps);
        }
        if is_change {
            dosage.ordered.clone_from(control.time());
        }

        for &number in earlier {
            let old = &mut before[number];
            let Some(old_dosage) =
                old.dosage.as_ref().filter(|_| old.state != Some(State::Superseded))
            else {
                continue;
            };

            // The pharmacy may encode an order as another product. Otherwise, several drugs of one
            // message under one number are a group.
            let is_encoding = drug.segments.contains("RXE") && !old.segments.contains("RXE");
            let is_later = old.message != drug.message;
            let is_same = old.item == drug.item && (is_later || is_encoding || is_change);
            let is_substitute = is_encoding && number >= control.first
                || earlier.len() == 1 && is_later && (is_encoding || is_change);
            if !is_same && !is_substitute {
                continue;
            }
            if is_same {
                dosage.complete(old_dosage);
            } else if dosage.steps.is_empty() && is_encoding {
                dosage.steps.clone_from(&old_dosage.steps);
            }
            if !is_change {
                drug.builder.inherit(&old.builder);
                drug.segments.extend(old.segments.iter().cloned());
            }
            drug.numbers.complete(&old.numbers);
            let state = old.state.replace(State::Superseded);
            if is_change && !(control.confirms_change() && old.unchanged.is_some()) {
                let has_run = state == Some(State::Active)
                    && old.unknown.is_none()
                    && old_dosage.begins_before(control.time());
                let afterwards = (!control.is_deferred()).then_some(State::Ended);
                old.change = has_run.then(|| (control.time().clone(), afterwards));
                drug.unchanged = Some(number);
            }
            if number < control.first {
                (drug.state, drug.previous, drug.unknown) =
                    (state, old.previous, old.unknown.take());
            }
        }
        if dosage.ordered.is_empty() && control.effect == Effect::Begin {
            dosage.ordered.clone_from(control.time());
        }
    }

    /// Returns the drugs of an order to their versions before a change, if all have one. `echoes`
    /// are the drugs that the refusal repeats.
    fn undo_change(&mut self, changed: &[usize], echoes: &[usize], control: &Control) -> bool {
        let versions = Vec::from_iter(changed.iter().filter_map(|at| self.drafts[*at].unchanged));
        if versions.is_empty() || versions.len() < changed.len() {
            return false;
        }
        for (&new, old) in changed.iter().zip(versions) {
            let Ok([new, old]) = self.drafts.get_disjoint_mut([new, old]) else { continue };
            (old.state, old.previous, old.unknown) = (new.state, new.previous, new.unknown.take());
            old.change = None;
            old.numbers.complete(&new.numbers);
            if let (Some(old), Some(new)) = (&mut old.dosage, &new.dosage) {
                old.stopped.clone_from(&new.stopped);
            }
        }

        // Without numbers, no later control finds them.
        for &at in changed.iter().chain(echoes) {
            let refused = &mut self.drafts[at];
            (refused.numbers, refused.parent_order) = Default::default();
            refused.state = Some(State::Cancelled);
            refused.builder.add_detail("refused request", &control.codes, DetailType::Text);
            refused.builder.add_detail("reason", control.reason.trim(), DetailType::Narrative);
        }
        true
    }

    /// Shows that something was stopped or changed, although nobody can tell what.
    fn add_orphan(&mut self, control: &Control) {
        if control.only_reports() {
            return;
        }
        let is_test = TEST_MESSAGES.contains(&self.message_type.as_str());
        let section = if is_test { Section::Reports } else { Section::Medications };
        let mut draft = Draft::new(section, concept("", "", ""));
        draft.set_time(control.time().clone());
        draft.segments.insert("ORC".to_owned());
        draft.builder.add_doubt(Doubt::MissingOrder);
        draft.builder.add_detail("reason", control.reason.trim(), DetailType::Narrative);

        // As a void entry it would be folded away.
        draft.state = control.state().filter(|state| *state != State::Cancelled);
        draft.builder.add_detail("ORC", &control.codes, DetailType::Text);
        self.add(draft);
    }
}

/// A dose that was ordered until a change is part of the history, and no error.
pub(super) fn end_changed_versions(drafts: &mut [Draft]) {
    for draft in drafts {
        if let (Some(dosage), Some((time, state))) = (&mut draft.dosage, draft.change.take()) {
            (dosage.stopped, draft.state) = (time, state);
        }
    }
}

fn effect(code: &str, table: &[(&str, Effect)]) -> Effect {
    match table.iter().find(|(codes, _)| codes.split(' ').any(|known| known == code)) {
        Some((_, effect)) => *effect,
        None if code.is_empty() => Effect::Keep,
        None => Effect::Unknown,
    }
}
