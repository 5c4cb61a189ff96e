//! Tables on Spark. The engine runs on the driver, and Spark's tasks serve its steps.
//!
//! The jobs themselves are in the Python package `medveil._spark`.
//!
//! - `driver` requests a step, and `worker` is one of its tasks.
//! - `post` encrypts their messages, and `brief` tells a worker the plan and the study.
//! - `ranked` tells Spark where each released record belongs.

mod brief;
mod driver;
pub mod post;
mod ranked;
mod worker;

pub use brief::Brief;
pub use driver::{Driver, Request};
pub use worker::{Sent, Worker};
