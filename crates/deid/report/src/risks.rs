//! Divides the risks of a release into the one that its plan limits, and those beyond it.

use medveil_deid_core::assess::Grade;
use medveil_deid_core::plan::Knowledge;
use medveil_words::{Text, Words, words};

use crate::{Conclusion, NextStep, Report, Warning, knowledge, percent_found};

impl Conclusion {
    /// The heading of [`Conclusion::risk`].
    pub(crate) fn limited_title(&self) -> Text {
        match self.limit {
            Some(_) => Text::new("The risk that the plan limits", "方案限制的风险"),
            None => Text::new("The risk of being found", "患者被找出的风险"),
        }
    }

    /// The heading of [`Conclusion::higher_risks`].
    pub(crate) fn unlimited_title(&self) -> Text {
        if self.next_steps.contains(&NextStep::RequireControls) {
            Text::new("What only the contract protects against", "只能靠协议防范的风险")
        } else {
            Text::new("What the plan does not limit", "方案未限制的风险")
        }
    }

    /// The risks above that of the assumed knowledge. Similar ones share a grade and a paragraph.
    pub(crate) fn higher_risks(&self) -> Vec<(&Grade, Words)> {
        let assumed = self.grade(self.knows);
        let is_higher = |grade: &&Grade| {
            assumed.is_none_or(|assumed| {
                (grade.guess > assumed.guess || grade.lower_guess > assumed.lower_guess)
                    && percent_found(grade) != percent_found(assumed)
            })
        };
        let mut groups: Vec<Vec<&Grade>> = Vec::new();
        for grade in self.grades.iter().filter(is_higher) {
            match groups.iter_mut().find(|group| is_similar(group[0], grade)) {
                Some(group) if group.iter().any(|other| repeats(grade, other)) => {}
                Some(group) => group.push(grade),
                None => groups.push(vec![grade]),
            }
        }
        groups.iter().map(|group| (group[0], self.paragraph(group))).collect()
    }

    fn paragraph(&self, group: &[&Grade]) -> Words {
        let mut paragraph = self.risk_from(group[0]);
        for grade in &group[1..] {
            let (Text { en, zh }, found) = (knowledge(grade.knows), percent_found(grade));
            let about = if grade.complete { "" } else { "≈ " };
            let more = words!(" With {en}: {about}{found}.", "掌握{zh}：{about}{found} 名。");
            paragraph.en += &more.en;
            paragraph.zh += &more.zh;
        }
        paragraph
    }
}

impl Report {
    /// Says that the true dates are no secret, if the stated risks already assume that.
    pub fn shift_caveat(&self) -> Option<Text> {
        let note = Warning::known_shift();
        self.warnings(note.code).any(|(_, own)| *own == note).then_some(Text::new(
            "A recipient can often compute the date shifts from the extract's period.",
            "接收方往往能根据数据的起止时间算出日期平移量。",
        ))
    }
}

/// Whether two pictures would differ by at most ten patients.
fn is_similar(one: &Grade, other: &Grade) -> bool {
    let lower = one.lower_guess.zip(other.lower_guess);
    lower.into_iter().chain([(one.guess, other.guess)]).all(|(a, b)| (a - b).abs() <= 0.1)
}

/// Whether `more` only says that more knowledge finds as many patients.
fn repeats(more: &Grade, less: &Grade) -> bool {
    let is_included = match more.knows {
        Knowledge::Everything => true,
        Knowledge::Chart | Knowledge::EveryVisit => less.knows == Knowledge::OneVisit,
        _ => false,
    };
    is_included && percent_found(more) == percent_found(less)
}
