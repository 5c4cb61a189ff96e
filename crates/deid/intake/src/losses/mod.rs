//! Input that cannot be read. It stops a run, until a person accepts the loss of that very file.
//!
//! | module | job |
//! |---|---|
//! | `search` | tells a file's fault from other errors, and finds the losses without a run |
//! | `gaps` | what an input shows that it lacks: parts of a table, images, pixels |
//! | `names` | refuses text whose cleaning needs the names in a lost file |

pub mod gaps;
pub mod names;
pub mod search;

use medveil_errors::{Coded, Language, Message, message, phrase};
use medveil_schema::{AcceptedLoss, Schema};

use self::names::NameSource;
use crate::error::DatasetError;
use crate::source::Source;

/// A file of the input that holds data and cannot be read, or a gap that the input shows.
#[derive(Clone, Debug)]
pub struct Loss {
    /// Its name in the input. It may identify a patient, so only the steward sees it.
    pub file: String,
    pub bytes: u64,
    /// The fault, with its place in the file.
    pub cause: Message,
    pub names: NameSource,
}

impl Loss {
    pub fn of_source(source: &Source, cause: Message) -> Loss {
        let file = source.input_name().to_owned();
        Loss { file, bytes: source.size, cause, names: NameSource::of(source) }
    }

    /// That of a note with this name and size.
    pub fn of_note(file: String, bytes: u64, cause: Message) -> Loss {
        Loss { file, bytes, cause, names: NameSource::Note }
    }

    pub fn of_image(image: &medveil_dicom::Image, cause: Message) -> Loss {
        Loss { file: image.name.clone(), bytes: image.size, cause, names: NameSource::Image }
    }

    /// Who has accepted it in this dictionary.
    pub fn accepted_by<'a>(&self, dictionary: &'a Schema) -> Option<&'a str> {
        dictionary.loss(&self.file, self.bytes).map(|loss| loss.accepted_by.as_str())
    }

    /// Whether free text may need the names in this lost table or part, under any plan.
    pub fn is_needed(&self, dictionary: &Schema) -> bool {
        names::is_needed(self, dictionary)
    }

    /// What the steward is told of it, once it is accepted.
    pub fn note(&self, dictionary: &Schema) -> Message {
        let cause = &self.cause;
        match self.accepted_by(dictionary) {
            Some(by) => phrase!("lost, as {by} accepted: {cause}", "缺失（{by} 已确认）：{cause}"),
            None => phrase!("lost: {cause}", "缺失：{cause}"),
        }
    }

    /// The dictionary's entry by which this person accepts it.
    ///
    /// # Errors
    /// The name is blank.
    pub fn accept(&self, by: &str) -> Result<AcceptedLoss, Message> {
        entry(&self.file, self.bytes, by)
    }
}

/// The losses that nobody has accepted. There is at least one.
#[derive(Debug)]
pub struct OpenLosses(Vec<Loss>);

impl OpenLosses {
    pub fn losses(&self) -> &[Loss] {
        &self.0
    }

    /// A line for each of the first files, with the code of the first cause.
    pub fn causes(&self) -> Message {
        const SHOWN: usize = 20;
        let line = |loss: &Loss| loss.cause.located(loss.file.replace(char::is_control, "?"));
        let mut text = line(&self.0[0]);
        for next in self.0.iter().take(SHOWN).skip(1).map(line) {
            text = with_line(&text, &next);
        }
        if let more @ 1.. = self.0.len().saturating_sub(SHOWN) {
            text = with_line(&text, &phrase!("and {more} more", "另有 {more} 个文件"));
        }
        text
    }
}

impl Coded for OpenLosses {
    fn to_message(&self) -> Message {
        let mut text = self.causes();
        // An option would apply to the other files of the folder too.
        if self.0.iter().any(|loss| loss.cause.code() == "table.no_header") {
            let advice = phrase!(
                "for one table: medveil review INPUT --schema DICTIONARY --layout TABLE.header=yes \
                 (or `no`, or TABLE.skip-rows=N)",
                "只针对一张表：medveil review 输入 --schema 源数据字典 --layout 表名.header=yes\
                 （或 `no`，或 表名.skip-rows=N）"
            );
            text = with_line(&text, &advice);
        }
        let advice = phrase!(
            "repair the input, or accept a file's loss: medveil review INPUT --schema DICTIONARY \
             --by NAME --accept-loss FILE",
            "请修复输入，或确认接受该文件缺失：medveil review 输入 --schema 源数据字典 \
             --by 姓名 --accept-loss 文件"
        );
        with_line(&text, &advice)
    }
}

impl std::fmt::Display for OpenLosses {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.to_message().fmt(f)
    }
}

impl std::error::Error for OpenLosses {}

/// Fails unless the dictionary accepts each of the losses.
///
/// # Errors
/// [`DatasetError::Lost`].
pub fn require_accepted(losses: &[Loss], dictionary: &Schema) -> Result<(), DatasetError> {
    let open = losses.iter().filter(|loss| loss.accepted_by(dictionary).is_none());
    let mut open: Vec<Loss> = open.cloned().collect();
    if open.is_empty() {
        return Ok(());
    }
    open.sort_by(|a, b| a.file.cmp(&b.file));
    Err(DatasetError::Lost(OpenLosses(open)))
}

fn with_line(text: &Message, line: &Message) -> Message {
    let joined = |language| [text, line].map(|part| part.in_language(language)).join("\n");
    Message::new(text.code(), joined(Language::En), joined(Language::Zh))
}

pub fn entry(file: &str, bytes: u64, by: &str) -> Result<AcceptedLoss, Message> {
    let accepted_by = by.trim().to_owned();
    if accepted_by.is_empty() || by.contains(char::is_control) {
        return Err(message!(
            "sheet.no_name",
            "give the name of the person who accepts the loss",
            "请填写确认接受缺失者的姓名"
        ));
    }
    Ok(AcceptedLoss { file: file.to_owned(), bytes, accepted_by })
}
