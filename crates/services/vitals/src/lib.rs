//! Streams vital signs from devices to authorised doctors, and into encrypted storage.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  device --HTTP--+                               +-- permit -- plan --> viewing --> the doctor
//!                 +-- intake -- message -- store -+      ^
//!  device --MQTT--+                               |      +-- the rules of the ledger, each round
//!                                                 +-- sealing --> custody
//! ```
//!
//! # Guarantees
//! - A reading is shown only if, after it had arrived, the ledger's rules would still have granted
//!   the doctor's access, as far as a node that follows the chain knows.
//! - A viewing needs an access of its own on the ledger, so the patient sees each one.
//! - Of a message only the sign, its value and its time are kept. The pairing of the device says
//!   whose they are, and the message does not.
//! - An acknowledged reading is on the disk and counts once. It leaves the disk only after it is in
//!   custody.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`sign`], [`message`] | the vital signs with their units; what is read of a message |
//! | [`trouble`] | what can be wrong with a message or a stream |
//! | [`device`], `intake` | whose a device is; which of its readings are taken |
//! | [`store`] | devices and readings on disk |
//! | [`ticket`], [`permit`] | who asks to see; whether the ledger allows it now |
//! | `plan`, `viewing` | the contract's plan on a reading; the lines that a doctor gets |
//! | [`sealing`] | readings go into custody |
//! | `http`, [`mqtt`], `page` | how messages come; the doctor's page |
//! | [`gateway`] | all of this together |

pub mod device;
pub mod gateway;
mod http;
mod intake;
pub mod message;
pub mod mqtt;
mod page;
pub mod permit;
mod plan;
pub mod sealing;
pub mod sign;
pub mod store;
pub mod ticket;
pub mod trouble;
mod viewing;
