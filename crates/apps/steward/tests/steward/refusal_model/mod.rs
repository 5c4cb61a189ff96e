//! The life of withdrawals in a study and in a hosted study, checked against a reference model.
//!
//! A seed draws some months. In each, the front desk sends a list and the hospital an export. Then:
//!
//! 1. the list holds the release exactly if a line names no known patient, even if the next run
//!    omits the list;
//! 2. once the steward has corrected it, the data have everybody in the export who has not refused,
//!    and no row or note of anybody else;
//! 3. the recipient is told to delete exactly the refusers whom it holds.
//!
//! `MEDVEIL_SEEDS=0..2000` chooses other seeds than the gate's.

mod hospital;
mod hosted;
mod months;
mod study;

use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use self::hospital::{Person, Spelling};
use self::hosted::Hosted;
use self::months::{Event, Export, Month};
use self::study::Study;

type People = BTreeSet<Person>;

/// A study of either kind.
trait Keeper {
    /// Whether a line is looked up in the month's export too.
    const SEES_EXPORT: bool;

    fn new(first: &Export) -> Self;

    /// Enters a list, if there is one. Returns `false` if it holds the release.
    fn deliver(&mut self, export: &Export, list: Option<&str>, refusers: &People) -> bool;
}

#[test]
fn refusals_hold_through_seeded_studies() {
    check_seeds::<Study>(0..4);
}

#[test]
#[ignore = "needs a sandbox"]
fn refusals_hold_through_seeded_hosted_studies() {
    check_seeds::<Hosted>(0..2);
}

/// Months that once ended in a leak.
#[test]
fn refusals_hold_through_known_routes_in_a_study() {
    let unedited = Export::of(0..12);
    let edited = Export { rows: (1..12).collect(), ..unedited.clone() };
    check_routes::<Study>([
        Month { events: vec![Event::Withdraws(0, Spelling::Mistyped)], export: unedited.clone() },
        Month { events: vec![Event::Withdraws(0, Spelling::NhsNumber)], export: unedited },
        Month { events: vec![Event::Withdraws(0, Spelling::Exact)], export: edited },
    ]);
}

#[test]
#[ignore = "needs a sandbox"]
fn refusals_hold_through_known_routes_in_a_hosted_study() {
    let export = Export { drops_zeros: true, ..Export::of(0..12) };
    check_routes::<Hosted>([Month { events: vec![Event::Withdraws(0, Spelling::Exact)], export }]);
}

fn check_seeds<K: Keeper>(gate: Range<u64>) {
    let chosen = std::env::var("MEDVEIL_SEEDS").ok().map(|text| {
        let (first, end) = text.split_once("..").expect("MEDVEIL_SEEDS is like 0..2000");
        first.parse().unwrap()..end.parse().unwrap()
    });
    let failed = chosen.unwrap_or(gate).filter(|seed| !holds::<K>(&months::draw(*seed)));
    assert_eq!(Vec::from_iter(failed), [0_u64; 0]);
}

fn check_routes<K: Keeper>(routes: impl IntoIterator<Item = Month>) {
    let failed = routes.into_iter().filter(|month| !holds::<K>(std::slice::from_ref(month)));
    assert_eq!(failed.count(), 0);
}

#[expect(clippy::print_stderr, reason = "a failure must show its months")]
fn holds<K: Keeper>(months: &[Month]) -> bool {
    let holds = catch_unwind(AssertUnwindSafe(|| live::<K>(months))).is_ok();
    if !holds {
        eprintln!("fails within {months:?}");
    }
    holds
}

fn live<K: Keeper>(months: &[Month]) {
    let first = Export::of(0..12);
    let (mut keeper, mut known, mut refusers) = (K::new(&first), first.rows, People::new());
    for Month { events, export } in months {
        let mut findable = known.clone();
        findable.extend(export.rows.iter().filter(|_| K::SEES_EXPORT));
        let (mut sent, mut corrected) = (String::new(), String::new());
        let mut needs_steward = false;
        for event in events {
            let Some([line, correction]) = event.lines(&findable, (&known, &refusers)) else {
                continue;
            };
            needs_steward |= line != correction && !event.names_one_of(&export.rows);
            sent += &format!("{line}\r\n");
            corrected += &format!("{correction}\r\n");
            event.apply(&mut refusers);
        }

        let list = (!sent.is_empty()).then_some(&*sent);
        let is_delivered = keeper.deliver(export, list, &refusers);
        assert_eq!(is_delivered, sent == corrected, "the wrong list holds the release");
        if needs_steward {
            assert!(!keeper.deliver(export, None, &refusers), "a run without the list passes");
            assert!(keeper.deliver(export, Some(&corrected), &refusers), "the hold never ends");
        } else if !is_delivered {
            // A hosted study gets its list first, and finds a newcomer when it loads the export.
            assert!(keeper.deliver(export, None, &refusers), "a line that is found still holds");
        }
        known.extend(&export.rows);
    }
}
