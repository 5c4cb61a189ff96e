//! Lists a skin test with the allergies, unless it is negative.
//!
//! Hospitals record such a test as a result, or beside the order of its drug. That entry stays
//! where it is. The one made here says what was tested and found, and diagnoses nothing.

use medveil_words::words;

use crate::{Concept, Detail, Entry, Reaction, ResultValue, Section, Standing, State, Warning};

/// The label of a detail that has the outcome.
pub(crate) const LABEL: &str = "skin test";

const TESTS: &str = "skin test|prick test|skin prick|intradermal test|皮试|皮肤试验|点刺|过敏试验";
/// These show an infection or immunity.
const NO_ALLERGENS: &str = "tubercul|ppd|mantoux|tb skin|candida|coccidi|histoplasm|histamine|\
                            control|结核|布氏|组胺|对照";
const POSITIVE: &str = "positive|pos|reactive|true|阳性|阳|弱阳性|强阳性";
/// Also the outcomes which say that no test was needed.
const NEGATIVE: &str = "negative|neg|non-reactive|nonreactive|false|-|－|阴性|阴|免试|免皮试|续用";

pub(crate) fn allergy(entry: &Entry) -> Option<Entry> {
    let is_done = !matches!(entry.standing(), Standing::Void | Standing::Negated);
    let may_be_test = !matches!(entry.section, Section::Allergies | Section::Visits);
    if !may_be_test || mentions(entry.concept.name(), NO_ALLERGENS) {
        return None;
    }
    let outcome = outcome(entry)?;
    let is_positive = terms(&outcome).all(is_positive);

    // A drug is often cancelled because of its test. Only a withdrawn result undoes the test.
    let is_undone = entry.section == Section::Results && !is_done
        || entry.states.contains(&State::EnteredInError);
    if is_undone || terms(&outcome).all(|term| is_among(term, NEGATIVE)) {
        return None;
    }

    let description = match is_positive {
        true => words!("positive skin test: {outcome}", "皮试阳性：{outcome}"),
        false => words!("skin test, outcome unclear: {outcome}", "皮试结果待核实：{outcome}"),
    };
    let is_certain = is_positive && is_done && !entry.states.contains(&State::Unrecognised);
    let doubts = entry.warnings.iter().filter(|warning| **warning != Warning::PastItsEnd);
    Some(Entry {
        section: Section::Allergies,
        concept: allergen(entry),
        states: Vec::from_iter((!is_certain).then_some(State::Unrecognised)),
        recorded: entry.time(),
        reactions: vec![Reaction { is_severe: false, description }],
        warnings: doubts.cloned().collect(),
        ..Entry::default()
    })
}

/// The result of the panel "Penicillin skin test" may be called only "Result" or "Wheal".
fn allergen(test: &Entry) -> Concept {
    let mut concept = test.concept.clone();
    let panels = test.details.iter().filter(|it| names_panel(it)).map(|it| it.value.en.as_str());
    let panel = test.parent.iter().map(Concept::name).chain(panels).find(|it| mentions(it, TESTS));
    if let Some(panel) = panel.filter(|panel| *panel != concept.name()) {
        concept.text = format!("{} ({panel})", concept.name()).trim().to_owned();
    }
    concept
}

/// The outcome as the source wrote it, if the entry is a skin test.
fn outcome(entry: &Entry) -> Option<String> {
    if let Some(stated) = entry.details.iter().find(|detail| detail.label.en == LABEL) {
        return Some(stated.value.en.clone());
    }

    let panels = entry.details.iter().filter(|detail| names_panel(detail)).map(|it| &it.value);
    let doses = entry.doses.iter().map(|dose| &dose.instruction);
    let names = entry.parent.iter().chain([&entry.concept]).map(Concept::name);
    let names = Vec::from_iter(names.chain(panels.chain(doses).map(|it| it.en.as_str())));
    if !names.iter().any(|name| mentions(name, TESTS) && !mentions(name, NO_ALLERGENS)) {
        return None;
    }
    if entry.section == Section::Results {
        let unit = entry.quantity().map_or("", |quantity| quantity.unit_name());
        let value = entry.value.as_ref().map(ResultValue::text)?;
        return Some(format!("{value} {unit}").trim().to_owned());
    }

    // An order has it in brackets after its name, or alone in a remark.
    let remarks = entry.details.iter().map(|detail| detail.value.en.as_str());
    let mut terms = names.into_iter().chain(remarks).flat_map(terms);
    terms
        .find(|term| is_positive(term) || term.ends_with("皮试阳性"))
        .map(|term| term.rsplit("皮试").next().unwrap_or(term).to_owned())
}

fn names_panel(detail: &Detail) -> bool {
    ["panel", "reported in"].contains(&detail.label.en.as_str())
}

fn terms(text: &str) -> impl Iterator<Item = &str> {
    text.split(['(', ')', '（', '）', ':', '：']).map(str::trim).filter(|term| !term.is_empty())
}

fn is_positive(term: &str) -> bool {
    let grade = term.trim_end_matches(['+', '＋']);
    is_among(term, POSITIVE) || grade != term && ["", "1", "2", "3", "4"].contains(&grade)
}

fn is_among(term: &str, list: &str) -> bool {
    list.split('|').any(|listed| listed.eq_ignore_ascii_case(term))
}

fn mentions(text: &str, list: &str) -> bool {
    let text = text.to_lowercase();
    list.split('|').any(|listed| text.contains(listed))
}
