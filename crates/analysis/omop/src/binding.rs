//! The record of how a folder was mapped. A registration binds it, so an auditor can check rows
//! against the mapping that the hospital has committed to.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use medveil_deid_core::input::{parse_toml, read_text};
use medveil_errors::{Coded as _, Message};
use medveil_identifiers::number::Mark;
use serde::{Deserialize, Serialize};

use crate::balance::BalanceShares;
use crate::confirmation::Confirmation;
use crate::coverage::{Coverage, Shares};
use crate::csv::file_error;
use crate::mapping::Rule;
use crate::model::{CODE_SYSTEM, Domain, NUMBER, TEXT, UNIT};
use crate::results::{TestResult, Unit};
use crate::systems::Code;
use crate::terminology::{LOCAL, Terminology};

const VERSION: u32 = 2;
const MAX_BYTES: u64 = 64 << 20;

/// A mapping with all its code maps, and its coverage of one source. It holds no patient's value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Binding {
    version: u32,
    coverage: Coverage,
    /// Version 1 has none.
    balance: Option<BalanceShares>,
    rules: BTreeMap<Domain, Vec<Rule>>,
    terminology: Terminology,
    #[serde(skip_serializing_if = "Option::is_none")]
    confirmation: Option<Confirmation>,
}

impl Binding {
    /// Its file, beside the mapped tables.
    pub const FILE: &str = "common-model.toml";

    pub(crate) fn new(
        rules: BTreeMap<Domain, Vec<Rule>>,
        terminology: Terminology,
        coverage: Coverage,
        balance: BalanceShares,
        confirmation: &Confirmation,
    ) -> Binding {
        let confirmation = confirmation.is_complete().then(|| confirmation.clone());
        Binding {
            version: VERSION,
            coverage,
            balance: Some(balance),
            rules,
            terminology,
            confirmation,
        }
    }

    /// The confirmation of the source, if it holds for the mapped tables.
    pub fn confirmation(&self) -> Option<&Confirmation> {
        self.confirmation.as_ref()
    }

    /// What other members are told.
    pub fn shares(&self) -> Shares {
        self.coverage.shares(self.balance.clone())
    }

    /// The text of the file in a folder; `None` if the folder was not mapped.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn text_in(folder: &Path) -> Result<Option<String>, Message> {
        let path = folder.join(Binding::FILE);
        match read_text(&path, MAX_BYTES) {
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(None)
            }
            text => text.map(Some).map_err(file_error(&path)),
        }
    }

    /// # Errors
    /// The text is no binding.
    pub fn parse(text: &str) -> Result<Binding, Message> {
        parse_toml(text).map_err(|error| error.located(Binding::FILE))
    }

    pub(crate) fn write(&self, folder: &Path) -> Result<(), Message> {
        let (path, text) = (folder.join(Binding::FILE), toml::to_string(self));
        std::fs::write(&path, text.expect("all keys are texts")).map_err(file_error(&path))
    }

    /// The column in which a row of a mapped table contradicts the mapping. `cell` gives the row's
    /// text in a column.
    pub fn contradiction(
        &self,
        table: &str,
        cell: &dyn Fn(&str) -> String,
    ) -> Option<&'static str> {
        let domain = Domain::FACTS.into_iter().find(|domain| domain.table() == table)?;
        let column = domain.code_columns()?.code;
        let (system, text) = (cell(CODE_SYSTEM), cell(column));
        if system == LOCAL {
            let local = text.strip_prefix(LOCAL).map(|rest| rest.trim_start_matches(':'));
            let is_unmapped = |local| self.terminology.mapped(domain, local).is_none();
            return (!local.is_some_and(is_unmapped)).then_some(column);
        }
        let Some(code) = Code::new(&system, &text).filter(|code| code.code == text) else {
            // A row may have a concept and no code.
            return (!system.is_empty() || !text.is_empty()).then_some(column);
        };
        if self.terminology.preferred(domain, code.clone()) != code
            && !self.terminology.targets().any(|target| *target == code)
        {
            return Some(column);
        }
        let (number, unit, origin) = (cell(NUMBER), cell(UNIT), cell(TEXT));
        let conversion = self.terminology.conversion(&code).filter(|_| !number.is_empty())?;
        let (value, from) = origin.split_once(' ').unwrap_or((&number, &unit));
        let gives_row = |from: &Unit| {
            let mut expected = TestResult::default();
            expected.read(value, from, Some(conversion), Mark::Point);
            expected.number == number && expected.unit == unit
        };
        // The hospital's Medveil may have known fewer spellings than the auditor's.
        (![Unit::read(from), Unit::verbatim(from)].iter().any(gives_row)).then_some(NUMBER)
    }
}
