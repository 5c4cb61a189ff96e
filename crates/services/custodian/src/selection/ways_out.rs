//! Tells an applicant which changes to their list would let a release pass.
//!
//! Each change is one entry of the request's audit log, which every member can read. So an entry
//! has no name from the application: only a place in its list, a demographic kind and a precision.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::needs::{Calendar, Fit, Precision};
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::trail::{Reason as Why, Step, TrailEntry};
use medveil_ledger::{Canonical as _, Digest, ObjectRef, ReleaseId, RequestId};
use medveil_words::{Words, words};

use super::needs::denotes;
use super::refusal::{NEEDS, Stop};
use crate::classes::scope::Scope;
use crate::custodian::Custodian;
use crate::delivery::Obstacle;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest, version};
use crate::vault::Vault;

/// A change to an application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WayOut {
    /// Another calendar, or none.
    Calendar(Option<Calendar>),
    Variable {
        /// Its place among the sorted names, from 1.
        number: u16,
        kind: Option<Kind>,
        /// `None` takes it off the list.
        precision: Option<Precision>,
    },
}

/// A way out in the 32 bytes of an entry.
#[derive(BorshSerialize, BorshDeserialize)]
struct Note {
    /// Marks it as one about a version of a release.
    tag: [u8; 8],
    /// 0 for the calendar.
    number: u16,
    kind: [u8; 4],
    setting: String,
}

impl WayOut {
    /// `None` unless the application lists this name.
    pub(crate) fn new(scope: Scope<'_>, name: &str, precision: Option<Precision>) -> Option<Self> {
        let at = scope.selection?.needs.listed().position(|(listed, _)| listed == name)?;
        let models = scope.schema.iter().filter_map(|file| file.latest_model());
        let columns = models.flat_map(|it| it.columns.iter().filter(|own| denotes(name, it, own)));
        let own = Kind::ALL.iter().copied();
        let own = own.filter(|kind| Fit::of(name, "", "", Some(*kind)) == Some(Fit::Kind));
        let mut kinds = own.chain(columns.filter_map(|column| column.kind));
        let kind = kinds.find(|kind| kind.class() == Class::QuasiIdentifier);
        Some(Self::Variable { number: u16::try_from(at + 1).ok()?, kind, precision })
    }

    fn encode(&self, release: (ReleaseId, u64)) -> Digest {
        let (number, kind, setting) = match self {
            Self::Calendar(calendar) => (0, None, calendar.map(|it| it.to_string())),
            Self::Variable { number, kind, precision } => {
                (*number, *kind, precision.as_ref().map(Precision::to_string))
            }
        };
        let kind = kind.map(fingerprint).unwrap_or_default();
        let note = Note { tag: tag(release), number, kind, setting: setting.unwrap_or_default() };
        Digest(padded(&note.encode()))
    }

    fn decode(details: Digest, release: (ReleaseId, u64)) -> Option<Self> {
        let mut bytes = Some(&details.0[..]).filter(|bytes| bytes.starts_with(&tag(release)))?;
        let Note { number, kind, setting, .. } = Note::deserialize(&mut bytes).ok()?;
        if number == 0 {
            return Some(Self::Calendar(Calendar::ALL.into_iter().find(|it| it.name() == setting)));
        }
        let kind = Kind::ALL.iter().copied().find(|known| fingerprint(*known) == kind);
        let precision = (!setting.is_empty()).then(|| setting.parse()).transpose().ok()?;
        Some(Self::Variable { number, kind, precision })
    }

    fn words(&self) -> Words {
        match self {
            Self::Calendar(None) => words!("leave `calendar` out", "不设置 `calendar`"),
            Self::Calendar(Some(calendar)) => {
                words!("ask for the calendar `{calendar}`", "将日期精度改为 `{calendar}`")
            }
            Self::Variable { number, kind, precision } => {
                let Words { en, zh } = subject(*number, *kind);
                match precision {
                    Some(to) => words!("ask for `{to}` for {en}", "将{zh}的精度改为 `{to}`"),
                    None => words!("take {en} off the list", "将{zh}移出清单"),
                }
            }
        }
    }
}

impl Obstacle {
    /// Its text, with the ways out among the `details` of the owner's entries, oldest first.
    pub fn explain(
        &self,
        details: impl Iterator<Item = Digest>,
        release: (ReleaseId, u64),
    ) -> Words {
        if self.name != NEEDS.0 {
            return Words { en: self.text.en.to_owned(), zh: self.text.zh.to_owned() };
        }
        describe(&Vec::from_iter(details.filter_map(|it| WayOut::decode(it, release))))
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Posts the ways out of an unmet need, and returns the reason that ends the release.
    pub(crate) fn advise(
        &self,
        request: RequestId,
        release: (ReleaseId, u64),
        stop: Stop,
    ) -> JobError {
        if let Stop::Unmet(_, ways) = &stop
            && let Err(error) = self.post_ways(ObjectRef::request(request), release, ways)
        {
            return JobError::Error(error);
        }
        stop.into()
    }

    /// Leaves out those that an earlier attempt has posted.
    fn post_ways(
        &self,
        object: ObjectRef,
        release: (ReleaseId, u64),
        ways: &[WayOut],
    ) -> Result<(), CustodianError> {
        let mut notes = Vec::from_iter(ways.iter().map(|way| way.encode(release)));
        for number in 1..=latest::<TrailEntry>(&self.ledger, &object)?.map_or(0, |it| it.version) {
            if let Some(entry) = version::<TrailEntry>(&self.ledger, &object, number)?
                && entry.value.organisation == self.ledger.organisation()
            {
                notes.retain(|note| *note != entry.value.details);
            }
        }
        for details in notes {
            self.act(AuditNotarise {
                object,
                step: Step::Result,
                reason: Why::Operations,
                details,
            })?;
        }
        Ok(())
    }
}

/// The refusal with its ways out. Analysis at the hospital is always one.
pub(super) fn describe(ways: &[WayOut]) -> Words {
    let last = words!("apply for a statistical query at the hospital", "申请在医院内运行统计查询");
    let all = ways.iter().map(WayOut::words).chain([last]);
    let (en, zh): (Vec<_>, Vec<_>) = all.map(|way| (way.en, way.zh)).unzip();
    Words {
        en: format!("{}; {}", NEEDS.1.en, en.join(", or ")),
        zh: format!("{}；可{}", NEEDS.1.zh, zh.join("，或")),
    }
}

fn subject(number: u16, kind: Option<Kind>) -> Words {
    let Some(title) = kind.map(Kind::title) else {
        return words!("variable {number} (sorted by name)", "按名称排序的第 {number} 个变量");
    };
    let (en, zh) = (title.en.to_lowercase(), title.zh);
    words!("the {en}", "{zh}")
}

fn tag((release, version): (ReleaseId, u64)) -> [u8; 8] {
    padded(&Digest::of("medveil/way-out/1", &[&release.0, &version.to_le_bytes()]).0)
}

/// Unlike its position, this stays when kinds are added.
fn fingerprint(kind: Kind) -> [u8; 4] {
    padded(&Digest::of("medveil/way-out-kind/1", &[kind.name().as_bytes()]).0)
}

/// The first bytes, filled with zeros.
fn padded<const N: usize>(bytes: &[u8]) -> [u8; N] {
    std::array::from_fn(|at| bytes.get(at).copied().unwrap_or(0))
}
