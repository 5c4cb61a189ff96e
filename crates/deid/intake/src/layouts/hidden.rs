//! Keeps what a workbook or a document hides out of a release, until a person answers for it.
//!
//! Hidden cells are still read where that protects patients: a name in a hidden column or row is
//! removed from the notes that leave.

use medveil_deid_core::cell::same_header;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Class;
use medveil_errors::{Message, message};
use medveil_report::Warning;
use medveil_schema::{Inclusion, Schema, Table, table_name};
use medveil_words::{Words, words};

use crate::error::DatasetError;
use crate::formats::documents::has_hidden_text;
use crate::hidden_parts::text_note;
use crate::name_list::list;
use crate::request::Request;
use crate::source::Source;

impl Source {
    /// The statement that would answer for what this table hides, if nobody has answered yet.
    pub fn advice_on_hidden(&self) -> Option<Words> {
        let table = table_name(self.input_name()).escape_debug().to_string();
        let statement = if self.has_unanswered_rows() {
            format!("{table}.hidden-rows")
        } else if self.has_unanswered_columns() {
            format!("{table}.hidden-columns")
        } else if self.hidden.text && self.layout.hidden_text.is_none() {
            return Some(self.advice_on_text());
        } else {
            format!("{}.sheet", self.hidden.sheets.first()?.escape_debug())
        };
        Some(advice(&statement))
    }

    /// Whether a person has said that its covered and invisible text belongs to the data.
    pub fn reads_hidden_text(&self) -> bool {
        is_read(self.layout.hidden_text)
    }

    /// The warning and the advice for a source that `has_hidden` text, until a person answers.
    pub fn unanswered_text(&self, has_hidden: bool) -> Option<(Warning, Words)> {
        let is_unanswered = has_hidden && self.layout.hidden_text.is_none();
        is_unanswered
            .then(|| (Warning { code: "hidden", words: text_note() }, self.advice_on_text()))
    }

    /// The statement that would answer for the hidden text of this document.
    fn advice_on_text(&self) -> Words {
        advice(&format!("{}.hidden-text", self.input_name().escape_debug()))
    }

    /// Whether something stays behind only because it is hidden, and nobody has answered for it.
    pub fn has_unanswered_parts(&self) -> bool {
        self.advice_on_hidden().is_some()
    }

    fn has_unanswered_rows(&self) -> bool {
        self.hidden.rows > 0 && self.layout.hidden_rows.is_none()
    }

    fn has_unanswered_columns(&self) -> bool {
        !self.hidden.columns.is_empty() && self.layout.hidden_columns.is_none()
    }

    /// The table with its hidden rows, if it has any.
    pub fn with_hidden_rows(&self) -> Option<Source> {
        let text = Some(self.all_rows.clone()?);
        Some(Source { text, stored: None, cached: None, ..self.clone() })
    }

    /// The headers of the hidden columns that stay behind.
    pub fn hidden_headers(&self, job: &Job<'_>) -> Result<Vec<String>, DatasetError> {
        if self.hidden.positions.is_empty() {
            return Ok(Vec::new());
        }
        let headers = self.headers(job)?;
        Ok(self.hidden.positions.iter().filter_map(|at| headers.get(*at).cloned()).collect())
    }

    /// Lets the hidden columns with these headers leave, because a person has named them.
    pub fn keep_hidden(&mut self, named: &[String], job: &Job<'_>) -> Result<(), DatasetError> {
        for (at, header) in self.hidden_headers(job)?.iter().enumerate().rev() {
            if named.iter().any(|name| same_header(name, header)) {
                self.hidden.positions.remove(at);
                self.hidden.columns.remove(at);
            }
        }
        Ok(())
    }

    /// The variables of the table's model that stay behind. An identifying key still becomes a
    /// pseudonym, since patients and joins depend on it.
    pub fn hidden_variables(&self, model: &Table) -> Vec<usize> {
        let hidden = self.hidden.positions.iter().filter_map(|at| model.columns.get(*at));
        let hidden = Vec::from_iter(hidden.map(|column| &column.name));
        if hidden.is_empty() {
            return Vec::new();
        }
        let link = model.link().map(|link| &link.name);
        let is_hidden = |at: &usize| {
            let column = &model.columns[*at];
            let hosts = column.place.iter().flat_map(|place| place.hosts());
            let identifies =
                column.kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
            let is_key = link == Some(&column.name) || column.key.is_some() && identifies;
            !is_key && hosts.chain([&column.name]).any(|name| hidden.contains(&name))
        };
        (0..model.columns.len()).filter(is_hidden).collect()
    }
}

/// The schema of a release, in which the hidden columns are emptied.
///
/// # Errors
/// The plan drops records, and nobody has answered for hidden cells. They may mark patients whose
/// other records must not leave.
pub fn withhold(
    request: &Request<'_>,
    sources: &[Source],
    model: Schema,
) -> Result<Schema, DatasetError> {
    if sources.iter().all(|source| source.hidden.is_empty()) {
        return Ok(model);
    }
    let drops_records = request.plan.rules.iter().any(|rule| rule.action.drops_records());
    let unanswered = sources.iter().find(|source| source.has_unanswered_rows());
    if let Some(source) = unanswered.filter(|_| drops_records && sources.len() > 1) {
        let cause = words!(
            "its hidden rows may mark patients whom the plan drops from other files",
            "其隐藏的行可能标记了方案要从其他文件中剔除的患者"
        );
        return Err(DatasetError::SourceDictionary(stop(source, cause)));
    }

    let mut tables = model.tables().to_vec();
    for source in sources {
        let Some(table) = tables.iter_mut().find(|table| table.file == source.name) else {
            continue;
        };
        for at in source.hidden_variables(table) {
            let column = &mut table.columns[at];
            column.remove = true;
            column.confirmed_by = None;
        }
    }
    Ok(Schema::new(tables).with_assessments(&model))
}

/// The reason to stop a delivery that would tell its recipient to delete absent patients, if a
/// filter may be all that they are absent for.
pub fn absence_in_doubt(sources: &[Source]) -> Option<Message> {
    let source = sources.iter().find(|source| source.has_unanswered_rows())?;
    let cause = words!(
        "the export lacks earlier patients, who may only be in its hidden rows ({}); if these are \
         skipped and the export is complete, the recipient must delete them",
        "本次导出缺少此前的部分患者，他们可能只是位于隐藏的行（{} 行）中；\
         若略过这些行且导出为全量，接收方须删除其数据",
        source.hidden.rows
    );
    Some(stop(source, cause))
}

/// The documents whose hidden text nobody has answered for, with the way to answer.
pub fn unanswered_documents(sources: &[Source]) -> Option<Words> {
    let open = sources.iter().filter(|source| source.layout.hidden_text.is_none());
    let open = Vec::from_iter(open.filter(|source| has_hidden_text(source)));
    let advice = open.first()?.advice_on_text();
    let names = Vec::from_iter(open.iter().map(|source| source.input_name().to_owned()));
    let note = text_note();
    let names = list(&names, 12);
    Some(Words {
        en: format!("{}: {}; {}", names.en, note.en, advice.en),
        zh: format!("{}：{}；{}", names.zh, note.zh, advice.zh),
    })
}

fn advice(statement: &str) -> Words {
    words!(
        "answer for what is hidden with `medveil review INPUT --schema DICTIONARY --layout \
         {statement}=read`, or `=skip`",
        "请用 `medveil review 输入 --schema 源数据字典 --layout {statement}=read`（或 \
         `=skip`）决定是否纳入隐藏的内容"
    )
}

fn stop(source: &Source, cause: Words) -> Message {
    let cause = Message::from(cause);
    let file = source.input_name().escape_debug().to_string();
    let advice = Message::from(source.advice_on_hidden().unwrap_or_default());
    message!("workbook.hidden", "{file}: {cause}; {advice}", "{file}：{cause}；{advice}")
}

/// Whether a part with this answer belongs to the data.
pub(crate) fn is_read(answer: Option<Inclusion>) -> bool {
    answer == Some(Inclusion::Read)
}
