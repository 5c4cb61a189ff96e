//! Hierarchies of generalisation make the values of an attribute coarser, level by level.
//!
//! A [`Hierarchy`] is a table with one row for each value, the most specific label first:
//! `34; 30-39; 20-39; *`. Level 0 has the values themselves. Each higher level merges labels of the
//! level below, and never separates merged ones.
//!
//! This is the definition of ARX, whose files can be read unchanged. It is also that of L. Sweeney,
//! "Achieving k-anonymity privacy protection using generalization and suppression", IJUFKS 10(5),
//! 2002, section 3 (value generalization hierarchies).
//!
//! Each builder has its own module: [`age`], [`dates`], [`division`], [`flat`], [`from_file`],
//! [`icd10`], [`intervals`], [`ordering`] and [`prefix`]. `spec` reads them from a plan, `builder`
//! and `assembly` make the table, and `draft` proposes a hierarchy. [`file`](mod@file) reads and
//! writes hierarchy files.

pub mod age;
pub(crate) mod bins;
mod builder;
pub mod dates;
pub mod division;
mod draft;
pub mod file;
pub mod flat;
pub mod from_file;
pub mod icd10;
pub mod intervals;
mod order;
pub mod ordering;
pub mod prefix;
mod spec;
pub(crate) mod written_age;

pub use builder::{BuildError, ROOT, Reason};
pub use dates::{days_in, days_of};
pub use draft::{draft, draft_at};
pub use draft::{draft_all_levels, draft_in_order, is_ancestor};
pub use medveil_anonymity::hierarchy::{Hierarchy, HierarchyError};
use spec::OTHER;
pub use spec::{HierarchySpec, METHODS, Method};
