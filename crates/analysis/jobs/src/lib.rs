//! Statistical queries with disclosure control, run locally or across hospitals.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! 1. [`Question::parse`] parses a query.
//! 2. [`read`] reads the columns that the query needs, and no others.
//! 3. [`Answer::new`] counts or fits, and applies the [rules of disclosure](Rules).
//!
//! An answer hides figures about few patients, figures from which such figures follow, and figures
//! that would expose a few patients given an [earlier answer](Told). Nothing of a hidden figure
//! is in an [`Answer`].
//!
//! [`joint`] answers the same queries over several hospitals, which send masked sums only. It
//! also adds [noise](Privacy), and [trains models](Step).
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `question`, `words` | a query; the same in plain words |
//! | `query`, `input` | a query with its analysis set; reading, types, units and attrition |
//! | `prepared`, `selection` | its conditions and groups; the records that count |
//! | `counts`, `quantiles`, `tabulation`, `table` | a table of counts, means and quantiles |
//! | `observations`, `census`, `design` | the records of a model, their counts, and its terms |
//! | `implied`, `reserved` | the cells that an answer implies; those that must stay unknown |
//! | `study`, `trial` | several analyses in one query; whether it fits, before anybody votes |
//! | `notes`, `precision`, `answer_json` | warnings; the noise of each figure; their layout |
//! | `model_options`, `variables`, `fit` | a model's options and variables; its estimation |
//! | `model_answer`, `regression`, `survival`, `kaplan_meier` | the published model and curves |
//! | `inference`, `meta_analysis` | intervals and tests; the hospitals' estimates combined |
//! | `table_one`, `model_output`, `sheet` | Table 1; a model's tables; their rendering |
//! | `learning`, `steps`, `network` | trained models; the list of them; a neural network |
//! | `rules`, `strength` | the rules of disclosure; their strength for a case |
//! | `cell_key`, `version` | repeatable noise, and flattening of outliers; when noise is fresh |
//! | `influence`, `doubt` | leverage on a model; reasons to review an answer |
//! | `totals` | hides cells that follow from others |
//! | `people`, `groups`, `span` | compare groups of patients without naming them |
//! | `told`, `nearness`, `noise` | the earlier answers to a recipient; differential privacy |
//! | `output` | an answer as it is stored, to be repeated |
//! | `answer`, `report`, `charts`, `error` | the checked answer; its page; errors |
//! | [`chart`] | draws charts |
//! | [`joint`] | federated queries |

mod answer;
mod answer_json;
mod cell_key;
mod census;
pub mod chart;
mod charts;
mod counts;
mod design;
mod doubt;
mod error;
mod fit;
mod groups;
mod implied;
mod inference;
mod influence;
mod input;
pub mod joint;
mod kaplan_meier;
mod learning;
mod meta_analysis;
mod model_answer;
mod model_options;
mod model_output;
mod nearness;
mod network;
mod noise;
mod notes;
mod observations;
mod output;
mod people;
mod precision;
mod prepared;
mod quantiles;
mod query;
mod question;
mod regression;
mod report;
mod reserved;
mod rules;
mod selection;
mod sheet;
mod span;
mod steps;
mod strength;
mod study;
mod survival;
mod table;
mod table_one;
mod tabulation;
mod told;
mod totals;
mod trial;
mod variables;
mod version;
mod words;
mod zcdp;

pub use answer::{Answer, Found, line as csv_line};
pub use doubt::Doubt;
pub use error::JobError;
pub use groups::GenotypedGroups;
pub use input::PlacedVariables;
pub use input::{Attrition, AttritionStep, Reason, Records, SCHEMA_FILE, read};
pub use learning::{Input, Learning, Model, Step, Trained};
pub use model_options::ModelOptions;
pub use network::Network;
pub use noise::{Noise, Privacy};
pub use output::{Output, Reply};
pub use quantiles::Quantile;
pub use query::Query;
pub use question::{
    Baseline, Bound, Cohort, Condition, Group, Kind, Measure, Outcome, Period, Question, TEMPLATES,
    Time,
};
pub use regression::{Coefficient, Regression};
pub use rules::{CELL_KEY, PRESETS, Rules};
pub use strength::Strength;
pub use survival::{Curve, LogRank, Point, Survival};
pub use table::{Cell, Figures, Hidden, Measured, Shown, Table};
pub use told::Told;
pub use told::repetition::LOST;
