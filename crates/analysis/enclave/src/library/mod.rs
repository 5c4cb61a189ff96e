//! The host's half of the library in the kit: it makes the tables that a script asks for.
//!
//! The script is not trusted, so the library computes nothing. It writes the rows of each table to
//! `NAME.rows`, with their patients. The host checks those against the data, and answers a
//! [query](medveil_jobs) on them, under the same rules and history as any other.
//!
//! | module | job |
//! |---|---|
//! | `record` | reads the rows that a script has written |
//! | `origin` | finds their patients and values in the study's tables |
//! | `analysis` | makes a table from them |
//! | `flow` | joins the steps of a flow chart until each excludes enough patients |

mod analysis;
mod flow;
mod origin;
mod record;

use std::path::PathBuf;

use foldhash::HashMap;
use medveil_deid_core::study::Prf;
use medveil_errors::{Coded as _, Message};
use medveil_jobs::{JobError, Told};
use medveil_sandbox::{Output, ROWS_ENDING, Unread};
use medveil_words::Words;
use serde::{Deserialize, Serialize};

use self::record::Record;
use crate::check::{Block, Checked};
use crate::{Result, Source, Table};

/// What the host knows of a table that it has made.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Computed {
    /// The variables whose values the data do not have under that name, for those patients.
    pub derived: Vec<String>,
    /// Why a model may describe a few patients all the same.
    pub doubts: Vec<Words>,
    /// The name of its groups of patients in the history.
    pub(crate) entry: Option<String>,
}

/// The groups of patients behind earlier tables.
pub struct History {
    /// Where those of this run go.
    pub folder: PathBuf,
    /// Those of the tables that have left.
    pub released: PathBuf,
    pub key: Prf,
    /// The record number behind each pseudonym, if pseudonyms change from load to load.
    pub numbers: HashMap<String, String>,
}

/// Makes the table for each of these files of rows. Each is compared with those before it.
pub(crate) fn make_tables(
    files: Vec<Output>,
    tables: &[Table],
    source: &dyn Source,
    history: &History,
) -> Result<Vec<Checked>> {
    let (mut outputs, mut records) = (Vec::new(), Vec::new());
    for Output { name, content } in files {
        let name = format!("{}.csv", name.strip_suffix(ROWS_ENDING).unwrap_or(&name));
        match content.map(|bytes| Record::parse(&bytes)) {
            Ok(Ok(record)) => records.push((name, record)),
            Ok(Err(fault)) => outputs.push(invalid(name, fault)),
            Err(Unread::NotAFile) => outputs.push(Checked::new(name, Err(Block::NotAFile))),
            Err(Unread::TooLarge) => outputs.push(invalid(name, record::too_large())),
        }
    }

    let origins = origin::find(&Vec::from_iter(records.iter().map(|it| &it.1)), tables, source)?;
    for ((name, record), origin) in records.into_iter().zip(origins) {
        let derived = match origin {
            Ok(derived) => derived,
            Err(fault) => {
                outputs.push(invalid(name, fault));
                continue;
            }
        };
        let others = std::slice::from_ref(&history.released);
        let told = Told::read_with(&history.folder, others, &history.key);
        let made = analysis::make(record, history, told.map_err(|error| error.to_message())?);
        outputs.push(match made {
            Ok((text, computed)) => Checked {
                computed: Some(Computed { derived, ..computed }),
                ..Checked::new(name, Ok(text))
            },
            Err(error @ JobError::Told(_)) => return Err(error.to_message().into()),
            Err(error) => invalid(name, error.to_message()),
        });
    }
    Ok(outputs)
}

fn invalid(name: String, fault: Message) -> Checked {
    Checked { fault: Some(fault.into()), ..Checked::new(name, Err(Block::Rows)) }
}
