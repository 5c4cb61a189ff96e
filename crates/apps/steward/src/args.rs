//! Arguments of the commands, except those of the consortium.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use medveil_deid_core::assess::Recipient;
use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::delivery::Exports;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::model::Model;
use medveil_deid_core::utility::Task;
use medveil_errors::{Message, phrase};
use medveil_table::{Encoding, Hints, Job};

/// The plan of `review` and `deid`, unless another is named.
const DEFAULT_PLAN: &str = "research-cohort";

/// The default of `--memory`.
pub(crate) const AUTO_MEMORY: &str = "auto";
/// The bytes of data in flight under that setting.
pub(crate) const DEFAULT_MEMORY: usize = Job::DEFAULT_MEMORY;

/// Settings of a run that do not change the output.
#[derive(Args, Debug, Clone)]
pub struct RunArgs {
    /// Worker threads [default: all cores]
    #[arg(long, value_name = "N")]
    pub threads: Option<NonZeroUsize>,
    /// Memory for data in flight, such as 200MB. `auto` is 128MB, plus up to a quarter of the
    /// machine's memory for data that would otherwise wait on the disk
    #[arg(long, value_name = "SIZE", default_value = AUTO_MEMORY, value_parser = parse_memory)]
    pub memory: usize,
    /// The maximum size of a record
    #[arg(long, value_name = "SIZE", default_value = "4MB", value_parser = parse_size)]
    pub max_record: usize,
    /// Encoding of CSV files, such as gb18030, windows-1252, big5, shift_jis, utf-16 [default:
    /// detected]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<Encoding>,
    /// Delimiter of CSV files, such as ';' or '\t' [default: detected]
    #[arg(long, value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
    /// CSV files have no header row; columns are called column1, column2, ...
    #[arg(long)]
    pub no_header: bool,
    /// CSV files have a header row, even if its names look like data
    #[arg(long, conflicts_with = "no_header")]
    pub header: bool,
    /// Rows above the header of CSV files, such as titles [default: detected]
    #[arg(long, value_name = "N")]
    pub skip_rows: Option<u32>,
    /// The order of day and month in dates such as 03/04/2024 [default: as in the other dates of
    /// the column]
    #[arg(long, value_enum)]
    pub date_order: Option<DateOrderArg>,
}

impl RunArgs {
    /// Facts about CSV files that the user states.
    pub fn hints(&self) -> Hints {
        Hints {
            encoding: self.encoding,
            delimiter: self.delimiter,
            header: (self.header || self.no_header).then_some(self.header),
            header_rows: self.header.then_some(1),
            keeps_totals: false,
            skip_rows: self.skip_rows,
            dates: match self.date_order {
                None => Order::Undeclared,
                Some(DateOrderArg::DayFirst) => Order::DayFirst,
                Some(DateOrderArg::MonthFirst) => Order::MonthFirst,
                Some(DateOrderArg::YearFirst) => Order::YearFirst,
            },
            clean: false,
        }
    }
}

/// The size also limits single images and bundles, so it must not depend on the machine.
fn parse_memory(text: &str) -> Result<usize, Message> {
    if text == AUTO_MEMORY { Ok(DEFAULT_MEMORY) } else { parse_size(text) }
}

/// What is read from the inputs: the formats of files, and the tables of a database.
#[derive(Args, Debug, Clone, Default)]
pub struct DatabaseArgs {
    /// The format of all files, or of those that match, as in '*.txt=text': csv, parquet,
    /// fhir-json, fhir-ndjson, hl7, dicom, text, auto (by content) or skip [default: detected]
    #[arg(long = "format", value_name = "[PATTERN=]FORMAT")]
    pub input_formats: Vec<medveil_run::FormatRule>,
    /// The time zone of Parquet timestamps that are stored in UTC, as Spark and DuckDB write them,
    /// such as Asia/Shanghai
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<medveil_table::TimeZone>,
    /// For a database INPUT (odbc:DSN=..): an SQL file, or a folder of them. Each file gives one
    /// table
    #[arg(long, value_name = "FILE.sql")]
    pub query: Vec<PathBuf>,
    /// Read this whole table from the database
    #[arg(long, value_name = "NAME")]
    pub table: Vec<String>,
    /// Save the identifiable tables or images from a database or PACS in this folder, so that the
    /// run can be repeated
    #[arg(long, value_name = "DIR")]
    pub save_extract: Option<PathBuf>,
}

/// Orders of day and month on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum DateOrderArg {
    /// 3 April
    DayFirst,
    /// 4 March
    MonthFirst,
    /// With two-digit years: 03/04/05 is 5 April 2003
    YearFirst,
}

/// `medveil scan`.
#[derive(Args, Debug)]
pub struct ScanArgs {
    /// Files or folders; `-` or --stdin for standard input; odbc:DSN=.. for a database;
    /// dicomweb:URL or dimse:AE_TITLE@HOST:PORT for a PACS
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// Write a draft plan
    #[arg(long, value_name = "FILE")]
    pub write_plan: Option<PathBuf>,
    /// Write the inferred schema, to correct it and pass it to `deid --schema`
    #[arg(long, value_name = "FILE")]
    pub write_schema: Option<PathBuf>,
    /// A schema file; what it leaves out is inferred
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// Write a generalisation hierarchy for each quasi-identifier, in ARX format; the files contain
    /// data values
    #[arg(long, value_name = "DIR")]
    pub write_hierarchies: Option<PathBuf>,
    /// The columns to write hierarchies for [default: the detected quasi-identifiers]
    #[arg(long, value_delimiter = ',', value_name = "A,B,..", requires = "write_hierarchies")]
    pub quasi_identifiers: Vec<String>,
    /// Check every value instead of a sample
    #[arg(long)]
    pub full: bool,
    /// List every column of every file, with its confidence and the evidence for its kind
    #[arg(long)]
    pub evidence: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// `medveil deid`.
#[derive(Args, Debug)]
pub struct DeidArgs<LinkArgs: Args> {
    /// Files or folders; `-` or --stdin for standard input; odbc:DSN=.. for a database;
    /// dicomweb:URL or dimse:AE_TITLE@HOST:PORT for a PACS
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// A plan file, or the name of a built-in plan
    #[arg(long, default_value = DEFAULT_PLAN)]
    pub plan: String,
    /// The output folder [default: `release`, or `draft` for a draft]
    #[arg(long, short, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Also write the released tables, but no draft, to a database: odbc:DSN=..
    #[arg(long, value_name = "DATABASE")]
    pub into: Option<String>,
    /// Also write the released data, but no draft, to standard output (one file only)
    #[arg(long, conflicts_with = "json")]
    pub stdout: bool,
    /// Write images as PATIENT/STUDY/SERIES/INSTANCE.dcm, by their released Patient ID
    #[arg(long)]
    pub by_patient: bool,
    /// The key file [default: a one-time key]
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The study name: pseudonyms and date shifts are consistent only within a study [default: the
    /// plan's name]
    #[arg(long, value_name = "ID")]
    pub study: Option<String>,
    /// The patient id column, as COLUMN or TABLE.COLUMN [default: from the plan, or detected]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// The source dictionary from `medveil review`; without one, the output is a draft
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// Refuse the release while a question about a column is open (see `medveil review`)
    #[arg(long)]
    pub require_reviewed: bool,
    /// Refuse a draft: every table, and every column that leaves, must be confirmed
    #[arg(long)]
    pub require_confirmed: bool,
    /// Needed columns or kinds, generalised last; `note-files` keeps note files
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',')]
    pub need: Vec<String>,
    /// The study's list of variables, each with its precision; only those leave
    #[arg(long, value_name = "FILE")]
    pub needs: Option<PathBuf>,
    /// 64 hexadecimal digits that vary the noise [default: from key and study]
    #[arg(long, value_name = "HEX", value_parser = parse_seed)]
    pub seed: Option<Seed>,
    /// Folders of earlier releases to the same recipient, made with the same key: checked together
    /// with this one, which follows their choices
    #[arg(long, value_name = "RELEASE", requires = "key", num_args = 1..)]
    pub earlier: Vec<PathBuf>,
    /// For the desk's previews: write the run's choices to this file, not to the study's record
    #[arg(long, value_name = "FILE", requires = "key", hide = true)]
    pub trial: Option<PathBuf>,
    /// A list of names, numbers and addresses to remove from free text, such as a staff list
    #[arg(long, value_name = "FILE")]
    pub known: Option<PathBuf>,
    /// A CSV table of patients: subject numbers for the action `lookup`, or an earlier crosswalk
    #[arg(long, value_name = "FILE")]
    pub patients: Option<PathBuf>,
    /// Write the patients' identifiers and pseudonyms into this CSV file, for the honest broker
    #[arg(long, value_name = "FILE")]
    pub crosswalk: Option<PathBuf>,
    /// Write the location, kind, layer and reason of each decision on free text to this file
    #[arg(long, value_name = "FILE")]
    pub explain: Option<PathBuf>,
    /// With --explain: add the words themselves. The file then identifies patients
    #[arg(long, requires = "explain")]
    pub quote: bool,
    /// Facts about the recipient for the GB/T 42460 level, such as
    /// controls=high,motive=low,prevalence=0.001 [default: the worst case]
    #[arg(long, value_name = "FACTS")]
    pub recipient: Option<Recipient>,
    /// Who gets the release, for the report [default: from the study's record]
    #[arg(long, value_name = "NAME")]
    pub recipient_name: Option<String>,
    /// What the release is for, for the report [default: from the study's record]
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<String>,
    /// What the study's exports hold. Only `complete` lists missing patients for deletion
    /// [default: from the study's record]
    #[arg(long, value_name = "KIND", value_parser = Exports::ALL.map(Exports::name))]
    pub exports: Option<String>,
    /// Patients to leave out and list for deletion: one per line, by any number or pseudonym
    #[arg(long, value_name = "FILE", requires = "key")]
    pub withdrawn: Option<PathBuf>,
    /// Measure what an analysis loses, for the steward's report: target=COLUMN, associations,
    /// regression=OUTCOME~A+B or survival=TIME:EVENT=VALUE:GROUP; several may be given
    #[arg(long, value_name = "TASK")]
    pub workload: Vec<Task>,
    /// Decisions about images, saved from the contact sheet OUT.images.steward.html
    #[arg(long, value_name = "FILE", requires = "key")]
    pub image_decisions: Option<PathBuf>,
    /// The file for the report if the release is refused for its risk
    #[arg(long, value_name = "FILE")]
    pub refused_report: Option<PathBuf>,
    /// The file for the steward's confidential report, with exact figures about the raw data
    /// [default: OUT.steward.html]
    #[arg(long, value_name = "FILE")]
    pub steward_report: Option<PathBuf>,
    /// Also print each variable's loss, every measured risk and the GB/T 42460 level
    #[arg(long, short)]
    pub verbose: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
    /// The connection to the consortium, for record linkage.
    #[command(flatten)]
    pub linkage: LinkArgs,
}

/// `medveil review`.
#[derive(Args, Debug)]
pub struct ReviewArgs {
    /// Files or folders; `-` or --stdin for standard input; odbc:DSN=.. for a database
    #[arg(required = true)]
    pub inputs: Vec<PathBuf>,
    /// The plan of the release: a file, or the name of a built-in plan
    #[arg(long, default_value = DEFAULT_PLAN)]
    pub plan: String,
    /// The source dictionary that keeps the answers; it is created or rewritten
    #[arg(long, value_name = "FILE")]
    pub schema: Option<PathBuf>,
    /// The study's list of variables, each with its precision; only those must be confirmed
    #[arg(long, value_name = "FILE")]
    pub needs: Option<PathBuf>,
    /// The name of the person who confirms, for the source dictionary
    #[arg(long, value_name = "NAME", requires = "schema")]
    pub by: Option<String>,
    /// Overrule how a table is read or named, such as visits.header=yes. Settings: name, header,
    /// skip-rows, range, delimiter, encoding, totals, sheet, hidden-rows, hidden-columns,
    /// hidden-text
    #[arg(long, value_name = "TABLE.SETTING=VALUE", requires = "schema")]
    pub layout: Vec<String>,
    /// Say where a variable is, or how it is written, such as visits.seen=date(year, month, day)
    #[arg(long = "where", value_name = "TABLE.NAME=PLACE", requires = "by")]
    pub places: Vec<String>,
    /// Confirm a table with its patient: a column, through:COLUMN, each-row or nobody
    #[arg(long, value_name = "TABLE=PATIENT", requires = "by")]
    pub patient: Vec<String>,
    /// Make TABLE.COLUMN reference another column, or `nothing`
    #[arg(long, value_name = "COLUMN=PARENT", requires = "by")]
    pub join: Vec<String>,
    /// Say what one row of a table is: patient, visit or detail
    #[arg(long, value_name = "TABLE=UNIT", requires = "by")]
    pub row: Vec<String>,
    /// Name columns that hold the birth, age, sex, home or ethnicity
    #[arg(long = "trait", value_name = "TRAIT=COLUMNS", requires = "by")]
    pub traits: Vec<String>,
    /// Confirm TABLE.COLUMN with these choices, such as age or category,visit or remove;
    /// `unanswered` stands for all other columns that may identify
    #[arg(long, value_name = "COLUMN=CHOICES", requires = "by")]
    pub set: Vec<String>,
    /// Confirm as proposed: a TABLE, a TABLE.COLUMN, `tables`, `bulk` or `all`; columns that may
    /// identify stay open
    #[arg(long, value_name = "WHAT", requires = "by")]
    pub confirm: Vec<String>,
    /// Release TABLE.COLUMN although the check objects; the reason appears in the report
    #[arg(long, value_name = "COLUMN=REASON", requires = "by")]
    pub overrule: Vec<String>,
    /// Release without this unreadable file, for as long as it stays the same
    #[arg(long, value_name = "FILE", requires = "by", num_args = 1..)]
    pub accept_loss: Vec<String>,
    /// Say what the codes of TABLE.COLUMN mean to a doctor, such as 1:final,9:cancelled
    #[arg(long, value_name = "COLUMN=CODES", requires = "by")]
    pub codes: Vec<String>,
    /// Name the column in which TABLE.COLUMN finds its report, order or code, or `nothing`
    #[arg(long, value_name = "COLUMN=PARENT", requires = "by")]
    pub belongs_to: Vec<String>,
    /// Show one patient's entries as a doctor would get them, instead of the sheet
    #[arg(long, value_name = "PATIENT", requires = "schema", conflicts_with = "write_sheet")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "")]
    pub preview: Option<String>,
    /// Write the sheet to a new .xlsx or .csv file, with masked examples
    #[arg(long, value_name = "FILE")]
    pub write_sheet: Option<PathBuf>,
    /// Put real examples into that file, which is then patient data
    #[arg(long, requires = "write_sheet")]
    pub with_values: bool,
    /// Apply the edits in such a file, and print them
    #[arg(long, value_name = "FILE", requires = "schema")]
    pub read_sheet: Option<PathBuf>,
    /// Settle a question of --json without confirming: TABLE.COLUMN=ANSWER; TABLE.COLUMN alone
    /// accepts the proposed answer, and TABLE.COLUMN=all those of its group
    #[arg(long, value_name = "ANSWER", requires = "schema")]
    pub answer: Vec<String>,
    /// The key file of the release, for the questions that the study's earlier releases raise
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The study name [default: the plan's name]
    #[arg(long, value_name = "ID", requires = "key")]
    pub study: Option<String>,
    /// Folders of earlier releases, as for `deid`
    #[arg(long, value_name = "RELEASE", requires = "key", num_args = 1..)]
    pub earlier: Vec<PathBuf>,
    /// The patient id column, as COLUMN or TABLE.COLUMN [default: from the plan, or detected]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// `medveil anonymize`.
#[derive(Args, Debug)]
pub struct AnonymizeArgs {
    /// A table: CSV, a workbook or Parquet; `-` or --stdin for standard input
    pub input: PathBuf,
    /// A folder of hierarchy files, NAME_hierarchy_COLUMN.csv or COLUMN.csv (see `medveil scan
    /// --write-hierarchies`)
    #[arg(long, value_name = "DIR")]
    pub hierarchies: Option<PathBuf>,
    /// Columns that an attacker may know
    #[arg(long, value_delimiter = ',', required = true, value_name = "A,B,..")]
    pub quasi_identifiers: Vec<String>,
    /// Columns that an attacker wants to learn
    #[arg(long, value_delimiter = ',', value_name = "A,B,..")]
    pub sensitive: Vec<String>,
    /// Columns to omit
    #[arg(long, value_delimiter = ',', value_name = "A,B,..")]
    pub drop: Vec<String>,
    /// Columns to release unchanged although they look like identifiers or demographics
    #[arg(long, value_delimiter = ',', value_name = "A,B,..")]
    pub keep: Vec<String>,
    /// The patient id column; class sizes count distinct patients [default: detected]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// A privacy model, such as k=5; may be repeated
    #[arg(long, required = true, value_name = "MODEL")]
    pub model: Vec<Model>,
    /// The maximum share of records to suppress
    #[arg(long, value_name = "SHARE", default_value = "0", value_parser = parse_share)]
    pub suppression: f64,
    /// The information-loss metric to minimise
    #[arg(long, default_value = "loss")]
    pub metric: Metric,
    /// The weight of a quasi-identifier in the metric, such as age=2 [default: 1]
    #[arg(long, value_name = "COLUMN=WEIGHT", value_parser = parse_weight)]
    pub weight: Vec<(String, f64)>,
    /// Generalise each record only as far as its class needs, instead of each column to one level
    #[arg(long, conflicts_with_all = ["explain", "frontier"])]
    pub local: bool,
    /// A table of the population of which INPUT is a part, with the same quasi-identifiers, for
    /// k-map and delta-presence
    #[arg(long, value_name = "FILE")]
    pub population_table: Option<PathBuf>,
    /// Stop searching after this many seconds; reports the best result and its optimality gap
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds)]
    pub deadline: Option<f64>,
    /// Explain the chosen generalisation and the loss of each quasi-identifier
    #[arg(long)]
    pub explain: bool,
    /// Show the loss at other values of k and other suppression limits
    #[arg(long)]
    pub frontier: bool,
    /// Measure what an analysis loses, such as target=COLUMN, associations, regression=OUTCOME~A+B
    /// or survival=TIME:EVENT=VALUE:GROUP; several may be given
    #[arg(long, value_name = "TASK")]
    pub workload: Vec<Task>,
    /// The file to write, in the input's format; `-` for standard output
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Also write a bilingual HTML report, including the output of --explain and --frontier
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// `medveil assess`.
#[derive(Args, Debug)]
pub struct AssessArgs {
    /// A table; `-` or --stdin for standard input
    pub input: PathBuf,
    /// Columns that an attacker may know
    #[arg(long, value_delimiter = ',', required = true, value_name = "A,B,..")]
    pub quasi_identifiers: Vec<String>,
    /// Columns that an attacker wants to learn
    #[arg(long, value_delimiter = ',', value_name = "A,B,..")]
    pub sensitive: Vec<String>,
    /// The patient id column [default: detected]
    #[arg(long, value_name = "COLUMN")]
    pub subject: Option<String>,
    /// The release model: who gets access to the table
    #[arg(long, value_enum, default_value = "controlled")]
    pub release_model: ReleaseModelArg,
    /// The size of the population from which the records were randomly sampled, to estimate
    /// population uniqueness
    #[arg(
        long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..),
        group = "background"
    )]
    pub population: Option<u64>,
    /// The sampling fraction, instead of --population
    #[arg(long, value_name = "SHARE", value_parser = parse_fraction, group = "background")]
    pub sampling_fraction: Option<f64>,
    /// A population table with the same columns and coding, for exact counts instead of estimates
    #[arg(long, value_name = "FILE", group = "background")]
    pub population_table: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// Release models on the command line.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ReleaseModelArg {
    /// Open to everyone.
    Public,
    /// Named recipients under contract.
    Controlled,
    /// Recipients who must keep the rows in a protected environment.
    Enclave,
}

/// `medveil plan`.
#[derive(Args, Debug)]
pub struct PlanArgs {
    /// The command on plans.
    #[command(subcommand)]
    pub command: PlanCommand,
}

/// The commands of `medveil plan`.
#[derive(Subcommand, Debug)]
pub enum PlanCommand {
    /// List the built-in plans
    List {
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Print a built-in plan
    #[command(after_help = "Example:\n  medveil plan show hipaa-safe-harbor > mine.toml")]
    Show {
        /// The plan's name
        name: String,
        /// Print the canonical JSON form
        #[arg(long)]
        json: bool,
    },
    /// Check a plan file
    #[command(after_help = "Example:\n  medveil plan check mine.toml")]
    Check {
        /// The plan file
        file: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Turn another tool's configuration into a plan
    #[command(after_help = "Example:\
                            \n  medveil plan import --from microsoft configuration.json > \
                            plan.toml")]
    Import {
        /// The other tool
        #[arg(long, value_enum)]
        from: ImportFrom,
        /// Its configuration file
        file: PathBuf,
    },
    /// Print the JSON Schema of plans
    Schema,
    /// Describe the actions that rules can name
    Actions {
        /// One action [default: all]
        name: Option<String>,
    },
}

/// Tools whose configurations are read.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum ImportFrom {
    /// Microsoft's FHIR anonymizer (Tools for Health Data Anonymization).
    Microsoft,
}

/// `medveil key`.
#[derive(Args, Debug)]
pub struct KeyArgs {
    /// The command on keys.
    #[command(subcommand)]
    pub command: KeyCommand,
}

/// The commands of `medveil key`.
#[derive(Subcommand, Debug)]
pub enum KeyCommand {
    /// Generate a key file that only you can read
    #[command(after_help = "Example:\
                            \n  medveil key new --out hospital.key\n\n\
                            Anyone with the key can undo pseudonyms, date shifts and noise: \
                            protect it like the raw data.")]
    New {
        /// The key file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// Replace an existing key; its releases can then no longer be extended, re-identified or
        /// reproduced
        #[arg(long)]
        overwrite: bool,
    },
}

/// `medveil reidentify`.
#[derive(Args, Debug)]
pub struct ReidentifyArgs {
    /// A file of a release
    pub input: PathBuf,
    /// The key file
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
    /// The new file or folder
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// The study [default: that of receipt.json beside INPUT]
    #[arg(long, value_name = "ID")]
    pub study: Option<String>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil verify`.
#[derive(Args, Debug)]
pub struct VerifyArgs {
    /// A receipt or a ledger evidence file
    pub file: PathBuf,
    /// The genesis file: the trust root for ledger evidence
    #[arg(long, value_name = "FILE", conflicts_with_all = ["raw", "key"])]
    pub genesis: Option<PathBuf>,
    /// The run's raw input; with --key, the whole run is reproduced
    #[arg(long, value_name = "INPUT", requires = "key", num_args = 1..)]
    pub raw: Vec<PathBuf>,
    /// The key file
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub key: Option<PathBuf>,
    /// The seed, if the run was given one
    #[arg(long, value_name = "HEX", value_parser = parse_seed)]
    pub seed: Option<Seed>,
    /// The folder of the plan's hierarchy files, if it names any
    #[arg(long, value_name = "DIR", requires = "raw")]
    pub hierarchies: Option<PathBuf>,
    /// The list of known people, if the run was given one
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub known: Option<PathBuf>,
    /// The table of patients, if the run was given one
    #[arg(long, value_name = "FILE", requires = "raw")]
    pub patients: Option<PathBuf>,
    /// The earlier releases that the run was given
    #[arg(long, value_name = "RELEASE", requires = "raw", num_args = 1..)]
    pub earlier: Vec<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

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
    /// The source dictionary with the unreadable files whose loss is accepted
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

/// `medveil desk`.
#[cfg(feature = "desk")]
#[derive(Args, Debug)]
pub struct DeskArgs {
    /// The port on 127.0.0.1 [default: any free port]
    #[arg(long, value_name = "N")]
    pub port: Option<u16>,
    /// Open the pages in the browser
    #[arg(long)]
    pub open: bool,
    /// The folder of the key file medveil.key [default: your home folder]
    #[arg(long, value_name = "DIR")]
    pub home: Option<PathBuf>,
    /// The folder of a running node on this machine, to publish datasets to
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The node's address [default: from its node.toml]
    #[arg(long, value_name = "URL")]
    pub node: Option<String>,
    /// The key file of the account that signs [default: MEDVEIL_ACCOUNT, or the administrator key
    /// in --dir]
    #[arg(long, value_name = "FILE")]
    pub account: Option<PathBuf>,
}

/// `medveil synth`.
#[derive(Args, Debug)]
pub struct SynthArgs {
    /// The number of patients
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub patients: u64,
    /// The same seed gives the same hospital
    #[arg(long)]
    pub seed: u64,
    /// The folder
    #[arg(long)]
    pub out: PathBuf,
    /// csv, fhir, hl7v2, dicom (CT), ultrasound (with burnt-in text), notes (labelled free text)
    #[arg(long, value_delimiter = ',', default_value = "csv,fhir")]
    pub formats: Vec<String>,
    /// Split the patients over three hospitals: Chinese tables, FHIR and OMOP
    #[arg(long, conflicts_with = "formats")]
    pub split: bool,
    /// Write the clinical content of csv and fhir in English; names and addresses stay Chinese
    #[arg(long, conflicts_with = "split")]
    pub english: bool,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// A seed: 32 bytes.
#[derive(Clone)]
pub struct Seed(pub [u8; 32]);

impl std::fmt::Debug for Seed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Seed(..)")
    }
}

/// A share from 0 to 1.
fn parse_share(text: &str) -> Result<f64, Message> {
    let share = text.parse().ok().filter(|share: &f64| (0.0..=1.0).contains(share));
    share.ok_or_else(|| {
        phrase!(
            "a share is a number from 0 to 1, such as 0.02",
            "比例须为 0 到 1 之间的数，如 0.02"
        )
    })
}

fn parse_weight(text: &str) -> Result<(String, f64), Message> {
    let weight = text.rsplit_once('=').and_then(|(column, weight)| {
        let weight =
            weight.parse().ok().filter(|weight: &f64| weight.is_finite() && *weight > 0.0)?;
        Some((column.to_owned(), weight))
    });
    weight.ok_or_else(|| {
        phrase!(
            "a weight is a column and a number above 0, such as age=2",
            "权重须写作“列名=正数”，如 age=2"
        )
    })
}

fn parse_seconds(text: &str) -> Result<f64, Message> {
    let seconds = text.parse().ok().filter(|seconds: &f64| (0.0..=1e9).contains(seconds));
    seconds.ok_or_else(|| {
        phrase!("a deadline is a number of seconds, such as 30", "时限须为秒数，如 30")
    })
}

fn parse_seed(text: &str) -> Result<Seed, Message> {
    let mut bytes = [0; 32];
    hex::decode_to_slice(text, &mut bytes)
        .map_err(|_| phrase!("a seed has 64 hexadecimal digits", "种子须为 64 位十六进制数字"))?;
    Ok(Seed(bytes))
}

/// Reads `300MB`, `64KiB`, `1GB`, or bytes.
pub fn parse_size(text: &str) -> Result<usize, Message> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let number: usize = text[..digits].parse().map_err(|_| {
        phrase!("a size is a number with a unit, such as 300MB", "大小须为带单位的数字，如 300MB")
    })?;
    let unit = match text[digits..].trim().to_ascii_uppercase().as_str() {
        "" | "B" => 1,
        "K" | "KB" => 1000,
        "KIB" => 1 << 10,
        "M" | "MB" => 1_000_000,
        "MIB" => 1 << 20,
        "G" | "GB" => 1_000_000_000,
        "GIB" => 1 << 30,
        _ => {
            return Err(phrase!(
                "units are KB, MB, GB (and KiB, MiB, GiB)",
                "可用的单位有 KB、MB、GB（以及 KiB、MiB、GiB）",
            ));
        }
    };
    number
        .checked_mul(unit)
        .filter(|size| *size > 0)
        .ok_or_else(|| phrase!("the size is zero or too large", "大小为零或过大"))
}

fn parse_fraction(text: &str) -> Result<f64, Message> {
    let fraction: Option<f64> = text.parse().ok();
    fraction.filter(|fraction| *fraction > 0.0 && *fraction <= 1.0).ok_or_else(|| {
        phrase!(
            "a share is a number greater than 0 and at most 1, such as 0.05",
            "比例须大于 0 且不超过 1，如 0.05"
        )
    })
}

fn parse_encoding(name: &str) -> Result<Encoding, Message> {
    Encoding::from_label(name).ok_or_else(|| {
        phrase!(
            "not a name of the WHATWG Encoding Standard, such as gb18030 or windows-1252",
            "未知的编码；请使用 gb18030、windows-1252 等 WHATWG 编码名称",
        )
    })
}

fn parse_delimiter(text: &str) -> Result<u8, Message> {
    match text {
        "\\t" | "tab" => Ok(b'\t'),
        _ => match text.as_bytes() {
            [byte] if byte.is_ascii() && !matches!(byte, b'"' | b'\n' | b'\r') => Ok(*byte),
            _ => Err(phrase!(
                "a delimiter is one ASCII character, such as ';'",
                "分隔符须为单个 ASCII 字符，如 ';'",
            )),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units() {
        assert_eq!(parse_size("300MB"), Ok(300_000_000));
        assert_eq!(parse_size("64KiB"), Ok(65536));
        assert!(
            parse_size("many").is_err() && parse_size("1TB").is_err() && parse_size("0").is_err()
        );
    }

    #[test]
    fn fractions_are_shares() {
        assert_eq!(parse_fraction("0.05"), Ok(0.05));
        for wrong in ["0", "-0.1", "1.5", "NaN", "inf", "5%", ""] {
            assert!(parse_fraction(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn delimiters_are_one_letter() {
        assert_eq!(parse_delimiter("\\t"), Ok(b'\t'));
        assert_eq!(parse_delimiter(";"), Ok(b';'));
        assert!(parse_delimiter("::").is_err() && parse_delimiter("\"").is_err());
    }
}
