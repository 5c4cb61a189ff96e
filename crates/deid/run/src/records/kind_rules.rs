//! The rules of a plan for formats that know their values only by kind: notes and CDA documents.
//! A release and its check bind them alike.

use std::collections::BTreeMap;

use medveil_decisions::fields::{Derived, Duty};
use medveil_deid_core::action::{
    Action, Cell, Change, Effect, ParameterError, Refusal, Secret, Site, Transform,
};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Match, Notes, Unmatched};
use medveil_documents::cda::ATTRIBUTES;
use medveil_intake::error::DatasetError;
use medveil_intake::formats::texts::COLUMN;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_study::needs::files::NOTE_FILES;

use super::kind_filters::KindFilters;
use super::text_names;

/// The one element in which `Washington` is no town.
const STATE: &str = "state";

/// The first rule for a kind, bound to the study.
pub(super) struct BoundRule {
    pub(super) index: usize,
    pub(super) action: Box<dyn Transform>,
    pub(super) change: Change,
    pub(super) duty: Duty,
    pub(super) loss: Option<Loss>,
}

/// The rules for note files.
pub(crate) struct NoteRules {
    /// The rule for free text.
    pub(super) rule: Option<BoundRule>,
    /// Its action for the notes of known patients, if their dates are shifted.
    shifting: Option<Box<dyn Transform>>,
    pub(super) filters: KindFilters,
    notes: Option<Notes>,
    unmatched: Unmatched,
    /// Whether notes may be left out, since they could tell what recoding has hidden.
    pub(super) may_omit: bool,
}

/// The rules for the values of CDA documents.
pub(crate) struct DocumentRules {
    by_kind: BTreeMap<Kind, BoundRule>,
    /// The rule for places, bound to [`STATE`].
    state: Option<BoundRule>,
    pub(super) filters: KindFilters,
    unmatched: Unmatched,
    relies_on_shift: bool,
    removes_export_stamps: bool,
    /// Whether the plan recodes the patient's attributes.
    pub(super) recodes: bool,
}

impl BoundRule {
    fn new(request: &Request<'_>, kind: Kind, label: &str) -> Result<Option<Self>, DatasetError> {
        Self::bind(request, kind, label, text_names::prepare)
    }

    /// The rule for an attribute of the patient that local recoding covers.
    fn unpooled(
        request: &Request<'_>,
        kind: Kind,
        name: &str,
    ) -> Result<Option<Self>, DatasetError> {
        Self::bind(request, kind, name, |action, site| {
            request.plan.prepare_unpooled(action, name, site)
        })
    }

    fn bind(
        request: &Request<'_>,
        kind: Kind,
        label: &str,
        prepare: impl Fn(&dyn Action, &Site<'_>) -> Result<Box<dyn Transform>, ParameterError>,
    ) -> Result<Option<Self>, DatasetError> {
        let rules = &request.plan.rules;
        let Some(index) = rules.iter().position(|rule| {
            rule.matcher == Match::Kind(kind) && !request.plan.skips(rule, "", label, Some(kind))
        }) else {
            return Ok(None);
        };
        let (planned, site) =
            (&rules[index].action, Site { study: request.study, kind: Some(kind), label });
        let action = prepare(&**planned, &site).map_err(|error| {
            let trouble = Trouble::Action { action: planned.method().name, error };
            DatasetError::Table { file: label.to_owned(), error: TableError::new(trouble) }
        })?;

        let change = planned.method().change;
        let duty = match change {
            Change::Kept => Duty::Keep,
            Change::Removed if leaves_nothing(&*action, &site) => Duty::Remove,
            _ if action.span_rules().is_some() => Duty::Clean,
            _ => Duty::Derive,
        };
        let loss = Loss::of_parameters(&planned.parameters());
        Ok(Some(BoundRule { index, action, change, duty, loss }))
    }

    /// What a checker is told of a value that this rule has replaced.
    pub(super) fn replaced(&self) -> Derived {
        if self.change == Change::Noised { Derived::Noised } else { Derived::New }
    }
}

impl NoteRules {
    pub(super) fn new(request: &Request<'_>) -> Result<NoteRules, DatasetError> {
        let plan = request.plan;
        Ok(NoteRules {
            rule: BoundRule::new(request, Kind::FreeText, COLUMN)?,
            shifting: None,
            filters: KindFilters::new(request)?,
            notes: plan.notes,
            unmatched: plan.head.unmatched,
            may_omit: plan.recodes_all_visits() && !plan.needs().names(NOTE_FILES),
        })
    }

    /// Lets the dates in the notes of known patients follow those of the tables.
    pub(super) fn follow_dates(&mut self, request: &Request<'_>, sources: &[&Source]) {
        let dates = sources.iter().find_map(|source| source.patient.as_ref()?.dates.as_ref());
        let action = self.rule.as_ref().zip(dates).and_then(|(rule, dates)| {
            request.plan.rules[rule.index].action.with_shifted_dates(dates)
        });
        // The same parameters were accepted for `rule`.
        let site = Site { study: request.study, kind: Some(Kind::FreeText), label: COLUMN };
        self.shifting = action.and_then(|action| action.prepare(&site).ok());
    }

    pub(super) fn duty(&self) -> Duty {
        duty(self.rule.as_ref(), self.unmatched)
    }

    /// The action for a note; `None` if no rule matches.
    pub(super) fn action(&self, note: &Source) -> Option<&dyn Transform> {
        let shifts = note.patient.as_ref().is_some_and(|patient| patient.dates.is_some());
        let own = &*self.rule.as_ref()?.action;
        Some(self.shifting.as_deref().filter(|_| shifts).unwrap_or(own))
    }

    /// Whether a rule drops a note, or its patient.
    pub(super) fn drops(&self, note: &Source, text: &str) -> bool {
        let number = self.notes.map(|notes| (notes.kind, text_names::patient(notes, note)));
        note.patient.as_ref().is_some_and(|patient| patient.is_excluded)
            || self.filters.drops(Kind::FreeText, text)
            || number.is_some_and(|(kind, number)| self.filters.drops(kind, &number))
    }
}

impl DocumentRules {
    pub(super) fn new(request: &Request<'_>) -> Result<DocumentRules, DatasetError> {
        let mut by_kind = BTreeMap::new();
        for &kind in Kind::ALL {
            by_kind.extend(BoundRule::new(request, kind, kind.name())?.map(|rule| (kind, rule)));
        }
        Ok(DocumentRules {
            by_kind,
            state: BoundRule::new(request, Kind::Geography, STATE)?,
            filters: KindFilters::new(request)?,
            unmatched: request.plan.head.unmatched,
            relies_on_shift: request.plan.relies_on_shift(request.study),
            removes_export_stamps: request.plan.common_shift().is_some(),
            recodes: request.plan.recodes_locally(),
        })
    }

    /// Recoding removes all values of the attributes' kinds but the patient's own, so these kinds
    /// can be bound as a whole.
    pub(super) fn rebind(
        &mut self,
        request: &Request<'_>,
        is_recoded: bool,
    ) -> Result<(), DatasetError> {
        for (name, kind) in ATTRIBUTES {
            let rule = if is_recoded {
                BoundRule::unpooled(request, kind, name)?
            } else {
                BoundRule::new(request, kind, kind.name())?
            };
            self.by_kind.remove(&kind);
            self.by_kind.extend(rule.map(|rule| (kind, rule)));
        }
        self.state = if is_recoded {
            BoundRule::unpooled(request, Kind::Geography, STATE)?
        } else {
            BoundRule::new(request, Kind::Geography, STATE)?
        };
        Ok(())
    }

    /// The rule for a value in an element with this name.
    pub(super) fn rule(&self, kind: Kind, element: &str) -> Option<&BoundRule> {
        let own = self.state.as_ref().filter(|_| kind == Kind::Geography && element == STATE);
        own.or(self.by_kind.get(&kind))
    }

    pub(super) fn duty(&self, kind: Kind) -> Duty {
        duty(self.by_kind.get(&kind), self.unmatched)
    }

    /// Whether a value goes, whatever its rule: it would tell the shift, or repeat what is recoded.
    pub(super) fn overrules(&self, field: &medveil_documents::cda::Field<'_>) -> bool {
        let repeats = field.is_answer || ATTRIBUTES.iter().any(|(_, own)| field.kind == Some(*own));
        field.attribute.is_none()
            && (self.recodes && repeats || field.is_export_stamp && self.removes_export_stamps)
    }

    /// Applies a rule to a value of this kind.
    pub(super) fn apply(
        &self,
        rule: &BoundRule,
        kind: Kind,
        cell: &Cell<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let value = cell.value.0;
        if !matches!(kind, Kind::BirthDate | Kind::EventDate) || rule.duty == Duty::Clean {
            return rule.action.apply(cell, out);
        }
        match value.bytes().take_while(u8::is_ascii_digit).count() {
            ..4 => Err(Refusal::NotADate),
            // A year or a month cannot be shifted, and would hint at the true date.
            _ if value.len() < 8 && rule.change == Change::Shifted && self.relies_on_shift => {
                Ok(Effect::Removed)
            }
            6 => {
                let month = [&value[..4], "-", &value[4..]].concat();
                rule.action.apply(&Cell { value: Secret(&month), ..*cell }, out)
            }
            _ => rule.action.apply(cell, out),
        }
    }
}

fn duty(rule: Option<&BoundRule>, unmatched: Unmatched) -> Duty {
    match (rule, unmatched) {
        (Some(rule), _) => rule.duty,
        (None, Unmatched::Keep) => Duty::Keep,
        (None, Unmatched::Drop) => Duty::Remove,
    }
}

/// Whether an action that removes all values puts no fixed text in their place.
fn leaves_nothing(action: &dyn Transform, site: &Site<'_>) -> bool {
    let noise = site.study.noise(site.label);
    let record = &noise.record(0, [0; 32]);
    let cell = Cell { value: Secret("any"), subject: None, record, occurrence: 0 };
    action.apply(&cell, &mut String::new()) == Ok(Effect::Removed)
}
