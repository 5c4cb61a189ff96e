//! The variants of a study, in one spelling.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;

use medveil_deid_core::cell;
use serde::Serialize;

use crate::MAX_VARIANTS;
use crate::error::{Fault, GenomicsError};
use crate::lines::each_line;

/// One alternative allele at one position.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Variant {
    /// The chromosome, without `chr`.
    pub chromosome: String,
    /// The position, from 1.
    pub position: u64,
    /// The reference's bases.
    pub reference: String,
    /// The bases in their place.
    pub alternative: String,
}

impl Variant {
    /// The variant in its shortest spelling. A record with several alleles pads each to the
    /// longest.
    pub(crate) fn new(chromosome: &str, position: u64, reference: &str, alternative: &str) -> Self {
        let (reference, alternative) =
            (reference.to_ascii_uppercase(), alternative.to_ascii_uppercase());
        let (mut a, mut b, mut position) = (reference.as_bytes(), alternative.as_bytes(), position);
        while a.len() > 1 && b.len() > 1 && a.last() == b.last() {
            (a, b) = (&a[..a.len() - 1], &b[..b.len() - 1]);
        }
        while a.len() > 1 && b.len() > 1 && a[0] == b[0] {
            (a, b, position) = (&a[1..], &b[1..], position.saturating_add(1));
        }
        let [reference, alternative] = [a, b].map(|it| String::from_utf8_lossy(it).into_owned());
        Self { chromosome: plain_chromosome(chromosome), position, reference, alternative }
    }
}

impl fmt::Display for Variant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}:{}", self.chromosome, self.position, self.reference, self.alternative)
    }
}

/// The variants of a study in the order of their file, each with its name there.
#[derive(Clone, Debug)]
pub struct Variants(pub(crate) Vec<(Variant, String)>);

impl Variants {
    /// Reads the first five columns of a VCF, whose header may be missing. Each alternative allele
    /// is a variant.
    ///
    /// # Errors
    /// The first fault, with its line.
    pub fn read(path: &Path) -> Result<Self, GenomicsError> {
        let mut variants = Self(Vec::new());
        each_line(path, &mut |line| {
            let fields = fields(line);
            let fields: Vec<&str> = fields.iter().map(AsRef::as_ref).collect();
            // `#REF!` is a spreadsheet's error, and no remark.
            let is_remark = fields[0].starts_with('#')
                && (fields[0].ends_with('#') || !cell::is_missing(fields[0]));
            let is_header = is_remark || fields[0].eq_ignore_ascii_case("CHROM");
            if is_header || line.starts_with("sep=") || fields.iter().all(|it| it.is_empty()) {
                return Ok(());
            }
            let [chromosome, position, name, reference, alternatives] = fields[..] else {
                return Err(Fault::Site);
            };
            alternatives.split(',').try_for_each(|alternative| {
                variants.add([chromosome, position, name, reference, alternative]).map(drop)
            })
        })?;
        if variants.0.is_empty() {
            return Err(Fault::Variants.at(&path.display(), 0));
        }
        Ok(variants)
    }

    /// Adds a variant by its CHROM, POS, ID, REF and one ALT.
    pub(crate) fn add(&mut self, fields: [&str; 5]) -> Result<&Variant, Fault> {
        let [chromosome, position, name, reference, alternative] = fields;
        let position = position.parse().map_err(|_| Fault::Site)?;
        // These are written into a table again, where they must not become formulas.
        let is_word = |text: &str| {
            text.starts_with(|c: char| c.is_ascii_alphanumeric())
                && text.chars().all(|c| c.is_ascii_alphanumeric() || "._:;-".contains(c))
        };
        let are_bases = |it: &str| !it.is_empty() && it.chars().all(|c| "ACGTacgt".contains(c));
        let variant = Variant::new(chromosome, position, reference, alternative);
        let is_sound =
            is_word(&variant.chromosome) && are_bases(reference) && are_bases(alternative);
        if !is_sound || variant.reference == variant.alternative {
            return Err(Fault::Site);
        } else if self.0.iter().any(|(it, _)| it.position == variant.position && *it == variant) {
            return Err(Fault::Twice);
        } else if self.0.len() == MAX_VARIANTS {
            return Err(Fault::Variants);
        }
        self.0.push((variant, if is_word(name) { name.to_owned() } else { String::new() }));
        Ok(&self.0[self.0.len() - 1].0)
    }

    /// The variants, one a line. The ledger has the digest of this text.
    pub fn canonical(&self) -> String {
        self.0.iter().map(|(variant, _)| format!("{variant}\n")).collect()
    }
}

/// The first five fields of a line, at least one. A list that was saved by a spreadsheet has commas
/// or semicolons, quotes, and thousands separators.
fn fields(line: &str) -> Vec<Cow<'_, str>> {
    let first = line.chars().find(|c| ",;\t ".contains(*c)).unwrap_or(' ');
    let separator = if line.contains('\t') { '\t' } else { first };
    let mut is_quoted = false;
    let fields = line.split(|c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    });
    let fields = fields.filter(|field| separator != ' ' || !field.is_empty()).take(5);
    fields.map(|field| cell::identity(field.trim().trim_matches('"'))).collect()
}

/// `chr1` is `1`; `chrM` is `MT`; PLINK's 23, 24 and 26 are `X`, `Y` and `MT`.
pub(crate) fn plain_chromosome(name: &str) -> String {
    let name = name.to_ascii_uppercase();
    match name.strip_prefix("CHR").unwrap_or(&name) {
        "23" => "X",
        "24" => "Y",
        "M" | "26" => "MT",
        other => other,
    }
    .to_owned()
}
