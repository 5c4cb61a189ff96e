//! Reads and writes database tables over ODBC.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Every database that a clinic runs has a driver for ODBC: Oracle, SQL Server, PostgreSQL, MySQL,
//! MariaDB, Dameng, Kingbase, GaussDB, OceanBase.
//!
//! The driver manager of the machine is loaded when the first database is opened
//! (`driver_manager.c`); without one everything else works.
//!
//! ```no_run
//! use medveil_databases::{Address, Database, Limits, Query};
//!
//! let address: Address = "odbc:DSN=his;UID=reader;PWD=env:HIS_PASSWORD".parse()?;
//! let his = Database::open(&address, &|_| Err(std::io::Error::other("nobody to ask")))?;
//! his.begin_reading()?;
//! let limits = Limits { memory: 64 << 20, longest: 1 << 20, cancelled: &false.into() };
//! for query in Query::read("orders.sql".as_ref())? {
//!     println!("{}: {} rows", query.name(), his.extract(&query, &limits)?.0.rows);
//! }
//! # Ok::<(), medveil_databases::DatabaseError>(())
//! ```
//!
//! Reading changes nothing: only SELECT and WITH are taken, in a transaction that is read-only
//! where the database has such, and undone in any case. Nothing of a driver's words reaches a
//! message that could be a value or a password.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `address`, `database` | connection strings and their secrets; a connection |
//! | `dialect` | the differences between databases |
//! | `echo` | the test whether a driver keeps Chinese text whole |
//! | `query`, `extract` | queries in files, or whole tables; their answers as Parquet |
//! | `column`, `declared` | the types in which values are fetched and stored; those of SQLite |
//! | `casts` | has PostgreSQL write the dates and money that its driver would change |
//! | `loss` | unreadable cells, and how many the steward accepts |
//! | `constraints` | the primary and foreign keys of whole tables |
//! | `load` | writes the tables of a release into a database, all or none |
//! | `error`, `driver_message` | errors; a driver's messages without values |

mod address;
mod casts;
mod column;
mod constraints;
mod database;
mod declared;
mod dialect;
mod driver_message;
mod echo;
mod error;
mod extract;
mod load;
mod loss;
mod query;
mod statements;

pub use address::{Address, AddressError, Ask};
pub use database::Database;
pub use error::DatabaseError;
pub use extract::{Extract, Limits};
pub use load::Table;
pub use loss::Loss;
pub use query::Query;
