//! Token classifiers of the architecture `BertForTokenClassification`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use medveil_errors::message;
use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::files::{self, EncoderError, Tensors, VOCABULARY, WEIGHTS, at};
use crate::linear::{Linear, vectors};
use crate::math::softmax;
use crate::{Encoder, Matrix, Piece};

/// A BERT model that gives each piece of a text a label.
pub struct Classifier {
    encoder: Encoder,
    head: Linear,
    layers: usize,
    labels: Vec<String>,
    is_uncased: bool,
    digest: String,
}

/// `config.json`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Config {
    model_type: String,
    hidden_act: String,
    position_embedding_type: Option<String>,
    num_attention_heads: usize,
    num_hidden_layers: usize,
    id2label: BTreeMap<usize, String>,
}

/// `tokenizer.json`.
#[derive(Deserialize)]
struct Tokenizer {
    model: WordPiece,
}

#[derive(Deserialize)]
struct WordPiece {
    continuing_subword_prefix: String,
    vocab: BTreeMap<String, usize>,
}

impl Classifier {
    /// The files of a model. `tokenizer.json` may take the place of `vocab.txt`.
    pub const FILES: [&str; 3] = [CONFIG, WEIGHTS, VOCABULARY];

    /// The most pieces that [`classify`](Self::classify) takes.
    pub const MAX_PIECES: usize = 126;

    /// The folder of a model in the cache of Hugging Face, if it has all files.
    pub fn cached(name: &str) -> Option<PathBuf> {
        [VOCABULARY, TOKENIZER].into_iter().find_map(|pieces| {
            files::cached(name, &[CONFIG, WEIGHTS, pieces], &|variable| std::env::var_os(variable))
        })
    }

    /// Reads a model.
    ///
    /// # Errors
    /// A file is missing or damaged, or the model has another architecture.
    pub fn open(folder: &Path) -> Result<Classifier, EncoderError> {
        let path = folder.join(CONFIG);
        let config: Config =
            serde_json::from_str(&read_text(&path)?).map_err(|error| at(&path)(error.into()))?;
        if config.model_type != "bert"
            || config.hidden_act != "gelu"
            || config.position_embedding_type.is_some_and(|kind| kind != "absolute")
            || config.id2label.is_empty()
            || !config.id2label.keys().copied().eq(0..config.id2label.len())
        {
            return Err(at(&path)(io::Error::other(message!(
                "model.invalid",
                "it is not a BERT token classifier",
                "不是 BERT 词元分类模型"
            ))));
        }
        let (heads, layers) = (config.num_attention_heads, config.num_hidden_layers);
        let labels: Vec<String> = config.id2label.into_values().collect();
        let vocabulary = read_vocabulary(folder)?;
        let path = folder.join(WEIGHTS);
        let (file, weights) = files::hashed(&path)?;
        let mut tensors = Tensors::open(file, path.clone()).map_err(at(&path))?;
        let encoder = Encoder::read(&vocabulary, &mut tensors, heads, layers)?;
        let all = format!("{weights}\n{heads} {layers}\n{}\n{vocabulary}", labels.join(" "));
        Ok(Classifier {
            head: tensors.linear("classifier", encoder.width(), labels.len())?,
            is_uncased: !vocabulary.lines().any(|piece| piece == "A"),
            digest: hex::encode(&Sha256::digest(all)[..16]),
            encoder,
            layers,
            labels,
        })
    }

    /// The labels, such as `B-PER`.
    pub fn labels(&self) -> &[String] {
        &self.labels
    }

    /// A hash of everything that the results depend on.
    pub fn digest(&self) -> &str {
        &self.digest
    }

    /// Cuts a text into pieces.
    pub fn pieces(&self, text: &str) -> Vec<Piece> {
        self.encoder.vocabulary.western_pieces(text, self.is_uncased)
    }

    /// A row for each piece, with the probability of each label.
    ///
    /// # Panics
    /// May panic with more than [`MAX_PIECES`](Self::MAX_PIECES).
    pub fn classify(&self, pieces: &[Piece]) -> Matrix {
        let mut scores = self.head.apply(vectors(), &self.encoder.encode(pieces, &[self.layers]));
        scores.rows_mut().for_each(softmax);
        scores
    }
}

impl std::fmt::Debug for Classifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Classifier").field("digest", &self.digest).finish_non_exhaustive()
    }
}

/// The pieces of a model, one a line. Transformers 5 saves them only in `tokenizer.json`.
fn read_vocabulary(folder: &Path) -> Result<String, EncoderError> {
    let (list, path) = (folder.join(VOCABULARY), folder.join(TOKENIZER));
    if list.exists() || !path.exists() {
        return read_text(&list);
    }
    let Tokenizer { model } =
        serde_json::from_str(&read_text(&path)?).map_err(|error| at(&path)(error.into()))?;
    let pieces: BTreeMap<usize, String> =
        model.vocab.into_iter().map(|(piece, id)| (id, piece + "\n")).collect();
    if model.continuing_subword_prefix != "##" || !pieces.keys().copied().eq(0..pieces.len()) {
        return Err(at(&path)(io::Error::other(message!(
            "model.invalid",
            "it is not the WordPiece vocabulary of a BERT model",
            "不是 BERT 模型的 WordPiece 词表"
        ))));
    }
    Ok(pieces.into_values().collect())
}

fn read_text(path: &Path) -> Result<String, EncoderError> {
    File::open(path).and_then(|file| io::read_to_string(file.take(16 << 20))).map_err(at(path))
}

const CONFIG: &str = "config.json";
const TOKENIZER: &str = "tokenizer.json";

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// A model without layers that labels `ann`, and nothing else.
    fn open(change: impl Fn(&mut Value, &mut Value)) -> Result<Classifier, EncoderError> {
        let words = [0., 1., 0., 1., 0., 1., 1., 0.];
        let tensors: [(&str, &[f32]); 7] = [
            ("bert.embeddings.word_embeddings.weight", &words),
            ("bert.embeddings.position_embeddings.weight", &[0.; 256]),
            ("bert.embeddings.token_type_embeddings.weight", &[0.; 2]),
            ("bert.embeddings.LayerNorm.weight", &[1.; 2]),
            ("bert.embeddings.LayerNorm.bias", &[0.; 2]),
            ("classifier.weight", &[0., 9., 9., 0.]),
            ("classifier.bias", &[0.; 2]),
        ];
        let (mut header, mut data) = (json!({}), Vec::new());
        for (name, values) in tensors {
            let (shape, offsets) =
                ([values.len() / 2, 2], [data.len(), data.len() + 4 * values.len()]);
            header[name] = json!({ "dtype": "F32", "shape": shape, "data_offsets": offsets });
            data.extend(values.iter().flat_map(|value| value.to_le_bytes()));
        }
        let mut config = json!({
            "model_type": "bert", "hidden_act": "gelu", "num_attention_heads": 1,
            "id2label": { "0": "O", "1": "B-PATIENT" },
        });
        change(&mut config, &mut header);
        let header = header.to_string();
        let weights = [&(header.len() as u64).to_le_bytes(), header.as_bytes(), &data].concat();
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(CONFIG), config.to_string()).unwrap();
        std::fs::write(folder.path().join(WEIGHTS), weights).unwrap();
        std::fs::write(folder.path().join(VOCABULARY), "[UNK]\n[CLS]\n[SEP]\nann\n").unwrap();
        Classifier::open(folder.path())
    }

    #[test]
    fn an_uncased_model_labels_words_whatever_their_case_and_accents() {
        let model = open(|_, _| ()).unwrap();
        let scores = model.classify(&model.pieces("Saw ÁNN."));
        assert!(scores.rows().map(|row| row[1] > 0.99).eq([false, true, false]));
        let other = open(|config, _| config["id2label"]["1"] = "B-DRUG".into()).unwrap();
        assert_ne!(model.digest(), other.digest());
    }

    #[test]
    fn a_tokenizer_gives_the_same_vocabulary_as_its_list() {
        let folder = tempfile::tempdir().unwrap();
        let read = |ann: usize| {
            let vocab = json!({ "[UNK]": 0, "[CLS]": 1, "[SEP]": 2, "ann": ann });
            let model = json!({ "continuing_subword_prefix": "##", "vocab": vocab });
            std::fs::write(folder.path().join(TOKENIZER), json!({ "model": model }).to_string())
                .unwrap();
            read_vocabulary(folder.path())
        };
        assert_eq!(read(3).unwrap(), "[UNK]\n[CLS]\n[SEP]\nann\n");
        assert!(read(7).is_err());
    }

    #[test]
    fn other_architectures_and_damaged_tensors_are_refused() {
        for (key, value) in [
            ("model_type", json!("roberta")),
            ("num_attention_heads", json!(0)),
            ("num_hidden_layers", json!(1)),
            ("id2label", json!({ "0": "O" })),
        ] {
            assert!(open(|config, _| config[key] = value.clone()).is_err(), "{key}");
        }
        for (key, value) in [("dtype", json!("I8")), ("data_offsets", json!([0, u64::MAX]))] {
            assert!(open(|_, all| all["classifier.weight"][key] = value.clone()).is_err(), "{key}");
        }
    }
}
