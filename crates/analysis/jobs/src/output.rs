//! An answer as its recipient gets it. It is stored in this form, to be
//! [repeated](crate::told::repetition).

use std::path::{Path, PathBuf};

use maud::html;
use medveil_deid_core::detect::Language;
use medveil_report::html::say;
use medveil_words::{Words, words};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::answer::Answer;
use crate::error::JobError;
use crate::question::Question;
use crate::told::{file_error, write_file};

/// The response to a question that may have been asked before.
pub enum Reply {
    New(Box<Answer>),
    /// Too few of its patients have changed since this answer was given.
    Repeated(Box<Output>),
}

/// The files of an answer, and its date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Output {
    /// The day on which it was first given, as in `2027-01-09`.
    pub day: String,
    pub json: String,
    pub csv: String,
    /// The page, opening in English and in Chinese.
    pages: [String; 2],
    /// The main results for a terminal, in both languages.
    texts: [String; 2],
    pub shown: usize,
    pub hidden: usize,
}

const LANGUAGES: [Language; 2] = [Language::En, Language::Zh];

impl Output {
    pub fn new(answer: &Answer, question: &Question, day: String) -> Output {
        let (shown, hidden) = answer.count_figures();
        Output {
            day,
            json: answer.to_json(),
            csv: answer.to_csv(),
            pages: LANGUAGES.map(|language| answer.to_html(question, language)),
            texts: LANGUAGES.map(|language| answer.to_text(language)),
            shown,
            hidden,
        }
    }

    /// The SHA-256 digest of the answer as JSON.
    pub fn digest(&self) -> String {
        hex::encode(Sha256::digest(&self.json))
    }

    /// The page, with these notices below its title.
    pub fn page(&self, first: Language, notices: &[Words]) -> String {
        let banners = String::from_iter(notices.iter().map(Output::banner));
        let page = first.say(&self.pages[0], &self.pages[1]);
        page.replacen("</header>", &(banners + "</header>"), 1)
    }

    /// A notice as it stands in the page.
    pub fn banner(notice: &Words) -> String {
        html! { p .note { strong { (say(&notice.en, &notice.zh)) } } }.into_string()
    }

    pub fn text(&self, language: Language) -> &str {
        language.say(&self.texts[0], &self.texts[1])
    }

    /// What the reader of a repeated answer must know.
    pub fn repetition(&self) -> Words {
        let day = &self.day;
        words!(
            "This is the answer that was given on {day}. Too few of its patients have changed \
             since for a new answer to hide them.",
            "这是 {day} 给出的答复。此后发生变化的患者过少，重新计算会暴露他们的信息。"
        )
    }

    /// The file of the answer with this entry in a recipient's folder.
    pub fn path(folder: &Path, entry: &str) -> PathBuf {
        folder.join(format!("{entry}.output"))
    }

    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), JobError> {
        write_file(path, &self.to_bytes())
    }

    /// `None` if the folder does not have it.
    ///
    /// # Errors
    /// The file is damaged.
    pub fn read(folder: &Path, entry: &str) -> Result<Option<Output>, JobError> {
        let path = Output::path(folder, entry);
        if !path.exists() {
            return Ok(None);
        }
        let bytes = std::fs::read(&path).map_err(|error| file_error(&path, error))?;
        serde_json::from_slice(&bytes).map_err(|error| file_error(&path, error))
    }

    /// The content of its file.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("an output has texts and counts only")
    }
}
