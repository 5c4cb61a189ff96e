//! Misuse detection: alert rules over ledger events.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A [`Watch`] reads the events of each block, in order, and raises an [`Alert`] as soon as a rule
//! of its [`Rules`] applies. The alert names the events that made it. The same blocks and rules
//! give the same alerts on any machine: there is no clock, no randomness and no I/O.
//!
//! ```text
//!  event + transaction --acts--> what somebody did --each rule--> a group: an account, say
//!                                                                   | acts of its period
//!                                                                   | habit: what is usual for it
//!                                                                   +--> Alert
//! ```
//!
//! ```
//! use medveil_alerts::{Rules, Watch};
//!
//! let own = "without = [\"night-hours\"]";
//! let watch = Watch::new(Rules::built_in().with(Rules::read(own).unwrap()));
//! assert!(watch.rules().iter().all(|rule| rule.name.as_str() != "night-hours"));
//! let fault = Rules::read("[[rule]]\nname = \"Night\"").unwrap_err();
//! assert_eq!((fault.line, fault.column), (2, 8));
//! ```
//!
//! # What the ledger knows
//! Rules can only ask for what is on the ledger. It has no diagnoses, names, addresses or
//! employers. So rare diseases show as groups of few patients and as words in the names of
//! datasets, and neighbours and colleagues as people who are looked up one after another.
//!
//! # Memory
//! At most 65,536 groups a rule, each with 256 acts and 60 days. Groups that were quiet for longest
//! are forgotten first.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `rules`, `rules.toml` | rules and their file; the built-in ones |
//! | `period` | times such as `15m` |
//! | `act` | what an event says that somebody did |
//! | `memory` | earlier events that later ones refer to |
//! | `exports` | unusual versions of datasets |
//! | `openings` | challenges, which disclose raw rows |
//! | `deletions` | deletions that recipients still have to attest |
//! | `habit` | what is usual for somebody |
//! | `group` | the acts that a rule counts together |
//! | `watch`, `alert` | the rules applied to blocks; what they find |

mod act;
mod alert;
mod deletions;
mod exports;
mod group;
mod habit;
mod memory;
mod openings;
mod period;
mod rules;
mod watch;

pub use act::ActKind;
pub use alert::{Alert, Place};
pub use memory::{lost_shard, reason_digest};
pub use period::Period;
pub use rules::{By, Different, Level, Rule, Rules, RulesFault, Same};
pub use watch::{Entry, SavedFault, Watch};
