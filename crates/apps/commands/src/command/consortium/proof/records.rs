//! The arguments that name the columns of diagnoses and results.

use std::path::PathBuf;

use clap::Args;
use medveil_custodian::credential_records::{self, Found, ReadError};
use medveil_omop::Mapping;
use medveil_run::temporary::PrivateFolder;
use medveil_scratch::Storage;
use medveil_steward::command::plan_file::load_schema;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_table::Job;

/// The columns of tables. Those that are not named are recognised.
#[derive(Args, Clone, Debug, Default)]
pub struct Columns {
    /// The source dictionary, which says what the columns hold
    #[arg(long, value_name = "FILE", conflicts_with = "mapping")]
    pub schema: Option<PathBuf>,
    /// The column with the hospital's patient ids [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// A column with ICD-10 codes; may be repeated [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub code: Vec<String>,
    /// A column that names each row's test; repeat it for name and code [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub test: Vec<String>,
    /// The column with each row's result [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub value: Option<String>,
    /// The column with each row's unit [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub unit: Option<String>,
    /// A column with the results of the test that its header names, and their unit
    #[arg(long, value_name = "COLUMN=UNIT", value_parser = parse_measure)]
    pub measure: Vec<(String, String)>,
    /// The column with each row's date [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub date: Option<String>,
}

impl Columns {
    /// Reads the records of the patients whose numbers are `wanted`.
    pub fn read(
        &self,
        inputs: &[PathBuf],
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
        console: &Console,
    ) -> Result<Found, Failure> {
        let mut named = credential_records::Columns::default();
        Columns {
            schema: _,
            subject: named.subject,
            code: named.code,
            test: named.test,
            value: named.value,
            unit: named.unit,
            measure: named.measure,
            date: named.date,
        } = self.clone();
        let dictionary = load_schema(self.schema.as_deref())?;
        let found = Found::read_described(inputs, &dictionary, &named, wanted, job);
        found.inspect(|found| console.report(&found.report)).map_err(|error| match error {
            ReadError::Dataset(error) => error.into(),
            ReadError::MissingColumn(ref name) => {
                Failure::unusable(console.say(error.to_string(), format!("各表均无 `{name}` 列")))
            }
            ReadError::NoRecords => Failure::unusable(console.text(
                "no table has patients with diagnoses or results; name the columns with --subject, \
                 and --code, --measure or --test and --value",
                "没有同时含患者与诊断或结果的表；请用 --subject 以及 --code、\
                 --measure 或 --test 和 --value 指定列",
            )),
        })
    }
}

/// Maps the inputs into a temporary folder.
pub(super) fn map(
    inputs: &[PathBuf],
    mapping: &str,
    job: &Job<'_>,
    console: &Console,
) -> Result<PrivateFolder, Failure> {
    let mapping = Mapping::load(mapping).map_err(Failure::invalid)?;
    let folder = PrivateFolder::new().map_err(Failure::invalid)?;
    let mapped = medveil_omop::map(inputs, &mapping, folder.path(), &Storage::Temporary, job);
    let mapped = mapped.map_err(Failure::invalid)?;
    for line in mapped.shares.lines() {
        console.note(line.in_language(console.language()));
    }
    Ok(folder)
}

fn parse_measure(text: &str) -> Result<(String, String), String> {
    let (column, unit) = text.rsplit_once('=').ok_or("expected a column and its unit: hba1c=%")?;
    Ok((column.to_owned(), unit.trim().to_owned()))
}
