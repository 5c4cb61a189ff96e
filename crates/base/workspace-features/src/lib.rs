//! Lets `medveil-steward` and `medveil` share their compiled dependencies. It has no code.
//!
//! **Internal.** Cargo compiles a crate once for each set of features, and with it all crates above
//! it. The ledger's libraries enable features of Serde, Tokio and others, so this manifest enables
//! the same for the steward, and for the wheel that is built beside the packages. The test
//! `the_steward_and_the_wheel_share_the_build_of_medveil` names each crate that lacks one.
