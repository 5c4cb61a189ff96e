//! The one line that answers "may I share this release?". It restates the [`Conclusion`].

use medveil_deid_core::plan::Knowledge;
use medveil_words::{Text, Words, counted};

use crate::{Conclusion, Document, Draft, NextStep, Report, Verdict};

/// Whether a release may be shared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// It keeps direct identifiers.
    Identified,
    /// It does not satisfy its plan.
    Withhold,
    /// Nobody has confirmed what it holds.
    Draft,
    /// It is personal data for named recipients.
    UnderContract,
    /// It is personal data that must not leave its protected environment.
    InEnclave,
    /// It is meant for anybody, but not shown to be anonymous.
    JudgeFirst,
    /// Its risk is unknown.
    Unmeasured,
    /// Few patients are found with any knowledge.
    LowRisk,
}

impl Sharing {
    /// Whether the release must not be handed over as de-identified data.
    pub fn is_refusal(self) -> bool {
        matches!(self, Sharing::Identified | Sharing::Withhold)
    }

    fn text(self) -> Text {
        match self {
            Sharing::Identified => Text::new(
                "Do not share this release as de-identified data: it has direct identifiers.",
                "请勿作为去标识化数据共享：发布包含有直接标识符。",
            ),
            Sharing::Withhold => Text::new(
                "Do not share this release: it does not satisfy its plan.",
                "请勿共享：发布包未满足方案要求。",
            ),
            Sharing::Draft => Text::new("Do not share it.", "请勿共享。"),
            Sharing::UnderContract => {
                Text::new("Share this release only under a contract.", "须签订协议后方可共享。")
            }
            Sharing::InEnclave => Text::new(
                "Use this release only inside a protected environment, under a contract.",
                "须签订协议，且只能在受保护的环境内使用。",
            ),
            Sharing::JudgeFirst => Text::new(
                "Do not publish this release yet: it is not shown to be anonymous.",
                "暂勿公开：尚未证明发布包是匿名的。",
            ),
            Sharing::Unmeasured => Text::new(
                "Do not share this release yet: its risk was not measured.",
                "暂勿共享：发布包的风险未经度量。",
            ),
            Sharing::LowRisk => Text::new(
                "The measured risk is low enough to share this release.",
                "实测风险足够低，可以共享。",
            ),
        }
    }

    fn headline(self, open_questions: usize) -> Words {
        let Text { en, zh } = self.text();
        if open_questions == 0 || self.is_refusal() || self == Sharing::Draft {
            return self.text().into();
        }
        let questions = counted(open_questions, "open question", "open questions");
        // Answers would not lift these verdicts, so the headline must not seem to promise that.
        if matches!(self, Sharing::JudgeFirst | Sharing::Unmeasured) {
            return Words {
                en: format!("{en} It also has {questions}."),
                zh: format!("{zh}另有 {open_questions} 个待确认的问题。"),
            };
        }
        Words {
            en: format!("{en} Answer {questions} first."),
            zh: format!("{zh}请先答复 {open_questions} 个待确认的问题。"),
        }
    }
}

impl Conclusion {
    pub fn sharing(&self) -> Sharing {
        let has = |step| self.next_steps.contains(&step);
        if self.keeps_identifiers {
            Sharing::Identified
        } else if has(NextStep::Withhold) {
            Sharing::Withhold
        } else if self.is_draft() {
            Sharing::Draft
        } else if has(NextStep::JudgePublication) {
            Sharing::JudgeFirst
        } else if has(NextStep::RequireControls) {
            if self.enclave { Sharing::InEnclave } else { Sharing::UnderContract }
        } else if self.guess.is_none() && self.grade(Knowledge::Everything).is_none() {
            // Nobody finds more patients than a recipient who knows every released value.
            Sharing::Unmeasured
        } else {
            Sharing::LowRisk
        }
    }

    /// The decision in one line.
    pub fn headline(&self) -> Words {
        let decision = self.sharing().headline(self.open_questions);
        let Some(draft) = self.draft.map(Draft::notice) else { return decision };
        Words { en: format!("{} {}", draft.en, decision.en), zh: draft.zh + &decision.zh }
    }
}

impl Document {
    /// That of the conclusion, if the run came so far.
    pub fn sharing(&self) -> Sharing {
        match &self.conclusion {
            Some(conclusion) => conclusion.sharing(),
            None if self.report.keeps_identifiers() => Sharing::Identified,
            None if self.report.verdict == Verdict::Breached => Sharing::Withhold,
            None => Sharing::Unmeasured,
        }
    }

    /// The decision in one line.
    pub fn headline(&self) -> Words {
        self.conclusion.as_ref().map_or_else(|| self.sharing().headline(0), Conclusion::headline)
    }
}

impl Report {
    /// Whether a table keeps a direct identifier, which the class sizes do not take into account.
    pub(crate) fn keeps_identifiers(&self) -> bool {
        let mut assessments = self.files.iter().filter_map(|file| file.assessment.as_ref());
        assessments.any(|assessment| !assessment.identified.is_empty())
    }
}
