//! Code systems and check-digit rules. They decide what a value *is* from the value alone.
//!
//! Three parts of the product use this module:
//!
//! - Detection checks whether a text satisfies the rule of a code. A resident id with a right check
//!   character is hardly an accident.
//! - Generalisation follows the hierarchy of a code: county, prefecture, province, or disease
//!   category, block, chapter.
//! - The synthetic hospital composes values that satisfy the same rules.
//!
//! Every function is pure: no clock, no randomness, no I/O, and no panic for any input. The tables
//! are facts from the cited standards. They are read once, on first use. Values are personal data,
//! so no error and no `Debug` output of this module contains one.
//!
//! The modules by subject:
//!
//! - Persons: [`resident_id`], [`travel_document`], [`mainland_phone`].
//! - Places: [`address`], [`division`], [`postcode`], [`us_state`], [`zip3`].
//! - Medicine: [`icd10`] for diagnoses, [`icd9cm3`] for procedures.
//! - Dates: [`calendar`].
//! - Vehicles, organisations and cards: [`plate`], [`vin`], [`uscc`], [`luhn`].

pub mod address;
pub mod calendar;
pub mod division;
pub mod icd10;
pub mod icd9cm3;
pub mod luhn;
pub mod mainland_phone;
pub mod plate;
pub mod postcode;
pub mod resident_id;
pub mod travel_document;
pub mod us_state;
pub mod uscc;
pub mod vin;
pub mod zip3;
