//! Arguments of `medveil anonymize`.

use std::path::PathBuf;

use clap::Args;
use medveil_deid_core::metric::Metric;
use medveil_deid_core::model::Model;
use medveil_deid_core::utility::Task;

use super::parse::{parse_seconds, parse_share, parse_weight};
use super::{DatabaseArgs, RunArgs};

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
