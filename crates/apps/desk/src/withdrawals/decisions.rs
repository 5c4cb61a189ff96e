//! The buttons that settle a line. Each one replaces a line of the list, or adds one.

use maud::{Html, html};
use medveil_persons::register::{Finding, Patient, Status};
use medveil_web::Look;

use super::{list, table};
use crate::form;

pub(super) struct Decisions<'a> {
    look: &'a Look,
    url: String,
    lines: Vec<&'a str>,
    findings: &'a [Finding],
}

impl<'a> Decisions<'a> {
    pub(super) fn new(look: &'a Look, url: String, list: &'a str, findings: &'a [Finding]) -> Self {
        Self { look, url, lines: list::lines(list).collect(), findings }
    }

    /// A line that holds the release, with its ways out.
    pub(super) fn question(&self, finding: &Finding) -> Html {
        let (look, line) = (self.look, self.line(finding));
        html! { section .panel {
            h3 { bdi .name { (finding.text) } " " (table::state(look, finding)) }
            @for patient in &finding.patients { p { (table::patient(look, patient)) } }
            p { (advice(look, finding.status)) }
            @if line.is_none() {
                p .note { (look.say(
                    "This line is from an earlier list of the study.", "此行来自本研究此前的清单。"
                )) }
            }
            ul .checklist {
                @for patient in &finding.doubtful { li { (self.doubtful(finding, patient)) } }
            }
            @if finding.status != Status::Duplicate { (self.correction(finding)) }
            div .rows {
                @if finding.status != Status::Duplicate {
                    (self.button(look.say("Dismiss", "忽略"), line, &dismissal(finding)))
                }
                @if line.is_some() { (self.removal(line)) }
            }
        } }
    }

    /// The button that undoes a settled line.
    pub(super) fn undo(&self, finding: &Finding) -> Html {
        let (look, line) = (self.look, self.line(finding));
        match finding.status {
            _ if line.is_some() && finding.is_new => self.removal(line),
            Status::Withdrawn => {
                let title = look.say("Take the withdrawal back", "取消撤回");
                self.button(title, line, &format!("+{}", finding.text))
            }
            _ => html! {},
        }
    }

    pub(super) fn removal(&self, line: Option<&str>) -> Html {
        self.button(self.look.say("Remove the line", "删除此行"), line, "")
    }

    fn doubtful(&self, finding: &Finding, patient: &Patient) -> Html {
        let look = self.look;
        let mut withdrawn = self.findings.iter().filter(|other| other.status == Status::Withdrawn);
        let is_withdrawn = withdrawn.any(|other| other.patients.contains(patient));
        html! {
            div { (table::patient(look, patient)) }
            @match line_for(patient) {
                _ if is_withdrawn => (look.say("Left out", "不予交付")),
                Some(line) if finding.status == Status::Duplicate => {
                    (self.button(look.say("Same person", "是同一人"), None, &line))
                    @let consent = format!("+{line}");
                    (self.button(look.say("Somebody else", "不是同一人"), None, &consent))
                },
                // The unclear line stays, since it may name a second patient too.
                Some(line) if !finding.text.starts_with('+') => {
                    (self.button(look.say("Has withdrawn", "此人已撤回"), None, &line))
                },
                _ => {},
            }
        }
    }

    fn correction(&self, finding: &Finding) -> Html {
        let (look, line) = (self.look, self.line(finding));
        let text = match finding.status {
            Status::NotWithdrawn => finding.text.trim_start_matches('+'),
            _ => &finding.text,
        };
        html! { form method="post" action=(self.url) autocomplete="off" {
            (replaced(line))
            // A line of the study's record cannot be removed.
            @if line.is_none() { input type="hidden" name="dismissal" value=(dismissal(finding)); }
            label .field {
                (look.say("Correct number", "正确的编号"))
                textarea name="withdrawn" rows="2" required { (text) }
            }
            button { (look.say("Correct", "更正")) }
        } }
    }

    fn button(&self, title: &str, old: Option<&str>, new: &str) -> Html {
        html! { form method="post" action=(self.url) {
            (replaced(old))
            button .quiet name="withdrawn" value=(new) { (title) }
        } }
    }

    /// `None` if only the study's record has it.
    fn line(&self, finding: &Finding) -> Option<&'a str> {
        self.lines.get(finding.position?.checked_sub(1)?).copied()
    }
}

fn replaced(line: Option<&str>) -> Html {
    html! { @if let Some(line) = line {
        input type="hidden" name="line" value=(form::encode(line));
    } }
}

fn dismissal(finding: &Finding) -> String {
    format!("dismiss: {}", finding.text)
}

/// A line that names this patient alone.
fn line_for(patient: &Patient) -> Option<String> {
    match patient {
        Patient { number, column, .. } if !number.is_empty() => Some(format!("{column}: {number}")),
        Patient { pseudonym, .. } => (!pseudonym.is_empty()).then(|| pseudonym.clone()),
    }
}

fn advice(look: &Look, status: Status) -> &'static str {
    match status {
        Status::Ambiguous => look.say(
            "Check that name and number agree, and give each patient a line with only their \
             number. Or choose those who have withdrawn, and then dismiss this line.",
            "请核对姓名与编号是否相符，每行只写一名患者的编号；\
             也可以先选出已撤回的患者，再忽略此行。",
        ),
        Status::Duplicate => look.say(
            "Another record shares a number with this patient. If it is the same person's, it is \
             left out too.",
            "另有档案与该患者的某个编号相同。若是同一人，该档案也不予交付。",
        ),
        Status::NotWithdrawn => look.say(
            "A plus sign takes a withdrawal back, but this patient has none. If they withdraw now, \
             correct the line to their number alone.",
            "加号表示取消撤回，但该患者并未撤回。若其现在要求撤回，请更正为不带加号的编号。",
        ),
        Status::Incomplete => look.say(
            "Earlier exports were too large to remember this patient's other numbers. Add each \
             of them, and then dismiss this line. The patient stays withdrawn.",
            "此前的导出数据过大，未能记住该患者的其他编号。请逐一添加后再忽略此行，\
             该患者仍为撤回状态。",
        ),
        _ => look.say(
            "No patient of this or an earlier export has this number. If it is mistyped, its \
             patient would be delivered. Dismiss it only if it names no patient of the study yet.",
            "本次及以往的导出数据中都没有此编号。若是填写有误，该患者的数据仍会被交付。\
             仅当本研究中确实尚无此人时，才可忽略。",
        ),
    }
}
