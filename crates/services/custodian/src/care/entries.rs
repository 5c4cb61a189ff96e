//! Words the typed entries of a clinical record for a view, in both languages.

use std::collections::BTreeSet;

use medveil_clinical_record::builder::WITHHELD;
use medveil_clinical_record::fhir::vocabulary::{COMMA, describe_concept, join, verbatim};
use medveil_clinical_record::json::resource_type;
use medveil_clinical_record::{
    Abnormality, ChartEntry, ClinicalTime, Concept, Entry, Prominence, ResultValue, Section,
    Standing, State, chart, fhir,
};
use medveil_deid_core::code::calendar::Date;
use medveil_protocol::build;
use medveil_protocol::care::{CareDetail, CareEntry, CareSection, CareStanding, DetailRole};
use medveil_words::{Text, Words, words};
use serde_json::Value;

/// The entries of masked resources, the newest first.
pub(super) fn read(resources: &[Value], now: ClinicalTime) -> Vec<CareEntry> {
    let chart = chart(fhir::read_all(resources), now);
    let entries = chart.iter().map(|it| care_entry(it, resource_type(&resources[it.resource])));
    without_repeated_diagnoses(entries.collect())
}

fn care_entry(placed: &ChartEntry, kind: &str) -> CareEntry {
    let entry = &placed.entry;
    let (time, standing, title) = (entry.time(), standing(entry), title(entry, kind));
    let (coding, quantity) = (entry.concept.coding(), entry.quantity());
    let filled = |text: String| (!text.is_empty()).then_some(text);
    let ranges = entry.ranges.iter().map(|range| match &*range.qualifiers.en {
        "" => range.describe(quantity),
        qualifiers => format!("{qualifiers}: {}", range.describe(quantity)),
    });
    let flags = entry.interpretations.iter().map(Concept::name);
    let has_ended = |state: &State| matches!(state.standing(), Standing::Past | Standing::Void);
    let warns = entry.section == Section::Alerts || entry.states.contains(&State::Forbidden);
    build!(CareEntry {
        // A program that does not know `standing` must not take a void entry for a fact either.
        section: if standing == CareStanding::Void { CareSection::Other } else { section(entry) },
        date: time.and_then(ClinicalTime::day).map(Date::to_iso),
        time: time.and_then(ClinicalTime::clock_text),
        title_zh: (title.zh != title.en).then_some(title.zh),
        title: title.en,
        code: coding.map(|coding| coding.code.clone()),
        system: coding.and_then(|coding| filled(coding.system.clone())),
        value: entry.value.as_ref().map(|value| match value {
            ResultValue::Quantity(quantity) => quantity.amount(),
            ResultValue::Concept(concept) => describe_concept("value", concept).en,
            ResultValue::Boolean(truth) => truth.to_string(),
            ResultValue::Text(text) => text.clone(),
        }),
        unit: quantity.and_then(|quantity| filled(quantity.unit_name().to_owned())),
        range: filled(Vec::from_iter(ranges).join("; ")),
        flag: filled(Vec::from_iter(flags).join(", ")),
        details: details(entry),
        when: time.map(ClinicalTime::describe),
        sort_seconds: placed.seconds,
        states: entry.states.iter().map(|state| state.code().to_owned()).collect(),
        standing,
        alert: warns && !entry.states.iter().any(has_ended),
        series: placed.series,
        latest: placed.is_latest,
        // A skin test among the allergies must not pass its drug off as one.
        resource: (entry.section != Section::Allergies || kind == "AllergyIntolerance")
            .then_some(placed.resource),
        table: None
    })
}

/// A row of the view's table with this number. A program that does not know `table` finds it among
/// the other records, as an unclear one with all its cells.
pub(super) fn row(table: usize, name: &str, headers: &[String], cells: &[String]) -> CareEntry {
    let details = headers.iter().zip(cells).map(|(header, cell)| {
        CareDetail::new(DetailRole::Plain, verbatim(header), translate_mask(verbatim(cell)))
    });
    build!(CareEntry {
        section: CareSection::Other,
        date: None,
        time: None,
        title: name.to_owned(),
        title_zh: None,
        code: None,
        system: None,
        value: None,
        unit: None,
        range: None,
        flag: None,
        details: details.collect(),
        when: None,
        sort_seconds: None,
        states: Vec::new(),
        standing: CareStanding::Uncertain,
        alert: false,
        series: None,
        latest: false,
        resource: None,
        table: Some(table)
    })
}

fn section(entry: &Entry) -> CareSection {
    match entry.section {
        Section::Allergies => CareSection::Allergies,
        Section::Diagnoses => CareSection::Diagnoses,
        Section::Medications => CareSection::Medications,
        Section::Results => CareSection::Results,
        Section::Visits => CareSection::Visits,
        Section::Procedures => CareSection::Procedures,
        Section::Reports => CareSection::Reports,
        Section::Alerts | Section::Other => CareSection::Other,
    }
}

fn standing(entry: &Entry) -> CareStanding {
    match entry.standing() {
        Standing::Unstated => CareStanding::Unstated,
        Standing::Current => CareStanding::Current,
        Standing::Unconfirmed => CareStanding::Unconfirmed,
        Standing::Paused => CareStanding::Paused,
        Standing::Past => CareStanding::Past,
        Standing::Planned => CareStanding::Planned,
        Standing::Negated => CareStanding::Negated,
        Standing::Uncertain => CareStanding::Uncertain,
        Standing::Void => CareStanding::Void,
    }
}

/// Outside the main sections a name alone would mislead: an order is not a procedure.
fn title(entry: &Entry, kind: &str) -> Words {
    let name = translate_mask(verbatim(entry.concept.name()));
    if name.en.is_empty() || entry.section == Section::Other && kind != "Basic" {
        return join([fhir::type_title(kind), name], Text::new(": ", "："));
    }
    name
}

fn details(entry: &Entry) -> Vec<CareDetail> {
    use DetailRole::{Abnormal, Danger, Minor, Narrative, Plain, Source, Status, Warning};
    let mut details = Vec::new();
    let mut add = |role, label: Words, value: Words| {
        if !value.en.is_empty() {
            details.push(CareDetail::new(role, label, translate_mask(value)));
        }
    };
    if let Some(abnormality) = entry.abnormality() {
        add(Abnormal, Words::default(), abnormality.title().into());
    } else if let Some(Text { en, zh }) = entry.parent_abnormality.map(Abnormality::title) {
        add(Abnormal, Words::default(), words!("{en} as a whole", "{zh}（整体）"));
    }
    for state in entry.states.iter().filter(|state| **state != State::Final) {
        // The `active` of a refuted allergy or a prohibition must not read as if it applied.
        if state.standing() > Standing::Current || entry.standing() <= Standing::Past {
            add(Status, words("status", "状态"), state.title().into());
        }
    }
    for warning in &entry.warnings {
        add(Warning, words("warning", "注意"), warning.describe());
    }
    for reaction in &entry.reactions {
        let role = if reaction.is_severe { Danger } else { Plain };
        add(role, words("reaction", "反应"), reaction.description.clone());
    }
    for dose in &entry.doses {
        let label = match dose.step.filter(|_| entry.doses.len() > 1) {
            Some(step) => words!("dosage, step {step}", "用法（第 {step} 阶段）"),
            None => words("dosage", "用法"),
        };
        add(Plain, label, dose.instruction.clone());
    }
    let flags = entry.interpretations.iter().filter(|it| Abnormality::parse(it.name()).is_none());
    let flags = flags.map(|flag| describe_concept("interpretation", flag));
    add(Plain, words("interpretation", "判读"), join(flags, COMMA));
    add(
        Plain,
        words("part of", "所属项目"),
        verbatim(entry.parent.as_ref().map_or("", Concept::name)),
    );

    let other = |time: Option<ClinicalTime>| {
        verbatim(
            time.filter(|_| time != entry.time()).map(ClinicalTime::describe).unwrap_or_default(),
        )
    };
    add(Plain, words("since", "起始"), other(entry.start));
    add(Plain, words("until", "截至"), other(entry.end));
    add(Minor, words("recorded", "记录时间"), other(entry.recorded));
    if entry.section == Section::Results
        && entry.time().is_some()
        && entry.start.or(entry.end).is_none()
    {
        let remark = words("time of the report, not of the sample", "所示为报告时间，非采样时间");
        add(Plain, Words::default(), remark);
    }
    let categories = entry.categories.iter().map(|it| describe_concept("category", it));
    let is_telling = matches!(entry.section, Section::Visits | Section::Other);
    add(if is_telling { Plain } else { Minor }, words("category", "类别"), join(categories, COMMA));
    for detail in &entry.details {
        let role = match detail.prominence {
            Prominence::Normal => Plain,
            Prominence::Minor => Minor,
            Prominence::Narrative => Narrative,
        };
        add(role, detail.label.clone(), detail.value.clone());
    }
    for element in &entry.unread {
        add(Source, verbatim(&element.path), verbatim(&element.value));
    }
    details
}

fn translate_mask(text: Words) -> Words {
    Words { zh: text.zh.replace(WITHHELD, "[已隐去]"), ..text }
}

/// Each message about a stay may repeat its diagnoses, without their details.
fn without_repeated_diagnoses(mut entries: Vec<CareEntry>) -> Vec<CareEntry> {
    let key = |entry: &CareEntry| (entry.when.clone(), entry.title.clone(), entry.code.clone());
    let is_diagnosis = |entry: &CareEntry| entry.section == CareSection::Diagnoses;
    let detailed = entries.iter().filter(|entry| is_diagnosis(entry) && !entry.details.is_empty());
    let mut seen: BTreeSet<_> = detailed.map(key).collect();
    entries.retain(|entry| {
        !is_diagnosis(entry) || !entry.details.is_empty() || seen.insert(key(entry))
    });
    entries
}
