//! Genomic association tests on the allele counts of several hospitals.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A study fixes its [`Variants`]. Each hospital [counts](count) their alleles among its cases and
//! controls ([`Phenotypes`]), and encrypts the [`Counts`] with the crate `quorum`. From the sums
//! follows each variant's [`Association`], and the [`Report`].
//!
//! In a job, an [`AssociationQuestion`] names the variants and the cases. Hospitals may add
//! [`Noise`], and the [`Answer`] has what the rules of disclosure let through.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `variants`, `phenotypes` | a study's variants; its cases and controls |
//! | `lines`, `counts` | the lines of a VCF file; the counts of its alleles |
//! | `association`, `results` | the test of one variant; those of all, as a table and on a page |
//! | `report` | the result of a study without a contract |
//! | `question`, `noise`, `answer` | a job: its query, noise and result |
//! | `error` | the reasons why alleles cannot be counted |
//!
//! ```
//! use medveil_genomics::Association;
//!
//! // Of 200 alleles each, 60 of the cases and 40 of the controls are the variant.
//! let found = Association::of([60, 140, 40, 160]);
//! assert!((found.chi_square.unwrap() - 16.0 / 3.0).abs() < 1e-12);
//! assert!((found.odds_ratio.unwrap() - 12.0 / 7.0).abs() < 1e-12);
//! ```

mod answer;
mod association;
mod counts;
mod error;
mod lines;
mod noise;
mod phenotypes;
mod question;
mod report;
mod results;
#[cfg(test)]
mod tests;
mod variants;

pub use answer::Answer;
pub use association::Association;
pub use counts::{Absent, Counts, count, count_at_least};
pub use error::{Fault, GenomicsError};
pub use noise::Noise;
pub use phenotypes::{Labels, Phenotypes};
pub use question::{AssociationQuestion, KIND, TEMPLATE};
pub use report::{Contributor, Report};
pub use results::{Hidden, Row};
pub use variants::{Variant, Variants};

/// The most variants of a study. Their four counts each are one batch of the members.
pub const MAX_VARIANTS: usize = 4096;

/// The fewest cases, and the fewest controls, of a hospital. Without any, the sums for that group
/// would be those of fewer hospitals.
pub const FEWEST_IN_GROUP: u32 = 5;
