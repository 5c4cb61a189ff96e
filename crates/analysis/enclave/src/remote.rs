//! What a member can ask of a study from elsewhere. No question leads to its tables.

use std::sync::atomic::AtomicBool;

use medveil_errors::{Coded, Message, message};
use medveil_words::{Language, Words};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Decision, EnclaveError, Member, Overview, Role, Run, Script, Study};

/// A question, with the type of its answer.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Question {
    /// [`Home`].
    Home,
    /// [`Files`](crate::Files).
    Kit,
    /// [`RunView`](crate::RunView). The language is a tag.
    Submit { title: String, script: Script, language: String },
    /// [`RunView`](crate::RunView).
    Run(u32),
    /// [`Status`](crate::Status).
    Refuse { run: u32, reason: String },
    /// [`Run`].
    Cancel(u32),
}

/// A study as one member sees it.
#[derive(Serialize, Deserialize)]
pub struct Home {
    pub study: Overview,
    pub role: Role,
    pub runs: Vec<Run>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Reply<T> {
    Answer(T),
    Error { en: String, zh: String },
}

impl Study {
    pub fn home(&self, member: &Member) -> Result<Home, EnclaveError> {
        Ok(Home { study: self.overview()?, role: member.role(), runs: self.runs(member)? })
    }

    /// The answer to a [`Question`], for [`encode`].
    pub fn answer(
        &self,
        member: &Member,
        question: Value,
        cancelled: &AtomicBool,
    ) -> Result<Value, EnclaveError> {
        Ok(match serde_json::from_value(question).map_err(|_| unreadable())? {
            Question::Home => json!(self.home(member)?),
            Question::Kit => json!(self.kit()?),
            Question::Submit { title, script, language } => {
                let language = Language::of_tag(&language).unwrap_or(Language::En);
                let run = self.submit(member, &title, script, language, cancelled)?;
                json!(self.view(member, run.number)?)
            }
            Question::Run(number) => json!(self.view(member, number)?),
            Question::Cancel(number) => json!(self.cancel(member, number)?),
            Question::Refuse { run, reason } => {
                json!(self.review(member, run, Decision::Refuse(reason))?)
            }
        })
    }
}

/// An answer or an error, as it travels.
pub fn encode(result: Result<Value, impl Coded>) -> Value {
    let reply = match result.map_err(|error| Words::from(error.to_message())) {
        Ok(answer) => Reply::Answer(answer),
        Err(Words { en, zh }) => Reply::Error { en, zh },
    };
    json!(reply)
}

/// The inverse of [`encode`].
pub fn decode<T: DeserializeOwned>(reply: Value) -> Result<T, Message> {
    match serde_json::from_value(reply).map_err(|_| unreadable())? {
        Reply::Answer(answer) => Ok(answer),
        Reply::Error { en, zh } => Err(Message::new("enclave.runner", en, zh)),
    }
}

fn unreadable() -> Message {
    message!(
        "enclave.runner",
        "invalid message; use the same version of Medveil as the host's runner",
        "消息无效；请使用与托管方运行程序相同版本的 Medveil"
    )
}
