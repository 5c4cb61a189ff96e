//! Applies the rules of a plan to the values of one CDA document.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_deid_core::action::{Cell, Change, Effect, Refusal, Secret};
use medveil_deid_core::cell::identity;
use medveil_deid_core::content::{ContentKind, ContentTally};
use medveil_deid_core::detect::hidden_identifier;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::job::Counts;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Invalid, Unmatched};
use medveil_deid_core::study::Record;
use medveil_documents::cda::{ATTRIBUTES, Cda, Field, People};
use medveil_fhir::recode::Recoder;
use medveil_identifiers::find_spans;
use medveil_notes::Known;

use super::cda_flat::FlatDocument;
use super::cda_labels::Labelled;
use super::kind_filters::KindFilters;
use super::texts::BoundRule;
use crate::error::DatasetError;
use crate::request::Request;

/// The first rule for each kind.
pub(super) struct CdaRules {
    by_kind: BTreeMap<Kind, BoundRule>,
    pub(super) filters: KindFilters,
    /// The rule for places, bound to the one element in which `Washington` is no town.
    state: Option<BoundRule>,
    /// Whether ages are recoded with their dates.
    is_recoded: bool,
    unmatched: Unmatched,
    invalid: Invalid,
    relies_on_shift: bool,
    removes_export_stamps: bool,
    list: Option<Arc<KnownList>>,
    extract: Option<Arc<Extract>>,
}

#[derive(Default)]
pub(super) struct CdaOutcome {
    /// Empty if a rule drops the document.
    pub(super) xml: String,
    pub(super) omitted: usize,
    pub(super) has_hidden: bool,
    pub(super) counts: BTreeMap<Option<usize>, Counts>,
    pub(super) labelled: Vec<Labelled>,
    pub(super) content: ContentTally,
    pub(super) loss: Option<Loss>,
    pub(super) patient: String,
    pub(super) flat: FlatDocument,
    /// The patient's attributes in the input and in the release.
    pub(super) before: [String; ATTRIBUTES.len()],
    pub(super) after: [String; ATTRIBUTES.len()],
    /// The label of the patient's first age, if the age in `after` follows from it.
    pub(super) first_age: Option<String>,
    /// The places where a direct identifier of the patient is released unchanged.
    pub(super) identified: Vec<String>,
}

/// The state within a document.
struct DocumentPass<'a> {
    rules: &'a CdaRules,
    record: &'a Record<'a>,
    /// The document's identifiers that the plan hides.
    known: Known,
    occurrences: BTreeMap<Kind, u32>,
    refusal: Option<Refusal>,
    is_dropped: bool,
    outcome: CdaOutcome,
}

impl CdaRules {
    pub(super) fn new(request: &Request<'_>) -> Result<CdaRules, DatasetError> {
        let mut by_kind = BTreeMap::new();
        for &kind in Kind::ALL {
            by_kind.extend(BoundRule::new(request, kind, kind.name())?.map(|rule| (kind, rule)));
        }
        Ok(CdaRules {
            by_kind,
            filters: KindFilters::new(request)?,
            state: state_rule(request, false)?,
            is_recoded: false,
            unmatched: request.plan.head.unmatched,
            invalid: request.plan.head.invalid,
            relies_on_shift: request.plan.relies_on_shift(request.study),
            removes_export_stamps: request.plan.common_shift().is_some(),
            list: request.study.known().cloned(),
            extract: request.study.extract().cloned(),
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
        self.state = state_rule(request, is_recoded)?;
        self.is_recoded = is_recoded;
        Ok(())
    }

    pub(super) fn apply(
        &self,
        document: &Cda<'_>,
        people: &People,
        patient: &str,
        record: &Record<'_>,
        recoder: Option<&Recoder>,
    ) -> Result<CdaOutcome, Refusal> {
        let hidden = people.everybody.iter().filter(|(kind, _)| !self.keeps(*kind));
        let mut pass = DocumentPass {
            rules: self,
            record,
            known: Known::new(hidden.map(|(kind, value)| (*kind, value.as_str()))),
            occurrences: BTreeMap::new(),
            refusal: None,
            is_dropped: false,
            outcome: CdaOutcome { patient: patient.to_owned(), ..CdaOutcome::default() },
        };
        if !self.filters.is_empty() {
            document.visit(&mut |field| {
                pass.is_dropped |=
                    field.kind.is_some_and(|kind| self.filters.drops(kind, field.value));
            });
        }

        let mut after = people.attributes.clone();
        for (value, (name, kind)) in after.iter_mut().zip(ATTRIBUTES).filter(|(v, _)| !v.is_empty())
        {
            *value = pass.transform(kind, name, value).unwrap_or_default();
        }
        if let Some(recoder) = recoder.filter(|_| !pass.is_dropped) {
            let cleaned = after.clone();
            let mut labels = after.to_vec();
            labels.extend(self.is_recoded.then(|| pass.date(document).unwrap_or_default()));
            recoder(patient, &mut labels);
            after.clone_from_slice(&labels[..ATTRIBUTES.len()]);
            pass.outcome.first_age = labels.get(ATTRIBUTES.len()).cloned();
            for (at, (_, kind)) in ATTRIBUTES.into_iter().enumerate() {
                let sides = [&cleaned, &after].map(|side| vec![(kind, side[at].clone())]);
                pass.outcome.labelled.push(sides);
            }
        }
        let repeats = |kind| recoder.is_some() && ATTRIBUTES.iter().any(|(_, own)| *own == kind);
        let written = document.rewrite(&mut |field| match (field.attribute, field.kind) {
            (Some(at), _) => Some(after[at].clone()),
            (_, Some(kind)) if repeats(kind) => pass.remove(),
            _ if field.is_answer && recoder.is_some() => pass.remove(),
            _ => {
                let new = pass.decide(field);
                pass.outcome.flat.add(field, new.as_deref().unwrap_or_default());
                if let Some(kind) = field.kind.and_then(content_kind) {
                    pass.outcome.content.count(kind, new.is_none());
                }
                new
            }
        });
        let outcome = CdaOutcome {
            xml: if pass.is_dropped { String::new() } else { written.text },
            omitted: written.omitted,
            has_hidden: written.has_hidden,
            loss: self.loss(&pass.occurrences),
            before: people.attributes.clone(),
            after,
            ..pass.outcome
        };
        pass.refusal.map_or(Ok(outcome), Err)
    }

    /// The place in the plan of the rule for a kind.
    pub(super) fn index(&self, kind: Kind) -> Option<usize> {
        self.by_kind.get(&kind).map(|rule| rule.index)
    }

    fn keeps(&self, kind: Kind) -> bool {
        let rule = self.by_kind.get(&kind);
        rule.map_or(self.unmatched == Unmatched::Keep, |rule| rule.change == Change::Kept)
    }

    /// Each value gets its own noise, so the losses add up.
    fn loss(&self, occurrences: &BTreeMap<Kind, u32>) -> Option<Loss> {
        let costs = occurrences.iter().filter_map(|(kind, count)| {
            let cost = self.by_kind.get(kind)?.loss?.exactly().unwrap_or((u64::MAX, u64::MAX));
            Some((cost.0.saturating_mul((*count).into()), cost.1.saturating_mul((*count).into())))
        });
        costs.reduce(|a, b| (a.0.saturating_add(b.0), a.1.saturating_add(b.1))).map(Loss::of)
    }
}

impl DocumentPass<'_> {
    /// The released start of the document's encounter, or else its first date.
    fn date(&mut self, document: &Cda<'_>) -> Option<String> {
        let mut dates = [None, None];
        document.visit(&mut |field| {
            if field.kind == Some(Kind::EventDate) && !field.is_export_stamp {
                dates[usize::from(!field.is_of_encounter)]
                    .get_or_insert_with(|| field.value.to_owned());
            }
        });
        let (date, mut new) = (dates.into_iter().flatten().next()?, String::new());
        let rule = self.rules.by_kind.get(&Kind::EventDate)?;
        match self.run(rule, Kind::EventDate, &date, &mut new).ok()? {
            Effect::Kept => Some(date),
            Effect::Replaced => Some(new),
            Effect::Removed | Effect::DropRecord => None,
        }
    }

    fn decide(&mut self, field: &Field<'_>) -> Option<String> {
        if field.is_export_stamp && self.rules.removes_export_stamps {
            return self.remove();
        }
        let class = field.kind.map_or(Class::Other, Kind::class);
        if matches!(class, Class::Sensitive | Class::Other)
            && field.kind.is_none_or(|kind| self.rules.keeps(kind) && kind != Kind::Institution)
            && self.hides_identifier(field)
        {
            return self.remove();
        }
        let Some(kind) = field.kind else { return Some(field.value.to_owned()) };
        let new = self.transform(kind, field.place[1], field.value)?;
        let is_issuer = field.is_code && kind == Kind::UniqueId;
        if class == Class::DirectIdentifier
            && field.is_of_patient
            && !is_issuer
            && new == field.value
        {
            self.outcome.identified.push(field.place.join("/"));
        }
        Some(new)
    }

    /// Whether a value that would be copied has an identifier that does not belong there.
    fn hides_identifier(&self, field: &Field<'_>) -> bool {
        let (rules, text) = (self.rules, field.value);
        if field.is_code && text.is_ascii() && !text.contains(' ') {
            let identifiers = rules.extract.as_ref().map(|extract| extract.index().identifiers());
            return identifiers
                .and_then(|all| all.find(text, ""))
                .is_some_and(|hit| hit.span.len() == text.len());
        }
        let patient = identity(&self.outcome.patient);
        let own = rules.extract.as_ref().and_then(|e| e.index().identifiers().find(text, &patient));
        let is_listed = rules.list.as_ref().is_some_and(|list| list.known().occurs_in(text));
        let mut kinds = (find_spans(text).map(|span| span.kind))
            .filter(|kind| *kind != Kind::Geography)
            .chain(hidden_identifier(text))
            .chain(own.map(|hit| hit.kind))
            .chain(is_listed.then_some(Kind::PersonName));
        kinds.any(|kind| !rules.keeps(kind)) || self.known.occurs_in(text)
    }

    fn remove(&mut self) -> Option<String> {
        self.outcome.counts.entry(None).or_default().removed += 1;
        None
    }

    fn transform(&mut self, kind: Kind, element: &str, value: &str) -> Option<String> {
        let own = self.rules.state.as_ref().filter(|_| kind == Kind::Geography && element == STATE);
        let (rule, mut new) = (own.or(self.rules.by_kind.get(&kind)), String::new());
        let effect = match rule {
            _ if self.rules.keeps(kind) => Ok(Effect::Kept),
            Some(rule) => self.run(rule, kind, value, &mut new),
            None => Ok(Effect::Removed),
        };
        let counts = self.outcome.counts.entry(rule.map(|rule| rule.index)).or_default();
        let (count, new) = match effect {
            Ok(Effect::Kept) => (&mut counts.kept, Some(value.to_owned())),
            Ok(Effect::Replaced) => (&mut counts.changed, Some(new)),
            Ok(Effect::Removed | Effect::DropRecord) => (&mut counts.removed, None),
            Err(_) => (&mut counts.invalid, None),
        };
        *count += 1;
        self.is_dropped |= effect == Ok(Effect::DropRecord);
        let stops = |refusal: &Refusal| self.rules.invalid == Invalid::Fail || refusal.stops();
        self.refusal = self.refusal.or(effect.err().filter(stops));
        new
    }

    fn run(
        &mut self,
        rule: &BoundRule,
        kind: Kind,
        value: &str,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let mut value = value.to_owned();
        if matches!(kind, Kind::BirthDate | Kind::EventDate) {
            match value.bytes().take_while(u8::is_ascii_digit).count() {
                ..4 => return Err(Refusal::NotADate),
                // A year or a month cannot be shifted, and would hint at the true date.
                _ if value.len() < 8
                    && rule.change == Change::Shifted
                    && self.rules.relies_on_shift =>
                {
                    return Ok(Effect::Removed);
                }
                6 => value.insert(4, '-'),
                _ => {}
            }
        }
        let next = self.occurrences.entry(kind).or_default();
        let occurrence = std::mem::replace(next, *next + 1);
        let subject = Some(Secret(&self.outcome.patient));
        rule.action
            .apply(&Cell { value: Secret(&value), subject, record: self.record, occurrence }, out)
    }
}

const STATE: &str = "state";

fn state_rule(request: &Request<'_>, is_recoded: bool) -> Result<Option<BoundRule>, DatasetError> {
    if is_recoded {
        BoundRule::unpooled(request, Kind::Geography, STATE)
    } else {
        BoundRule::new(request, Kind::Geography, STATE)
    }
}

fn content_kind(kind: Kind) -> Option<ContentKind> {
    match kind {
        Kind::LaboratoryValue | Kind::Measure => Some(ContentKind::Result),
        Kind::DiagnosisCode | Kind::Drug | Kind::Procedure => Some(ContentKind::Concept),
        Kind::FreeText => Some(ContentKind::Text),
        _ => None,
    }
}
