//! A file that cannot be read, and the losses that nobody has accepted yet.

use medveil_errors::{Coded, Language, Message, phrase};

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

/// The losses that nobody has accepted. There is at least one.
#[derive(Debug)]
pub struct OpenLosses(pub(crate) Vec<Loss>);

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

fn with_line(text: &Message, line: &Message) -> Message {
    let joined = |language| [text, line].map(|part| part.in_language(language)).join("\n");
    Message::new(text.code(), joined(Language::En), joined(Language::Zh))
}

/// Whose names a lost file would have given to the cleaner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameSource {
    /// Nobody's: its columns or resources name no people.
    None,
    /// Nobody's: it is a text itself.
    Note,
    /// Anybody's, unless the dictionary describes the file.
    Unknown,
    /// Those of its own patients. Other messages and bundles name theirs.
    Record,
    /// That of one patient, whom the other images of its folder name too.
    Image,
    /// Those that the columns of its table have.
    Part,
    /// Nobody's: it holds pixels or a genome.
    Bulk,
}
