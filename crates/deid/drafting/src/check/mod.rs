//! Tests a source dictionary against the data.
//!
//! The tests look at how values relate, and at what the plan does to each column. They interpret no
//! header. Evidence against a confirmed entry stops the release, and evidence against any other
//! goes to `drafting`. The statistical tests here use samples. The table's executor tests every
//! written row, and `objections` judges what both have found.
//!
//! | module | job |
//! |---|---|
//! | `sample`, `treatment` | the input's values; the plan's action on each column |
//! | `dependence`, `disclosure`, `copies` | kept columns that disclose a protected one |
//! | `screening` | rules out most pairs of columns without comparing their rows |
//! | `common_days`, `durations` | days that many patients share; durations that lead to them |
//! | `inclusion`, `joins` | joins that the release must preserve |
//! | `contents` | row numbers; columns of identifiers |
//! | `objections` | evidence against confirmed entries, and its overruling |
//! | `drafting` | changes to unconfirmed entries, and doubts about them |
//! | `question`, `answers`, `concern` | questions, what their answers declare, and their groups |
//! | `view`, `doubt` | samples and findings for the confirmation sheet |
//! | `unlisted` | drops the findings about what a study does not list |
//! | `outcome` | compares the released values, and words the findings |

mod answers;
mod common_days;
mod concern;
mod contents;
mod copies;
mod dependence;
mod disclosure;
mod doubt;
mod drafting;
mod durations;
pub mod exposure;
mod inclusion;
mod joins;
pub mod objections;
pub mod open;
mod outcome;
mod question;
mod sample;
mod screening;
mod treatment;
mod unlisted;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::extract::Recalled;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_errors::{Message, message};
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::Warning;
use medveil_schema::{Column, Schema, Table};
use medveil_words::{Words, words};

use self::objections::DisputedColumn;
use self::sample::ColumnSample;
use self::treatment::ColumnTreatment;

pub use self::doubt::{ColumnDoubt, DoubtSubject};
pub use self::outcome::{CheckFindings, JoinOutputs};
pub use self::question::{Answer, Question};
pub use self::sample::TableSamples;
pub use self::view::ColumnHandling;

/// Checks what the plan would make of the tables under the `inferred` schema. Returns the schema
/// to release with, which protects and joins what the check has found.
pub fn inspect(
    request: &Request<'_>,
    sources: &[Source],
    (declared, inferred): (&Schema, &Schema),
    samples: &TableSamples,
    recalled: &BTreeMap<String, Recalled>,
) -> (Schema, CheckFindings) {
    let mut inspection = Inspection {
        plan: request.plan,
        study: request.study,
        tables: inferred.tables().to_vec(),
        declared,
        samples,
        recalled,
        input_names: sources
            .iter()
            .map(|source| (source.name.as_str(), source.input_name()))
            .collect(),
        asked: BTreeSet::new(),
        demoted: BTreeMap::new(),
        questions: Vec::new(),
        disputes: Vec::new(),
        warnings: Vec::new(),
        emptied_durations: BTreeSet::new(),
    };
    inspection.apply_removals();
    for table in 0..inspection.tables.len() {
        inspection.name_guesses(table);
    }
    inspection.join_twins();
    let parents = inspection.check_joins();
    let mut joins: Vec<_> =
        parents.iter().map(|(child, parent)| inspection.join(*child, *parent)).collect();
    let common = inspection.common_days();
    for table in 0..inspection.tables.len() {
        inspection.check_copies(table, inspection.partner(table, &parents), &common);
    }
    inspection.check_contents();
    inspection.ask_about_recalled();
    let doubts = inferred.doubts();
    let mut refusals = inspection.merged_patients(&doubts);
    inspection.ask_about_doubts(&doubts);
    inspection.check_guesses(&joins);
    inspection.check_measurability();
    inspection.name_uncompared();
    let in_cells = inspection.sampled_identifiers();
    let mut doubts = outcome::doubts(&inspection.questions, sources);
    inspection.demote(&mut doubts);
    inspection.forget_unlisted(&mut joins);
    let Inspection { tables, questions, mut disputes, warnings, emptied_durations, .. } =
        inspection;
    let schema = Schema::new(tables).with_assessments(inferred);
    refusals.extend(objections::refusals(&schema, &disputes));
    let listed = medveil_deid_core::needs::Selection::new(request.plan, &schema);
    disputes.extend(in_cells.into_iter().filter(|(file, name, _)| listed.has_column(file, name)));
    let findings = CheckFindings {
        is_checked: !schema.tables().is_empty(),
        doubts,
        questions: concern::rank(questions),
        disputes,
        joins,
        warnings,
        refusals,
        emptied_durations,
    };
    (schema, findings)
}

/// Refuses an answer about a column that its table no longer has.
pub fn check_answers(declared: &Schema, samples: &TableSamples) -> Result<(), DatasetError> {
    for table in declared.tables() {
        let columns = samples.table(&table.file);
        let is_gone = |answer: &&Column| {
            let is_same = |name: &str| medveil_deid_core::cell::same_header(name, &answer.name);
            answer.reviewed
                && !columns.is_empty()
                && !columns.iter().any(|column| column.name == answer.name)
                && !columns.iter().any(|column| is_same(&column.name))
        };
        if let Some(answer) = table.columns.iter().find(is_gone) {
            let (file, name) = (&table.file, answer.name.escape_debug().to_string());
            return Err(DatasetError::Schema(message!(
                "schema.no_column",
                "it has an answer about `{name}`, but {file} no longer has this column; correct \
                 the name if the column was renamed, or delete its line",
                "其中有关于 `{name}` 的回答，但 {file} 已没有此列；若该列已改名请更正列名，\
                 否则请删除该行"
            )));
        }
    }
    Ok(())
}

/// Refuses a run that would merge different patients or whose samples refute a confirmed entry, and
/// one that requires answers to all questions while any is open.
pub fn require_review(request: &Request<'_>, found: &CheckFindings) -> Result<(), DatasetError> {
    let is_required = request.study.extract().is_some_and(|given| given.requires_review());
    let mut reasons = found.refusals.clone();
    if is_required {
        reasons.extend(found.summary());
        reasons.extend(found.questions().iter().map(outcome::describe));
    }
    if reasons.is_empty() {
        return Ok(());
    }
    Err(DatasetError::refused_early(request, reasons.into_iter().map(Message::from).collect()))
}

/// The index of a table in the schema, and of a column in it.
type ColumnId = (usize, usize);

/// The state of one check.
struct Inspection<'a> {
    plan: &'a Plan,
    study: &'a Study,
    tables: Vec<Table>,
    /// The steward's declarations, by input file.
    declared: &'a Schema,
    samples: &'a TableSamples,
    /// What the study's earlier releases tell, by file.
    recalled: &'a BTreeMap<String, Recalled>,
    /// The name of each file in the input, by its name in the release.
    input_names: BTreeMap<&'a str, &'a str>,
    asked: BTreeSet<ColumnId>,
    /// The lesser subjects of the questions about leaks that have little or no evidence.
    demoted: BTreeMap<ColumnId, DoubtSubject>,
    questions: Vec<Question>,
    disputes: Vec<DisputedColumn>,
    warnings: Vec<(String, Warning)>,
    emptied_durations: BTreeSet<String>,
}

impl<'a> Inspection<'a> {
    fn places(&self) -> impl Iterator<Item = ColumnId> {
        let columns = |table| (0..self.samples(table).len()).map(move |column| (table, column));
        (0..self.tables.len()).flat_map(columns)
    }

    fn samples(&self, table: usize) -> &'a [ColumnSample] {
        let table = &self.tables[table];
        let columns = self.samples.table(&table.file);
        if columns.len() == table.columns.len() { columns } else { &[] }
    }

    fn sample(&self, (table, column): ColumnId) -> &'a ColumnSample {
        &self.samples(table)[column]
    }

    fn column(&self, (table, column): ColumnId) -> &Column {
        &self.tables[table].columns[column]
    }

    /// `table.column`, safe for a terminal.
    fn name(&self, place: ColumnId) -> String {
        self.tables[place.0].qualify(&self.column(place).name).escape_debug().to_string()
    }

    fn input_name(&self, table: usize) -> &str {
        let file = self.tables[table].file.as_str();
        self.input_names.get(file).copied().unwrap_or(file)
    }

    fn treatment(&self, place: ColumnId) -> ColumnTreatment<'a> {
        self.treatment_of(place.0, self.column(place))
    }

    fn treatment_of(&self, table: usize, column: &Column) -> ColumnTreatment<'a> {
        ColumnTreatment::new(self.plan, &self.tables[table], column)
    }

    fn is_link(&self, place: ColumnId) -> bool {
        self.tables[place.0].link().is_some_and(|link| link.name == self.column(place).name)
    }

    fn declared(&self, place: ColumnId) -> Option<&'a Column> {
        let by_release_name = || self.declared.table(&self.tables[place.0].file);
        let table = self.declared.table(self.input_name(place.0)).or_else(by_release_name)?;
        Some(&table.columns[table.position(&self.column(place).name)?])
    }

    /// Whether the steward has decided about a column. It is then neither questioned nor changed.
    fn is_reviewed(&self, place: ColumnId) -> bool {
        self.is_confirmed(place) || self.declared(place).is_some_and(|column| column.reviewed)
    }

    fn is_confirmed(&self, place: ColumnId) -> bool {
        self.column(place).is_confirmed_by_person()
    }

    /// Notes firm evidence against a column, if it is confirmed.
    fn dispute(&mut self, place: ColumnId, evidence: Words) {
        if self.is_confirmed(place) {
            let (file, header) = (&self.tables[place.0].file, &self.column(place).name);
            self.disputes.push((file.clone(), header.clone(), evidence));
        }
    }

    /// `remove` holds also in an entry that leaves the rest to inference.
    fn apply_removals(&mut self) {
        let is_removed =
            |place: &ColumnId| self.declared(*place).is_some_and(|column| column.remove);
        for place in self.places().filter(is_removed).collect::<Vec<_>>() {
            self.tables[place.0].columns[place.1].remove = true;
        }
    }

    fn change(&mut self, place: ColumnId, column: Column, Words { en, zh }: &Words) {
        self.tables[place.0].columns[place.1] = column;
        let Words { en: now, zh: now_zh } = self.describe_treatment(place);
        self.warn(
            place,
            Warning::CHANGED_BY_CHECK,
            &words!("{en}, so {now}", "{zh}，因此{now_zh}"),
        );
    }

    fn warn(&mut self, place: ColumnId, code: &'static str, Words { en, zh }: &Words) {
        let name = self.column(place).name.escape_debug();
        let words = words!("{name} {en}", "{name}：{zh}");
        self.warnings.push((self.tables[place.0].file.clone(), Warning { code, words }));
    }
}

/// The column after an edit.
fn edited(mut column: Column, edit: impl FnOnce(&mut Column)) -> Column {
    edit(&mut column);
    column
}
