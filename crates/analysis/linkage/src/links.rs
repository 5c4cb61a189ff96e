//! The link file that a hospital gives to the party that joins the releases.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::headers;
use medveil_run as dataset;
use medveil_table::Job;

use crate::LinkageError;
use crate::register::{column, value};

/// The columns of the file.
const COLUMNS: [&str; 5] = ["study", "hospital", "pseudonym", "id_token", "name_token"];

/// 128 bits of the members' output for an input. Equal tokens mean equal inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub [u8; 16]);

/// A patient's pseudonym in one hospital's release, with the tokens by which others are found.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    pub pseudonym: String,
    /// The token of the identity number.
    pub by_id: Option<Token>,
    /// The token of name and birth date.
    pub by_name: Option<Token>,
}

/// The links of a hospital as CSV.
pub fn write_links(study: &str, hospital: &str, links: &[Link]) -> String {
    // With a letter before it, no spreadsheet takes a token for a number.
    let token = |token: Option<Token>| {
        token.map(|it| format!("t{}", hex::encode(it.0))).unwrap_or_default()
    };
    let rows = links.iter().map(|link| {
        row(&[study, hospital, &link.pseudonym, &token(link.by_id), &token(link.by_name)])
    });
    [row(&COLUMNS)].into_iter().chain(rows).collect()
}

/// Reads the links of one study, by hospital. A hospital may have several files.
///
/// # Errors
/// [`LinkageError`]: a file cannot be read, has no links, or has those of another study.
pub fn read_links(
    inputs: &[PathBuf],
    job: &Job<'_>,
) -> Result<BTreeMap<String, Vec<Link>>, LinkageError> {
    let wanted = |_: &str, findings: &[ColumnFinding]| -> Vec<String> {
        COLUMNS
            .iter()
            .filter_map(|name| Some(headers::find(findings, name)?.name.clone()))
            .collect()
    };
    let tables = dataset::columns(inputs, &wanted, job)?;
    let (mut all, mut first) = (BTreeMap::<String, Vec<Link>>::new(), None);
    for table in &tables {
        let columns = COLUMNS.iter().map(|it| column(table, it)).collect::<Result<Vec<_>, _>>()?;
        for at in 0..columns[0].rows() {
            let [study, hospital, pseudonym, by_id, by_name] =
                std::array::from_fn(|place| value(Some(columns[place]), at).trim());
            if *first.get_or_insert(study) != study {
                return Err(LinkageError::OtherStudy(table.name.clone()));
            }
            // Both are written into a table again, where they must not become formulas.
            let is_name = |text: &str| text.starts_with(char::is_alphanumeric);
            let tokens = token(by_id).zip(token(by_name));
            let Some((by_id, by_name)) = tokens.filter(|_| is_name(hospital) && is_name(pseudonym))
            else {
                return Err(LinkageError::Link { file: table.name.clone(), record: at + 1 });
            };
            let link = Link { pseudonym: pseudonym.to_owned(), by_id, by_name };
            all.entry(hospital.to_owned()).or_default().push(link);
        }
    }
    if all.is_empty() { Err(LinkageError::NoLinks) } else { Ok(all) }
}

/// A token, or its absence. `None` if the text is neither.
fn token(text: &str) -> Option<Option<Token>> {
    if text.is_empty() {
        return Some(None);
    }
    let mut bytes = [0; 16];
    hex::decode_to_slice(text.strip_prefix('t')?, &mut bytes).ok()?;
    Some(Some(Token(bytes)))
}

/// A record of CSV.
pub(crate) fn row(fields: &[&str]) -> String {
    let field = |text: &&str| match text.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", text.replace('"', "\"\"")),
        false => (*text).to_owned(),
    };
    fields.iter().map(field).collect::<Vec<_>>().join(",") + "\n"
}
