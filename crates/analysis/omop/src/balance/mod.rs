//! Accounts for every row of a source.
//!
//! Rows are counted when they are read, before any rule sees them. Each starts as unread, and has
//! exactly one [`Fate`] at the end. So a row that a rule drops cannot leave the sum.

mod fate;
mod shares;

use std::collections::{BTreeMap, BTreeSet};

use medveil_errors::{Language, Message, message, phrase};
use serde::Serialize;

pub(crate) use self::fate::{Fate, Fates, Outcome};
pub(crate) use self::shares::BalanceShares;
use self::shares::Percentages;
use crate::mapping::Mapping;
use crate::source::sql_name;

/// A summary lists no more names than this. The JSON has all.
const MAX_NAMES: usize = 40;

type Totals = BTreeMap<Outcome, u64>;

/// The running account of each table or type of resource, by its name.
pub(crate) type Accounts = BTreeMap<String, Account>;

#[derive(Clone, Default)]
pub(crate) struct Account {
    pub(crate) files: Vec<String>,
    pub(crate) rows: usize,
    pub(crate) fates: Fates,
    /// The columns that have a value in some row.
    pub(crate) filled: BTreeSet<String>,
    /// The columns that a rule reads, by their [`sql_name`].
    pub(crate) read: BTreeSet<String>,
    /// For each rule with a `where`, the rows that it excludes.
    pub(crate) filters: BTreeMap<String, u64>,
}

/// What has become of each table of a source. Its counts and names stay with the hospital.
#[derive(Clone, Debug, Serialize)]
pub struct Balance(BTreeMap<String, TableBalance>);

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
struct TableBalance {
    files: Vec<String>,
    rows: u64,
    #[serde(flatten)]
    totals: Totals,
    reasons: BTreeMap<Fate, u64>,
    filters: BTreeMap<String, u64>,
    unread_columns: Vec<String>,
    /// The losses that exceed what the mapping accepts.
    unaccepted: Vec<Outcome>,
}

impl Balance {
    pub(crate) fn new(accounts: Accounts, mapping: &Mapping) -> Balance {
        let close = |(name, account): (String, Account)| {
            let table = TableBalance::new(&name, account, mapping);
            (name, table)
        };
        Balance(accounts.into_iter().filter(|(_, account)| account.rows > 0).map(close).collect())
    }

    /// A line for each table, and indented ones with its reasons, files and unread columns.
    pub fn lines(&self) -> Vec<Message> {
        self.0.iter().flat_map(|(name, table)| table.lines(name)).collect()
    }

    /// # Errors
    /// The mapping loses rows that it does not accept. The error says how to accept them.
    pub fn check_accepted(&self) -> Result<(), Message> {
        let (mut losses, mut entries) = (Message::verbatim(""), String::new());
        for (name, table) in self.0.iter().filter(|(_, table)| !table.unaccepted.is_empty()) {
            for line in table.counts(name) {
                losses = joined(&losses, "\n  ", &line);
            }
            let limit = |loss: &Outcome| {
                format!("{} = {}", loss.title(), percent(table.totals[loss], table.rows))
            };
            let limits = Vec::from_iter(table.unaccepted.iter().map(limit)).join(", ");
            entries += &format!("\n  {} = {{ {limits} }}", toml::Value::from(name.as_str()));
        }
        if entries.is_empty() {
            return Ok(());
        }
        Err(message!(
            "mapping.loss",
            "the mapping loses rows that it does not accept:{losses}\n\
             correct its rules or its `dictionary`, or add these percentages under \
             `[accept]`:{entries}",
            "映射丢失了未经确认的行：{losses}\n\
             请更正规则或 `dictionary`，或在 `[accept]` 下写明可接受的百分比：{entries}"
        ))
    }

    pub(crate) fn shares(&self, mapping: &Mapping) -> BalanceShares {
        let mut whole = Totals::new();
        let records = || self.0.iter().filter(|(name, _)| !mapping.is_reference(name));
        for (outcome, count) in records().flat_map(|(_, table)| &table.totals) {
            *whole.entry(*outcome).or_default() += count;
        }
        let named = records().filter(|(name, _)| mapping.names_table(name));
        let tables = named.map(|(name, table)| (name.clone(), Percentages::new(&table.totals)));
        BalanceShares { percent: Percentages::new(&whole), percent_by_table: tables.collect() }
    }
}

impl TableBalance {
    fn new(name: &str, account: Account, mapping: &Mapping) -> TableBalance {
        let Account { files, rows, fates, filled, read, filters } = account;
        let (mut reasons, rows) = (fates.counts(rows), rows as u64);
        let count = |is_meant: &dyn Fn(Fate) -> bool| -> u64 {
            reasons.iter().filter(|(fate, _)| is_meant(**fate)).map(|(_, count)| count).sum()
        };
        let total = |outcome| (outcome, count(&|fate| fate.outcome() == outcome));
        let is_unaccepted = |loss: &Outcome| {
            let lost = count(&|fate| fate.outcome() == *loss && mapping.must_accept(fate));
            percent(lost, rows) > mapping.accepted_percent(name, *loss)
                && !mapping.is_reference(name)
        };
        let totals = Outcome::ALL.map(total).into();
        let unaccepted = Outcome::LOSSES.into_iter().filter(is_unaccepted).collect();
        reasons.retain(|fate, _| fate.outcome() != Outcome::Mapped);
        let unread = filled.into_iter().filter(|column| !read.contains(&sql_name(column)));
        let unread_columns = unread.collect();
        TableBalance { files, rows, totals, reasons, filters, unread_columns, unaccepted }
    }

    fn lines(&self, name: &str) -> Vec<Message> {
        let mut lines = self.counts(name);
        let by_all = self.reasons.get(&Fate::Filtered).copied().unwrap_or(0);
        for (rule, count) in self.filters.iter().filter(|(_, count)| **count > by_all) {
            lines.push(phrase!(
                "  left to other rules by `where` of {rule}: {}",
                "  不满足 {rule} 的 `where`，仅由其他规则读取：{}",
                count - by_all
            ));
        }
        if self.files.len() > 1 || self.unread_columns.is_empty() && self.is_unread() {
            let files = Some(list(&self.files)).filter(|files| !files.is_empty());
            lines.extend(files.map(|files| phrase!("  files: {files}", "  文件：{files}")));
        }
        if !self.unread_columns.is_empty() && !self.is_unread() {
            let columns = list(&self.unread_columns);
            lines.push(phrase!("  unread columns: {columns}", "  未读取的列：{columns}"));
        }
        lines
    }

    fn is_unread(&self) -> bool {
        self.totals[&Outcome::Unread] == self.rows
    }

    /// The sum, such as `labs: 80 = 76 mapped + 4 filtered`, and the reasons.
    fn counts(&self, name: &str) -> Vec<Message> {
        let mut sum = phrase!("{name}: {}", "{name}：{} 行", self.rows);
        let terms = self.totals.iter().filter(|(_, count)| **count > 0);
        for (at, (outcome, count)) in terms.enumerate() {
            let sign = if at == 0 { "=" } else { "+" };
            sum = phrase!("{sum} {sign} {count} {}", "{sum} {sign} {count} 行{}", outcome.title());
        }
        let filters = list(self.filters.keys());
        let reasons = self.reasons.iter().filter_map(|(fate, count)| {
            let (outcome, reason) = (fate.outcome().title(), fate.reason(&filters)?);
            Some(phrase!("  {outcome}, {reason}: {count}", "  {outcome}（{reason}）：{count}"))
        });
        [sum].into_iter().chain(reasons).collect()
    }
}

/// A share in whole percent, rounded up.
pub(crate) fn percent(count: u64, all: u64) -> u8 {
    (100 * count).div_ceil(all.max(1)).min(100) as u8
}

fn joined(first: &Message, separator: &str, second: &Message) -> Message {
    let text = |language| [first, second].map(|part| part.in_language(language)).join(separator);
    Message::new(first.code(), text(Language::En), text(Language::Zh))
}

fn list<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let mut names = names.into_iter().map(String::as_str);
    let first = Vec::from_iter(names.by_ref().take(MAX_NAMES)).join(", ");
    if names.next().is_some() { first + ", …" } else { first }
}
