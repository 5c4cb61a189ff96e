//! Finds the rows that their table doubts or takes back. A credential would make facts of them.

use medveil_clinical_record::tables::code_meaning;
use medveil_clinical_record::{Standing, State};
use medveil_deid_core::cell;
use medveil_deid_core::input::headers;
use medveil_deid_core::kind::Kind;
use medveil_run::TableColumns;
use medveil_schema::clinical::{ClinicalCodes, ClinicalRole, CodeMeaning};
use medveil_schema::{Column, Table};

/// The header words of a column that may say how far its row is true.
const STATUS_WORDS: [&str; 5] = ["status", "certainty", "verification", "状态", "确诊情况"];

/// The header words of a column that marks a suspicion with a yes.
const SUSPICION_WORDS: [&str; 4] = ["suspected", "provisional", "疑似", "疑诊"];
const YES: [&str; 5] = ["1", "y", "yes", "true", "是"];

/// What doctors write into a diagnosis that is not established.
const HEDGES: [&str; 14] = [
    "?",
    "？",
    "suspect",
    "possible",
    "probable",
    "rule out",
    "ruled out",
    "r/o",
    "疑似",
    "疑诊",
    "可疑",
    "待查",
    "待排",
    "排除",
];

/// The columns of a table that can put a row in doubt.
pub(crate) struct Doubts<'a>(Vec<(String, Sign<'a>)>);

/// How a column's cells are read.
enum Sign<'a> {
    /// The dictionary lists its codes, so any other is unknown.
    Codes(&'a ClinicalCodes),
    /// The dictionary calls it a status, so an unknown term is no fact.
    Status,
    /// Only its header suggests a status. It may as well tell of the discharge or the bill.
    LikelyStatus,
    Suspicion,
    Diagnosis,
}

impl<'a> Doubts<'a> {
    pub(crate) fn new(model: &Table, dictionary: Option<&'a Table>) -> Self {
        let signs = model.columns.iter().filter_map(|column| {
            Sign::of(column, dictionary).map(|sign| (column.name.clone(), sign))
        });
        Self(signs.collect())
    }

    pub(crate) fn headers(&self) -> impl Iterator<Item = &String> {
        self.0.iter().map(|(header, _)| header)
    }

    /// The header of a column that doubts the whole row.
    pub(crate) fn of_row(&self, table: &TableColumns, row: usize) -> Option<&String> {
        self.find(table, row, |sign| !matches!(sign, Sign::Suspicion | Sign::Diagnosis))
    }

    /// The same for the row's diagnoses. A result stays true whatever it was meant to clarify.
    pub(crate) fn of_diagnoses(&self, table: &TableColumns, row: usize) -> Option<&String> {
        self.find(table, row, |_| true)
    }

    fn find(
        &self,
        table: &TableColumns,
        row: usize,
        applies: fn(&Sign<'_>) -> bool,
    ) -> Option<&String> {
        let mut signs = self.0.iter().filter(|(_, sign)| applies(sign));
        let found = signs.find(|(header, sign)| {
            table
                .column(header)
                .is_some_and(|column| sign.doubts(cell::text(column.cell(row)).trim()))
        });
        found.map(|(header, _)| header)
    }
}

impl<'a> Sign<'a> {
    fn of(column: &Column, dictionary: Option<&'a Table>) -> Option<Self> {
        let mut listed = dictionary.into_iter().flat_map(|table| &table.codes);
        let codes = listed.find(|(header, _)| cell::same_header(header, &column.name));
        let codes = codes.map(|(_, codes)| codes).filter(|codes| {
            codes.values().any(|meaning| matches!(meaning, CodeMeaning::Status(_)))
        });
        let has = |words: &[&str]| words.iter().any(|word| headers::has_word(&column.name, word));
        if let Some(codes) = codes {
            Some(Sign::Codes(codes))
        } else if column.states(ClinicalRole::Status) {
            Some(Sign::Status)
        } else if has(&STATUS_WORDS) {
            Some(Sign::LikelyStatus)
        } else if has(&SUSPICION_WORDS) {
            Some(Sign::Suspicion)
        } else {
            (column.kind == Some(Kind::Diagnosis)).then_some(Sign::Diagnosis)
        }
    }

    fn doubts(&self, text: &str) -> bool {
        match self {
            Sign::Codes(codes) => match code_meaning(codes, text) {
                Some(CodeMeaning::Status(it)) => State::from_code(it.name()).is_some_and(is_doubt),
                _ => true,
            },
            Sign::Status => !cell::is_missing(text) && State::parse(text).is_none_or(is_doubt),
            Sign::LikelyStatus => State::parse(text).is_some_and(is_doubt),
            Sign::Suspicion => YES.contains(&text.to_lowercase().as_str()) || is_hedged(text),
            Sign::Diagnosis => is_hedged(text),
        }
    }
}

/// Whether a diagnosis or its code says itself that it is not established.
pub(crate) fn is_hedged(diagnosis: &str) -> bool {
    let diagnosis = diagnosis.to_lowercase();
    HEDGES.iter().any(|hedge| diagnosis.contains(hedge))
}

fn is_doubt(state: State) -> bool {
    use Standing::{Current, Past, Paused, Unstated};
    !matches!(state.standing(), Unstated | Current | Paused | Past)
}
