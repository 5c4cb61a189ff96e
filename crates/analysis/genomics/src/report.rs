//! The result of a study without a contract: as a table, and as a page in English and Chinese.

use maud::html;
use medveil_report::html::{name, responsive_document, say};
use medveil_words::Language;
use serde::Serialize;

use crate::Row;
use crate::results::Results;

/// The result of a study.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The study: `SPONSOR/LABEL`.
    pub study: String,
    /// The height at which the ledger fixed the contributions.
    pub height: u64,
    /// The hospitals.
    pub contributors: Vec<Contributor>,
    /// The variants, in the order of the study's list.
    pub variants: Vec<Row>,
}

/// A hospital whose counts are in the sums.
#[derive(Clone, Debug, Serialize)]
pub struct Contributor {
    /// Its name.
    pub hospital: String,
    /// The number of its cases and controls.
    pub people: u64,
    /// The SHA-256 of its file, which the ledger has.
    pub sha256: String,
}

impl Report {
    /// The variants that have a p-value, the smallest first.
    pub fn ranked(&self) -> Vec<(&Row, f64)> {
        Results(&self.variants).ranked()
    }

    /// All variants as CSV. What is not defined is empty.
    pub fn to_csv(&self) -> String {
        Results(&self.variants).to_csv()
    }

    /// A page that loads nothing from elsewhere.
    pub fn to_html(&self, first: Language) -> String {
        let closed = self.variants.iter().filter(|row| row.association.is_none()).count();
        let body = html! {
            header {
                p .kicker { (say("Genomic association", "基因关联分析")) }
                h1 { (name(&self.study)) }
                p { (say(
                    &format!("Not decrypted, since fewer than three hospitals have typed them: \
                              {closed} variants."),
                    &format!("{closed} 个变异的分型医院不足三家，未予解密。"),
                )) }
            }
            (Results(&self.variants).findings())
            p { (say(
                "Each hospital encrypted its counts under the members' key, with proofs of their \
                 range. A quorum decrypted only sums of at least three hospitals. The sums are \
                 exact: with a person's genome they can tell whether that person took part. Keep \
                 them as confidential as the study's contract asks.",
                "各医院用成员共同持有的密钥加密其计数，并附范围证明。\
                 达到法定数的成员只解密至少三家医院的合计。合计是精确值：\
                 结合某人的基因组可推断其是否参与，请按研究合同的要求保密。",
            )) }
            h2 { (say("Evidence", "凭据")) }
            p { (say(
                &format!(
                    "The ledger fixed these files at height {} (event study.finalised).",
                    self.height
                ),
                &format!("账本在高度 {} 确定了以下文件（事件 study.finalised）。", self.height),
            )) }
            table {
                tr {
                    th { (say("hospital", "医院")) } th .n { (say("people", "人数")) }
                    th { "SHA-256" }
                }
                @for it in &self.contributors {
                    tr {
                        td { (name(&it.hospital)) } td .n { (it.people) }
                        td { span .hash { (it.sha256) } }
                    }
                }
            }
        };
        responsive_document(&self.study, &body, first)
    }
}
