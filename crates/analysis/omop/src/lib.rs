//! Maps a hospital's data to the OMOP Common Data Model 5.4, and pools releases of it.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  each hospital:  source --map--> OMOP tables with identities --plan--> release
//!  the recipient:  all releases --pool--> one data set that loads into the OMOP DDL
//! ```
//!
//! A mapped dataset consists of ordinary tables. So consents, selections, queries, releases and
//! audits need no second way to read data.
//!
//! Nothing is lost silently. The [`Balance`] accounts for every row of the source, the
//! [`Coverage`] for every code, and a mapping that does not fit its source is an error.
//!
//! | module | job |
//! |---|---|
//! | `model` | the tables that a hospital's mapping fills |
//! | `mapping`, `code_map` | the steward's files |
//! | `systems`, `units`, `terminology` | standard codes and units; what a mapping says about them |
//! | `vocabulary` | concept ids from the consortium's vocabulary |
//! | `source` | the rows that a rule selects, from tables, FHIR or HL7 v2 |
//! | `balance` | what has become of each row of the source |
//! | `mapper`, `results`, `dates` | turns the selected rows into the model's |
//! | `coverage`, `binding` | what was mapped; what a registration binds and an auditor checks |
//! | `confirmation` | what the mapped tables inherit from a confirmed source dictionary |
//! | `draft`, `proposals` | first versions of a mapping and of code maps, for a person to check |
//! | `identities` | what a hospital's patient index needs of a source |
//! | `pool` | joins the releases of several hospitals |

mod balance;
mod binding;
mod code_map;
mod completion;
mod confirmation;
mod coverage;
mod csv;
mod dates;
mod draft;
mod entry_rules;
mod identities;
mod mapper;
mod mapping;
mod model;
mod observed;
mod pool;
mod proposals;
mod results;
mod source;
mod systems;
mod terminology;
mod units;
mod vocabulary;

pub use self::units::ucum;
pub use self::{
    balance::Balance,
    binding::Binding,
    confirmation::{Confirmation, describes_mapped_tables, is_mapped_table},
    coverage::{Coverage, Shares},
    draft::draft,
    identities::IdentityNumbers,
    mapper::{Mapped, map},
    mapping::{BUILT_IN, Mapping},
    model::{CODE_SYSTEM, PERSON_ID},
    pool::{PoolOptions, Site, Summary, is_pooled, person_id, pool},
    proposals::{Proposals, propose, test_name},
};
