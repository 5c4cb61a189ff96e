//! An offer in words, and the page of a proven one. Neither names the patient.

use maud::html;
use medveil_deid_core::detect::Language;
use medveil_facts::{Comparison, Condition, Fact};
use medveil_ledger::state::offer::Offer;
use medveil_report::html::{document, name, say};
use medveil_steward::console::Console;
use medveil_words::{Text, Words, words};

use super::super::evidence::time;
use super::files::OfferFile;

/// The asker, the purpose and the conditions; `None` if the question cannot be read.
pub(super) fn asked(offer: &Offer, console: &Console) -> Option<String> {
    let (asker, hospital, purpose) = (offer.asker, offer.terms.hospital, offer.terms.purpose);
    let until = time(offer.terms.until_ms);
    let mut said = console.say(
        format!(
            "`{asker}` asks, for {purpose} and until {until}, whether `{hospital}` has recorded:"
        ),
        format!(
            "`{asker}` 为{}之目的（有效期至 {until}）询问 `{hospital}` 是否记录有：",
            purpose.chinese()
        ),
    );
    for (condition, number) in offer.terms.read_question()?.conditions().iter().zip(1..) {
        said += &format!("\n  {number}. {}", describe(condition).in_language(console.language()));
    }
    Some(said)
}

/// A condition in English and Chinese.
fn describe(condition: &Condition) -> Words {
    let fact = match condition.fact() {
        Fact::Diagnosis(codes) => words(
            format!("a diagnosis under ICD-10 {}", codes.join(" or ")),
            format!("属于 ICD-10 {} 的诊断", codes.join(" 或 ")),
        ),
        Fact::Result { test, comparison, threshold, unit } => {
            let Text { en, zh } = match comparison {
                Comparison::AtLeast => Text::new("of at least", "不低于"),
                Comparison::Above => Text::new("above", "高于"),
                Comparison::AtMost => Text::new("of at most", "不高于"),
                Comparison::Below => Text::new("below", "低于"),
            };
            let amount = format!("{threshold} {unit}").trim_end().to_owned();
            words(
                format!("a result for {test} {en} {amount}"),
                format!("{test} {zh} {amount} 的结果"),
            )
        }
    };
    match condition.since() {
        Some(day) => words(
            format!("{}, on {day} or later", fact.en),
            format!("{}，日期不早于 {day}", fact.zh),
        ),
        None => fact,
    }
}

/// A page that loads nothing from elsewhere. `height` is that of the offer's latest version.
pub(super) fn page(file: &OfferFile, offer: &Offer, height: u64, first: Language) -> String {
    let Offer { asker, terms, proven } = offer;
    let (hospital, purpose) = (terms.hospital, terms.purpose);
    let question = terms.read_question();
    let conditions = question.iter().flat_map(|it| it.conditions()).map(describe);
    let mut cited = vec![
        ("chain", "链", file.chain.to_string()),
        ("offer", "证明请求", file.id.to_string()),
        ("commitment to the patient", "患者承诺", hex::encode(&terms.subject)),
        ("height", "高度", height.to_string()),
    ];
    cited.extend(proven.iter().flat_map(|proven| {
        [
            ("time", "时间", time(proven.time_ms)),
            ("transaction with the proof", "含证明的交易", proven.transaction.to_string()),
            ("version of the hospital's key", "医院密钥版本", proven.key_version.to_string()),
        ]
    }));
    let body = html! {
        header {
            p .kicker { (say("One fact, without the record", "只证事实，不示病历")) }
            h1 { (say("Proven", "已获证明")) }
            p { (say(
                &format!("{asker} asked, for {purpose}, about one patient. {hospital} has signed \
                          for this patient:"),
                &format!(
                    "{asker} 为{}之目的就一名患者提问。{hospital} 为该患者签署过：",
                    purpose.chinese()
                ),
            )) }
        }
        ol { @for condition in conditions { li { (say(&condition.en, &condition.zh)) } } }
        h2 { (say("Limits", "局限")) }
        p { (say(
            "Each line is true of at least one record. That need not be the latest one, and others \
             may differ. The credentials were not revoked at the time below. The fact is as \
             reliable as the hospital's records and its key.",
            "每一项均至少有一条记录满足；该记录未必是最近一次，其他记录也可能与之不同。\
             截至下列时间，凭证未被吊销。事实的可靠程度取决于医院的记录及其密钥。",
        )) }
        h2 { (say("Method and disclosure", "方法与披露")) }
        p { (say(
            "Every node verified a zero-knowledge proof of the hospital's BBS signatures. It is \
             valid only for this verifier, offer and chain. It reveals only the lines above: no \
             exact code, value, date or patient account. Members see the statement, but not the \
             patient.",
            "每个节点都核验了关于医院 BBS 签名的零知识证明。该证明只对本提问机构、\
             本证明请求和本链有效；除上述各项外，不披露具体编码、数值、日期或患者账户。\
             成员可见问题，但不知所指何人。",
        )) }
        h2 { (say("Evidence", "凭据")) }
        table {
            @for (en, zh, value) in &cited {
                tr { th { (say(en, zh)) } td { span .hash { (value) } } }
            }
        }
        p { (say(
            "The file of the offer names the patient and opens the commitment. With it, anybody \
             can check this result without a node:",
            "证明请求文件载明患者，并可打开上述承诺。持有该文件者无需节点即可核验本结果：",
        )) }
        p {
            (name("medveil proof show offer.json --evidence offer.evidence --genesis genesis.toml"))
        }
    };
    document(&format!("{asker} · {hospital}"), &body, first)
}
