//! The HTML incident report. It separates proven facts, statements and open questions.
//!
//! A change of its words changes what `Dossier::check` accepts: raise `PAGE` in `dossier.rs`.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use maud::{Html, html};
use medveil_evidence::{Statement, Subject};
use medveil_ledger::state::incident::{Incident, IncidentCause};
use medveil_ledger::{AccountId, Action, Digest, OrganisationId, Outcome, PublicKey};
use medveil_page::{document, name, say};
use medveil_words::{Language, Text, Words};
use serde_json::Value;

use crate::affected::percent;
use crate::case::{Case, DRILL, sha256};
use crate::dossier::{Checked, DOSSIER, EXHIBIT};
use crate::records::Act;
use crate::time::{clock, moment};

pub(crate) fn write(checked: &Checked) -> String {
    let dossier = &checked.dossier;
    let incident = dossier.incident.and_then(|id| checked.records.incident(id));
    let body = html! {
        (head(checked, incident))
        @if let Some(case) = &dossier.case { (statement(checked, case)) }
        (affected(checked))
        (time_line(checked))
        (signers(checked))
        @if let Some(case) = &dossier.case { (notices(checked, case)) }
        (method(checked))
        (exhibits(checked))
        (signatures())
        @if checked.is_drill() { (drill()) }
    };
    let title = if checked.is_drill() { "DRILL 演练" } else { "Incident report 事件报告" };
    document(title, &body, dossier.first())
}

/// The digest of a page without content.
pub(crate) fn style() -> Digest {
    sha256(document("", &html! { p {} }, Language::En).as_bytes())
}

fn text(text: Text) -> Html {
    say(text.en, text.zh)
}

fn words(words: &Words) -> Html {
    say(&words.en, &words.zh)
}

fn hash(value: impl ToString) -> Html {
    html! { span .hash.v translate="no" { (value.to_string()) } }
}

fn fact(en: &str, zh: &str, value: Html) -> Html {
    html! { div { dt { (say(en, zh)) } dd { (value) } } }
}

fn table(columns: &[Text], rows: Html) -> Html {
    html! { div .scroll { table {
        thead { tr { @for column in columns { th .tag scope="col" { (text(*column)) } } } }
        tbody { (rows) }
    } } }
}

/// A reference to an exhibit.
fn see(exhibit: Option<usize>) -> Html {
    html! { @if let Some(number) = exhibit { span .tag { "E" (number) } } }
}

/// The text with each digest cut to twelve digits. The exhibits have them whole.
fn short(text: &str) -> String {
    let cut = |part: &str| match part.len() >= 64 && part.is_ascii() {
        true => format!("{}…", &part[..12]),
        false => part.to_owned(),
    };
    text.split('/').map(cut).collect::<Vec<_>>().join("/")
}

fn organisation(checked: &Checked, id: OrganisationId) -> Html {
    let full = checked.records.name(id);
    html! { (name(&full)) @if full != id.as_str() { " (" (name(id.as_str())) ")" } }
}

fn drill() -> Html {
    html! { div .verdict.breached { p .say { (text(DRILL)) } } }
}

fn cause(cause: IncidentCause) -> Text {
    let en = match cause {
        IncidentCause::ContractFault => "Fault of a contract",
        IncidentCause::ReleaseFault => "Fault of a release",
        IncidentCause::RecipientBreach => "Breach by a recipient",
        IncidentCause::KeyFault => "Fault in keeping a key",
        IncidentCause::OperatorAct => "Act of an operator",
        IncidentCause::NotDestroyed => "Data not destroyed in time",
    };
    Text { en, zh: cause.chinese() }
}

/// Why the ledger names the organisation that it names: rule INC-1.
fn ground(cause: IncidentCause) -> Text {
    match cause {
        IncidentCause::ContractFault => {
            Text::new("It published the contract.", "该机构发布了此合同。")
        }
        IncidentCause::ReleaseFault => {
            Text::new("It owns the data and made the release.", "该机构是数据方，并制作了此发布。")
        }
        IncidentCause::RecipientBreach => {
            Text::new("It accessed the release.", "该机构访问了此发布。")
        }
        IncidentCause::KeyFault | IncidentCause::OperatorAct => {
            Text::new("The account or the object is its own.", "该账户或对象属于该机构。")
        }
        IncidentCause::NotDestroyed => Text::new(
            "It got the release and has not attested its destruction in time.",
            "该机构收到了此发布，但未按期证明销毁。",
        ),
    }
}

fn head(checked: &Checked, incident: Option<&Incident>) -> Html {
    let Checked { dossier, readings, records, affected, .. } = checked;
    let title = dossier.case.as_ref().map(|case| case.emergency.title());
    let title = title.or(incident.map(|incident| cause(incident.cause))).unwrap_or_default();
    let newest = readings.iter().max_by_key(|reading| reading.at.height);
    let opened = dossier.incident.and_then(|id| records.acts().find(|act| act.id.0 == id.0));
    html! { header {
        p .kicker { (say("Report of an incident", "事件报告")) }
        h1 { @if checked.is_drill() { (say("Drill: ", "演练：")) } (text(title)) }
        @if checked.is_drill() { (drill()) }
        dl .facts {
            @if let (Some(id), Some(incident)) = (dossier.incident, incident) {
                (fact("Incident", "事件编号", hash(id)))
                (fact("About", "涉及对象", hash(incident.object)))
                (fact("Reported by", "报告机构", organisation(checked, incident.organisation)))
            }
            @if let Some(act) = opened { (fact("Opened", "立案时间", words(&moment(act.time_ms)))) }
            @if let Some(reading) = newest {
                (fact(
                    "Ledger", "账本",
                    html! {
                        (name(&reading.chain)) ", " (say("height ", "高度 ")) (reading.at.height)
                    }
                ))
                (fact("As of", "截至", words(&moment(reading.at.time_ms))))
            }
        }
        @if let (Some(id), Some(incident)) = (dossier.incident, incident) {
            div .verdict { div {
                p .say {
                    (say("The ledger names as answerable: ", "账本认定的责任机构："))
                    (organisation(checked, incident.liable))
                }
                p {
                    (text(cause(incident.cause))) (say(". ", "。")) (text(ground(incident.cause)))
                    " "
                    (say("The record in question dates from height ", "相关记录形成于高度 "))
                    (incident.act_at)
                    " (" (see(records.exhibit(Subject::Incident(id)))) ")" (say(".", "。"))
                }
                p .note { (say(
                    "The rules of the consortium derive the organisation from the reported cause \
                     and object. They tell whose act is in question, not whether the report is \
                     true or anybody is at fault in law.",
                    "责任机构由联盟规则依所报告的原因和对象得出。它只说明涉及谁的行为，\
                     不判断报告是否属实，也不认定法律上的过错。",
                )) }
            } }
        }
        dl .cards {
            (fact("Patients", "患者人数", words(&checked.impact().patients())))
            (fact("Releases", "发布", html! { (affected.releases.len()) }))
            (fact("Signed acts", "已签署的行为", html! { (records.acts().count()) }))
            (fact("Exhibits", "证据", html! { (readings.len()) }))
        }
    } }
}

fn statement(checked: &Checked, case: &Case) -> Html {
    html! { section {
        h2 { (say("What the organisation states", "机构陈述")) }
        p .note {
            (say(
                "The ledger proves who stated this and when, not that it is true. The digest of \
                 the statement is in ",
                "账本可证明陈述者和陈述时间，不能证明其内容属实。陈述的摘要见 ",
            ))
            (see(checked.stated.as_ref().map(|act| act.exhibit))) (say(".", "。"))
        }
        p { (text(case.emergency.story())) }
        @for line in case.description.iter().flat_map(|text| text.lines()) { p { (name(line)) } }
        dl .facts {
            (fact("Stated by", "陈述机构", organisation(checked, case.organisation)))
            (fact("Discovered", "发现时间", words(&moment(case.discovered_ms))))
            (fact("Began, at the earliest", "最早开始时间", match case.since_ms {
                Some(since) => words(&moment(since)),
                None => say("not known", "尚不明确"),
            }))
            (fact("Concerns", "涉及对象", hash(case.object)))
            (fact("SHA-256 of the statement", "陈述的 SHA-256", hash(case.digest())))
            @if let Some(contact) = &case.contact { (fact("Contact", "联系方式", name(contact))) }
        }
    } }
}

fn affected(checked: &Checked) -> Html {
    let (impact, records) = (checked.impact(), &checked.records);
    let affected = &impact.data;
    let columns = [
        Text::new("Data", "数据"),
        Text::new("Owner", "数据方"),
        Text::new("Made for", "接收方"),
        Text::new("Patients", "患者人数"),
        Text::new("Records", "记录数"),
        Text::new("Risk", "重识别风险"),
        Text::new("Exhibit", "证据"),
    ];
    let rows = html! {
        @for exposure in &affected.releases { tr {
            td { (hash(short(&format!("release/{}", exposure.release)))) }
            td { (name(exposure.owner.as_str())) }
            td { (name(exposure.recipient.as_str())) }
            td { @for (version, patients) in &exposure.versions {
                div {
                    (patients) " " span .note {
                        (say(&format!("in version {version}"), &format!("第 {version} 版")))
                    }
                }
            } }
            td { (exposure.records) }
            td {
                @if exposure.one_patient {
                    (say("one patient", "单个患者"))
                } @else {
                    (percent(exposure.risk_ppm))
                }
            }
            td { (see(records.exhibit(Subject::Release(exposure.release)))) }
        } }
        @for opened in &impact.referrals { tr {
            td { (say("referrals", "转诊病历")) }
            td { (name(opened.owner.as_str())) }
            td { (name(opened.recipient.as_str())) }
            td { (opened.patients.len()) }
            td { (say("not on the ledger", "账本未记载")) }
            td { (say("not de-identified", "未去标识化")) }
            td { (see(Some(opened.exhibit))) }
        } }
        @for held in &affected.datasets { tr {
            td { (say("dataset ", "数据集 ")) (name(held.label.as_str())) }
            td { (name(held.owner.as_str())) }
            td {} td { (say("not on the ledger", "账本未记载")) } td { (held.records) } td {}
            td { (see(records.exhibit(Subject::Dataset(held.dataset)))) }
        } }
        @for (object, owner) in &affected.objects { tr {
            td { (hash(short(&format!("custody/{object}")))) }
            td { (name(owner.as_str())) }
            td {} td { (say("not on the ledger", "账本未记载")) } td {} td {} td {}
        } }
    };
    html! { section {
        h2 { (say("Data that are affected", "受影响的数据")) }
        @if impact.is_nothing() {
            p {
                (say(
                    "No exhibit shows an access to patients' data.", "没有证据显示患者数据被访问。"
                ))
            }
        } @else if !impact.owners().is_empty() {
            (table(&columns, rows))
        }
        @if !affected.releases.is_empty() {
            p {
                (say("Classes of data that were asked for: ", "申请的数据类别："))
                (words(&affected.classes())) (say(".", "。"))
            }
            p .note { (say(
                "The figures are those that each owner signed. The risk is that of \
                 re-identification. Only the owner knows who the patients are, and who is in \
                 several releases.",
                "各项数字由数据方签署。患者是谁、哪些人同时出现在多份发布中，只有数据方知道。",
            )) }
        }
        @if !impact.referrals.is_empty() {
            p {
                (say("Classes of data that referrals showed: ", "转诊调阅的数据类别："))
                (words(&impact.referred_classes())) (say(".", "。"))
            }
        }
        @if affected.incomplete { ul .warnings { li { (incomplete(checked)) } } }
    } }
}

/// Says that more may be affected, as the report's version does.
fn incomplete(checked: &Checked) -> Html {
    if checked.dossier.counts_referrals() {
        return say(
            "A part of the trail could not be read: more may be affected.",
            "部分审计记录未能读取：可能还有其他数据受到影响。",
        );
    }
    say(
        "A part of the trail could not be read, or the time line has referrals that were \
         opened: more may be affected.",
        "部分审计记录未能读取，或时间线中有转诊调阅：可能还有其他数据受到影响。",
    )
}

/// The fields of an action that tell what it is about.
fn particulars(action: &Action) -> String {
    const SHOWN: &[&str] = &[
        "cause",
        "object",
        "account",
        "organisation",
        "proposal",
        "approve",
        "label",
        "revision",
        "contract",
        "standing",
        "request",
        "release",
        "version",
        "capacity",
        "certificate",
        "step",
    ];
    let action = serde_json::to_value(action).unwrap_or_default();
    let mut parts: Vec<String> =
        action["measure"]["type"].as_str().map(Into::into).into_iter().collect();
    for fields in [&action, &action["measure"], &action["ask"]] {
        for field in SHOWN {
            match &fields[*field] {
                Value::String(text) => parts.push(format!("{field} {}", short(text))),
                value @ (Value::Number(_) | Value::Bool(_)) => {
                    parts.push(format!("{field} {value}"))
                }
                _ => {}
            }
        }
    }
    parts.join(", ")
}

/// A number for each key that signed for an account, in the order of their first acts.
fn keys(checked: &Checked) -> BTreeMap<(AccountId, PublicKey), usize> {
    let mut keys = BTreeMap::new();
    for act in checked.records.acts() {
        let next = keys.len() + 1;
        keys.entry((act.body.account, act.body.signer)).or_insert(next);
    }
    keys
}

/// Describes an action as the report's version does. Version 1 called an objection a consent.
fn describe(checked: &Checked, action: &Action) -> Text {
    if checked.dossier.page == 1 { action.spec().doc } else { action.description() }
}

fn time_line(checked: &Checked) -> Html {
    let keys = keys(checked);
    let columns = [
        Text::new("Time (UTC)", "时间（UTC）"),
        Text::new("Signed by", "签署者"),
        Text::new("Act", "行为"),
        Text::new("Outcome", "结果"),
        Text::new("Exhibit", "证据"),
    ];
    let row = |act: &Act| {
        let account = checked.records.account(act.body.account);
        html! { tr {
            td {
                span .tag { (clock(act.time_ms)) } small { (say("height ", "高度 ")) (act.height) }
            }
            td {
                @if let Some(account) = account { span .tag { (account.organisation.as_str()) } }
                small .tag {
                    "K" (keys[&(act.body.account, act.body.signer)])
                    @if let Some(account) = account {
                        ", " (say(account.capacity.name(), account.capacity.chinese()))
                    }
                }
            }
            td {
                (text(describe(checked, &act.body.action)))
                small { (name(&particulars(&act.body.action))) }
            }
            td { @match &act.outcome {
                Outcome::Applied => span .tag { (say("carried out", "已执行")) },
                Outcome::Refused(refusal) => {
                    b { (say("refused", "被拒绝")) } small { (name(&refusal.name)) }
                },
            } }
            td { (see(Some(act.exhibit))) }
        } }
    };
    let left_out = checked.dossier.left_out;
    html! { section {
        h2 { (say("Time line", "时间线")) }
        (table(&columns, html! { @for act in checked.records.acts() { (row(act)) } }))
        @if left_out > 0 { ul .warnings { li { (say(
            &format!("{left_out} more transactions belong here, and are left out."),
            &format!("另有 {left_out} 笔相关交易未列出。"),
        )) } } }
    } }
}

fn signers(checked: &Checked) -> Html {
    let mut keys: Vec<_> = keys(checked).into_iter().collect();
    keys.sort_by_key(|(_, number)| *number);
    let columns = [
        Text::new("Key", "密钥"),
        Text::new("Acts for", "所属机构"),
        Text::new("Account and public key", "账户与公钥"),
        Text::new("Signed", "签署的证据"),
    ];
    let rows = html! { @for ((id, key), number) in keys { tr {
        th scope="row" { "K" (number) }
        td { @match checked.records.account(id) {
            Some(account) => {
                (organisation(checked, account.organisation))
                small {
                    (say(account.capacity.name(), account.capacity.chinese())) ", "
                    (see(checked.records.exhibit(Subject::Account(id))))
                }
            },
            None => (say("not shown", "未示明")),
        } }
        td { (hash(id)) small { (hash(key)) } }
        td { @for act in checked.records.acts().filter(
            |act| (act.body.account, act.body.signer) == (id, key)
        ) {
            (see(Some(act.exhibit))) " "
        } }
    } } };
    html! { section { h2 { (say("Who signed what", "签署者")) } (table(&columns, rows)) } }
}

fn notices(checked: &Checked, case: &Case) -> Html {
    let columns =
        [Text::new("Law", "依据"), Text::new("To whom", "通知对象"), Text::new("When", "时限")];
    let mut duties = checked.impact().duties(&case.laws, case.discovered_ms);
    duties.retain(|duty| checked.dossier.lists(duty));
    let rows = html! { @for duty in duties { tr {
        td { (text(duty.source)) }
        td { (text(duty.whom)) small { (text(duty.condition)) } }
        td { (text(duty.when)) @if let Some(due) = duty.due_ms { small { (words(&moment(due))) } } }
    } } };
    html! { section {
        h2 { (say("Duties to notify", "通知义务")) }
        p .note { (say(
            "Counted from the stated time of discovery, for all affected data together. Whether a \
             duty holds is for lawyers to say. This report does not show whether a notice was \
             sent.",
            "自所陈述的发现时间起算，按全部受影响的数据合计。义务是否成立应由法律专业人员判断。\
             本报告不证明通知是否已发出。",
        )) }
        (table(&columns, rows))
    } }
}

fn method(checked: &Checked) -> Html {
    let dossier = serde_json::to_vec(&checked.dossier).expect("a dossier has string keys");
    html! { section .evidence {
        h2 { (say("How to check this report", "核验方法")) }
        p { (say(
            "This file contains its exhibits. Each is a part of the ledger with the signatures of \
             more than two thirds of the validators. The command below needs no network. It checks \
             every exhibit, writes this page again from them, and fails if one character differs. \
             A printed copy cannot be checked: hand over the file with it.",
            "本文件内含全部证据。每份证据都是账本的一部分，附有三分之二以上验证者的签名。\
             下列命令无须联网：它逐一核验证据，据此重新生成本页，只要有一个字符不同即告失败。\
             打印件无法核验，请连同本文件一并提交。",
        )) }
        p { code { "medveil verify FILE --genesis genesis.toml" } }
        dl {
            @if let Some(reading) = checked.readings.first() {
                dt {
                    (say(
                        "The chain. Get its genesis file from several members.",
                        "链标识。请向多个成员索取其创世文件。"
                    ))
                }
                dd { (hash(reading.chain_id)) }
            }
            dt { (say("Made with", "生成软件")) }
            dd {
                "Medveil " (name(checked.dossier.engine())) ", "
                a href={ (DOSSIER) (STANDARD.encode(dossier)) }
                download="dossier.json" { "dossier.json" }
            }
        }
        h3 { (say("What it does not prove", "本报告不能证明的事项")) }
        ul .warnings {
            li { (say("That there are no other acts. The choice of exhibits is that of whoever \
                       made the report; any member's node gives the whole trail.",
                      "不存在其他行为。证据由报告制作者选取；\
                       完整的审计记录可向任一成员的节点查询。")) }
            li {
                (say(
                    "Which person used a key. A signature shows the key alone.",
                    "使用密钥的是何人。签名只能表明所用的密钥。"
                ))
            }
            li {
                (say(
                    "What happened outside the ledger, such as the copying of data.",
                    "账本之外发生的事，例如数据被复制。"
                ))
            }
            li { (say("The exact time. It is that of the block, which the validators found close \
                       to their clocks.",
                      "精确的时间。所列时间为区块时间，验证者已确认其与各自的时钟相近。")) }
        }
    } }
}

fn exhibits(checked: &Checked) -> Html {
    let columns = [
        Text::new("Exhibit", "证据"),
        Text::new("Shows, and SHA-256 of its file", "内容及文件的 SHA-256"),
        Text::new("Height", "高度"),
    ];
    let subject = |statement: &Statement| match statement {
        Statement::History(history) => history.subject.to_string(),
        Statement::Number { subject, .. } => subject.to_string(),
        Statement::Transaction { id, .. } => format!("transaction/{id}"),
        Statement::Event { event, .. } => event.kind.to_string(),
    };
    let all = checked.dossier.exhibits.iter().zip(&checked.readings).zip(1..);
    let rows = html! { @for ((bytes, reading), number) in all { tr {
        th scope="row" {
            a href={ (EXHIBIT) (STANDARD.encode(bytes)) }
            download={ "E" (number) ".evidence" } { (see(Some(number))) }
        }
        td {
            @for statement in &reading.statements { div { (hash(subject(statement))) } }
            small { (hash(sha256(bytes))) }
        }
        td { (reading.at.height) }
    } } };
    html! { section { h2 { (say("Exhibits", "证据清单")) } (table(&columns, rows)) } }
}

fn signatures() -> Html {
    let columns = [
        Text::new("Role", "角色"),
        Text::new("Name", "姓名"),
        Text::new("Signature", "签名"),
        Text::new("Date", "日期"),
    ];
    let roles = [
        Text::new("Made the report", "报告制作人"),
        Text::new("Checked it with the command", "核验人"),
    ];
    let rows = html! {
        @for role in roles { tr { th scope="row" { (text(role)) } td {} td {} td {} } }
    };
    html! { section .sign { h2 { (say("Sign-off", "签署")) } (table(&columns, rows)) } }
}
