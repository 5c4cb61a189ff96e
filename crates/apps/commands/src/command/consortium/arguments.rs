//! Shared arguments of the consortium's commands, and the parsers of their values.

use std::io::Read;
use std::path::{Path, PathBuf};

use clap::Args;
use medveil_steward::failure::Failure;

use crate::node_args::NodeArgs;
use crate::signer::SignArgs;

/// The arguments of every command that hands in a transaction.
#[derive(Args, Debug, Clone)]
pub struct TransactionArgs {
    /// The account that signs.
    #[command(flatten)]
    pub sign: SignArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The arguments of a command that asks a node and signs no transaction.
#[derive(Args, Debug, Clone)]
pub struct ReadOnlyArgs {
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The details of a note or a cause, of which the ledger gets the digest alone.
#[derive(Args, Debug, Clone)]
#[group(id = "details_source", required = true, multiple = false)]
pub struct DetailsArgs {
    /// SHA-256 of the details
    #[arg(long, value_name = "HEX", group = "details_source")]
    pub details: Option<medveil_ledger::Digest>,
    /// A file to hash for the details; add random text if its content could be guessed
    #[arg(long, value_name = "FILE", group = "details_source")]
    pub details_of: Option<PathBuf>,
}

impl DetailsArgs {
    pub fn digest(&self) -> Result<medveil_ledger::Digest, Failure> {
        match (&self.details, &self.details_of) {
            (Some(digest), _) => Ok(*digest),
            (None, Some(path)) => digest_of(path),
            (None, None) => Err(Failure::unusable("--details or --details-of is needed")),
        }
    }
}

/// The part of a list that is printed.
#[derive(Args, Debug, Clone)]
pub struct ListArgs {
    /// Filter by organisation
    #[arg(long, value_name = "NAME")]
    pub organisation: Option<medveil_ledger::OrganisationId>,
    /// The maximum number of entries
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub limit: usize,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Makes a parser for the words of a vocabulary.
pub fn vocabulary<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
) -> impl Fn(&str) -> Result<T, String> + Clone + Send + Sync + 'static {
    move |text| {
        all.iter().copied().find(|word| name(*word) == text).ok_or_else(|| {
            let words: Vec<&str> = all.iter().map(|word| name(*word)).collect();
            format!("expected one of {}", words.join(", "))
        })
    }
}

/// The SHA-256 of a file.
pub fn digest_of(path: &Path) -> Result<medveil_ledger::Digest, Failure> {
    use sha2::Digest as _;
    let fail = |error: std::io::Error| Failure::unusable(format!("{}: {error}", path.display()));
    let mut file = std::fs::File::open(path).map_err(fail)?;
    let mut hash = sha2::Sha256::new();
    let mut block = vec![0; 1 << 16];
    loop {
        match file.read(&mut block).map_err(fail)? {
            0 => return Ok(medveil_ledger::Digest(hash.finalize().into())),
            read => hash.update(&block[..read]),
        }
    }
}

/// A set of values from the command line. Its size must be within the bounds that the ledger sets.
pub fn bounded<T: Ord + Copy, const MIN: usize, const MAX: usize>(
    what: &str,
    values: impl IntoIterator<Item = T>,
) -> Result<medveil_ledger::bounded::BoundedSet<T, MIN, MAX>, Failure> {
    medveil_ledger::bounded::BoundedSet::new(values)
        .map_err(|error| Failure::unusable(format!("--{what}: {error}")))
}

/// Parses a time span such as `90d`, `4h`, `30m` or `45s` to milliseconds.
pub fn parse_span(text: &str) -> Result<u64, String> {
    let expected = || "expected a number and a unit: 90d, 4h, 30m, 45s".to_owned();
    let (number, unit) =
        text.split_at_checked(text.len().saturating_sub(1)).ok_or_else(expected)?;
    let unit_ms: u64 = match unit {
        "d" => 86_400_000,
        "h" => 3_600_000,
        "m" => 60_000,
        "s" => 1_000,
        _ => return Err(expected()),
    };
    let number: u64 = number.parse().map_err(|_| expected())?;
    number.checked_mul(unit_ms).ok_or_else(expected)
}

/// Parses a privacy loss such as `1` or `0.5` to millionths of epsilon.
pub fn parse_epsilon(text: &str) -> Result<u64, String> {
    millionths(text)
        .ok_or_else(|| "expected an epsilon such as 1 or 0.5, with at most 6 decimals".to_owned())
}

/// Converts a decimal number exactly to millionths.
pub fn millionths(text: &str) -> Option<u64> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || part.len() > 6 || !digits(whole) || !digits(part) {
        return None;
    }
    let part: u64 = format!("{part:0<6}").parse().ok()?;
    whole.parse::<u64>().ok()?.checked_mul(1_000_000)?.checked_add(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_and_epsilons_are_read_exactly() {
        assert_eq!((parse_span("4h"), parse_span("90d")), (Ok(14_400_000), Ok(7_776_000_000)));
        for bad in ["", "h", "4", "4w", "-4h", "99999999999999999999d", "四h"] {
            assert!(parse_span(bad).is_err(), "{bad}");
        }
        assert_eq!((parse_epsilon("1"), parse_epsilon("0.000001")), (Ok(1_000_000), Ok(1)));
        for bad in ["", ".5", "1e3", "-1", "0.0000001", "1.x", "99999999999999999999"] {
            assert!(parse_epsilon(bad).is_err(), "{bad}");
        }
    }
}
