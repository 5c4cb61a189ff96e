//! Keeps what nobody has confirmed out of a release.

use std::collections::BTreeSet;

use medveil_classifier::Inference;
use medveil_deid_core::action::Change;
use medveil_deid_core::confirmation::Unconfirmed;
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message};
use medveil_intake::dictionary_entries::series;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::name_list::list;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, Sources};
use medveil_report::Warning;
use medveil_schema::Schema;
use medveil_words::{Text, Words, words};

use super::entries::is_closed;
use super::{DictionaryGap, FittedDictionary};
use crate::check::open::OpenColumns;
use crate::check::{CheckFindings, ColumnHandling, TableSamples};

impl FittedDictionary {
    /// Takes the unseen tables out of a run, and returns their names for the report. A registered
    /// table stays and is emptied, because an auditor expects each file.
    pub fn withhold_tables(
        &mut self,
        request: &Request<'_>,
        sources: &mut Sources,
        inference: &mut Inference,
    ) -> Result<Vec<String>, DatasetError> {
        self.refuse_misread(&sources.files)?;
        let Some(first) = self.unseen_tables.keys().next() else { return Ok(Vec::new()) };
        if self.describes_nothing() {
            return Err(DatasetError::SourceDictionary(message!(
                "schema.no_table",
                "it describes no table of the input, such as {first}: either it is that of another \
                 source, or the patient's column is gone; confirm this input with `medveil review`",
                "与输入中的任何表（如 {first}）都不对应：该字典属于其他数据源，或患者列已不存在；\
                 请用 `medveil review` 确认本次输入"
            )));
        }
        if request.plan.rules.iter().any(|rule| rule.action.drops_records()) {
            return Err(may_drop_records(first));
        }
        let is_withheld = |source: &mut Source| {
            self.unseen_tables.contains_key(source.input_name())
                && request.settled.is_empty()
                && !source.as_stored
        };
        let mut names = Vec::new();
        for source in sources.files.extract_if(.., is_withheld) {
            let file = source.input_name();
            inference.forget(&source.name);
            self.tables.remove(file);
            let reason = match self.unseen_tables[file] {
                DictionaryGap::New => NEW_TABLE,
                DictionaryGap::Changed => UNLINKED_TABLE,
            };
            sources.skipped.push(file.to_owned());
            sources.explanations.push((file.to_owned(), reason.into()));
            names.push(source.name);
        }
        Ok(names)
    }

    /// A confirmed table that is taken for a note would leave without its entry, or be emptied.
    fn refuse_misread(&self, sources: &[Source]) -> Result<(), DatasetError> {
        let name = |file: &str| (series(file), file.rsplit('.').next().map(str::to_lowercase));
        let missing: BTreeSet<_> = self.missing.iter().map(|file| name(file)).collect();
        let mut notes =
            sources.iter().filter(|it| it.format == Format::Text).map(Source::input_name);
        notes.find(|file| missing.contains(&name(file))).map_or(Ok(()), |file| {
            Err(DatasetError::SourceDictionary(message!(
                "schema.no_table",
                "{file} is confirmed as a table, but is read as a note; give its --delimiter",
                "{file} 已确认为表，却被当作病历文本读取；请用 --delimiter 指定分隔符"
            )))
        })
    }

    /// Whether the dictionary is confirmed, but for none of the export's tables.
    pub fn describes_nothing(&self) -> bool {
        !self.unseen_tables.is_empty() && !self.tables.values().any(is_closed)
    }

    /// Empties the unseen columns, and names them in one warning with the `withheld` tables.
    pub fn withhold_columns(
        &self,
        request: &Request<'_>,
        sources: &[Source],
        (model, findings): (&mut Schema, &mut CheckFindings),
        mut withheld: Vec<String>,
    ) -> Result<(), DatasetError> {
        let mut tables = model.tables().to_vec();
        let mut first_file = None;
        for source in sources {
            let file = source.input_name();
            let Ok(at) = tables.binary_search_by_key(&&source.name, |table| &table.file) else {
                continue;
            };
            for column in &mut tables[at].columns {
                if self.unseen_tables.contains_key(file)
                    || source.located.as_ref().is_some_and(|it| it.withheld.contains(&column.name))
                    || self.unseen_columns.contains_key(&(file.to_owned(), column.name.clone()))
                {
                    let name = model.tables()[at].qualify(&column.name);
                    if request.plan.drops_rows_by(&source.name, &column.name, column.kind) {
                        return Err(may_drop_records(&name));
                    }
                    (column.remove, column.confirmed_by) = (true, None);
                    withheld.push(name);
                    first_file.get_or_insert(&source.name);
                }
            }
            if let Some(words) = super::delivered_items::advice(source) {
                findings.warn(&source.name, Warning { code: Warning::UNCONFIRMED_WITHHELD, words });
            }
        }
        if let Some(first) = tables.first().filter(|_| !withheld.is_empty()) {
            let Words { en, zh } = list(&withheld, usize::MAX);
            let words = words!(
                "new or changed, and withheld until confirmed with `medveil review`: {en}",
                "以下内容为新增或已变化，用 `medveil review` 确认之前不予发布：{zh}"
            );
            let file = first_file.unwrap_or(&first.file);
            findings.warn(file, Warning { code: Warning::UNCONFIRMED_WITHHELD, words });
            *model = Schema::new(tables).with_assessments(model);
        }
        Ok(())
    }
}

/// Leaves out the tables that the run of a receipt has withheld: its schema lacks them.
pub fn withhold_as_recorded(request: &Request<'_>, schema: &Schema, sources: &mut Sources) {
    if schema.tables().iter().any(is_closed) && !request.is_partial() {
        let is_listed = |source: &Source| schema.table(&source.name).is_some();
        sources.files.retain(|it| it.format.table().is_none() || it.as_stored || is_listed(it));
    }
}

/// Empties the open columns of a draft, and names them in a warning.
pub fn withhold_open(
    plan: &Plan,
    samples: &TableSamples,
    (model, findings): (&mut Schema, &mut CheckFindings),
) {
    let unconfirmed = Unconfirmed::new(plan, model);

    // A run with a complete schema has no samples, and repeats what that schema says.
    if unconfirmed.columns.is_empty() || findings.open_questions().is_none() {
        return;
    }

    let evidence = OpenColumns::new(model, samples, findings);
    let mut places = Vec::new();
    for (index, table) in model.tables().iter().enumerate() {
        let sampled = samples.headers(&table.file).len();
        for (at, column) in table.columns.iter().enumerate().take(sampled) {
            // An answer to a question does not confirm a column, but somebody has decided about it.
            if column.reviewed || !unconfirmed.has_column(&table.file, &column.name) {
                continue;
            }
            let handling = ColumnHandling::new(plan, table, column);

            // Pseudonyms protect a key. Without it, the tables would fall apart, and `lookup`
            // would let every patient pass.
            let is_key = column.key.is_some()
                || table.link() == Some(column)
                || plan.drops_rows_by(&table.file, &column.name, column.kind);
            let is_safe =
                handling.change == Change::Removed || is_key && handling.change.is_token();
            if !is_safe && evidence.standing((table, at), &handling, false).is_open {
                places.push((index, at));
            }
        }
    }
    let Some(&(first, _)) = places.first() else { return };

    let mut tables = model.tables().to_vec();
    let mut names = Vec::new();
    for (index, at) in places {
        let table = &mut tables[index];
        (table.columns[at].open, table.columns[at].remove) = (true, true);
        names.push(table.qualify(&table.columns[at].name));
    }
    let Words { en, zh } = list(&names, 12);
    let words = words!(
        "may identify, and left out of the draft until answered with `medveil review`: {en}",
        "以下各列可能识别个人，用 `medveil review` 答复之前不写入草稿：{zh}"
    );
    findings.warn(&tables[first].file, Warning { code: Warning::UNCONFIRMED_WITHHELD, words });
    *model = Schema::new(tables).with_assessments(model);
}

/// Refuses a draft, if the user or the plan demands a confirmed dictionary.
pub fn require_confirmation(request: &Request<'_>, model: &Schema) -> Result<(), DatasetError> {
    let is_required = request.plan.requires_confirmed()
        || request.study.extract().is_some_and(|given| given.requires_confirmation());
    let unconfirmed = Unconfirmed::new(request.plan, model);
    if !is_required || unconfirmed.is_empty() {
        return Ok(());
    }
    let Words { en, zh } = list(&unconfirmed.names(), 12);
    let reason = words!(
        "the release would be a draft, because nobody has confirmed {en}; confirm the source \
         dictionary with `medveil review`, and pass it with --schema",
        "{zh} 尚未确认，本次发布只能是草稿；请用 `medveil review` 确认源数据字典，再通过 --schema \
         指定"
    );
    Err(DatasetError::refused_early(request, vec![Message::from(reason)]))
}

/// Without the column that marks them, the records of patients who objected would be released.
fn may_drop_records(name: &str) -> DatasetError {
    DatasetError::SourceDictionary(message!(
        "schema.unconfirmed",
        "`{name}` is new or changed, and cannot be withheld because the plan may drop records by \
         it; confirm it with `medveil review`",
        "`{name}` 为新增或已变化，而方案可能据此剔除记录，因此不能略过；请用 `medveil review` 确认"
    ))
}

const NEW_TABLE: Text =
    Text::new("withheld: the source dictionary lacks this table", "未发布：源数据字典中没有此表");
const UNLINKED_TABLE: Text = Text::new(
    "withheld: the column or table that led to its patients is gone",
    "未发布：用于关联患者的列或表已不存在",
);
