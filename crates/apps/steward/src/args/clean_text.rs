//! Arguments of `medveil clean-text`.

use std::path::PathBuf;

use clap::Args;
use medveil_table::Encoding;

use super::parse::parse_encoding;

/// `medveil clean-text`.
#[derive(Args, Debug)]
pub struct CleanTextArgs {
    /// Files or folders: plain text, DOCX, RTF, HTML, PDF, CDA, JSON lines
    #[arg(required = true, value_name = "INPUT")]
    pub inputs: Vec<PathBuf>,
    /// The folder for the cleaned texts
    #[arg(long)]
    pub out: PathBuf,
    /// A file of names, numbers and addresses to look for, one a line: patients, staff. It may
    /// also have `keep: WORDS`, `pattern: REGEX` and `misspellings: yes`
    #[arg(long, value_name = "FILE")]
    pub known: Option<PathBuf>,
    /// A key file, so that a renamed file gets the same name in every run [default: a random key]
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The source dictionary with accepted losses, and answers for hidden text
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// How aggressively to remove uncertain words, from 0 to 100
    #[arg(
        long, value_name = "N", default_value_t = medveil_notes::Cleaner::CAUTION,
        value_parser = clap::value_parser!(u8).range(0..=100)
    )]
    pub caution: u8,
    /// Find more Chinese names with bert-base-chinese, which must be installed. Slow
    #[arg(long)]
    pub language_model: bool,
    /// Find more English names with an installed BERT token classifier, such as
    /// dslim/bert-base-NER. Slow
    #[arg(long, value_name = "NAME|FOLDER")]
    pub english_model: Option<String>,
    /// Encoding of text files, such as gb18030, windows-1252, big5 [default: detected]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<Encoding>,
    /// Write the location, kind, layer and reason of each decision to this file, as JSON Lines
    #[arg(long, value_name = "FILE")]
    pub explain: Option<PathBuf>,
    /// With --explain: add the words themselves. The file then identifies patients
    #[arg(long, requires = "explain")]
    pub quote: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}
