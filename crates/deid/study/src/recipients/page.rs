//! The accounts in words, and as one page: who has what, and the combined risk.

use maud::{Html, html};
use medveil_report::html::{name, responsive_document, say};
use medveil_words::{Language, Words, words};

use super::{
    Account, Accounts, Answer, Disclosure, Hosted, Kind, Outputs, Release, Statement, Subject,
};

impl Accounts {
    /// A page that loads nothing from elsewhere. It has no value of a patient.
    pub fn to_html(&self, first: Language) -> String {
        let title = words("What each recipient has", "各接收方已获得的数据");
        let body = html! {
            header { h1 { (show(&title)) } }
            (self.sections())
        };
        responsive_document(title.in_language(first), &body, first)
    }

    /// The content of that page.
    pub fn sections(&self) -> Html {
        let accounts = self.all();
        html! {
            @if let Err(loss) = self.check_complete() {
                p .note role="alert" { strong { (show(&loss.into())) } }
            }
            @if accounts.is_empty() && self.statements().is_empty() && self.missing() == 0 {
                p { (say("Nothing has left under this key.", "该密钥下尚无任何发布或答复。")) }
            }
            @for account in &accounts { (account.to_html()) }
            @if !self.statements().is_empty() {
                h2 { (say("Statements", "人工登记")) }
                ul { @for statement in self.statements() { li { (show(&statement.in_words())) } } }
            }
        }
    }
}

impl Account {
    pub fn title(&self) -> Words {
        match (&self.names[..], &self.study) {
            ([], Some(study)) => words!("The recipient of {study}", "研究 {study} 的接收方"),
            ([], None) => words("Unnamed recipient of answers", "未指名的答复接收方"),
            (names, _) => words(names.join(" = "), names.join(" = ")),
        }
    }

    /// What all its disclosures reveal together.
    pub fn summary(&self) -> Words {
        let records = match (self.risk(), self.latest_releases().len()) {
            (_, 0) => words("It holds no records.", "未持有明细数据。"),
            (Some(risk), _) => {
                let percent = 100.0 * risk;
                words!(
                    "With all its records, it finds up to {percent:.1} % of the patients.",
                    "合并其持有的全部明细，至多可找出 {percent:.1}% 的患者。"
                )
            }
            (None, _) => words(
                "The risk of its records was not measured as a whole.",
                "其持有的明细未作合并风险度量。",
            ),
        };
        let answers = self.disclosures.iter().filter_map(Disclosure::answer);
        let (all, exact) = (answers.clone().count(), answers.filter(|own| own.is_exact()).count());
        match all {
            0 => records,
            _ => words(
                format!("{} Answers: {all}, of which exact: {exact}.", records.en),
                format!("{}答复 {all} 次，其中精确答复 {exact} 次。", records.zh),
            ),
        }
    }

    fn to_html(&self) -> Html {
        html! {
            h2 { (show(&self.title())) }
            p { (show(&self.summary())) }
            div .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (say("When", "时间")) }
                    th scope="col" { (say("What", "内容")) }
                    th scope="col" { (say("Protection", "保护情况")) }
                } }
                tbody { @for entry in &self.disclosures { tr {
                    td { (entry.time) }
                    th scope="row" { (show(&entry.content())) }
                    td { (show(&entry.protection())) }
                } } }
            } }
        }
    }
}

impl Disclosure {
    /// What has left.
    pub fn content(&self) -> Words {
        match &self.kind {
            Kind::Release(Release { study, number, patients: Some(patients), .. }) => words!(
                "{study}, delivery {number}: {patients} patients",
                "{study} 第 {number} 次交付：{patients} 名患者"
            ),
            Kind::Release(Release { study, number, .. }) => {
                words!("{study}, delivery {number}", "{study} 第 {number} 次交付")
            }
            Kind::Answer(Answer { title, .. }) => words!("answer: {title}", "答复：{title}"),
            Kind::Hosted(Hosted { study, number, patients, .. }) => words!(
                "hosted study {study}, delivery {number}: {patients} patients",
                "托管研究 {study} 第 {number} 批数据：{patients} 名患者"
            ),
            Kind::Outputs(Outputs { study, run, title, .. }) => words!(
                "outputs of {study}, run {run}: {title}",
                "{study} 第 {run} 次运行的结果：{title}"
            ),
        }
    }

    /// Its time, content and protection in one line.
    pub fn in_words(&self) -> Words {
        let (time, content, protection) = (&self.time, self.content(), self.protection());
        words(
            format!("{time:<22}{}; {}", content.en, protection.en),
            format!("{time:<22}{}；{}", content.zh, protection.zh),
        )
    }

    /// Its risk or its rules, and what has become of it.
    pub fn protection(&self) -> Words {
        match &self.kind {
            _ if self.is_destroyed => words("destroyed", "已销毁"),
            _ if self.is_lost => words("its record is lost", "记录已丢失"),
            Kind::Release(Release { risk: Some(risk), knows: Some(knows), .. }) => {
                let (percent, knows) = (100.0 * risk, medveil_report::knowledge(*knows));
                words(
                    format!("{percent:.1} % are found, knowing {}", knows.en),
                    format!("已知{}时，可找出 {percent:.1}%", knows.zh),
                )
            }
            Kind::Release(_) => words("no measured risk", "无风险度量"),
            Kind::Answer(Answer { rules, approved_by: Some(name), .. }) => {
                words!("exact ({rules}), approved by {name}", "精确（{rules}），{name} 已批准")
            }
            Kind::Answer(answer @ Answer { rules, .. }) if answer.awaits_review() => {
                words!("exact ({rules}), awaits review", "精确（{rules}），待审核")
            }
            Kind::Answer(Answer { rules, .. }) if rules.is_empty() => {
                words("read in from a history", "自原有的答复记录导入")
            }
            Kind::Answer(Answer { rules, .. }) => words!("noise ({rules})", "已加噪（{rules}）"),
            Kind::Hosted(_) => words("only its scripts read them", "仅供其脚本读取"),
            Kind::Outputs(Outputs { approved_by, .. }) => words(
                format!("exact, approved by {}", approved_by.join(" and ")),
                format!("精确，{} 已批准", approved_by.join("、")),
            ),
        }
    }
}

impl Statement {
    pub fn in_words(&self) -> Words {
        let subject = match &self.subject {
            Subject::Same { names: [one, other] } => {
                words!("{one} and {other} are one recipient", "{one}与{other}是同一接收方")
            }
            Subject::Different { names: [one, other] } => {
                words!("{one} and {other} share no data", "{one}与{other}互不共享数据")
            }
            Subject::Moved { study, to } => {
                words!("only {to} has the study {study}", "研究 {study} 仅由{to}持有")
            }
            Subject::Destroyed { study } => {
                words!("the study {study} is destroyed", "研究 {study} 的数据已销毁")
            }
            Subject::Compared { study } => words!(
                "no exact figure covers a variable of the study {study}",
                "已有的精确数字均不涉及研究 {study} 的变量"
            ),
            Subject::Loss => words("work goes on without lost records", "在记录丢失的情况下继续"),
        };
        let (time, by) = (&self.time, &self.by);
        words(format!("{time}, {by}: {}", subject.en), format!("{time}，{by}：{}", subject.zh))
    }
}

fn show(text: &Words) -> Html {
    if text.en == text.zh { name(&text.en) } else { say(&text.en, &text.zh) }
}
