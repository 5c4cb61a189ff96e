//! Tests of data that leave the country.

use medveil_ledger::action::*;
use medveil_ledger::state::dataset::{Fingerprint, Level};
use medveil_ledger::state::export::{Filing, Outflow, Regime, Route, Thresholds};
use medveil_ledger::state::release::Figures;
use medveil_ledger::state::request::Ask;
use medveil_ledger::terms::ExportRule;
use medveil_ledger::vocabulary::{Condition, DataClass};
use medveil_ledger::*;

use crate::payments::{Market, access, member};
use crate::scene::{DAY_MS, ask, figures, fingerprint, set};

const REGULATOR: u8 = 6;
/// The member abroad.
const ABROAD: u8 = 3;

pub fn law() -> Regime {
    let abroad = set([member(ABROAD)]);
    Regime { thresholds: Thresholds::LAW, abroad, critical: set([]), important: set([]) }
}

/// Two million records of one class that may leave, under the law's thresholds.
fn border(class: DataClass) -> Market {
    let mut market = Market::with(|terms| {
        (terms.export, terms.classes) = (ExportRule::Assessed, set([class]));
        terms.conditions = set([Condition::EthicsApproval]);
        terms.term.until_ms = terms.term.from_ms + 900 * DAY_MS;
        terms.term.access_ms = 800 * DAY_MS;
    });
    let level = Level::new(3).unwrap();
    let fingerprint = Fingerprint { count: 2_000_000, level, ..fingerprint(2) };
    let label = Slug::new("visits").unwrap();
    market.apply(1, DatasetRegister { label, version: 2, fingerprint });
    market.apply(REGULATOR, ExportSetRule { version: 1, regime: law() });
    market
}

impl Market {
    fn abroad(&self) -> RequestSubmit {
        let (abroad, classes) = (Some(Digest([3; 32])), self.terms.classes.clone());
        RequestSubmit { ask: Ask { abroad, classes, ..ask(self.contract, [self.dataset]) } }
    }

    fn papers(&self, recipient: u8, route: Route, days: u64) -> ExportFile {
        let (impact, paper) = (Digest([4; 32]), Digest([5; 32]));
        let until_ms = self.chain.now_ms() + days * DAY_MS;
        ExportFile { recipient: member(recipient), route, impact, paper, until_ms }
    }

    fn review(&self, recipient: u8, confirm: bool) -> ExportReview {
        let (exporter, recipient) = (member(1), member(recipient));
        let filing = self.chain.latest::<Filing>(&Filing::id(exporter, recipient));
        ExportReview { exporter, recipient, version: filing.map_or(0, |it| it.version), confirm }
    }

    fn confirmed(&mut self, recipient: u8, route: Route) {
        self.apply(1, self.papers(recipient, route, 500));
        self.apply(REGULATOR, self.review(recipient, true));
    }

    /// Grants a use abroad, and posts a release of so many patients.
    fn prepared(&mut self, recipient: u8, patients: u64) -> (RequestId, ReleaseId) {
        let request = self.chain.request(recipient, self.abroad().ask);
        self.version(request, 1, patients, 0);
        (request, ReleaseId::derive(request, self.dataset))
    }

    fn version(&mut self, request: RequestId, version: u64, patients: u64, added: u64) {
        let figures = Figures { dataset_version: 2, patients, added, ..figures(&self.chain) };
        self.apply(1, ReleasePost { request, dataset: self.dataset, version, figures });
    }

    fn count(&self) -> (u64, u64, u64) {
        let count = self.chain.latest::<Outflow>(&member(1)).unwrap().value;
        (count.year, count.ordinary, count.sensitive)
    }
}

#[test]
fn the_ten_thousandth_patient_does_not_leave_without_an_assessment() {
    let mut market = border(DataClass::Observations);
    market.confirmed(ABROAD, Route::StandardContract);
    market.confirmed(4, Route::Certification);
    let (_, first) = market.prepared(ABROAD, 9_994);
    let [(_, six), (_, five)] = [6, 5].map(|patients| market.prepared(4, patients));
    market.chain.access(ABROAD, first, 1);
    assert_eq!(market.refused(4, access(six, 1)), "export.route");
    assert_eq!(market.count(), (2026, 0, 9_994), "nothing of a refused access is counted");
    market.chain.access(4, five, 1);
    market.chain.access(ABROAD, first, 1);
    assert_eq!(market.count(), (2026, 0, 9_999), "a release is counted once");
    assert_eq!(market.refused(ABROAD, market.abroad()), "export.route");
    market.confirmed(4, Route::SecurityAssessment);
    market.chain.access(4, six, 1);
    assert_eq!(market.count(), (2026, 0, 10_005));
}

#[test]
fn ordinary_information_is_exempt_below_a_hundred_thousand_and_sensitive_never() {
    let mut market = border(DataClass::Demographics);
    market.confirmed(ABROAD, Route::Exempt);
    let [(_, all), (_, fewer)] = [100_000, 99_999].map(|count| market.prepared(ABROAD, count));
    assert_eq!(market.refused(ABROAD, access(all, 1)), "export.route");
    market.chain.access(ABROAD, fewer, 1);
    assert_eq!(market.count(), (2026, 99_999, 0));
    let mut health = border(DataClass::Observations);
    health.confirmed(ABROAD, Route::Exempt);
    assert_eq!(health.refused(ABROAD, health.abroad()), "export.route");
}

#[test]
fn versions_with_new_patients_are_counted_and_each_year_begins_at_zero() {
    let mut market = border(DataClass::Observations);
    market.confirmed(ABROAD, Route::StandardContract);
    let (request, release) = market.prepared(ABROAD, 100);
    market.chain.access(ABROAD, release, 1);
    for (version, patients, added, counted) in [(2, 99, 0, 100), (3, 110, 10, 210)] {
        market.version(request, version, patients, added);
        market.chain.access(ABROAD, release, version);
        assert_eq!(market.count(), (2026, 0, counted));
    }
    market.chain.wait_ms(365 * DAY_MS);
    market.chain.access(ABROAD, release, 3);
    assert_eq!(market.count(), (2027, 0, 110));
    market.chain.wait_ms(200 * DAY_MS);
    assert_eq!(market.refused(ABROAD, access(release, 3)), "export.expired");
}

#[test]
fn nothing_leaves_without_confirmed_papers() {
    let mut market = border(DataClass::Observations);
    let at_home = RequestSubmit { ask: Ask { abroad: None, ..market.abroad().ask } };
    assert_eq!(market.refused(ABROAD, at_home.clone()), "export.undeclared");
    market.apply(4, at_home);
    assert_eq!(market.refused(ABROAD, market.abroad()), "export.no_papers");
    for days in [0, 1_097] {
        let papers = market.papers(ABROAD, Route::Certification, days);
        assert_eq!(market.refused(1, papers), "export.validity");
    }
    market.apply(1, market.papers(ABROAD, Route::Certification, 1_096));
    assert_eq!(market.refused(ABROAD, market.abroad()), "export.unconfirmed");
    let stale = market.review(ABROAD, true);
    assert_eq!(market.refused(1, stale.clone()), "authority.role");
    market.confirmed(ABROAD, Route::StandardContract);
    assert_eq!(market.refused(REGULATOR, stale), "export.version");
    let (_, release) = market.prepared(ABROAD, 10);
    market.apply(REGULATOR, market.review(ABROAD, false));
    assert_eq!(market.refused(ABROAD, access(release, 1)), "export.unconfirmed");
}

#[test]
fn critical_operators_and_important_data_always_need_an_assessment() {
    let mut market = border(DataClass::Demographics);
    market.confirmed(ABROAD, Route::StandardContract);
    let critical = Regime { critical: set([member(1)]), ..law() };
    let important = Regime { important: set([market.dataset]), ..law() };
    for (version, regime) in [(2, critical), (3, important)] {
        market.apply(REGULATOR, ExportSetRule { version, regime });
        assert_eq!(market.refused(ABROAD, market.abroad()), "export.route");
    }
    let again = ExportSetRule { version: 3, regime: law() };
    assert_eq!(market.refused(7, again), "export.version");
    let thresholds = Thresholds { sensitive: 10_001, ..Thresholds::LAW };
    let laxer = ExportSetRule { version: 4, regime: Regime { thresholds, ..law() } };
    assert_eq!(market.refused(REGULATOR, laxer), "export.threshold");
}

#[test]
fn a_later_version_counts_only_the_persons_that_its_owner_has_declared() {
    let mut market = border(DataClass::Observations);
    market.chain.adopt_newest_rules();
    market.confirmed(ABROAD, Route::StandardContract);
    let (request, release) = market.prepared(ABROAD, 100);
    let root = figures(&market.chain).root;
    let declare = |version, persons, persons_after_present| ExportDeclare {
        release,
        version,
        root,
        year: 2026,
        persons,
        persons_after_present,
    };
    assert_eq!(market.refused(ABROAD, declare(2, 0, 0)), "release.not_owner");
    assert_eq!(market.refused(1, declare(3, 0, 0)), "release.version");

    // The first version is fetched after the declaration about the second.
    market.apply(1, declare(2, 110, 10));
    market.chain.access(ABROAD, release, 1);
    market.version(request, 2, 110, 10);
    market.chain.access(ABROAD, release, 2);
    assert_eq!(market.count(), (2026, 0, 110));

    // The third is skipped, and the fourth is counted once.
    market.version(request, 3, 120, 10);
    market.apply(1, declare(4, 9, 0));
    market.version(request, 4, 119, 0);
    market.chain.access(ABROAD, release, 4);
    market.chain.access(ABROAD, release, 4);
    assert_eq!(market.count(), (2026, 0, 119));

    // A declaration about other files, or another year, lowers nothing.
    market.apply(1, ExportDeclare { root: Digest([1; 32]), ..declare(5, 0, 0) });
    market.version(request, 5, 130, 11);
    market.chain.access(ABROAD, release, 5);
    assert_eq!(market.count(), (2026, 0, 249));
    market.apply(1, declare(6, 0, 0));
    market.chain.wait_ms(365 * DAY_MS);
    market.chain.access(ABROAD, release, 5);
    market.version(request, 6, 140, 10);
    market.chain.access(ABROAD, release, 6);
    assert_eq!(market.count(), (2027, 0, 270));
}
