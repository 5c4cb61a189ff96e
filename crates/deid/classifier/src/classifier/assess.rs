//! Turns the grounds of each verdict into a confidence.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::{Assessment, Clue, Topic};
use medveil_schema::model::Column;
use medveil_schema::{ValueType, text};

use super::unsupported;
use super::weigh::{is_identifying, points};
use crate::draft::{Draft, Field, Meaning, Origin};
use crate::keys::Place;

/// Assesses every column. Those in `ambiguous` have several likely parents.
pub(super) fn all(tables: &[Draft], ambiguous: &[Place]) -> Vec<Assessment> {
    let mut extract = Extract::new(tables);
    let mut assessments = Vec::new();
    for (table, draft) in tables.iter().enumerate() {
        for (at, field) in draft.fields.iter().enumerate() {
            let mut assessment = extract.by_kind(draft, at);
            let unreferenced = extract.is_unreferenced(draft, at).then_some(Clue::Unreferenced);
            let ambiguous = ambiguous.contains(&(table, at)).then_some(Clue::SeveralParents);
            let mut reservation = field.verdict.grounds.reservation;
            let unlinked = is_unlinked(draft, field).then_some(Clue::NoPatient);
            if let Some(clue) = ambiguous.or(unreferenced).or(unlinked) {
                assessment.parents = extract.parents(draft, field);
                if clue == Clue::NoPatient {
                    assessment.parents.retain(|(file, name)| is_patient(tables, file, name));
                }
                let is_open = !assessment.parents.is_empty();
                reservation = reservation.or(is_open.then_some((Topic::Key, clue, 58)));
            }
            // Declaring a column does not part the people who share its numbers.
            let holds = |(_, clue, confidence): &(Topic, Clue, u8)| {
                *confidence < assessment.confidence
                    && (field.origin != Origin::Declared
                        || matches!(clue, Clue::SeveralBirths | Clue::SeveralSites))
            };
            if let Some((topic, clue, confidence)) = reservation.filter(holds) {
                (assessment.topic, assessment.confidence) = (topic, confidence);
                assessment.evidence.insert(0, clue);
                if field.origin == Origin::Declared {
                    assessment.confidence = Assessment::CONFIDENT;
                }
            }
            if field.origin == Origin::Inferred && assessment.confidence >= Assessment::CONFIDENT {
                extract.doubt_unsupported(draft, at, &mut assessment);
            }
            assessments.push(assessment);
        }
    }
    assessments
}

/// Whether a column is the only key of a table that leads to no patient. It may be the patient's.
fn is_unlinked(draft: &Draft, field: &Field) -> bool {
    let keys = draft.fields.iter().filter(|other| other.verdict.column.key.is_some());
    draft.link.is_none()
        && !draft.table.reference
        && field.origin == Origin::Inferred
        && field.header.is_generic()
        && field.verdict.column.key.is_some()
        && keys.count() == 1
}

fn is_patient(tables: &[Draft], file: &str, name: &str) -> bool {
    let mut tables = tables.iter().map(|draft| &draft.table);
    tables.any(|table| table.file == file && table.patient.as_deref() == Some(name))
}

/// What the assessment of one column needs to know of the others.
struct Extract<'a> {
    /// The number of columns of each key.
    sizes: BTreeMap<&'a str, usize>,
    /// A primary column of each key, with its table.
    primaries: BTreeMap<&'a str, (&'a Draft, &'a Field)>,
    kinds: BTreeSet<Kind>,
    has_asked_for_sex: bool,
}

impl<'a> Extract<'a> {
    fn new(tables: &'a [Draft]) -> Extract<'a> {
        let (mut sizes, mut primaries) = (BTreeMap::new(), BTreeMap::new());
        let mut kinds = BTreeSet::new();
        for (draft, field) in tables.iter().flat_map(|t| t.fields.iter().map(move |f| (t, f))) {
            let column = &field.verdict.column;
            kinds.extend(
                column.kind.map(|kind| if kind == Kind::BirthDate { Kind::Age } else { kind }),
            );
            let Some(key) = column.key.as_deref() else { continue };
            *sizes.entry(key).or_default() += 1;
            if column.primary
                && (field.header.is_generic() || std::ptr::eq(field, &draft.fields[0]))
            {
                primaries.entry(key).or_insert((draft, field));
            }
        }
        Extract { sizes, primaries, kinds, has_asked_for_sex: false }
    }

    fn by_kind(&mut self, draft: &Draft, at: usize) -> Assessment {
        let Field { verdict, origin, values, glimpse, .. } = &draft.fields[at];
        let column = &verdict.column;
        let joins = column.key.as_deref().is_some_and(|key| self.sizes[key] > 1);
        let is_protected = column.kind.is_some_and(|k| is_identifying(k) || k == Kind::FreeText);
        let (mut clues, mut rival) =
            (verdict.grounds.clues.clone(), verdict.grounds.runner_up.clone());
        match origin {
            Origin::Declared => (clues, rival) = (vec![Clue::Declared], None),
            Origin::Standard => (clues, rival) = (vec![Clue::Standard], None),
            Origin::Inferred if clues == [Clue::Rare] && !is_protected => {
                clues = vec![Clue::Unrecognised];
                // Without a patient, the rows of one person pass for several who share a code.
                if draft.link.is_none()
                    && !draft.table.reference
                    && glimpse.percent(text::is_token) >= 80
                {
                    rival = Some((
                        (ValueType::Code, Some(Kind::UniqueId)),
                        vec![Clue::Possible, Clue::Neighbours],
                    ));
                }
            }
            Origin::Inferred if draft.link == Some(at) || joins && clues != [Clue::Rare] => {
                clues.push(Clue::Included);
            }
            Origin::Inferred => {}
        }
        rival = rival.filter(|((_, kind), _)| *kind != column.kind);
        if let Some(((_, Some(kind @ (Kind::Age | Kind::Sex))), clues)) = &mut rival {
            let is_lacking = !self.kinds.contains(kind);
            clues.extend(
                (is_lacking && !clues.contains(&Clue::HeaderHint)).then_some(Clue::Lacking),
            );
            // Most columns of 1 and 2 are answers. The first is worth a question.
            if *kind == Kind::Sex
                && (!is_lacking || std::mem::replace(&mut self.has_asked_for_sex, true))
            {
                rival = None;
            }
        }
        let as_content = || (content(column), vec![Clue::Unrecognised]);
        let is_weak = points(&clues) < 70;
        let rival = if is_protected && is_weak { Some(as_content()) } else { rival };
        let margin = points(&clues) - rival.as_ref().map_or(0, |(_, clues)| points(clues));
        // A wrong choice that keeps a column leaks. One that protects it can be undone.
        let is_cleaned = column.kind == Some(Kind::FreeText) && clues != [Clue::Rare];
        let confidence = match (&rival, is_protected) {
            _ if values.sample.distinct() == 0 => 100,
            (None, _) => 50 + margin,
            (Some(_), true) if is_cleaned || !is_weak => (50 + margin).max(80),
            // Values that never recur are hardly a code.
            (Some(_), true) if values.is_unique && values.sample.distinct() >= 50 => 65 + margin,
            (Some(_), true) => 48 + margin,
            (Some(_), false) => (40 + margin).min(72),
        };
        let runner_up = rival.map(|((value_type, kind), more)| {
            clues.extend(more);
            Column { name: column.name.clone(), value_type, kind, ..Column::default() }
        });
        Assessment {
            file: draft.table.file.clone(),
            column: column.clone(),
            topic: Topic::Kind,
            confidence: confidence.clamp(0, 100) as u8,
            runner_up,
            parents: Vec::new(),
            evidence: clues,
            sign: None,
        }
    }

    fn doubt_unsupported(&self, draft: &Draft, at: usize, assessment: &mut Assessment) {
        let column = &draft.fields[at].verdict.column;
        let joins = |key: &str| self.sizes[key] > 1 && self.primaries.contains_key(key);
        let joins = column.key.as_deref().is_some_and(joins);
        if let Some(((value_type, kind), clue)) = unsupported::alternative(draft, at, joins) {
            let name = column.name.clone();
            assessment.runner_up = Some(Column { name, value_type, kind, ..Column::default() });
            assessment.confidence = Assessment::CONFIDENT - 1;
            assessment.evidence = vec![clue];
        }
    }

    /// Whether a column is named like a foreign key, and no table has its key as its own.
    fn is_unreferenced(&self, draft: &Draft, at: usize) -> bool {
        let Field { verdict, header, origin, .. } = &draft.fields[at];
        let is_orphan = |key: &str| {
            !self.primaries.contains_key(key) && (self.sizes[key] == 1 || !verdict.column.primary)
        };
        *origin == Origin::Inferred
            && header.is_key()
            && !header.is_generic()
            && draft.link != Some(at)
            && verdict.column.key.as_deref().is_some_and(is_orphan)
    }

    /// The primary columns that include a column's values. The smaller a table, the less that is
    /// an accident.
    fn parents(&self, own: &Draft, field: &Field) -> Vec<(String, String)> {
        let values = &field.glimpse.values;
        let includes = |(draft, parent): &&(&Draft, &Field)| {
            let (found, compared) = values.found_in(&parent.values.sample);
            let is_own_row = std::ptr::eq(*draft, own) && field.values.is_unique;
            // A renamed file may be one of many parts.
            found > 0 && (found * 10 >= compared * 9 || draft.is_nameless) && !is_own_row
        };
        let mut parents: Vec<_> = self.primaries.values().filter(includes).collect();
        parents.sort_by_key(|(_, parent)| parent.values.sample.distinct());
        let name = |(draft, parent): &(&Draft, &Field)| {
            (draft.table.file.clone(), parent.verdict.column.name.clone())
        };
        parents.into_iter().take(3).map(name).collect()
    }
}

/// What a protected column would be as study content.
pub(super) fn content(column: &Column) -> Meaning {
    let value_type = match column.value_type {
        ValueType::Code | ValueType::Area | ValueType::Period => ValueType::Code,
        ValueType::Text | ValueType::Category | ValueType::Mixed => ValueType::Category,
        _ => ValueType::Number,
    };
    (value_type, None)
}
