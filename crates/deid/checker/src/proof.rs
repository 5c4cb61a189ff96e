//! The result of a check.

use std::collections::{BTreeMap, BTreeSet};

use medveil_decisions::{RuleCounts, Withheld};
use medveil_deid_core::account::Outcomes;
use medveil_deid_core::kind::{Class, Kind};
use medveil_errors::Coded;

/// What is known about the values of a release. It holds none of them.
#[derive(Clone, Debug, Default)]
pub struct Proof {
    /// The values that follow from their source.
    pub proved: u64,
    /// The values that a decision bounds, but that cannot be derived.
    pub stated: u64,
    /// The values that only the decisions of their run could prove.
    pub unproved: u64,
    /// The parts of a release without decisions that no decision would excuse today. The rules of
    /// its own version may, so they are no contradictions.
    pub departures: u64,
    /// The files and places of the stated values.
    pub stated_places: BTreeSet<(String, String)>,
    /// The same for the unproved ones.
    pub unproved_places: BTreeSet<(String, String)>,
    /// The number of contradictions.
    pub contradicted: u64,
    /// The first [`Proof::MOST_LISTED`] of them.
    pub contradictions: BTreeSet<Contradiction>,
    /// The number of withheld records for each reason.
    pub withheld: BTreeMap<Withheld, u64>,
    /// The highest privacy loss of a record, in millionths of epsilon.
    pub record_epsilon: u64,
    /// What became of the values of each file, as the files themselves show it.
    pub recounts: BTreeMap<String, Recount>,
}

/// What became of the values of one file.
#[derive(Clone, Debug)]
pub enum Recount {
    /// For each column of a table, and each variable without one.
    Columns(Vec<Outcomes>),
    Rules(RuleCounts),
    /// This version extracts other values from the file than the run did.
    Unknown,
}

/// Something in a release that its source, plan and decisions do not allow.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Contradiction {
    pub file: String,
    /// The [index](medveil_deid_core::study::Record::origin) of the record in the source.
    pub record: Option<u64>,
    /// The column, or the name of the field.
    pub place: Option<String>,
    pub fault: Fault,
}

/// The ways in which a release can be false.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error, Coded)]
pub enum Fault {
    #[error("a value is released that the plan removes or changes")]
    #[coded("verify.value", "方案要求删除或变换的取值被发布")]
    Revealed,
    #[error("a value does not follow from its source")]
    #[coded("verify.value", "取值无法由原始数据得出")]
    Value,
    #[error("the noise is not that of the seed")]
    #[coded("verify.value", "噪声与种子不符")]
    Noise,
    #[error("a label does not cover its value")]
    #[coded("verify.value", "标签未涵盖其原值")]
    Label,
    #[error("a value is missing, and no decision explains that")]
    #[coded("verify.value", "取值缺失，且没有相应的处理决定")]
    Missing,
    #[error("a value is released that the source lacks")]
    #[coded("verify.value", "发布了原始数据中没有的取值")]
    AddedValue,
    #[error("a piece of a text was replaced by something that the plan does not allow")]
    #[coded("verify.value", "文本片段的替换内容不为方案所允许")]
    Span,
    #[error("a text still has an identifier of its patient")]
    #[coded("verify.value", "文本中仍含患者本人的标识")]
    Identifier,
    #[error("a decision is not allowed, or is laxer than the plan")]
    #[coded("verify.decisions", "处理决定不被允许，或比方案宽松")]
    Decision,
    #[error("the columns are not those that the plan releases")]
    #[coded("verify.record", "各列与方案应发布的不符")]
    Header,
    #[error("a record cannot be read")]
    #[coded("verify.record", "记录无法读取")]
    Form,
    #[error("a record is released that the source lacks")]
    #[coded("verify.record", "发布了原始数据中没有的记录")]
    AddedRecord,
    #[error("a record is missing, and no decision explains that")]
    #[coded("verify.record", "记录缺失，且没有相应的处理决定")]
    MissingRecord,
    #[error("a record is released that must be withheld")]
    #[coded("verify.record", "发布了本应保留在院内的记录")]
    NotWithheld,
    #[error("a record is withheld for a reason that does not hold")]
    #[coded("verify.record", "记录未予发布，但所述理由不成立")]
    Reason,
    #[error("more records are withheld than the plan allows")]
    #[coded("verify.limit", "未发布的记录超出方案允许的数量")]
    Budget,
    #[error("a class is smaller or less diverse than the plan requires")]
    #[coded("verify.limit", "等价类的大小或多样性低于方案要求")]
    Class,
    #[error("a patient has more records with noise than the plan allows")]
    #[coded("verify.limit", "某患者加噪的记录数超出方案上限")]
    Contributions,
}

/// How well a value is known to be right, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    Proved,
    Stated,
    Unproved,
}

/// Where a value stands.
#[derive(Clone, Copy)]
pub(crate) struct Site<'a> {
    pub(crate) file: &'a str,
    pub(crate) record: u64,
    pub(crate) place: &'a str,
    pub(crate) kind: Option<Kind>,
    /// Whether its release has decisions.
    pub(crate) is_recorded: bool,
}

impl Proof {
    pub const MOST_LISTED: usize = 1_000;

    /// The share of the values that are proved.
    pub fn proved_share(&self) -> f64 {
        match self.proved + self.stated + self.unproved + self.contradicted {
            0 => 1.0,
            all => self.proved as f64 / all as f64,
        }
    }

    /// Adds the judgement about one value.
    pub(crate) fn judge(&mut self, site: Site<'_>, judgement: Result<Standing, Fault>) {
        // Earlier versions had other rules, but none of them released an identifier.
        let is_identifier = site.kind.map(Kind::class) == Some(Class::DirectIdentifier);
        let is_certain = site.is_recorded || judgement == Err(Fault::Revealed) && is_identifier;
        match judgement {
            Ok(Standing::Proved) => self.proved += 1,
            Ok(Standing::Stated) if site.is_recorded => {
                self.stated += 1;
                note(&mut self.stated_places, site);
            }
            Err(fault) if is_certain => {
                self.contradict(site.file, Some(site.record), Some(site.place), fault);
            }
            Ok(_) | Err(_) => {
                let may_be_decided = matches!(judgement, Ok(_) | Err(Fault::Missing | Fault::Span));
                self.departures += u64::from(!may_be_decided);
                self.unproved += 1;
                note(&mut self.unproved_places, site);
            }
        }
    }

    pub(crate) fn contradict(
        &mut self,
        file: &str,
        record: Option<u64>,
        place: Option<&str>,
        fault: Fault,
    ) {
        self.contradicted += 1;
        let (file, place) = (file.to_owned(), place.map(str::to_owned));
        self.list(Contradiction { file, record, place, fault });
    }

    pub(crate) fn add(&mut self, other: Proof) {
        self.proved += other.proved;
        self.stated += other.stated;
        self.unproved += other.unproved;
        self.departures += other.departures;
        self.contradicted += other.contradicted;
        self.stated_places.extend(other.stated_places);
        self.unproved_places.extend(other.unproved_places);
        other.contradictions.into_iter().for_each(|contradiction| self.list(contradiction));
        for (reason, records) in other.withheld {
            *self.withheld.entry(reason).or_default() += records;
        }
        self.record_epsilon = self.record_epsilon.max(other.record_epsilon);
        self.recounts.extend(other.recounts);
    }

    /// Keeps the same ones, in whichever order threads find them.
    fn list(&mut self, contradiction: Contradiction) {
        self.contradictions.insert(contradiction);
        if self.contradictions.len() > Proof::MOST_LISTED {
            self.contradictions.pop_last();
        }
    }
}

fn note(places: &mut BTreeSet<(String, String)>, site: Site<'_>) {
    // Few places have many such values, so looking is cheaper than making a key for each.
    if !places.iter().rev().take(32).any(|(file, place)| place == site.place && file == site.file) {
        places.insert((site.file.to_owned(), site.place.to_owned()));
    }
}
