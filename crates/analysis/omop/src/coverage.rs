//! How much of a source a mapping has put into the model.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_errors::{Message, phrase};
use serde::{Deserialize, Serialize};

use crate::balance::{BalanceShares, percent};
use crate::csv::file_error;
use crate::model::Domain;
use crate::systems::SYSTEMS;

/// Exact counts. They stay with the hospital and its auditors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage(pub(crate) BTreeMap<Domain, Counts>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Counts {
    /// The rows of the model's table.
    pub(crate) rows: u64,
    /// Those with a standard code, by its system.
    pub(crate) systems: BTreeMap<String, u64>,
    pub(crate) issues: BTreeMap<Issue, u64>,
    /// The UCUM code for each spelling of a unit that was rewritten.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) units: BTreeMap<String, String>,
}

/// Why a row is incomplete, or left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Issue {
    NoPerson,
    NoDate,
    Unmapped,
    OtherUnit,
    Identifying,
    UnreadableEnd,
    UnknownSex,
    UnknownBirth,
    UnknownRace,
    Contradicted,
    UnclearState,
    Unjoined,
    NoNumber,
    Repeated,
    UnclearSystem,
    UnreadableDetail,
    AssumedSystem,
    Expanded,
}

/// The shares that other members are told: of the source, and of each table of coded facts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shares {
    /// `None` for a dataset that was mapped without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    balance: Option<BalanceShares>,
    #[serde(flatten)]
    tables: BTreeMap<Domain, Share>,
}

/// Percentages are rounded up, so that 0 means none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Share {
    /// The most frequent code system, if it is a known one.
    system: Option<String>,
    unmapped_percent: u8,
    other_systems_percent: u8,
    other_units_percent: u8,
    left_out_percent: u8,
}

impl Counts {
    pub(crate) fn note(&mut self, issue: Issue) {
        self.add(issue, 1);
    }

    pub(crate) fn add(&mut self, issue: Issue, count: u64) {
        if count > 0 {
            *self.issues.entry(issue).or_default() += count;
        }
    }

    pub(crate) fn count(&self, issue: Issue) -> u64 {
        self.issues.get(&issue).copied().unwrap_or(0)
    }

    fn left_out(&self) -> u64 {
        use Issue::{NoDate, NoNumber, NoPerson, UnclearState, Unjoined};
        [NoPerson, NoDate, UnclearState, Unjoined, NoNumber].map(|it| self.count(it)).iter().sum()
    }

    fn share(&self) -> Share {
        let main = self.systems.iter().max_by_key(|(_, count)| **count);
        let main = main.filter(|(id, _)| SYSTEMS.iter().any(|system| system.id == *id));
        let mapped = self.rows.saturating_sub(self.count(Issue::Unmapped));
        let others = mapped.saturating_sub(main.map_or(0, |(_, count)| *count));
        Share {
            system: main.map(|(id, _)| id.clone()),
            unmapped_percent: percent(self.count(Issue::Unmapped), self.rows),
            other_systems_percent: percent(others, self.rows),
            other_units_percent: percent(self.count(Issue::OtherUnit), self.rows),
            left_out_percent: percent(self.left_out(), self.rows + self.left_out()),
        }
    }
}

impl Coverage {
    /// A line for each table, and an indented one for each of its issues.
    pub fn lines(&self) -> Vec<Message> {
        let mut lines = Vec::new();
        for (domain, Counts { rows, systems, issues, units }) in &self.0 {
            let systems = Vec::from_iter(systems.iter().map(|(id, count)| format!("{id} {count}")));
            let (table, systems) = (domain.table(), systems.join(", "));
            lines.push(match systems.is_empty() {
                true => phrase!("{table}: {rows} rows", "{table}：{rows} 行"),
                false => {
                    phrase!("{table}: {rows} rows ({systems})", "{table}：{rows} 行（{systems}）")
                }
            });
            let line = |(issue, count): (&Issue, &u64)| {
                phrase!("  {}: {count}", "  {}：{count}", issue.describe())
            };
            lines.extend(issues.iter().map(line));
            if !units.is_empty() {
                let pairs = units.iter().map(|(original, code)| format!("{original} → {code}"));
                let pairs = Vec::from_iter(pairs).join(", ");
                lines.push(phrase!("  units rewritten: {pairs}", "  已改写的单位：{pairs}"));
            }
        }
        lines
    }

    /// Whether some rows have no standard code.
    pub fn has_unmapped(&self) -> bool {
        self.0.values().any(|counts| counts.count(Issue::Unmapped) > 0)
    }

    pub(crate) fn shares(&self, balance: Option<BalanceShares>) -> Shares {
        let share = |domain: Domain| Some((domain, self.0.get(&domain)?.share()));
        Shares { balance, tables: Domain::CLINICAL.into_iter().filter_map(share).collect() }
    }
}

impl Issue {
    pub(crate) fn describe(self) -> Message {
        match self {
            Issue::NoPerson => {
                phrase!("left out, without a known patient", "未纳入：没有对应的患者")
            }
            Issue::NoDate => {
                phrase!("left out, without a readable date", "未纳入：没有可识别的日期")
            }
            Issue::UnclearState => {
                phrase!(
                    "left out, with an unknown status or modifier",
                    "未纳入：状态或限定信息无法识别"
                )
            }
            Issue::Unjoined => phrase!("left out by a join", "未纳入：关联失败"),
            Issue::NoNumber => phrase!("left out, with text for a number", "未纳入：不是数值"),
            Issue::Repeated => phrase!("repeated by a join", "因关联而重复的行"),
            Issue::UnclearSystem => phrase!(
                "of an unknown code system, or fitting several; declare `system` or `systems`",
                "编码体系未知或有多种可能；请用 `system` 或 `systems` 指明一种"
            ),
            Issue::AssumedSystem => phrase!(
                "whose code system is only assumed from their form; declare `systems`",
                "编码体系仅凭格式推定；请用 `systems` 声明"
            ),
            Issue::Expanded => {
                phrase!("added for further targets of a code", "因一码对应多个目标而增加")
            }
            Issue::UnreadableDetail => {
                phrase!("amounts or concept ids that are no number", "数量或概念编号不是数值")
            }
            Issue::Unmapped => phrase!("without a standard code", "没有标准编码"),
            Issue::OtherUnit => {
                phrase!("in an unknown unit, or one without a conversion", "单位未知或缺少换算关系")
            }
            Issue::Identifying => {
                phrase!("results removed, since they identify a person", "结果可识别个人，已删除")
            }
            Issue::UnreadableEnd => phrase!("with an unreadable end date", "结束日期无法识别"),
            Issue::UnknownSex => phrase!("of unknown sex", "性别未知"),
            Issue::UnknownBirth => phrase!("without a readable birth", "出生日期缺失或无法识别"),
            Issue::UnknownRace => {
                phrase!("with a race or ethnicity that has no concept", "种族或族裔没有对应的概念")
            }
            Issue::Contradicted => phrase!(
                "later rows that contradict a patient's first",
                "与同一患者首条记录矛盾的后续记录"
            ),
        }
    }
}

impl Shares {
    /// The file in which a release states them.
    pub const FILE: &str = "coverage.toml";
    /// The length of [`Shares::to_bytes`].
    pub const BYTES: usize = 5 * Domain::CLINICAL.len();

    /// Reads those of a release; `None` if it states none.
    pub fn read(folder: &Path) -> Option<Shares> {
        let text = read_text(&folder.join(Shares::FILE), MAX_TEXT_BYTES).ok()?;
        // Another member wrote the file, so only known systems are taken from it.
        let stated: Shares = toml::from_str(&text).ok()?;
        let tables = Shares::from_bytes(&stated.to_bytes()).tables;
        Some(Shares { tables, ..stated })
    }

    /// Writes them into the folder of a release.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, folder: &Path) -> Result<(), Message> {
        let (path, text) = (folder.join(Shares::FILE), toml::to_string(self));
        std::fs::write(&path, text.expect("shares are names and numbers"))
            .map_err(file_error(&path))
    }

    /// Five bytes for each table. The first is 0 if there is no such table, 1 if it has no known
    /// system, and else the system's position plus 2.
    pub fn to_bytes(&self) -> [u8; Shares::BYTES] {
        let mut bytes = [0; Shares::BYTES];
        for (domain, bytes) in Domain::CLINICAL.iter().zip(bytes.as_chunks_mut::<5>().0) {
            let Some(share) = self.tables.get(domain) else { continue };
            let system = SYSTEMS.iter().position(|known| share.system.as_deref() == Some(known.id));
            *bytes = [
                system.map_or(1, |at| at as u8 + 2),
                share.unmapped_percent,
                share.other_systems_percent,
                share.other_units_percent,
                share.left_out_percent,
            ];
        }
        bytes
    }

    pub fn from_bytes(bytes: &[u8; Shares::BYTES]) -> Shares {
        let share = |(domain, [system, unmapped, systems, units, left_out]): (Domain, &[u8; 5])| {
            let known = usize::from(*system).checked_sub(2).and_then(|at| SYSTEMS.get(at));
            let share = Share {
                system: known.map(|known| known.id.to_owned()),
                unmapped_percent: *unmapped,
                other_systems_percent: *systems,
                other_units_percent: *units,
                left_out_percent: *left_out,
            };
            (*system > 0).then_some((domain, share))
        };
        let tables = Domain::CLINICAL.into_iter().zip(bytes.as_chunks::<5>().0).filter_map(share);
        Shares { balance: None, tables: tables.collect() }
    }

    /// The percentages of the source's rows: mapped, filtered, unjoined, unreadable and unread.
    pub fn balance(&self) -> Option<[u8; 5]> {
        self.balance.as_ref().map(BalanceShares::to_bytes)
    }

    #[must_use]
    pub fn with_balance(self, balance: Option<[u8; 5]>) -> Shares {
        Shares { balance: balance.map(BalanceShares::from_bytes), ..self }
    }

    /// A line for each table, such as `condition (ICD10): 3 % unmapped`, then the balance.
    pub fn lines(&self) -> Vec<Message> {
        let tables = self.tables.iter().map(|(domain, share)| share.line(&domain.name()));
        tables.chain(self.balance.iter().flat_map(BalanceShares::lines)).collect()
    }
}

impl Share {
    fn line(&self, table: &str) -> Message {
        let system = self.system.as_ref().map(|id| format!(" ({id})")).unwrap_or_default();
        let unmapped = self.unmapped_percent;
        let start = phrase!(
            "{table}{system}: {unmapped} % unmapped",
            "{table}{system}：{unmapped}% 未映射"
        );
        let others = [
            (self.other_systems_percent, phrase!("in other systems", "属其他编码体系")),
            (self.other_units_percent, phrase!("in other units", "使用其他单位")),
            (self.left_out_percent, phrase!("left out", "未纳入")),
        ];
        others.into_iter().filter(|(percent, _)| *percent > 0).fold(
            start,
            |line, (percent, what)| {
                phrase!("{line}, {percent} % {what}", "{line}，{percent}% {what}")
            },
        )
    }
}
