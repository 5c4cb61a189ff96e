//! Named-entity recognition with a language model.
//!
//! The [small model](crate::model) knows words. It cannot tell a footballer from a club, or a
//! given name from a flower. Google's `bert-base-chinese` can, at a thousandth of the speed. It is
//! used as it was published. A small *head* reads its vectors, and is [trained](train) on text
//! that `medveil-synth` generates. Only the head is in the program.
//!
//! For English, an [`EnglishModel`] runs a published token classifier with its own head.

mod english;
mod findings;
mod head;
mod passages;
pub mod train;

use std::ops::Range;
use std::sync::OnceLock;

use medveil_encoder::{BERT_BASE_CHINESE, Encoder};
pub use medveil_encoder::{EncoderError, FOLDER};

pub use english::{EnglishModel, EnglishModelError};
use findings::Opinion;
pub use head::Head;

/// The layers of BERT whose vectors the head reads. Higher ones take longer and find no more.
const LAYERS: [usize; 2] = [6, 8];

/// The roles of a piece of text.
mod role {
    pub(super) const NONE: usize = 0;
    pub(super) const NAME_BEGINS: usize = 1;
    pub(super) const NAME_GOES_ON: usize = 2;
    pub(super) const PLACE: usize = 3;
    pub(super) const ORGANISATION: usize = 4;
    pub(super) const COUNT: usize = 5;
}

/// BERT with a head.
#[derive(Debug)]
pub struct LanguageModel {
    encoder: Encoder,
    head: Head,
}

impl LanguageModel {
    /// The model of this machine, with the head of the repository. It is read once, from the
    /// folder that [`FOLDER`] names or from the cache of Hugging Face.
    ///
    /// # Errors
    /// The files are missing, or are not the published ones. The next call looks again.
    pub fn installed() -> Result<&'static LanguageModel, EncoderError> {
        static MODEL: OnceLock<LanguageModel> = OnceLock::new();
        // Workers that ask at the same time wait for the first one.
        static READING: std::sync::Mutex<()> = std::sync::Mutex::new(());
        let _alone = READING.lock();
        if let Some(model) = MODEL.get() {
            return Ok(model);
        }
        let model = LanguageModel::with(Head::built_in())?;
        Ok(MODEL.get_or_init(|| model))
    }

    /// The model of this machine, with another head.
    ///
    /// # Errors
    /// As [`installed`](Self::installed).
    pub fn with(head: Head) -> Result<LanguageModel, EncoderError> {
        Ok(LanguageModel { encoder: encoder()?, head })
    }

    /// Reads the Chinese lines of a text.
    pub(crate) fn read<'a>(&self, text: &'a str) -> Opinion<'a> {
        let mut read = Vec::new();
        for lines in passages::chinese(text) {
            let pieces = self.encoder.pieces(&text[lines.clone()]);
            for passage in passages::of(&text[lines.clone()], &pieces) {
                let pieces = &pieces[passage.read];
                let shares = self.head.shares(&self.encoder.encode(pieces, &LAYERS));
                read.extend(passage.kept.map(|at| Read {
                    bytes: lines.start + pieces[at].start..lines.start + pieces[at].end,
                    shares: shares[at],
                }));
            }
        }
        Opinion { text, read }
    }
}

fn encoder() -> Result<Encoder, EncoderError> {
    Encoder::open(&BERT_BASE_CHINESE.folder()?, &BERT_BASE_CHINESE, LAYERS[LAYERS.len() - 1])
}

/// A piece of a text, with the probability of each [role].
#[derive(Clone, Debug)]
struct Read {
    bytes: Range<usize>,
    shares: [f32; role::COUNT],
}
