//! The arguments of `medveil bench`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use medveil_commands::args::BenchName;
use medveil_steward::args::parse_size;

/// `medveil bench`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct BenchArgs {
    /// A network of node processes under load or faults
    #[cfg(feature = "node")]
    #[command(subcommand)]
    pub network: Option<super::network::BenchNetwork>,
    /// The benchmark
    #[arg(value_enum, required = true)]
    pub name: Option<BenchName>,
    /// Size of the generated data
    #[arg(long, value_name = "SIZE", default_value = "1GB", value_parser = parse_size)]
    pub size: usize,
    /// Patients of the hospital of `privacy` [default: 5,000], `utility` [default: 1,000 and
    /// 33,000] or `text` [default: 3,000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(100..=1_000_000))]
    pub patients: Option<u64>,
    /// With `text`: notes with labels, as JSON Lines (see docs/guides/notes-accuracy.md) [default:
    /// generated notes]
    #[arg(long, value_name = "FILE")]
    pub corpus: Option<PathBuf>,
    /// With `text`: how aggressively to remove uncertain words, from 0 to 100
    #[arg(
        long, value_name = "N", default_value_t = medveil_notes::Cleaner::CAUTION,
        value_parser = clap::value_parser!(u8).range(0..=100)
    )]
    pub caution: u8,
    /// With `text`: use the language model bert-base-chinese too
    #[arg(long)]
    pub language_model: bool,
    /// With `privacy` or `utility`: this plan, a file or a built-in one, instead of all that are
    /// built in; may be repeated
    #[arg(long, value_name = "PLAN")]
    pub plan: Vec<String>,
    /// Worker threads [default: all cores]
    #[arg(long, value_name = "N")]
    pub threads: Option<NonZeroUsize>,
    /// A folder for the generated data, which is removed afterwards [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// With `scan`: how many columns of public schemas are recognised, instead of how fast
    #[arg(long)]
    pub recall: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}
