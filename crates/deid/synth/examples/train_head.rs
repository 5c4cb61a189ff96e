//! Trains the head of the language model of `medveil-notes`, and writes it:
//!
//! ```sh
//! hf download google-bert/bert-base-chinese model.safetensors vocab.txt
//! cargo run --release -p medveil-synth --example train_head
//! ```
//!
//! The same sources give the same file on every machine.

use std::error::Error;
use std::path::Path;

use medveil_notes::language::train::train;
use medveil_synth::notes::{note_lessons, prose, prose_lessons};

fn main() -> Result<(), Box<dyn Error>> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let notes = std::fs::read_to_string(here.join("src/notes/templates/learn_zh.txt"))?;
    let mut lessons: Vec<_> = (0..3).flat_map(|round| note_lessons(&notes, round)).collect();
    lessons.extend(prose_lessons(&prose(&here.join("src/notes/prose"))?, 0));
    std::fs::write(here.join("../notes/src/language/head.bin"), train(&lessons)?)?;
    Ok(())
}
