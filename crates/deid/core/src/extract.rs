//! Extract-wide context that a run collects before and while it transforms cells.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use medveil_errors::Message;
use medveil_schema::{Index, Schema};
use serde::{Deserialize, Serialize};

use crate::kind::Kind;
use crate::record_set::RecordSet;
use crate::selection::Selection;
use crate::text_issues::TextIssues;

/// The schema and index of a run. A [`Study`](crate::study::Study) carries it to every action.
#[derive(Default)]
pub struct Extract {
    schema: Schema,
    is_final: bool,
    index: Index,
    workbooks: BTreeSet<String>,
    input_names: BTreeMap<String, String>,
    withheld: BTreeMap<String, BTreeSet<String>>,
    selection: Selection,
    withholds_comments: bool,
    omitted: Vec<(String, Message)>,
    selected: BTreeMap<String, Arc<RecordSet>>,
    waived: BTreeSet<String>,
    requires_review: bool,
    requires_confirmation: bool,
    recalled: BTreeMap<String, Recalled>,
    open_questions: Option<usize>,
    /// By file.
    notices: Mutex<BTreeMap<String, FirstRecords>>,
    text_issues: Mutex<TextIssues>,
    /// Every table asks for these two, and finding them takes all columns of all tables.
    common_days: OnceLock<BTreeSet<i32>>,
    releases_births: OnceLock<bool>,
}

/// What a study's earlier releases tell of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recalled {
    /// The names of the dates that had days shared by many patients, and of the durations that led
    /// to them. Columns that are gone are left out.
    pub common: BTreeSet<String>,
    /// The names of the columns of numbers that no earlier release had. There are none unless the
    /// table had such days.
    pub new_numbers: BTreeSet<String>,
    /// The names of the columns that are emptied only because they were before.
    pub emptied: BTreeSet<String>,
}

/// The first record of each notice, by column.
type FirstRecords = BTreeMap<(String, Notice), u64>;

/// Something in a cell that the steward should know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Notice {
    /// The residual check removed one of the run's own identifiers.
    Residual(Kind),
    /// A cell of a kept column was of another kind, and was removed or cleaned.
    Stray(Kind),
    /// A spreadsheet would run the cell as a formula.
    Formula,
    /// An age was removed, because it and a later date show the patient to be among the oldest.
    ImpliedAge,
    /// A cell of a confirmed column is certainly of this kind.
    Contradiction(Kind),
    /// A cell of a confirmed column resembles this kind, and was released.
    Resemblance(Kind),
    /// A kept column repeats the protected column with this index.
    Copy(usize),
}

impl Extract {
    /// Declarations by the steward. The run infers what they leave open.
    pub fn declared(schema: Schema) -> Extract {
        Extract { schema, ..Extract::default() }
    }

    /// A complete schema, such as that of a receipt. The run infers nothing.
    pub fn fixed(schema: Schema) -> Extract {
        Extract { schema, is_final: true, ..Extract::default() }
    }

    /// Adds the facts from all rows. Without them, each record is judged alone.
    #[must_use]
    pub fn with_index(self, index: Index) -> Extract {
        Extract { index, common_days: OnceLock::new(), ..self }
    }

    /// The numbers of the days that many patients share in any column.
    pub(crate) fn common_days(&self) -> &BTreeSet<i32> {
        self.common_days.get_or_init(|| {
            let columns = self.schema.tables().iter().flat_map(|table| &table.columns);
            let days = columns.flat_map(|column| self.index.common_dates(column));
            days.map(|day| day.day_number()).collect()
        })
    }

    /// Whether any table has a date of birth that the dictionary does not remove.
    pub fn releases_births(&self) -> bool {
        *self.releases_births.get_or_init(|| {
            let mut columns = self.schema.tables().iter().flat_map(|table| &table.columns);
            columns.any(|column| column.kind == Some(Kind::BirthDate) && !column.remove)
        })
    }

    pub fn into_index(self) -> Index {
        self.index
    }

    /// Names the tables that are released as workbooks, whose text cells are never formulas.
    #[must_use]
    pub fn with_workbooks(self, workbooks: BTreeSet<String>) -> Extract {
        Extract { workbooks, ..self }
    }

    /// Gives the names that renamed files have in the input. They may be patients' numbers.
    #[must_use]
    pub fn with_input_names(self, input_names: BTreeMap<String, String>) -> Extract {
        Extract { input_names, ..self }
    }

    pub fn input_name<'a>(&'a self, file: &'a str) -> &'a str {
        self.input_names.get(file).map_or(file, String::as_str)
    }

    /// Names columns, by file, that are dropped whatever the plan says.
    #[must_use]
    pub fn with_withheld(self, withheld: BTreeMap<String, BTreeSet<String>>) -> Extract {
        Extract { withheld, ..self }
    }

    /// Also withholds the columns that a study does not list.
    pub(crate) fn with_selection(mut self, selection: Selection) -> Extract {
        for (file, columns) in selection.unlisted_columns() {
            self.withheld.entry(file.clone()).or_default().extend(columns.iter().cloned());
        }
        Extract { selection, ..self }
    }

    /// Lets these tables stay in the hospital, like those of which the study lists nothing.
    #[must_use]
    pub fn without_tables(mut self, files: impl IntoIterator<Item = String>) -> Extract {
        self.selection.leave_out(files);
        self
    }

    pub fn selection(&self) -> &Selection {
        &self.selection
    }

    /// The [withheld](Extract::with_withheld) columns, by file.
    pub fn withheld(&self) -> &BTreeMap<String, BTreeSet<String>> {
        &self.withheld
    }

    /// Removes the comments and conclusions of FHIR that the plan would clean.
    #[must_use]
    pub fn with_comments_withheld(self, withholds_comments: bool) -> Extract {
        Extract { withholds_comments, ..self }
    }

    pub fn withholds_comments(&self) -> bool {
        self.withholds_comments
    }

    /// Names tables that were left out of the input, each with the reason, for the report.
    #[must_use]
    pub fn with_omitted(self, omitted: Vec<(String, Message)>) -> Extract {
        Extract { omitted, ..self }
    }

    /// The [omitted](Extract::with_omitted) tables.
    pub fn omitted(&self) -> &[(String, Message)] {
        &self.omitted
    }

    /// Says which records of a larger file each input has. This replaces a list of their positions.
    #[must_use]
    pub fn with_selected(self, selected: BTreeMap<String, Arc<RecordSet>>) -> Extract {
        Extract { selected, ..self }
    }

    pub fn selected(&self) -> &BTreeMap<String, Arc<RecordSet>> {
        &self.selected
    }

    /// Names needed columns of the plan that the recipient has not requested.
    #[must_use]
    pub fn with_waived(self, waived: BTreeSet<String>) -> Extract {
        Extract { waived, ..self }
    }

    pub fn waived(&self) -> &BTreeSet<String> {
        &self.waived
    }

    /// Makes the run refuse while a question about its columns is open.
    #[must_use]
    pub fn requiring_review(self, requires_review: bool) -> Extract {
        Extract { requires_review, ..self }
    }

    pub fn requires_review(&self) -> bool {
        self.requires_review
    }

    /// Makes the run refuse a draft.
    #[must_use]
    pub fn requiring_confirmation(self, requires_confirmation: bool) -> Extract {
        Extract { requires_confirmation, ..self }
    }

    pub fn requires_confirmation(&self) -> bool {
        self.requires_confirmation
    }

    /// Adds what earlier releases tell, by file, for a study that has no record.
    #[must_use]
    pub fn with_recalled(self, recalled: BTreeMap<String, Recalled>) -> Extract {
        Extract { recalled, ..self }
    }

    pub fn recalled(&self) -> &BTreeMap<String, Recalled> {
        &self.recalled
    }

    /// Adds the number of open questions, for the receipt.
    #[must_use]
    pub fn with_open_questions(self, open_questions: Option<usize>) -> Extract {
        Extract { open_questions, ..self }
    }

    pub fn open_questions(&self) -> Option<usize> {
        self.open_questions
    }

    /// The model of the tables.
    #[inline]
    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    /// Whether the schema is [complete](Extract::fixed).
    pub fn is_final(&self) -> bool {
        self.is_final
    }

    /// The facts from all rows.
    #[inline]
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// The notices on a file so far: column, notice and first record, counted from 1.
    pub fn notices(&self, file: &str) -> Vec<(String, Notice, u64)> {
        let notices = self.notices.lock().unwrap_or_else(PoisonError::into_inner);
        let notices = notices.get(file).into_iter().flatten();
        notices.map(|((column, notice), row)| (column.clone(), *notice, *row)).collect()
    }

    /// `record` counts from 0.
    pub fn notice(&self, file: &str, column: &str, notice: Notice, record: u64) {
        let mut notices = self.notices.lock().unwrap_or_else(PoisonError::into_inner);
        let notices = notices.entry(file.to_owned()).or_default();
        let first = notices.entry((column.to_owned(), notice)).or_insert(u64::MAX);
        *first = (record + 1).min(*first);
    }

    pub fn text_issues(&self) -> MutexGuard<'_, TextIssues> {
        self.text_issues.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_workbook(&self, file: &str) -> bool {
        self.workbooks.contains(file)
    }
}
