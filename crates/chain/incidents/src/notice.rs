//! Drafts of notices. They have the parts that PIPL Art. 57, GDPR Art. 33(3) and 34(2), and
//! 45 CFR 164.404(c) ask for. Facts that only people know are left open, in square brackets.

use medveil_ledger::{IncidentId, OrganisationId};
use medveil_words::{Language, Words, words};

use crate::affected::{Affected, percent};
use crate::case::{Case, DRILL};
use crate::impact::Impact;
use crate::law::Addressee;
use crate::records::Records;
use crate::step::{Remedy, Step};
use crate::time::moment;

/// The draft of a notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The name of its file: `hospital-1-to-patients.zh.txt`.
    pub file: String,
    /// Its recipient.
    pub addressee: Addressee,
    pub text: String,
}

/// The notices of a case, in both languages. Each owner of affected data tells the regulator and
/// its own patients, and is told by the organisation of the case. If no data are affected, there is
/// only a notice to the regulator.
pub fn notices(
    case: &Case,
    incident: Option<IncidentId>,
    affected: &Affected,
    steps: &[Step],
    records: &Records,
) -> Vec<Notice> {
    Impact::from(affected.clone()).notices(case, incident, steps, records)
}

impl Impact {
    /// See [`notices`].
    pub fn notices(
        &self,
        case: &Case,
        incident: Option<IncidentId>,
        steps: &[Step],
        records: &Records,
    ) -> Vec<Notice> {
        let mut wanted = Vec::new();
        for owner in self.owners() {
            wanted.extend([(owner, Addressee::Regulator), (owner, Addressee::Patients)]);
            if owner != case.organisation {
                wanted.push((owner, Addressee::Owner));
            }
        }
        if wanted.is_empty() {
            wanted.push((case.organisation, Addressee::Regulator));
        }
        let mut notices = Vec::new();
        for (owner, addressee) in wanted {
            let affected = &self.of_owner(owner);
            let (sender, to) = match addressee {
                Addressee::Regulator => (owner, "regulator".to_owned()),
                Addressee::Patients => (owner, "patients".to_owned()),
                Addressee::Owner => (case.organisation, format!("member-{owner}")),
            };
            for (language, tag) in [(Language::En, "en"), (Language::Zh, "zh")] {
                let draft =
                    Draft { case, incident, affected, steps, records, sender, addressee, language };
                let file = case.file(&format!("{sender}-to-{to}.{tag}.txt"));
                notices.push(Notice { file, addressee, text: draft.write() });
            }
        }
        notices
    }
}

struct Draft<'a> {
    case: &'a Case,
    incident: Option<IncidentId>,
    affected: &'a Impact,
    steps: &'a [Step],
    records: &'a Records,
    sender: OrganisationId,
    addressee: Addressee,
    language: Language,
}

impl Draft<'_> {
    fn say(&self, en: impl Into<String>, zh: impl Into<String>) -> String {
        words(en, zh).into_language(self.language)
    }

    fn time(&self, time_ms: u64) -> String {
        moment(time_ms).in_language(self.language).to_owned()
    }

    fn is_for_patients(&self) -> bool {
        self.addressee == Addressee::Patients
    }

    fn write(&self) -> String {
        let title = match self.is_for_patients() {
            true => self.say("Notice about your medical data", "关于您的医疗数据的告知书"),
            false => self.say("Notice of a data security incident", "数据安全事件报告"),
        };
        let sender = self.records.name(self.sender);
        let mut parts = vec![
            self.instructions(),
            self.say(format!("{title}\nFrom: {sender}"), format!("{title}\n发出机构：{sender}")),
        ];
        for (heading, lines) in [
            (self.say("What happened", "事件情况及原因"), self.what_happened()),
            (self.say("Which data", "涉及的信息"), self.which_data()),
            (self.say("Possible harm", "可能造成的危害"), vec![self.harm()]),
            (self.say("What is being done", "补救措施"), self.measures()),
            (self.say("What patients can do", "个人可以采取的措施"), self.advice()),
            (self.say("Contact", "联系方式"), vec![self.contact()]),
        ] {
            parts.push(format!("{heading}\n{}", lines.join("\n")));
        }
        if self.case.drill {
            // In the letter too, since the part above the line is cut off before sending.
            let mark = format!("*** {} ***", DRILL.in_language(self.language));
            parts.insert(1, mark.clone());
            parts.insert(0, mark.clone());
            parts.push(mark);
        }
        parts.join("\n\n") + "\n"
    }

    /// The part for the sender: who must get the notice, and when.
    fn instructions(&self) -> String {
        let mut lines = vec![self.say(
            "DRAFT, not legal advice. Check it, fill in what is in [brackets], and remove all down \
             to the line.",
            "草稿，不构成法律意见。请核对内容，补全 [方括号] 部分，并删除横线及以上内容。",
        )];
        let duties = self.affected.duties(&self.case.laws, self.case.discovered_ms);
        for duty in duties.iter().filter(|duty| duty.addressee == self.addressee) {
            let [source, whom, when, condition] =
                [duty.source, duty.whom, duty.when, duty.condition]
                    .map(|text| text.in_language(self.language));
            let due = duty.due_ms.map(|due| self.time(due)).map_or_else(String::new, |due| {
                self.say(format!(": by {due}"), format!("：截止 {due}"))
            });
            lines.push(self.say(
                format!("- {source}: to {whom}, {when}{due} ({condition})"),
                format!("- {source}：通知{whom}，{when}{due}（{condition}）"),
            ));
        }
        lines.push("-".repeat(72));
        lines.join("\n")
    }

    fn what_happened(&self) -> Vec<String> {
        let case = self.case;
        let discovered = self.time(case.discovered_ms);
        let mut lines = vec![
            case.emergency.story().in_language(self.language).to_owned(),
            case.description.clone().unwrap_or_else(|| {
                self.say("[the cause, as far as it is known]", "[已查明的原因]")
            }),
            self.say(
                format!("It was discovered at {discovered}."),
                format!("发现时间：{discovered}。"),
            ),
            match case.since_ms.map(|since| self.time(since)) {
                Some(since) => self.say(
                    format!("It began at {since} at the earliest."),
                    format!("最早可能的开始时间：{since}。"),
                ),
                None => self.say("When it began is not known yet.", "开始时间尚未查明。"),
            },
        ];
        if !self.is_for_patients() {
            let object = case.object;
            lines.push(self.say(format!("It concerns {object}."), format!("涉及对象：{object}。")));
            if let Some(id) = self.incident {
                lines.push(self.say(
                    format!("The consortium's ledger has it as incident/{id}."),
                    format!("联盟账本上的记录：incident/{id}。"),
                ));
            }
        }
        lines
    }

    fn which_data(&self) -> Vec<String> {
        let Impact { data: affected, referrals } = self.affected;
        if self.affected.is_nothing() {
            return vec![self.say(
                "The ledger shows no access to patients' data through this incident.",
                "账本未显示有患者数据因本事件被访问。",
            )];
        }
        let mut lines = Vec::new();
        if !affected.releases.is_empty() {
            let classes = affected.classes();
            lines.push(self.say(
                format!("Data that were prepared for sharing: {}.", classes.en),
                format!("为共享而制作的数据：{}。", classes.zh),
            ));
        }
        if !referrals.is_empty() {
            let Words { en, zh } = self.affected.referred_classes();
            lines.push(self.say(
                format!("Records that were shown in a referral, not de-identified: {en}."),
                format!("转诊或会诊时调阅的病历（未去标识化）：{zh}。"),
            ));
        }
        if !affected.datasets.is_empty() || !affected.objects.is_empty() {
            lines.push(self.say(
                "The organisation's own records: [which kinds; whether with names and identity \
                 numbers].",
                "本机构自有的记录：[信息种类；是否含姓名、证件号码]。",
            ));
        }
        if affected.incomplete {
            lines.push(self.say("More data may be affected.", "可能还有其他数据受到影响。"));
        }
        if self.is_for_patients() {
            return lines;
        }
        let patients = self.affected.patients();
        // The ledger does not know how many records a referral has shown.
        let records = match (affected.records(), referrals.is_empty()) {
            (records, true) => records.to_string(),
            (0, false) => self.say("not known", "尚不明确"),
            (records, false) => self.say(format!("at least {records}"), format!("至少 {records}")),
        };
        lines.push(self.say(
            format!("Patients: {}. Records: {records}.", patients.en),
            format!("患者人数：{}。记录数：{records}。", patients.zh),
        ));
        for opened in referrals {
            let (count, recipient) = (opened.patients.len(), self.records.name(opened.recipient));
            lines.push(self.say(
                format!("- patients whose referrals were opened at {recipient}: {count}"),
                format!("- 被{recipient}调阅转诊病历的患者：{count} 名"),
            ));
        }
        for exposure in &affected.releases {
            let (release, recipient) = (exposure.release, self.records.name(exposure.recipient));
            lines.push(self.say(
                format!("- release/{release}, made for {recipient}"),
                format!("- release/{release}，接收方：{recipient}"),
            ));
        }
        lines.extend(
            affected.datasets.iter().map(|held| format!("- {}/{}", held.owner, held.label)),
        );
        lines.extend(affected.objects.keys().map(|object| format!("- custody/{object}")));
        lines
    }

    fn harm(&self) -> String {
        if self.affected.is_nothing() {
            return self.say("None to patients is known.", "目前未发现对患者的危害。");
        }
        let harm = self.say(
            "Others could learn about a patient's health, and use that for fraud or \
             discrimination.",
            "他人可能得知患者的健康状况，并用于诈骗或歧视。",
        );
        let before = match self.affected.risk_ppm().map(percent) {
            Some(risk) => self.say(
                format!(
                    "The data were de-identified. The chance that somebody picks out a person's \
                     record was measured as at most {risk}; it is higher for whoever knows more \
                     about the person. "
                ),
                format!(
                    "数据已经去标识化。经测算，他人认出某人记录的概率至多为 {risk}；\
                     掌握更多背景信息者概率更高。"
                ),
            ),
            None => self.say("The data may show who the patients are. ", "数据可能显示患者身份。"),
        };
        before + &harm
    }

    fn measures(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for step in self.steps {
            let is_internal = matches!(step.remedy, Remedy::NoteCase | Remedy::HandOverKey);
            let remedy = step.remedy.text().in_language(self.language);
            let line = match step.progress.is_done() {
                true => self.say(format!("- Done: {remedy}."), format!("- 已完成：{remedy}。")),
                false => self.say(format!("- Planned: {remedy}."), format!("- 拟采取：{remedy}。")),
            };
            if !is_internal && !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.push(
            self.say(
                "Copies that were already taken cannot be recalled.",
                "已被取走的副本无法收回。",
            ),
        );
        lines
    }

    fn advice(&self) -> Vec<String> {
        vec![
            self.say(
                "- Be wary of calls and messages that mention your health and ask for money, \
                 passwords or codes.",
                "- 对提及您的健康状况并索要钱款、密码或验证码的来电和信息保持警惕。",
            ),
            self.say(
                "- Check your insurance statements for treatments that you did not receive.",
                "- 核对医保和保险记录，留意并非本人接受的诊疗。",
            ),
            self.say(
                "- Review your consents under My data, or ask us. You can withdraw them at any \
                 time.",
                "- 在“我的数据”中查看您的授权，或向我们查询。您可以随时撤回授权。",
            ),
        ]
    }

    fn contact(&self) -> String {
        let own = self.case.contact.clone().filter(|_| self.sender == self.case.organisation);
        own.unwrap_or_else(|| {
            self.say(
                "[name of the data protection officer; telephone, e-mail or postal address]",
                "[个人信息保护负责人；电话、电子邮箱或通信地址]",
            )
        })
    }
}
