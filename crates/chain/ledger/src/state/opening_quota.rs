//! The yearly quota of a dataset's raw rows that challenges may open.

use borsh::{BorshDeserialize, BorshSerialize};

use super::export::year_in_beijing;
use super::key::Domain;
use super::{Record, State};
use crate::call::Halt;
use crate::id::DatasetId;
use crate::refusal::refusals;
use crate::role::Role;

/// The edition of the rules from which openings are limited and recorded.
pub const QUOTA_RULES: u64 = 5;

/// A draw opens a row of the source, and the row behind a record of the release.
pub const ROWS_PER_DRAW: u64 = 2;

/// Fewer rows would find next to nothing.
const MIN_ROWS: u64 = 20;

/// The confidence of a sample does not depend on the dataset's size, so more rows add little.
const MAX_ROWS: u64 = 10_000;

/// The rows of a dataset that challenges have drawn in a year, over all releases and auditors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OpenedRows {
    /// The year, in Beijing.
    pub year: u64,
    /// The rows of all auditors.
    pub all: u64,
    /// Those of them that committees have drawn.
    pub by_committees: u64,
}

impl Record for OpenedRows {
    const DOMAIN: Domain = Domain::Challenge;
    const TABLE: u8 = 1;
    type Id = DatasetId;
}

impl OpenedRows {
    /// The rows that an auditor may still open. Committees get half of the quota, so they cannot
    /// use up the regulators' share.
    fn left(&self, quota: u64, auditor: Role) -> u64 {
        let left = quota.saturating_sub(self.all);
        match auditor {
            Role::Regulator => left,
            _ => left.min((quota / 2).saturating_sub(self.by_committees)),
        }
    }
}

/// The share of a quota that a challenge gets.
pub(crate) struct Allotment {
    pub(crate) draws: u32,
    /// The draws that the auditor has left in this year.
    pub(crate) left: u64,
}

/// The rows that may be opened in a year, of a dataset with this many records.
pub fn quota(records: u64) -> u64 {
    let tenth = (records / 10).clamp(MIN_ROWS, MAX_ROWS);
    tenth.min(records / 2).max(ROWS_PER_DRAW)
}

refusals! {
    /// The reasons why no more rows are opened.
    #[non_exhaustive]
    pub enum QuotaRefusal in "challenge" {
        /// CHA-5: the year's quota is used up.
        Quota { dataset: DatasetId, opened: u64, year: u64 } = "quota",
            "challenges have opened {opened} rows of the dataset `{dataset}` in {year}, and this \
             auditor may open no more until next year",
            "该数据集本年度可供该审计方开启的行数已用完";
    }
}

impl State<'_> {
    /// CHA-5: takes up to `asked` draws from the quota of a dataset with `records` records.
    pub(crate) fn allot_draws(
        &mut self,
        dataset: DatasetId,
        records: u64,
        auditor: Role,
        asked: u32,
    ) -> Result<Allotment, Halt> {
        let year = year_in_beijing(self.block().time_ms);
        let before = self.latest::<OpenedRows>(&dataset)?;
        let version = before.as_ref().map_or(0, |before| before.version);
        let this_year = before.map(|before| before.value).filter(|opened| opened.year == year);
        let mut opened = this_year.unwrap_or(OpenedRows { year, all: 0, by_committees: 0 });

        // An owner could cheat freely once nothing is left, so one challenge takes at most half.
        let left = opened.left(quota(records), auditor);
        let available = (left / 2).max(MIN_ROWS).min(left) / ROWS_PER_DRAW;
        let draws = u32::try_from(available).map_or(asked, |available| available.min(asked));
        if draws == 0 {
            return Err(QuotaRefusal::Quota { dataset, opened: opened.all, year }.into());
        }

        let rows = u64::from(draws) * ROWS_PER_DRAW;
        opened.all += rows;
        if auditor != Role::Regulator {
            opened.by_committees += rows;
        }
        self.append_version(&dataset, version, opened);
        Ok(Allotment { draws, left: (left - rows) / ROWS_PER_DRAW })
    }
}
