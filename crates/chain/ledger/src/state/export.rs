//! Data that leave the country: the rule in force, the papers of hospitals, and the yearly counts.
//!
//! Articles are those of the Provisions on Promoting and Regulating Cross-border Data Flows
//! (促进和规范数据跨境流动规定, CAC Order No. 16 of 22 March 2024).

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::{self, Domain, Key};
use crate::bounded::BoundedSet;
use crate::id::{DatasetId, Digest, OrganisationId, ReleaseId};
use crate::refusal::refusals;
use crate::role::vocabulary;

/// The rule of export that regulators have put in force.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(rename = "ExportRule"))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Regime {
    /// The numbers of persons from which a route is needed.
    pub thresholds: Thresholds,
    /// The members abroad. Each of their requests is for a use abroad.
    pub abroad: BoundedSet<OrganisationId, 0, 128>,
    /// The operators of critical information infrastructure (Art. 7 (1)).
    pub critical: BoundedSet<OrganisationId, 0, 128>,
    /// The datasets that were declared important data (Art. 7 (2)).
    pub important: BoundedSet<DatasetId, 0, 256>,
}

impl Record for Regime {
    const DOMAIN: Domain = Domain::ExportRegime;
    type Id = ();
}

/// Numbers of persons since 1 January. Each includes the number itself (以上).
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Thresholds {
    /// Persons from whom on a standard contract or a certification is needed.
    pub contract: u64,
    /// Persons from whom on a security assessment is needed.
    pub assessment: u64,
    /// Persons with sensitive information from whom on a security assessment is needed.
    pub sensitive: u64,
}

impl Thresholds {
    /// Those of Art. 7 and 8.
    pub const LAW: Self = Self { contract: 100_000, assessment: 1_000_000, sensitive: 10_000 };
}

/// The longest validity of papers: three years with a leap day, in milliseconds (Art. 9).
pub const MAX_PAPERS_MS: u64 = (3 * 365 + 1) * DAY_MS;

const DAY_MS: u64 = 86_400_000;

vocabulary! {
    /// The ways in which personal information may leave the country (PIPL Art. 38).
    Route {
        /// Few persons and nothing sensitive (Art. 5 (4)).
        Exempt = 0, "exempt", "豁免";
        /// A standard contract with the recipient (Art. 8).
        StandardContract = 1, "standard-contract", "标准合同";
        /// A certification (Art. 8), which is worth the same.
        Certification = 2, "certification", "个人信息保护认证";
        /// A security assessment by the CAC (Art. 7).
        SecurityAssessment = 3, "security-assessment", "安全评估";
    }
}

impl Route {
    /// Whether papers of this route are enough where `needed` is asked for.
    pub fn covers(self, needed: Route) -> bool {
        self >= needed || (self, needed) == (Route::StandardContract, Route::Certification)
    }
}

/// The papers with which a hospital may send data to one recipient abroad.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Filing {
    /// The owner of the data.
    pub exporter: OrganisationId,
    /// The recipient.
    pub recipient: OrganisationId,
    /// The route.
    pub route: Route,
    /// The digest of the impact assessment, which every route needs (PIPL Art. 55).
    pub impact: Digest,
    /// The digest of the contract, the certificate, the result of the assessment, or the grounds of
    /// the exemption.
    pub paper: Digest,
    /// The end of their validity, in milliseconds since 1970.
    pub until_ms: u64,
    /// Whether they count.
    pub review: Review,
}

vocabulary! {
    /// A regulator's decision on papers.
    Review {
        /// Nothing yet.
        Filed = 0, "filed", "待确认";
        /// They count.
        Confirmed = 1, "confirmed", "已确认";
        /// They do not.
        Revoked = 2, "revoked", "已撤销";
    }
}

impl Record for Filing {
    const DOMAIN: Domain = Domain::Filing;
    type Id = Digest;
}

impl Filing {
    /// The id of an exporter's papers for a recipient.
    pub fn id(exporter: OrganisationId, recipient: OrganisationId) -> Digest {
        Digest::of("medveil/filing/1", &[exporter.padded(), recipient.padded()])
    }
}

/// The persons whose data an organisation has sent abroad in a year, to whomever. Earlier versions
/// have the earlier years.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Outflow {
    /// The year, in Beijing.
    pub year: u64,
    /// Persons of whom nothing sensitive was sent.
    pub ordinary: u64,
    /// Persons of whom sensitive information was sent.
    pub sensitive: u64,
}

impl Record for Outflow {
    const DOMAIN: Domain = Domain::Outflow;
    type Id = OrganisationId;
}

impl Outflow {
    /// The count at a time. It starts over on 1 January.
    pub fn at(self, now_ms: u64) -> Self {
        let year = year_in_beijing(now_ms);
        if self.year == year { self } else { Outflow { year, ordinary: 0, sensitive: 0 } }
    }
}

/// A version of a release that has left the country.
///
/// The last one is under [`Departure::last_key`]. Since rules 5, those before it in the same year
/// become the versions of this record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Departure {
    /// The year, in Beijing.
    pub year: u64,
    /// The version of the release.
    pub version: u64,
    /// Whether every version up to this one has left in this year.
    pub unbroken: bool,
}

impl Record for Departure {
    const DOMAIN: Domain = Domain::Departure;
    type Id = ReleaseId;
}

impl Departure {
    /// The key of a release's last departure.
    pub fn last_key(release: &ReleaseId) -> Key {
        key::plain(Domain::Departure, release)
    }
}

impl Regime {
    /// The least route for an exporter with this count. [`Route::StandardContract`] stands for a
    /// certification too.
    pub fn route(&self, exporter: OrganisationId, important: bool, count: Outflow) -> Route {
        let Thresholds { contract, assessment, sensitive } = self.thresholds;
        if important
            || self.critical.contains(&exporter)
            || count.ordinary >= assessment
            || count.sensitive >= sensitive
        {
            Route::SecurityAssessment
        } else if count.ordinary >= contract || count.sensitive > 0 {
            Route::StandardContract
        } else {
            Route::Exempt
        }
    }
}

/// The year of a time in UTC+8.
pub(crate) fn year_in_beijing(time_ms: u64) -> u64 {
    let days = time_ms.saturating_add(8 * 3_600_000) / DAY_MS;
    // The calendar repeats after 400 years, which are 146,097 days.
    let (mut year, mut days) = (1970 + days / 146_097 * 400, days % 146_097);
    loop {
        let is_leap =
            year.is_multiple_of(4) && !year.is_multiple_of(100) || year.is_multiple_of(400);
        let Some(rest) = days.checked_sub(365 + u64::from(is_leap)) else { return year };
        (year, days) = (year + 1, rest);
    }
}

refusals! {
    /// The reasons why data may not leave the country.
    pub enum ExportRefusal in "export" {
        /// EXP-1: not the next version of the rule, or not the latest of the papers.
        Version { expected: u64, got: u64 } = "version",
            "version {got}, expected {expected}", "版本号不符";
        /// EXP-1: a threshold is 0 or above the law's.
        Threshold { persons: u64, law: u64 } = "threshold",
            "a threshold of {persons} persons, 1 to {law} are allowed",
            "人数门槛须为正数且不高于法定标准";
        /// EXP-2: a member abroad asks for a use at home.
        Undeclared { organisation: OrganisationId } = "undeclared",
            "`{organisation}` is abroad, and the request is not for a use abroad",
            "境外机构的申请须声明数据出境";
        /// EXP-3: the papers are not valid now, or for too long.
        Validity { until_ms: u64, now_ms: u64, max_ms: u64 } = "validity",
            "a filing until {until_ms} must end within {max_ms} ms after {now_ms}",
            "出境材料有效期不当";
        /// EXP-4: there are no papers.
        NoPapers { exporter: OrganisationId, recipient: OrganisationId } = "no_papers",
            "`{exporter}` has no filing for `{recipient}`", "数据方尚未提交出境材料";
        /// EXP-4: no regulator has confirmed the papers, or one has revoked them.
        Unconfirmed { exporter: OrganisationId, review: Review } = "unconfirmed",
            "the filing of `{exporter}` is `{review}`, not `confirmed`",
            "出境材料未获确认或已撤销";
        /// EXP-4: the papers are not valid any more.
        Expired { exporter: OrganisationId, until_ms: u64 } = "expired",
            "the filing of `{exporter}` expired at {until_ms}", "出境材料已过期";
        /// EXP-5: with these persons, the law asks for more than the papers.
        Route {
            exporter: OrganisationId, filed: Route, needed: Route, ordinary: u64, sensitive: u64
        } = "route",
            "`{exporter}` would have sent {ordinary} persons' ordinary and {sensitive} persons' \
             sensitive information this year: `{needed}` is needed, `{filed}` is filed",
            "累计出境人数或数据性质要求更高等级的出境手续";
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_year_begins_at_midnight_in_beijing() {
        // 1 January, 00:00 +08:00, as `date +%s` gives it.
        for (year, seconds) in [(2025, 1_735_660_800), (2026, 1_767_196_800), (2101, 4_133_952_000)]
        {
            assert_eq!(year_in_beijing(seconds * 1000), year);
            assert_eq!(year_in_beijing(seconds * 1000 - 1), year - 1);
        }
        assert!(year_in_beijing(u64::MAX) > 500_000_000);
    }

    #[test]
    fn routes_change_at_the_numbers_of_articles_7_and_8() {
        let name = |name| OrganisationId::new(name).unwrap();
        let regime = Regime {
            thresholds: Thresholds::LAW,
            abroad: BoundedSet::new([]).unwrap(),
            critical: BoundedSet::new([name("critical")]).unwrap(),
            important: BoundedSet::new([]).unwrap(),
        };
        let count = |ordinary, sensitive| Outflow { year: 2026, ordinary, sensitive };
        for (ordinary, sensitive, route) in [
            (99_999, 0, Route::Exempt),
            (100_000, 0, Route::StandardContract),
            (0, 1, Route::StandardContract),
            (999_999, 9_999, Route::StandardContract),
            (1_000_000, 0, Route::SecurityAssessment),
            (0, 10_000, Route::SecurityAssessment),
        ] {
            assert_eq!(regime.route(name("other"), false, count(ordinary, sensitive)), route);
        }
        assert_eq!(regime.route(name("critical"), false, count(1, 0)), Route::SecurityAssessment);
        assert_eq!(regime.route(name("other"), true, count(1, 0)), Route::SecurityAssessment);
    }
}
