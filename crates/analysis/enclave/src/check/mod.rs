//! Checks what a run has written, before any person sees it.
//!
//! The host makes the tables of the [library] itself, and so knows who is behind
//! them. Of any other output it has only the text, and heuristics that catch mistakes. The outputs
//! are small and the data may be large, so each indexes the outputs, and the tables stream past.

mod counts;
mod listings;
mod pseudonyms;
mod quotations;
mod words;

use std::hash::BuildHasher;

use medveil_dummy::PatientFinder;
use medveil_sandbox::{Finished, Output, ROWS_ENDING, Unread};
use medveil_words::{Text, Words, words};
use serde::{Deserialize, Serialize};

pub use self::counts::{has_small_count, is_marked_line, marked_cells};
use self::listings::Listings;
use self::pseudonyms::Pseudonyms;
use self::quotations::Quotations;
pub(crate) use self::words::fingerprint;
use crate::library::{self, Computed, History};
use crate::script::{is_file_name, is_hidden, plain_text};
use crate::{Link, Result, Source, Table, csv};

/// The name under which the log is held.
pub const LOG: &str = "run.log";
const MAX_LINES: usize = 5_000;

/// An output after the checks. A blocked one has lost its content, so it can never be shown.
#[derive(Clone, Serialize, Deserialize)]
pub struct Checked {
    pub name: String,
    pub content: std::result::Result<String, Block>,
    /// Whether a column seems to list the values of single patients, as a survival curve does.
    pub lists_values: bool,
    /// Present if the host has made it. Only such an output counts as checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub computed: Option<Computed>,
    /// Why the host could make no table of a script's rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<Words>,
}

/// Why a file cannot leave, whatever the reviewers say.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Block {
    NotAFile,
    TooLarge,
    NotText,
    Pseudonym,
    CopiedRow,
    /// The host could make no table of these rows.
    Rows,
    Twice,
}

/// Checks the files and the log of a run against the tables that it has read.
pub fn screen(
    run: Finished,
    tables: &[Table],
    source: &dyn Source,
    history: &History,
) -> Result<Vec<Checked>> {
    let (rows, written): (Vec<_>, Vec<_>) =
        run.outputs.into_iter().partition(|it| it.name.ends_with(ROWS_ENDING));
    let made = library::make_tables(rows, tables, source, history)?;
    let written =
        written.into_iter().map(|output| Checked::new(output.name.clone(), text_of(&output)));

    let mut outputs: Vec<Checked> = Vec::new();
    for mut output in made.into_iter().chain(written) {
        // Many file systems would take both for one file.
        let is_twice = outputs.iter().any(|other| other.name.eq_ignore_ascii_case(&output.name));
        let content = std::mem::replace(&mut output.content, Err(Block::Twice));
        if !is_twice {
            output.content = content.and_then(|text| admit(&output.name, text));
        }
        outputs.push(output);
    }
    if !run.log.is_empty() {
        outputs.push(Checked::new(LOG.to_owned(), Ok(readable_log(&run.log))));
    }
    compare(&mut outputs, tables, source)?;

    // A script chooses the names in a table, so one of the host's may be blocked too. But each of
    // its figures has enough patients, whatever value it equals.
    for output in outputs.iter_mut().filter(|output| output.computed.is_some()) {
        output.lists_values = false;
        output.computed.take_if(|_| output.content.is_err());
    }
    Ok(outputs)
}

/// Blocks the outputs that hold records.
pub(crate) fn compare(
    outputs: &mut [Checked],
    tables: &[Table],
    source: &dyn Source,
) -> Result<()> {
    let (mut pseudonyms, mut listings) = (Pseudonyms::new(outputs), Listings::new(outputs, tables));
    let mut finder = PatientFinder::new(tables, |_: &str| true);
    let mut patient = |table: &Table, row: &[String]| finder.find(table, row).map(hash);
    for (number, table) in tables.iter().enumerate() {
        let mut quotations = Quotations::new(table, outputs);
        table.for_each_row(source, |row| {
            let patient = patient(table, row);
            pseudonyms.observe(table, row, patient);
            if let Some(link) = table.link.column() {
                quotations.observe(row, patient.unwrap_or_else(|| hash(&row[link])));
                listings.observe((number, table), row);
            }
            Ok(())
        })?;
        quotations.judge(outputs);
    }
    pseudonyms.judge(outputs);

    if listings.choose_columns(tables) {
        for (number, table) in tables.iter().enumerate().filter(|it| it.1.link != Link::Reference) {
            table.for_each_row(source, |row| {
                if let Some(patient) = patient(table, row) {
                    listings.observe_patient(number, row, patient);
                }
                Ok(())
            })?;
        }
        listings.judge(outputs);
    }
    Ok(())
}

/// The rows of an output that is a table.
pub fn rows(name: &str, text: &str) -> Option<Vec<Vec<String>>> {
    let delimiter = match name.rsplit_once('.')?.1 {
        "csv" => b',',
        "tsv" => b'\t',
        _ => return None,
    };
    let (mut reader, mut rows) = (csv::Reader::new(text.as_bytes(), delimiter), Vec::new());
    while let Some(row) = reader.next_row().ok()? {
        rows.push(row.to_vec());
    }
    Some(rows)
}

pub(crate) fn readable_log(log: &[u8]) -> String {
    String::from_utf8_lossy(log).replace(is_hidden, "")
}

fn text_of(output: &Output) -> std::result::Result<String, Block> {
    let bytes = output.content.as_ref().map_err(|unread| match unread {
        Unread::NotAFile => Block::NotAFile,
        Unread::TooLarge => Block::TooLarge,
    })?;
    plain_text(bytes).map(str::to_owned).ok_or(Block::NotText)
}

fn admit(name: &str, text: String) -> std::result::Result<String, Block> {
    if !is_file_name(name)
        || !matches!(name.rsplit_once('.'), Some((_, "csv" | "tsv" | "txt" | "md")))
    {
        return Err(Block::NotText);
    }
    if text.lines().count().max(text.matches('\r').count()) > MAX_LINES {
        return Err(Block::TooLarge);
    }
    Ok(text)
}

impl Checked {
    /// The headings under which reviewers find the two kinds of output.
    pub const COMPUTED: Text = Text::new(
        "Checked: Medveil has made these from the patients' rows, under the rules of disclosure",
        "已核查：以下结果由 Medveil 根据患者记录、按披露控制规则生成",
    );
    pub const WRITTEN: Text = Text::new(
        "Unchecked: the script has written these, and Medveil does not know whom they count",
        "未核查：以下结果由脚本自行写出，Medveil 无法得知其涉及哪些患者",
    );

    pub(crate) fn new(name: String, content: std::result::Result<String, Block>) -> Self {
        Self { name, content, lists_values: false, computed: None, fault: None }
    }

    /// Why it is blocked, if it is.
    pub fn obstacle(&self) -> Option<Words> {
        let Words { en, zh } = self.content.as_ref().err()?.reason().into();
        Some(match &self.fault {
            Some(fault) => words(format!("{en} ({})", fault.en), format!("{zh}（{}）", fault.zh)),
            None => words(en, zh),
        })
    }

    /// What should make a reviewer look twice, apart from the marked numbers.
    pub fn warnings(&self) -> Vec<Words> {
        let values = Text::new("has values of single patients", "含单个患者的取值");
        let doubts = self.computed.iter().flat_map(|computed| computed.doubts.iter().cloned());
        self.lists_values.then(|| values.into()).into_iter().chain(doubts).collect()
    }

    /// Names the variables that the host has had to take on trust.
    pub fn derivation(&self) -> Option<Words> {
        let derived = &self.computed.as_ref().filter(|it| !it.derived.is_empty())?.derived;
        Some(words(
            format!("The script has derived these variables, so read how: {}", derived.join(", ")),
            format!("以下变量由脚本派生，请查看其算法：{}", derived.join("、")),
        ))
    }

    /// For each line, whether it may count a few patients.
    pub fn marked_lines(&self) -> Vec<bool> {
        let lines = self.text().lines();
        match rows(&self.name, self.text()).filter(|rows| rows.len() == lines.clone().count()) {
            _ if self.computed.is_some() => lines.map(|_| false).collect(),
            Some(rows) => {
                let marked = marked_cells(&rows);
                (0..rows.len())
                    .map(|row| marked.range((row, 0)..(row + 1, 0)).next().is_some())
                    .collect()
            }
            None => lines.map(is_marked_line).collect(),
        }
    }

    fn text(&self) -> &str {
        self.content.as_deref().unwrap_or_default()
    }
}

impl Block {
    pub fn reason(self) -> Text {
        match self {
            Self::NotAFile => {
                Text::new("It is a link or a folder, not a file.", "这是链接或文件夹，不是文件。")
            }
            Self::TooLarge => Text::new(
                "It has over 5,000 lines, or takes the outputs over 1 MB.",
                "超过 5,000 行，或使结果总量超过 1 MB。",
            ),
            Self::NotText => Text::new(
                "Only UTF-8 text with a simple name in .csv, .tsv, .txt or .md can leave.",
                "只能带出文件名不含特殊字符的 UTF-8 文本：.csv、.tsv、.txt 或 .md。",
            ),
            Self::Rows => {
                Text::new("No table can be made of its rows.", "无法根据其数据行生成统计表。")
            }
            Self::Twice => Text::new("Another output has the same name.", "与另一个结果文件重名。"),
            Self::Pseudonym => Text::new("It contains a pseudonym.", "含有假名。"),
            Self::CopiedRow => {
                Text::new("It repeats a row of a single patient.", "含有单个患者的记录。")
            }
        }
    }
}

/// Who has a combination of values in the data.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Holders {
    #[default]
    Nobody,
    One(u64),
    Several,
}

impl Holders {
    fn add(&mut self, patient: u64) {
        let is_alone = [Self::Nobody, Self::One(patient)].contains(self);
        *self = if is_alone { Self::One(patient) } else { Self::Several };
    }

    fn is_one(self) -> bool {
        matches!(self, Self::One(_))
    }
}

pub(crate) fn hash(value: impl std::hash::Hash) -> u64 {
    foldhash::quality::FixedState::default().hash_one(value)
}
