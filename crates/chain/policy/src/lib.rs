//! Policies of data-use contracts, written in [Cedar](https://www.cedarpolicy.com/). Every node
//! admits, compiles and evaluates them in the same way.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! The terms of a contract say what is allowed. Its policies are evaluated after the terms and can
//! only forbid: they never grant what the terms refuse. They are part of consensus, so the same
//! text must give the same answer on every node. Therefore the version of Cedar is pinned, the
//! admitted texts are bounded (see [`limits`]), and the result does not depend on the free stack of
//! a thread (see `stack.rs`).
//!
//! ```text
//!  contract.publish: text --> size, brackets --> parse --> shape, depth --> types --> Policies
//!                    an error is reported, with its line and column
//!
//!  request, release, access: Question (for each dataset) --> every policy --> Verdict
//!                    with the sorted ids of the policies that decided
//! ```
//!
//! Policies combine by Cedar's rule. One that forbids wins. If there are policies that permit, one
//! of them must apply; a text that only forbids needs none. Cedar skips a policy whose evaluation
//! fails, but here such a policy forbids.
//!
//! # Example
//! ```
//! use medveil_policy::{Dataset, Policies, Question, Verdict};
//!
//! let policies = Policies::compile(r#"
//!     @id("insurers-in-studies")
//!     @reason("insurers take part in studies only")
//!     forbid (principal, action, resource)
//!     when { principal.role == Role::"insurer" }
//!     unless { context has study };
//! "#)?;
//! let visits =
//!     [Dataset { id: "11", owner: "hospital-1", label: "visits", level: 4, records: 1000 }];
//! let question = Question { role: "insurer", datasets: &visits, ..Question::EXAMPLE };
//! let Verdict::Forbidden { policies: decided, because, .. } = policies.decide(&question) else {
//!     panic!()
//! };
//! assert_eq!(
//!     (decided.as_str(), because.as_str()),
//!     ("insurers-in-studies", "insurers take part in studies only")
//! );
//! assert_eq!(policies.decide(&Question { study: Some("7f"), ..question }), Verdict::Allowed);
//!
//! let fault = Policies::compile(
//!     "forbid (principal, action, resource)\nwhen { principal.role == Role::\"insurrer\" };",
//! )
//! .unwrap_err();
//! assert_eq!(fault.position().unwrap().line, 2);
//! # Ok::<(), medveil_policy::PolicyError>(())
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `compile` | compiles a text, and gets the verdict of its policies |
//! | [`limits`] | the sizes that are admitted |
//! | `question` | a request as policies see it |
//! | `error` | policy errors, with line and column |
//! | `memo` | a cache of compiled policies |
//! | `stack` | enough stack for Cedar on every thread |

mod compile;
mod error;
pub mod limits;
mod memo;
mod question;
mod stack;

pub use compile::{Policies, Verdict};
pub use error::{PolicyError, Position};
pub use memo::compiled;
pub use question::{Dataset, Question, Released, Step};

/// The schema of policies, in Cedar's language.
pub const SCHEMA: &str = include_str!("contract.cedarschema");
