//! The [`FieldReader`] for images.

use medveil_decisions::Withheld;
use medveil_decisions::fields::{
    CleanerInput, Derived, Duty, Exemption, Field, FieldPair, FieldReader, Malformed, Place,
    RecordPair, Role, SourceField,
};
use medveil_deid_core::action::{Effect, Refusal, Transform};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;

use super::listing::Listing;
use super::outline::{Outline, Treatment};
use super::places::Places;
use super::values::{Derivation, REWRITTEN, listed};
use crate::actions::{Operand, Patient};
use crate::context::Context;
use crate::element::representation;
use crate::faces;
use crate::facts::{DataSet, INSTANCE};
use crate::own::OwnValues;
use crate::part10::text_of;
use crate::pixels::is_directory;
use crate::rules::{Fate, Form, Rules};
use crate::spelling::{dummy, fit, spell};

/// Lists the fields of [`Outlines`](super::Outlines).
pub struct ImageFields<'a> {
    rules: &'a Rules,
    purpose: Purpose,
    places: Places,
    /// The rest describes the last source, and only for a check.
    derivations: Vec<Derivation>,
    patient: Patient,
    people: Vec<(Kind, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// The reader of a run, which trusts what that run has written.
    Counting,
    Checking,
}

/// The reason why a value has no result.
enum Failure {
    /// The whole image must stay behind.
    Withheld(Withheld),
    Removed,
}

impl<'a> ImageFields<'a> {
    pub(crate) fn counting(rules: &'a Rules) -> ImageFields<'a> {
        ImageFields {
            rules,
            purpose: Purpose::Counting,
            places: Places::new(),
            derivations: Vec::new(),
            patient: Patient::default(),
            people: Vec::new(),
        }
    }

    pub(super) fn checking(rules: &'a Rules) -> ImageFields<'a> {
        ImageFields { purpose: Purpose::Checking, ..ImageFields::counting(rules) }
    }

    pub(super) fn new_instance_uid(
        &self,
        set: &DataSet<'_>,
        record: &Record<'_>,
    ) -> Option<String> {
        let tag = INSTANCE;
        let (vr, value) = (set.element(tag)?.0.vr, set.value(tag)?);
        let (decision, text) = (self.rules.decide(tag, vr, &[]), text_of(value));
        match decision.fate {
            _ if text.is_empty() => None,
            Fate::Keep | Fate::Clean => Some(text),
            Fate::Renumber => self.rules.new_uids(value, record).ok(),
            Fate::Apply(action) => {
                let operand = Operand { action, tag, vr, text: &text, occurrence: 0 };
                let mut new = String::new();
                match self.rules.apply(operand, &self.rules.patient(set), record, &mut new).ok()? {
                    Effect::Replaced => Some(new),
                    effect => (effect == Effect::Kept).then_some(text),
                }
            }
            _ => (decision.form == Form::Dummy).then(|| text_of(dummy(vr))),
        }
    }

    /// The released value of a field of the last source, if it changes.
    fn result(
        &self,
        field: &Field,
        source: &[u8],
        record: &Record<'_>,
    ) -> Result<Option<String>, Failure> {
        let (tag, new) = match &self.derivations[field.note as usize] {
            Derivation::Same | Derivation::Cleaner { is_labelled: true, .. } => return Ok(None),
            // Only its spans prove a cleaned text, since the cleaner is a detector.
            Derivation::Cleaner { .. } => return Err(Failure::Removed),
            Derivation::Rewritten => return Ok(Some(REWRITTEN.to_owned())),
            Derivation::Constant(text) => return Ok(Some(text.clone())),
            Derivation::Uids(range) => {
                let new = self.rules.new_uids(&source[range.clone()], record);
                return new.map(Some).map_err(|_| Failure::Withheld(Withheld::Unusable));
            }
            Derivation::Trait { tag, text } => (*tag, text.clone()),
            Derivation::Action { action, tag, vr, text, occurrence } => {
                if self.rules.action(*action).transform.asks_who() {
                    record.tell(|| self.people.clone());
                }
                let (action, tag, vr, occurrence) = (*action, *tag, *vr, *occurrence);
                let spelled = self.rules.spell_for(action, vr, text).ok_or(Failure::Removed)?;
                let operand = Operand { action, tag, vr, text: &spelled, occurrence };
                let mut new = String::new();
                let effect = self.rules.apply(operand, &self.patient, record, &mut new);
                match effect.map_err(|refusal| self.failure(refusal))? {
                    Effect::Kept => (tag, text.clone()),
                    Effect::Replaced => (tag, new),
                    Effect::Removed => return Err(Failure::Removed),
                    Effect::DropRecord => return Err(Failure::Withheld(Withheld::Rule)),
                }
            }
        };
        if field.role != Role::Trait || !self.rules.is_recoded {
            return Ok(Some(listed(tag, &new).to_owned()));
        }

        // Local recoding reads a trait as an action does, and writes it anew.
        let vr = representation(tag);
        let mut new = spell(vr, &new).ok_or(Failure::Removed)?.into_owned();
        fit(vr, &mut new, false).then(|| Some(listed(tag, &new).to_owned())).ok_or(Failure::Removed)
    }

    fn failure(&self, refusal: Refusal) -> Failure {
        match self.rules.fails_on(refusal) {
            true => Failure::Withheld(Withheld::Unusable),
            false => Failure::Removed,
        }
    }

    /// The reasons to withhold a source that its values give. A reader of its own lists them, so
    /// that the last pair stays.
    fn failures(&self, source: &[u8], record: &Record<'_>) -> Vec<Withheld> {
        let (mut reader, mut fields) = (ImageFields::checking(self.rules), FieldPair::default());
        if reader.read(RecordPair { source, released: None }, &mut fields).is_err() {
            return vec![Withheld::Unusable];
        }
        let all = fields.source.values().map(|at| fields.source.field(at));
        let derived = all.filter(|field| field.duty == Duty::Derive);
        let failures = derived.filter_map(|field| match reader.result(field, source, record) {
            Err(Failure::Withheld(reason)) => Some(reason),
            // Most elements state their length in 16 bits.
            Ok(Some(new)) if new.len() >= usize::from(u16::MAX) => Some(Withheld::Unusable),
            _ => None,
        });
        failures.collect()
    }

    /// The reason for which the plan withholds a data set before any action.
    fn selection(&self, set: &DataSet<'_>, record: &Record<'_>) -> Option<Withheld> {
        let rules = self.rules;
        if is_directory(set) {
            return Some(Withheld::Unusable);
        }
        let Ok(is_dropped) = rules.selection.drops(set.bytes, set, &mut vec![false; rules.count])
        else {
            return Some(Withheld::Unusable);
        };
        let [is_rejected, _] = rules.inspector.rejections(set, record);
        (is_dropped || is_rejected || rules.loses_document(set)).then_some(Withheld::Rule)
    }

    /// Whether a `set` rule has a text that the character sets of an image lack.
    fn lacks_letters(&self, set: &DataSet<'_>) -> bool {
        let all = &self.rules.additions;
        all.iter().any(|addition| {
            let text = addition.text(all, |from| self.rules.keeps(from).then(|| set.text(from)));
            addition.element(&text, set).is_err()
        })
    }
}

impl FieldReader for ImageFields<'_> {
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed> {
        let source = Outline::of_source(pair.source).ok_or(Malformed::Source)?;
        let set = source.own_set().ok_or(Malformed::Source)?;
        let released = match pair.released {
            Some(bytes) => Some(Outline::of_release(bytes).ok_or(Malformed::Released)?),
            None => None,
        };

        self.patient = self.rules.patient(&set);
        let subject = &self.patient.subject;
        let patient = (!subject.is_empty()).then(|| fields.source.add_patient(subject));
        let own = (self.purpose == Purpose::Checking).then(|| {
            self.people = set.people();
            OwnValues::new(&set, self.rules, &self.people)
        });
        self.derivations.clear();
        self.derivations.push(Derivation::Same);

        let treatment = released.as_ref().map_or(Treatment::Unchanged, |(pixels, _)| *pixels);
        let released = released.as_ref().map(|(_, outline)| outline);
        let mut listing = Listing {
            context: Context::new(self.rules, source.bytes),
            released: released.map_or(&[][..], |outline| outline.bytes),
            treatment,
            own,
            patient,
            occurrences: vec![0; self.rules.actions.len()],
            fields,
            places: &mut self.places,
            derivations: &mut self.derivations,
        };
        listing.image(&source, &set, released)
    }

    fn name(&self, place: Place) -> &str {
        self.places.name(place)
    }

    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived {
        let has_noise = matches!(
            self.derivations[field.field.note as usize],
            Derivation::Action { action, .. } if self.rules.action(action).cost != (0, 0)
        );
        match self.result(field.field, field.source, field.record) {
            Err(_) => Derived::Nothing,
            Ok(Some(new)) if has_noise || new != field.value => {
                out.push_str(&new);
                if has_noise { Derived::Noised } else { Derived::New }
            }
            Ok(_) => Derived::Same,
        }
    }

    fn cleaner(&self, field: &Field) -> Option<&dyn Transform> {
        match self.derivations[field.note as usize] {
            Derivation::Cleaner { action, .. } => Some(&*self.rules.action(action).transform),
            _ => None,
        }
    }

    fn cleaner_input(&mut self, field: SourceField<'_>) -> CleanerInput {
        let reads_patient = matches!(
            self.derivations[field.field.note as usize],
            Derivation::Cleaner { action, .. } if !self.rules.action(action).by_value
        );
        CleanerInput {
            text: field.value.to_owned(),
            subject: field.patient.filter(|_| reads_patient).map(str::to_owned),
            exemption: Exemption::None,
        }
    }

    fn told(&mut self, _: &[u8]) -> Option<Vec<(Kind, String)>> {
        Some(self.people.clone())
    }

    fn shows(&self, cleaned: &str, released: &str) -> bool {
        cleaned.trim_matches([' ', '\0']) == released
    }

    fn must_withhold(&mut self, source: &[u8], record: &Record<'_>) -> Option<Withheld> {
        let outline = Outline::of_source(source)?;
        let (rules, set) = (self.rules, outline.own_set()?);
        if let Some(reason) = self.selection(&set, record) {
            return Some(reason);
        }
        if rules.claims.no_faces && faces::is_declared(&set)
            || rules.inspector.forbids_face(&set, record)
        {
            return Some(Withheld::Pixels);
        }
        let has_roster = rules.actions.iter().any(|action| action.may_drop);
        (has_roster && self.failures(source, record).contains(&Withheld::Rule))
            .then_some(Withheld::Rule)
    }

    fn may_withhold(&mut self, source: &[u8], record: &Record<'_>, reason: Withheld) -> bool {
        let outline = Outline::of_source(source);
        let Some(set) = outline.as_ref().and_then(Outline::own_set) else {
            return reason == Withheld::Unusable;
        };
        let (rules, inspector) = (self.rules, &self.rules.inspector);
        let is_allowed = match reason {
            Withheld::Pixels => {
                inspector.judges(&set, record) || rules.claims.no_faces && faces::is_possible(&set)
            }
            Withheld::Rule => inspector.rejections(&set, record).contains(&true),
            // Whether a deflated data set fits depends on the memory of the run.
            Withheld::Unusable => {
                outline.as_ref().is_some_and(|own| own.frame.is_deflated())
                    || self.lacks_letters(&set)
            }
            _ => return false,
        };
        is_allowed
            || self.selection(&set, record) == Some(reason)
            || self.failures(source, record).contains(&reason)
    }
}
