//! Embeddings, attention and layers.

use std::path::Path;

use fearless_simd::{Level, dispatch};

use crate::Classifier;
use crate::files::{EncoderError, Published, Tensors};
use crate::linear::{Linear, Matrix, vectors};
use crate::math::{gelu, softmax, standardise};
use crate::pieces::{Piece, Vocabulary};

/// The lower layers of a BERT model.
pub struct Encoder {
    pub(crate) vocabulary: Vocabulary,
    /// A vector for each piece, one for each place in a text, and one that all pieces get.
    words: Matrix,
    places: Matrix,
    segments: Matrix,
    norm: Norm,
    layers: Vec<Layer>,
}

impl std::fmt::Debug for Encoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Encoder").field("layers", &self.layers.len()).finish_non_exhaustive()
    }
}

impl Encoder {
    /// Reads the first `layers` of a model from a folder.
    ///
    /// # Errors
    /// Files that are missing, or not those that were published.
    pub fn open(folder: &Path, model: &Published<'_>, layers: usize) -> Result<Self, EncoderError> {
        let (vocabulary, mut tensors) = model.read(folder)?;
        Encoder::read(&vocabulary, &mut tensors, model.heads, layers)
    }

    pub(crate) fn read(
        vocabulary: &str,
        tensors: &mut Tensors,
        heads: usize,
        layers: usize,
    ) -> Result<Self, EncoderError> {
        let name = |table| format!("bert.embeddings.{table}_embeddings.weight");
        let [_, width] = tensors.shape(&name("word"))?;
        if !width.is_multiple_of(heads) {
            return Err(tensors.lacks("a width that its heads divide"));
        }
        Ok(Encoder {
            words: tensors.matrix(&name("word"), vocabulary.lines().count(), width)?,
            places: tensors.matrix(&name("position"), Classifier::MAX_PIECES + 2, width)?,
            segments: tensors.matrix(&name("token_type"), 1, width)?,
            vocabulary: Vocabulary::read(vocabulary).ok_or_else(|| tensors.lacks("[CLS]"))?,
            norm: Norm::read(tensors, "bert.embeddings", width)?,
            layers: (0..layers)
                .map(|at| Layer::read(tensors, at, heads, width))
                .collect::<Result<_, _>>()?,
        })
    }

    pub(crate) fn width(&self) -> usize {
        self.words.width()
    }

    /// Cuts a text into pieces. Blanks are in none.
    pub fn pieces(&self, text: &str) -> Vec<Piece> {
        self.vocabulary.pieces(text)
    }

    /// A row for each piece: its vectors after the `wanted` layers (from 1), one behind the other.
    ///
    /// # Panics
    /// With more pieces than the model has places (510), or a layer that was not read.
    pub fn encode(&self, pieces: &[Piece], wanted: &[usize]) -> Matrix {
        self.encode_with(vectors(), pieces, wanted)
    }

    fn encode_with(&self, level: Level, pieces: &[Piece], wanted: &[usize]) -> Matrix {
        let [first, last] = self.vocabulary.frame;
        let ids = [first].into_iter().chain(pieces.iter().map(|piece| piece.id)).chain([last]);
        let mut values = Vec::new();
        for (place, id) in ids.enumerate() {
            let parts = self.words.row(id).iter().zip(self.places.row(place));
            values.extend(parts.zip(self.segments.row(0)).map(|((a, b), c)| a + b + c));
        }
        let mut embedded = Matrix::new(self.words.width(), values);
        embedded.rows_mut().for_each(|row| self.norm.apply(row));
        let mut states = vec![embedded];
        for (at, layer) in self.layers.iter().enumerate() {
            states.push(dispatch!(level, _ => layer.apply(level, &states[at])));
        }
        let rows = (1..=pieces.len()).flat_map(|at| wanted.iter().map(move |layer| (*layer, at)));
        let rows: Vec<&[f32]> = rows.map(|(layer, at)| states[layer].row(at)).collect();
        Matrix::new(wanted.len() * self.words.width(), rows.concat())
    }
}

/// A layer: each piece looks at the others, and then is mapped by itself.
struct Layer {
    heads: usize,
    /// Queries, keys and values.
    looks: [Linear; 3],
    seen: (Linear, Norm),
    widen: Linear,
    narrow: (Linear, Norm),
}

impl Layer {
    fn read(
        tensors: &mut Tensors,
        at: usize,
        heads: usize,
        width: usize,
    ) -> Result<Layer, EncoderError> {
        let name = |part: &str| format!("bert.encoder.layer.{at}.{part}");
        let attention = Norm::read(tensors, &name("attention.output"), width)?;
        let output = Norm::read(tensors, &name("output"), width)?;
        let [wide, _] = tensors.shape(&name("intermediate.dense.weight"))?;
        let mut linear = |part: &str| tensors.linear(&name(part), width, width);
        Ok(Layer {
            heads,
            looks: [
                linear("attention.self.query")?,
                linear("attention.self.key")?,
                linear("attention.self.value")?,
            ],
            seen: (linear("attention.output.dense")?, attention),
            widen: tensors.linear(&name("intermediate.dense"), width, wide)?,
            narrow: (tensors.linear(&name("output.dense"), wide, width)?, output),
        })
    }

    #[inline(always)]
    fn apply(&self, level: Level, input: &Matrix) -> Matrix {
        let seen = added(level, &self.seen, &self.attend(level, input), input);
        let mut wide = self.widen.apply(level, &seen);
        for row in wide.rows_mut() {
            for value in row {
                *value = gelu(*value);
            }
        }
        added(level, &self.narrow, &wide, &seen)
    }

    /// For each piece and head: the mean of all values, weighted by how their keys fit its query.
    #[inline(always)]
    fn attend(&self, level: Level, input: &Matrix) -> Matrix {
        let [mut queries, keys, values] = self.looks.each_ref().map(|it| it.apply(level, input));
        let width = input.width() / self.heads;
        let scale = 1.0 / (width as f32).sqrt();
        let product = |left: &Matrix, rows: Matrix| {
            Linear::new(&rows, vec![0.0; rows.rows().len()]).apply(level, left)
        };
        for head in (0..self.heads).map(|at| at * width..(at + 1) * width) {
            let mut fits = product(&queries.columns(head.clone()), keys.columns(head.clone()));
            for row in fits.rows_mut() {
                row.iter_mut().for_each(|fit| *fit *= scale);
                softmax(row);
            }
            let means = product(&fits, values.columns(head.clone()).transposed());
            // The queries of this head are used up, and its results take their place.
            for (row, mean) in queries.rows_mut().zip(means.rows()) {
                row[head.clone()].copy_from_slice(mean);
            }
        }
        queries
    }
}

/// Maps `input`, adds `before`, and normalises.
#[inline(always)]
fn added(level: Level, (map, norm): &(Linear, Norm), input: &Matrix, before: &Matrix) -> Matrix {
    let mut out = map.apply(level, input);
    for (row, before) in out.rows_mut().zip(before.rows()) {
        for (value, before) in row.iter_mut().zip(before) {
            *value += before;
        }
        norm.apply(row);
    }
    out
}

/// Layer normalisation.
struct Norm {
    scales: Vec<f32>,
    shifts: Vec<f32>,
}

impl Norm {
    fn read(tensors: &mut Tensors, of: &str, width: usize) -> Result<Norm, EncoderError> {
        let name = |part: &str| format!("{of}.LayerNorm.{part}");
        // Models that were converted from TensorFlow have the older names.
        let parts =
            if tensors.has(&name("gamma")) { ["gamma", "beta"] } else { ["weight", "bias"] };
        let [scales, shifts] = parts.map(|part| tensors.values(&name(part), width));
        Ok(Norm { scales: scales?, shifts: shifts? })
    }

    #[inline(always)]
    fn apply(&self, row: &mut [f32]) {
        standardise(row);
        for ((value, scale), shift) in row.iter_mut().zip(&self.scales).zip(&self.shifts) {
            *value = *value * scale + shift;
        }
    }
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;
    use crate::BERT_BASE_CHINESE;

    #[test]
    #[ignore = "needs the language model"]
    fn vectors_are_those_of_transformers_and_have_the_same_bits_everywhere() {
        let folder = BERT_BASE_CHINESE.folder().unwrap();
        let encoder = Encoder::open(&folder, &BERT_BASE_CHINESE, 12).unwrap();
        let pieces = encoder.pieces("患者张建国，56岁，由女儿小芳陪同，查CT示右肺结节。");
        let vectors = encoder.encode(&pieces, &[1, 8, 12]);
        // Each 128th number for 张, from `BertModel` of transformers 5.27.
        let expected = [
            [-0.523, 0.210, -1.220, -0.952, -0.017, 0.643],
            [0.727, 0.014, -0.853, -0.917, -0.305, 0.480],
            [1.012, 0.040, -0.984, -0.850, -0.582, 0.433],
        ];
        for (found, expected) in vectors.row(2).iter().step_by(128).zip(expected.as_flattened()) {
            assert!((found - expected).abs() < 0.03, "{found} for {expected}");
        }
        assert_eq!(vectors, encoder.encode_with(Level::baseline(), &pieces, &[1, 8, 12]));
        let bytes: Vec<u8> = vectors.rows().flatten().flat_map(|it| it.to_le_bytes()).collect();
        assert_eq!(hex::encode(&Sha256::digest(bytes)[..8]), "2905a3b947b03c15");
    }
}
