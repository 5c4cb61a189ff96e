//! BERT inference that is bit-identical on every machine.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! BERT (Devlin and others, 2019) gives each piece of a sentence a vector that encodes what the
//! piece means there. `medveil-notes` finds names by these vectors.
//!
//! A receipt is checked by repeating its run, so a word must not be a name on one processor and
//! none on another. Libraries for neural networks add floats in an order that depends on the
//! processor. Here matrices are multiplied as integers, whose sums have no order. All else uses
//! only the operations that IEEE 754 rounds exactly, in a fixed order.
//!
//! The weights are not a part of the program. They are [read from a folder](Encoder::open), and
//! nothing is ever downloaded.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `files` | where the model lies, and that it is the right one |
//! | `pieces` | the pieces into which a text is cut |
//! | `network` | embeddings, attention and layers |
//! | `classifier` | models that label each piece |
//! | `linear` | products of matrices, as integers |
//! | [`math`] | the exponential function, and what is made of it |

mod classifier;
mod files;
mod linear;
pub mod math;
mod network;
mod pieces;

pub use classifier::Classifier;
pub use files::{BERT_BASE_CHINESE, EncoderError, FOLDER, Published};
pub use linear::Matrix;
pub use network::Encoder;
pub use pieces::Piece;
