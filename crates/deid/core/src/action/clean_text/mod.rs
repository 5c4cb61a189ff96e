//! `clean-text`: replaces identifiers in free text.
//!
//! [`medveil_notes`] finds it: what the same record says of its patient, what has the form of an
//! identifier, and names, addresses and organisations by a model. Dates move by the patient's own
//! offset, that of `shift-date`, and names get surrogates under the study's key, so that one person
//! is called the same in all notes of a study.

mod span_rules;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use medveil_errors::Coded;
use medveil_identifiers::kind_set::KindSet;
use medveil_notes::{
    Cleaner, DEMOGRAPHICS, Days, EnglishModel, Finding, Key, Known, LanguageModel, Model, Note,
    Replacement, Spellings, StandIns, Surrogates, Tags, concerns_relative, find_mentions,
    keep_layout, write_replaced,
};
use medveil_schema::{Hit, Identifiers, PatientRecord, PatientRecords};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::plain_text::PlainText;
use super::{
    Action, Cell, Method, Output, Reads, Secret, ShiftDate, Site, SpanRules, Takes, Transform,
};
use crate::code::calendar::{Date, Precision};
use crate::effect::{Change, Effect};
use crate::explanations::{Explained, Explanations, TextPlace};
use crate::extract::{Extract, Notice};
use crate::identity::PatientIndex;
use crate::kind::{Kind, Text};
use crate::known_list::KnownList;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::plan::TextRules;
use crate::prf::Prf;
use crate::refusal::Refusal;
use crate::spans::{CleanedText, Pass, Span};
use crate::text_issues::TextIssue;

/// Replaces what identifies people in a text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct CleanText {
    stand_ins: StandInStyle,
    caution: u8,
    #[serde(skip)]
    rules: TextRules,
    #[serde(skip)]
    shifted_dates: Option<ShiftedDates>,
    keep: Vec<Kind>,
    language_model: bool,
    english_model: String,
}

/// How the dates in a patient's notes follow those of the tables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShiftedDates {
    /// Those of the plan's `shift-date`.
    pub parameters: Value,
    /// The [days](ShiftedDates::day) that a recipient may know, such as that of the export. They
    /// become tags, since their shift would show.
    pub common: Arc<BTreeSet<String>>,
}

impl ShiftedDates {
    /// A date without its time, in ISO 8601 if it is clear.
    pub fn day(date: &str) -> String {
        let before_time = date.split_once(':').and_then(|(hour, _)| hour.rsplit_once([' ', 'T']));
        let day = before_time.map_or(date, |(day, _)| day).trim();
        medveil_schema::dates::day(day).map_or_else(|| day.to_owned(), |day| day.to_iso())
    }
}

/// The kind of replacement for the identifiers in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum StandInStyle {
    Tags,
    Surrogates,
}

impl Default for CleanText {
    fn default() -> Self {
        CleanText {
            stand_ins: StandInStyle::Tags,
            caution: Cleaner::CAUTION,
            rules: TextRules::default(),
            shifted_dates: None,
            keep: Vec::new(),
            language_model: false,
            english_model: String::new(),
        }
    }
}

pub(super) const METHOD: Method = Method {
    name: "clean-text",
    title: Some(Text { en: "Clean the text", zh: "清理文本" }),
    summary: Text {
        en: "replaces identifiers in free text",
        zh: "替换自由文本中可识别个人的内容，保留其余文字",
    },
    parameters: &[
        Parameter {
            name: "stand-ins",
            shape: Shape::Choice(&["tags", "surrogates"]),
            default: Some("\"tags\""),
            doc: Text {
                en: "the replacement: a label such as `[person-name]`, or realistic surrogates",
                zh: "替换为标签（如 `[姓名]`），或读来如原文的其他姓名、号码与日期",
            },
        },
        Parameter {
            name: "caution",
            shape: Shape::Integer(0, 100),
            default: Some("10"),
            doc: Text {
                en: "how aggressively to remove uncertain words: higher values raise recall and \
                     lower precision",
                zh: "对存疑词语的谨慎程度：越高则查出越多，误删也越多",
            },
        },
        Parameter {
            name: "keep",
            shape: Shape::List(&Shape::Text),
            default: Some("[]"),
            doc: Text {
                en: "kinds that may stay, such as `institution` or `event-date`",
                zh: "可保留的种类，如 `institution`、`event-date`",
            },
        },
        Parameter {
            name: "language-model",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text {
                en: "find more Chinese names with `bert-base-chinese`, which must be installed; \
                    slow",
                zh: "用 `bert-base-chinese` 找出更多中文姓名；须先安装该模型，速度较慢",
            },
        },
        Parameter {
            name: "english-model",
            shape: Shape::Text,
            default: Some("\"\""),
            doc: Text {
                en: "find more English names with an installed BERT token classifier: \
                    `dslim/bert-base-NER`, or another as `NAME@DIGEST`; slow",
                zh: "用已安装的 BERT 标注模型找出更多英文姓名：`dslim/bert-base-NER`，\
                    其他模型写作 `名称@摘要`；速度较慢",
            },
        },
    ],
    guarantee: Text {
        en: "a heuristic that can miss identifiers; review a sample before a release",
        zh: "启发式方法：能找出大部分而非全部识别信息，发布前请抽样复核",
    },
    citation: "45 CFR 164.514(b)(2)(i); ISO/IEC 20889:2018, 9.2 (suppression)",
    output: Output::Text,
    change: Change::Masked,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| {
        let action: CleanText = crate::parameter::parameters(value)?;
        if action.caution > 100 {
            return Err(invalid_parameter!(
                "`caution` must be from 0 to 100",
                "`caution` 须在 0 到 100 之间"
            ));
        }
        Ok(Box::new(action))
    },
};

impl CleanText {
    fn english(&self) -> Result<Option<&'static EnglishModel>, ParameterError> {
        let name = Some(self.english_model.as_str()).filter(|name| !name.is_empty());
        name.map(EnglishModel::pinned)
            .transpose()
            .map_err(|error| ParameterError(error.to_message()))
    }

    fn language(&self) -> Result<Option<&'static LanguageModel>, ParameterError> {
        let model = self.language_model.then(LanguageModel::installed).transpose();
        model.map_err(|error| ParameterError(error.to_message()))
    }
}

impl Action for CleanText {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn with_text_rules(&self, rules: TextRules) -> Option<Box<dyn Action>> {
        Some(Box::new(CleanText { rules, ..self.clone() }))
    }

    fn with_shifted_dates(&self, dates: &ShiftedDates) -> Option<Box<dyn Action>> {
        Some(Box::new(CleanText { shifted_dates: Some(dates.clone()), ..self.clone() }))
    }

    fn is_heuristic(&self) -> bool {
        true
    }

    fn check_installed(&self) -> Result<(), ParameterError> {
        self.language().and(self.english()).map(drop)
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let mut kept = self.keep.clone();
        let TextRules { keeps_ages, hidden, .. } = self.rules;
        kept.extend((keeps_ages && !hidden.contains(Kind::Age)).then_some(Kind::Age));
        let shifted = self.shifted_dates.as_ref();
        let own = shifted.map_or_else(|| json!({}), |dates| dates.parameters.clone());
        let shift: ShiftDate =
            self.rules.shift.map_or_else(|| crate::parameter::parameters(own), Ok)?;
        let surrogates = self.stand_ins == StandInStyle::Surrogates;

        // Beside any shifted date, a true weekday would tell the shift modulo seven.
        let is_shifted = self.rules.shift.is_some() || shifted.is_some() || surrogates;
        let moves_weekdays = is_shifted && !kept.contains(&Kind::EventDate);
        let weekdays = moves_weekdays.then(|| shift.without_truncation().prepare(site));
        Ok(Box::new(TextCleaner {
            action: self.clone(),
            cleaner: OnceLock::new(),
            kept: KindSet::of(&kept),
            surrogates,
            hidden,
            prf: site.study.prf(&["clean-text"]),
            common_days: shifted.map(|dates| Arc::clone(&dates.common)),
            shifts_in_columns: self.rules.shifts_in_columns,
            withheld_days: site
                .study
                .extract()
                .filter(|_| self.rules.shifts_in_columns)
                .and_then(|extract| withheld_days(extract)),
            dates: shift.prepare(site)?,
            weekdays: weekdays.transpose()?,
            list: site.study.known().cloned(),
            explanations: site.study.explanations().cloned(),
            label: site.label.into(),
            extract: site.study.extract().cloned(),
            patients: site.study.patients().cloned(),
        }))
    }
}

/// More identifiers than these are those of a Bundle with many people.
const MAX_TOLD: usize = 64;

struct TextCleaner {
    action: CleanText,
    /// Made for the first text, since a check needs no model. `None` if one is missing.
    cleaner: OnceLock<Option<Cleaner<'static>>>,
    kept: KindSet,
    surrogates: bool,
    hidden: KindSet,
    prf: Prf,
    /// `Some` if dates are shifted even where other identifiers become tags.
    common_days: Option<Arc<BTreeSet<String>>>,
    shifts_in_columns: bool,
    /// The days that tables withhold as common, if the dates in a column of notes may be shifted.
    withheld_days: Option<BTreeSet<i32>>,
    dates: Box<dyn Transform>,
    /// The shift by which weekdays move, in a run that shifts dates.
    weekdays: Option<Box<dyn Transform>>,
    list: Option<Arc<KnownList>>,
    explanations: Option<Arc<Explanations>>,
    label: Arc<str>,
    extract: Option<Arc<Extract>>,
    patients: Option<Arc<PatientIndex>>,
}

impl TextCleaner {
    fn load(&self) -> Option<Cleaner<'static>> {
        let cleaner = Cleaner::new(Model::built_in(), self.action.caution)
            .with_language_model(self.action.language().ok()?)
            .with_english_model(self.action.english().ok()?)
            .with_demographics(self.hidden);
        Some(cleaner.except_kinds(&Vec::from_iter(self.kept.iter())))
    }

    /// The text after all [passes](Pass); `None` if none has replaced anything.
    fn clean(&self, text: &str, cell: &Cell<'_>) -> Result<Option<String>, Refusal> {
        let has_schema =
            self.extract.as_ref().is_some_and(|extract| !extract.schema().tables().is_empty());
        if has_schema && text.len() <= 4 && crate::cell::is_missing(text) {
            return Ok(None);
        }
        let cleaner = self.cleaner.get_or_init(|| self.load()).as_ref().ok_or(Refusal::NoModel)?;
        let cleaned = self.replace_findings(cleaner, text, cell);

        let rest = cleaned.as_deref().unwrap_or(text);
        let residue = self.residue(rest, cell);
        if residue.is_empty() {
            return Ok(cleaned);
        }
        let mut checked = String::new();
        write_replaced(rest, &residue, &mut checked);
        self.note(Pass::Residue, cell, rest, residue);
        Ok(Some(checked))
    }

    fn replace_findings(
        &self,
        cleaner: &Cleaner<'_>,
        text: &str,
        cell: &Cell<'_>,
    ) -> Option<String> {
        // A Bundle may name thousands, whom `known` would compare again for each of its texts.
        let own = match cell.record.told() {
            told if Known::cannot_occur(told, text) => None,
            told => Some(&**cell.record.known.get_or_init(|| known(told))),
        };
        let known: Vec<&Known> =
            own.into_iter().chain(self.list.as_deref().map(KnownList::known)).collect();
        let key = InStudy { cleaner: self, cell, patient_shift: OnceCell::new() };
        let patient = cell.subject.map(Secret::identity).unwrap_or_default();
        let mentions = &|text: &str| self.mentions(text, &patient, cell.record.told());
        let note = Note { text, known: &known, mentions };

        let mut out = String::with_capacity(text.len());
        let cleaned = match &self.explanations {
            None => cleaner.clean_note(note, &key, &mut out, None),
            Some(explanations) => {
                let mut explained = Vec::new();
                let cleaned = cleaner.clean_note(
                    note,
                    &key,
                    &mut out,
                    Some(&mut |decision| {
                        explained.push(Explained::new(decision, explanations.quotes()));
                    }),
                );
                let ((file, record), label) = (cell.record.origin(), Arc::clone(&self.label));
                let place = TextPlace { file, record, label, occurrence: cell.occurrence };
                explanations.add(place, text, explained);
                cleaned
            }
        };
        self.count_issues(text, &patient, &cleaned.found, cell);

        let is_changed = !cleaned.found.is_empty() || !cleaned.stamps.is_empty();
        if !cleaned.stamps.is_empty() {
            let mut unstamped = String::new();
            write_replaced(text, &cleaned.replacements, &mut unstamped);
            self.note(Pass::Stamps, cell, &unstamped, cleaned.stamps);
        }
        self.note(Pass::Findings, cell, text, cleaned.replacements);
        is_changed.then_some(out)
    }

    /// Tags for the identifiers of the record and of the run that are still in a text.
    fn residue(&self, text: &str, cell: &Cell<'_>) -> Vec<Replacement> {
        let patient = cell.subject.map(Secret::identity).unwrap_or_default();
        let told = Some(cell.record.told()).filter(|told| told.len() <= MAX_TOLD);
        let (mut residue, mut waiting, mut next) = (Vec::new(), Vec::new(), Some(0..text.len()));
        while let Some(part) = next.take().or_else(|| waiting.pop()) {
            let rest = &text[part.clone()];
            let hit = self.find_indexed(rest, &patient).or_else(|| {
                told?.iter().find_map(|(kind, value)| {
                    Some(Hit { span: self.find_exactly(rest, *kind, value)?, kind: *kind })
                })
            });
            let Some(Hit { span, kind }) = hit else { continue };

            // INVARIANT: a checker searches each part between two hits alone, and finds nothing.
            let piece = part.start + span.start..part.start + span.end;
            waiting.extend([piece.end..part.end, part.start..piece.start]);

            let mut stand_in = String::new();
            let chinese = text.contains(medveil_identifiers::name::is_han);
            write_tag(kind, &rest[span.clone()], chinese, &mut stand_in);
            keep_layout(&rest[span], &mut stand_in);
            residue.push(Replacement { piece, kind: Some(kind), stand_in });
            if let Some(extract) = &self.extract {
                let (file, record) = cell.record.origin();
                extract.notice(&file, &self.label, Notice::Residual(kind), record);
            }
        }
        residue.sort_by_key(|replacement| replacement.piece.start);
        residue
    }

    /// The first identifier of the run in a text.
    fn find_indexed(&self, text: &str, patient: &str) -> Option<Hit> {
        let identifiers = self.identifiers()?;
        let hits = self.numbers(patient).filter_map(|owner| identifiers.find(text, owner));
        hits.min_by_key(|hit| hit.span.start)
    }

    /// Notes what a pass has replaced, for the run's decisions.
    fn note(&self, pass: Pass, cell: &Cell<'_>, text: &str, replacements: Vec<Replacement>) {
        if replacements.is_empty() {
            return;
        }
        let spans = replacements.into_iter().map(|Replacement { piece, kind, stand_in }| Span {
            start: piece.start as u32,
            end: piece.end as u32,
            kind: kind.map_or("", Kind::name).to_owned(),
            stand_in,
        });
        let text = self.fingerprint(pass, cell, text);
        cell.record.note_cleaned(CleanedText { text, spans: spans.collect() });
    }

    fn identifiers(&self) -> Option<&Identifiers> {
        Some(self.extract.as_ref()?.index().identifiers())
    }

    fn records(&self) -> Option<&PatientRecords> {
        self.identifiers()?.records.as_ref()
    }

    /// Identifiers and records were collected under the numbers that their files use.
    fn numbers<'a>(&'a self, patient: &'a str) -> impl Iterator<Item = &'a str> {
        self.patients.iter().flat_map(move |index| index.aliases(patient)).chain([patient])
    }

    fn records_of<'a>(&'a self, patient: &'a str) -> impl Iterator<Item = PatientRecord<'a>> {
        self.numbers(patient).filter_map(|number| self.records()?.get(number))
    }

    /// Where a text mentions its patient's record, or what its own row or message has `told`.
    fn mentions(&self, text: &str, patient: &str, told: &[(Kind, String)]) -> Vec<Finding> {
        let stays = DEMOGRAPHICS.without(self.hidden).without(KindSet::of(&[Kind::BirthDate]));
        let records: Vec<PatientRecord<'_>> = self.records_of(patient).collect();
        let days = Days(records.iter().fold(0, |days, record| days | record.days().0));
        let values = records.iter().flat_map(PatientRecord::values);
        let values = values.filter(|(kind, _)| !stays.contains(*kind));
        let told = if told.len() <= MAX_TOLD { told } else { &[] };
        let told = told.iter().filter(|it| is_name(it.0)).map(|(kind, value)| (*kind, &**value));
        find_mentions(text, values.chain(told), days)
    }

    /// Whether a date in a column of notes moves by its patient's shift, and becomes no tag.
    fn shifts_in_column(&self, date: &str, cell: &Cell<'_>) -> bool {
        let Some((withheld, records)) = self.withheld_days.as_ref().zip(self.records()) else {
            return false;
        };
        let patient = cell.subject.map(Secret::identity).unwrap_or_default();
        // A birth date that nobody knows would pass for an event, and be released to the day.
        let is_birth = |(kind, value): (Kind, &str)| {
            kind == Kind::BirthDate
                && Date::parse(value).is_some_and(|it| it.precision == Precision::Day)
        };
        records.rare_day(&self.label, date).is_some_and(|day| !withheld.contains(&day.day_number()))
            && self.records_of(&patient).any(|record| record.values().any(is_birth))
    }

    fn count_issues(&self, text: &str, patient: &str, found: &[Finding], cell: &Cell<'_>) {
        let Some(extract) = &self.extract else { return };
        let count = |issue| {
            let (file, record) = cell.record.origin();
            extract.text_issues().insert(issue, &file, record);
        };
        if found.iter().any(|finding| finding.kind == Kind::FreeText) {
            count(TextIssue::Garbled);
        }

        let Some(records) = self.records() else { return };
        let is_personal = !patient.is_empty() || !found.is_empty();
        let is_known = self.numbers(patient).any(|number| records.describes(number));
        if is_personal && !is_known && records.has_values() {
            count(TextIssue::UnknownPatient);
        }
        for finding in found {
            let piece = text.get(finding.start..finding.end).unwrap_or_default();
            if finding.kind == Kind::Age && concerns_relative(text, finding) {
                count(TextIssue::RelativesAge);
            } else if finding.kind.namespace() == Kind::PatientId.namespace()
                && is_known
                && records.get(piece).is_some()
                && self.numbers(patient).all(|own| own != piece)
            {
                count(TextIssue::OtherPatient);
            }
        }
    }
}

/// `None` in a node's run, whose auditor cannot tell a rare day without the other notes.
fn withheld_days(extract: &Extract) -> Option<BTreeSet<i32>> {
    let is_whole = !extract.index().identifiers().is_for_selected_records();
    is_whole.then(|| extract.common_days().clone())
}

fn is_name(kind: Kind) -> bool {
    matches!(kind, Kind::PersonName | Kind::Address | Kind::Employer)
}

/// A record's identifiers of people, ready for searching. All texts of a Bundle need the same, and
/// so do the rows of one patient.
fn known(told: &[(Kind, String)]) -> Arc<Known> {
    type Told = Vec<(Kind, String)>;
    thread_local! {
        static LAST: RefCell<(Told, Arc<Known>, Spellings)> =
            RefCell::new((Vec::new(), Arc::new(Known::new([])), Spellings::default()));
    }
    LAST.with_borrow_mut(|(names, known, spellings)| {
        if names.as_slice() != told {
            let values = told.iter().map(|(kind, text)| (*kind, text.as_str()));
            *known = Arc::new(Known::with_spellings(values, spellings));
            told.clone_into(names);
        }
        Arc::clone(known)
    })
}

impl Transform for TextCleaner {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        // A value that is not text is removed: nothing has checked its content.
        let Some(plain) = PlainText::read(cell.value.0) else { return Ok(Effect::Removed) };
        if plain.loses_markup() {
            let text = self.fingerprint(Pass::Markup, cell, plain.text());
            cell.record.note_cleaned(CleanedText { text, spans: Vec::new() });
        }
        let cleaned = self.clean(plain.text(), cell)?;
        let Some(released) = plain.encode(cleaned) else { return Ok(Effect::Kept) };
        out.push_str(&released);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Record
    }

    fn asks_who(&self) -> bool {
        true
    }

    fn span_rules(&self) -> Option<&dyn SpanRules> {
        Some(self)
    }
}

/// Surrogates under the study's key, and dates by the patient's offset.
struct InStudy<'a> {
    cleaner: &'a TextCleaner,
    cell: &'a Cell<'a>,
    /// Set once the text has asked for it.
    patient_shift: OnceCell<Option<i32>>,
}

impl StandIns for InStudy<'_> {
    fn write(&self, kind: Kind, piece: &str, chinese: bool, out: &mut String) {
        if self.cleaner.hidden.contains(kind) {
            return write_kind(kind, chinese, out);
        }
        let has_surrogate = match &self.cleaner.common_days {
            Some(common) if kind == Kind::EventDate => !common.contains(&ShiftedDates::day(piece)),
            _ => {
                self.cleaner.surrogates
                    || kind == Kind::EventDate && self.cleaner.shifts_in_column(piece, self.cell)
            }
        };
        if has_surrogate && kind != Kind::Age {
            Surrogates(self).write(kind, piece, chinese, out);
        } else {
            write_tag(kind, piece, chinese, out);
        }
    }

    fn patient_shift(&self) -> Option<i32> {
        /// All days move alike, unless they are placeholders.
        const ANY_DAY: &str = "2001-03-14";
        *self.patient_shift.get_or_init(|| {
            let (cell, mut moved) = (Cell { value: Secret(ANY_DAY), ..*self.cell }, String::new());
            self.cleaner.weekdays.as_ref()?.apply(&cell, &mut moved).ok()?;
            Some(Date::parse(&moved)?.date.day_number() - Date::parse(ANY_DAY)?.date.day_number())
        })
    }
}

/// The tag for a piece. That of an age says `90+`, so it needs a piece that says so too.
fn write_tag(kind: Kind, piece: &str, chinese: bool, out: &mut String) {
    if kind == Kind::Age && !may_be_over_89(piece) {
        write_kind(kind, chinese, out);
    } else {
        Tags.write(kind, piece, chinese, out);
    }
}

/// A tag that gives nothing but the kind.
fn write_kind(kind: Kind, chinese: bool, out: &mut String) {
    out.extend(["[", if chinese { kind.title().zh } else { kind.name() }, "]"]);
}

fn may_be_over_89(age: &str) -> bool {
    const WORDS: [&str; 9] =
        ["ninet", "hundred", "nonagen", "centen", "九", "百", "9旬", "耄", "期颐"];
    let age = crate::cell::text(age).to_lowercase();
    let mut numbers = age.split(|c: char| !c.is_ascii_digit());
    numbers.any(|number| number.parse::<u32>().is_ok_and(|years| years >= 90))
        || WORDS.iter().any(|word| age.contains(word))
}

impl Key for InStudy<'_> {
    fn draw(&self, purpose: &str, text: &str) -> [u8; 32] {
        // No purpose has a byte of 0 in it.
        self.cleaner.prf.tag(&[purpose.as_bytes(), &[0], text.as_bytes()])
    }

    fn shift(&self, date: &str, out: &mut String) -> bool {
        // Most shifts would leave a year as it is, and a text does not say whose date it is.
        if Date::parse(date).is_some_and(|date| date.precision != Precision::Day) {
            return false;
        }
        let start = out.len();
        let moved = self.cleaner.dates.apply(&Cell { value: Secret(date), ..*self.cell }, out);
        if moved != Ok(Effect::Replaced) {
            out.truncate(start);
        }
        moved == Ok(Effect::Replaced)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{run, run_in};
    use super::*;
    use crate::action::method;
    use crate::prf::Suite;
    use crate::study::{MasterKey, Study};

    const NOTE: &str = "患者张建国于2024-03-05复诊，电话13812345678，诊断霍奇金淋巴瘤。";

    fn clean(parameters: Value, note: &str) -> String {
        run("clean-text", parameters, None, note).unwrap().unwrap()
    }

    #[test]
    fn identifiers_become_tags_and_medicine_stays() {
        assert_eq!(
            clean(json!({}), NOTE),
            "患者[姓名]于[日期]复诊，电话[电话号码]，诊断霍奇金淋巴瘤。"
        );
        assert_eq!(clean(json!({}), "双肺呼吸音清，未闻及啰音。"), "双肺呼吸音清，未闻及啰音。");
        let kept = clean(json!({ "keep": ["event-date"] }), NOTE);
        assert!(kept.contains("2024-03-05") && !kept.contains("张建国"), "{kept}");
    }

    #[test]
    fn surrogates_are_one_persons_in_a_study_and_dates_move_with_those_of_tables() {
        let surrogates = json!({ "stand-ins": "surrogates" });
        let in_study = |study, patient| {
            run_in(study, patient, "clean-text", surrogates.clone(), None, NOTE).unwrap().unwrap()
        };
        let note = in_study("s", "p");
        assert_eq!(note, in_study("s", "p"));
        assert_ne!(note, in_study("t", "p"));
        assert_eq!(note.chars().count(), NOTE.chars().count());
        let date = run_in("s", "p", "shift-date", json!({}), None, "2024-03-05").unwrap().unwrap();
        assert!(
            note.contains(&date) && !note.contains("张建国") && !note.contains("13812345678"),
            "{note}"
        );
    }

    #[test]
    fn a_weekday_without_a_date_is_that_of_the_shifted_day() {
        const WEEK: [&str; 7] =
            ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
        let (note, monday) = ("Seen on Monday.", "2024-03-04");
        let day = |text: &str| Date::parse(text).unwrap().date.day_number();
        for patient in ["p1", "p2", "p3", "p4"] {
            let date = run_in("s", patient, "shift-date", json!({}), None, monday);
            let days = day(&date.unwrap().unwrap()) - day(monday);
            let surrogates = json!({ "stand-ins": "surrogates" });
            let cleaned = run_in("s", patient, "clean-text", surrogates, None, note);
            let weekday = WEEK[days.rem_euclid(7) as usize];
            assert_eq!(cleaned.unwrap().unwrap(), format!("Seen on {weekday}."));
        }
        assert_eq!(clean(json!({}), note), note);
    }

    #[test]
    fn whom_the_record_names_is_found_without_any_context() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let action = (method("clean-text").unwrap().parse)(json!({})).unwrap();
        let transform = action.prepare(&Site { study: &study, kind: None, label: "note" }).unwrap();
        let noise = study.noise("file");
        let record = noise.record(0, [0; 32]);
        record.tell(|| {
            vec![(Kind::PersonName, "冷清秋".to_owned()), (Kind::PatientId, "K77-31".to_owned())]
        });
        let value = Secret("k7731清秋");
        let cell = Cell { value, subject: None, record: &record, occurrence: 0 };
        let mut out = String::new();
        assert_eq!(transform.apply(&cell, &mut out), Ok(Effect::Replaced));
        assert!(!out.contains("7731") && !out.contains("清秋"), "{out}");
    }
}
