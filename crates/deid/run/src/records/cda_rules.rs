//! Applies the rules of a plan to the values of one CDA document.

use std::collections::BTreeMap;
use std::sync::Arc;

use medveil_decisions::fields::Duty;
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::cell::identity;
use medveil_deid_core::detect::hidden_identifier;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::Record;
use medveil_documents::cda::{ATTRIBUTES, Cda, Field, People};
use medveil_fhir::recode::Recoder;
use medveil_identifiers::find_spans;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_notes::Known;

use super::cda_flat::FlatDocument;
use super::kind_rules::{BoundRule, DocumentRules};

/// The rules, with what screens the values that they keep.
pub(crate) struct CdaRules {
    pub(super) bound: DocumentRules,
    invalid: Invalid,
    list: Option<Arc<KnownList>>,
    extract: Option<Arc<Extract>>,
}

#[derive(Default)]
pub(crate) struct CdaOutcome {
    /// Empty if a rule drops the document.
    pub(super) xml: String,
    pub(super) omitted: usize,
    pub(super) has_hidden: bool,
    /// The rule of each value that its action cannot read.
    pub(super) unreadable: Vec<usize>,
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
    /// How often the action for each kind was applied.
    occurrences: BTreeMap<Kind, u32>,
    refusal: Option<Refusal>,
    is_dropped: bool,
    outcome: CdaOutcome,
}

impl CdaRules {
    pub(super) fn new(request: &Request<'_>) -> Result<CdaRules, DatasetError> {
        Ok(CdaRules {
            bound: DocumentRules::new(request)?,
            invalid: request.plan.head.invalid,
            list: request.study.known().cloned(),
            extract: request.study.extract().cloned(),
        })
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
        if !self.bound.filters.is_empty() {
            document.visit(&mut |field| {
                pass.is_dropped |=
                    field.kind.is_some_and(|kind| self.bound.filters.drops(kind, field.value));
            });
        }

        let mut after = people.attributes.clone();
        for (at, (name, kind)) in ATTRIBUTES.into_iter().enumerate() {
            if !after[at].is_empty() {
                after[at] = pass.transform(kind, name, &after[at], at as u32).unwrap_or_default();
            }
        }
        if let Some(recoder) = recoder.filter(|_| !pass.is_dropped) {
            // Ages are recoded with their dates.
            let mut labels = after.to_vec();
            labels.push(pass.date(document).unwrap_or_default());
            recoder(patient, &mut labels);
            after.clone_from_slice(&labels[..ATTRIBUTES.len()]);
            pass.outcome.first_age = labels.pop();
        }
        let written = document.rewrite(&mut |field| match field.attribute {
            Some(at) => Some(after[at].clone()),
            None if self.bound.overrules(field) => None,
            None => {
                let new = pass.decide(field);
                pass.outcome.flat.add(field, new.as_deref().unwrap_or_default());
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

    fn keeps(&self, kind: Kind) -> bool {
        self.bound.duty(kind) == Duty::Keep
    }

    /// Each value gets its own noise, so the losses add up.
    fn loss(&self, occurrences: &BTreeMap<Kind, u32>) -> Option<Loss> {
        let costs = occurrences.iter().filter_map(|(kind, count)| {
            let cost = self.bound.rule(*kind, "")?.loss?.exactly().unwrap_or((u64::MAX, u64::MAX));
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
                    .get_or_insert_with(|| (field.value.to_owned(), field.occurrence()));
            }
        });
        let ((date, occurrence), mut new) = (dates.into_iter().flatten().next()?, String::new());
        let rule = self.rules.bound.rule(Kind::EventDate, "")?;
        match self.run(rule, Kind::EventDate, &date, occurrence, &mut new).ok()? {
            Effect::Kept => Some(date),
            Effect::Replaced => Some(new),
            Effect::Removed | Effect::DropRecord => None,
        }
    }

    fn decide(&mut self, field: &Field<'_>) -> Option<String> {
        let class = field.kind.map_or(Class::Other, Kind::class);
        if matches!(class, Class::Sensitive | Class::Other)
            && field.kind.is_none_or(|kind| self.rules.keeps(kind) && kind != Kind::Institution)
            && self.hides_identifier(field)
        {
            return None;
        }
        let Some(kind) = field.kind else { return Some(field.value.to_owned()) };
        let new = self.transform(kind, field.place[1], field.value, field.occurrence())?;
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

    fn transform(
        &mut self,
        kind: Kind,
        element: &str,
        value: &str,
        occurrence: u32,
    ) -> Option<String> {
        let rules = self.rules;
        if rules.keeps(kind) {
            return Some(value.to_owned());
        }
        let (rule, mut new) = (rules.bound.rule(kind, element)?, String::new());
        match self.run(rule, kind, value, occurrence, &mut new) {
            Ok(Effect::Kept) => return Some(value.to_owned()),
            Ok(Effect::Replaced) => return Some(new),
            Ok(Effect::Removed) => {}
            Ok(Effect::DropRecord) => self.is_dropped = true,
            Err(refusal) if rules.invalid == Invalid::Fail || refusal.stops() => {
                self.refusal.get_or_insert(refusal);
            }
            Err(_) => self.outcome.unreadable.push(rule.index),
        }
        None
    }

    fn run(
        &mut self,
        rule: &BoundRule,
        kind: Kind,
        value: &str,
        occurrence: u32,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        // A cleaner draws no noise, and its explanations count the texts for a reader.
        let count = self.occurrences.entry(kind).or_default();
        let occurrence = if rule.duty == Duty::Clean { *count } else { occurrence };
        *count += 1;

        let subject = Some(Secret(&self.outcome.patient));
        let cell = Cell { value: Secret(value), subject, record: self.record, occurrence };
        self.rules.bound.apply(rule, kind, &cell, out)
    }
}
