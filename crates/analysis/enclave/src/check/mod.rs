//! Checks what a run has written, before any person sees it.
//!
//! The outputs are small and the data may be large. So each check indexes the outputs, and the
//! tables stream past all of them once. The checks are heuristics that catch mistakes.

mod listings;
mod pseudonyms;
mod quotations;
mod words;

use std::hash::BuildHasher;

use medveil_dummy::MIN_PATIENTS;
use medveil_sandbox::{Finished, Output, Unread};
use medveil_words::Text;
use serde::{Deserialize, Serialize};

use self::listings::Listings;
use self::pseudonyms::Pseudonyms;
use self::quotations::Quotations;
use crate::script::{is_file_name, is_hidden, plain_text};
use crate::{Result, Source, Table, csv};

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
}

/// Checks the files and the log of a run against the tables that it has read.
pub fn screen(run: Finished, tables: &[Table], source: &dyn Source) -> Result<Vec<Checked>> {
    let mut outputs: Vec<Checked> = Vec::new();
    for output in run.outputs {
        // Many file systems would take both for one file.
        let is_twice = outputs.iter().any(|other| other.name.eq_ignore_ascii_case(&output.name));
        let content = if is_twice { Err(Block::NotText) } else { admit(&output) };
        outputs.push(Checked { name: output.name, content, lists_values: false });
    }
    if !run.log.is_empty() {
        let content = Ok(readable_log(&run.log));
        outputs.push(Checked { name: LOG.to_owned(), content, lists_values: false });
    }
    compare(&mut outputs, tables, source)?;
    Ok(outputs)
}

/// Blocks the outputs that hold records.
pub(crate) fn compare(
    outputs: &mut [Checked],
    tables: &[Table],
    source: &dyn Source,
) -> Result<()> {
    let mut pseudonyms = Pseudonyms::new(outputs);
    for table in tables {
        let mut quotations = Quotations::new(table, outputs);
        let mut listings = Listings::new(table, outputs);
        table.for_each_row(source, |row| {
            pseudonyms.observe(table, row);
            if let Some(link) = table.link.column() {
                let patient = hash(&row[link]);
                quotations.observe(row, patient);
                listings.observe(row, patient);
            }
            Ok(())
        })?;
        pseudonyms.judge(outputs);
        quotations.judge(outputs);
        listings.judge(outputs);
    }
    Ok(())
}

/// Whether a cell or a word has a whole number that could count too few patients.
pub fn has_small_count(text: &str) -> bool {
    // Chinese has no space before a unit: `3例`.
    text.split(|letter: char| !letter.is_ascii())
        .flat_map(words::split)
        .filter_map(|word| word.parse::<f64>().ok())
        .any(|number| number.fract() == 0.0 && (1.0..f64::from(MIN_PATIENTS)).contains(&number))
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

fn admit(output: &Output) -> std::result::Result<String, Block> {
    let bytes = output.content.as_ref().map_err(|unread| match unread {
        Unread::NotAFile => Block::NotAFile,
        Unread::TooLarge => Block::TooLarge,
    })?;
    let is_allowed = is_file_name(&output.name)
        && matches!(output.name.rsplit_once('.'), Some((_, "csv" | "tsv" | "txt" | "md")));
    let text = plain_text(bytes).filter(|_| is_allowed).ok_or(Block::NotText)?;
    if text.lines().count().max(text.matches('\r').count()) > MAX_LINES {
        return Err(Block::TooLarge);
    }
    Ok(text.to_owned())
}

impl Checked {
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

fn hash(value: impl std::hash::Hash) -> u64 {
    foldhash::quality::FixedState::default().hash_one(value)
}
