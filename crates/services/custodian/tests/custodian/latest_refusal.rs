//! A patient's latest refusal wins, whatever its channel, its time of arrival, its record number
//! and the spelling of that. A refusal that cannot be applied holds releases.

use std::collections::BTreeSet;

use medveil_custodian::project::{DeletionScope, Note, deletions};
use medveil_custodian::register::{Defaults, HoldCause, Import, Issue, Issues, Names, Recorder};
use medveil_custodian::*;
use medveil_ledger::action::{AccessRequest, ConsentWithdraw, PatientEnrol};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal};
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::{Digest, ObjectRef, Outcome, RequestId};
use medveil_synth::tumours::{self, PLAN};
use medveil_table::Job;
use proptest::prelude::*;
use serde_json::json;

use crate::challenge::audited;
use crate::common::key;
use crate::linkage::{self, LINKED};
use crate::persons::{PEOPLE, fhir_merge, hl7_merge, person_row};
use crate::restores::{absent, deny};
use crate::scene::{DAY_MS, ask_about, consultation, permit, set, wallet};
use crate::world::*;

/// What a patient may do on one day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    PaperConsent,
    /// A consent to genetic research only, which leaves out the study.
    PaperNarrowerConsent,
    PaperWithdrawal,
    PaperObjection,
    SignedConsent,
    SignedDenial,
    SignedWithdrawal,
}

/// One decision on each of several days, and how they reach the hospital.
#[derive(Clone, Debug)]
struct History {
    /// Each step with the spelling of its id, and the batch in which its form arrives.
    steps: Vec<(Step, usize, usize)>,
    /// The spelling under which the handle was issued.
    handle_spelling: usize,
    /// What shows that a second record number is the patient's. It has an old consent of its own.
    duplicate: Option<Evidence>,
    /// For each day, whether a refusal on paper names that number.
    names_duplicate: [bool; DAYS],
}

#[derive(Clone, Copy, Debug)]
enum Evidence {
    IdentityNumber,
    FhirMerge,
    Hl7Merge,
}

/// The distance from a patient's first record number to the second.
const DUPLICATE: u8 = 100;
/// The patients without a history, who consent.
const OTHERS: u8 = 20;
const DAYS: usize = 4;
const BATCHES: usize = 3;

fn history() -> impl Strategy<Value = History> {
    use Step::*;
    let step = prop::sample::select(vec![
        PaperConsent,
        PaperNarrowerConsent,
        PaperWithdrawal,
        PaperObjection,
        SignedConsent,
        SignedDenial,
        SignedWithdrawal,
    ]);
    let steps = prop::collection::vec((step, 0..4_usize, 0..BATCHES), 1..=DAYS);
    let handle_spelling = prop::sample::select(vec![0, 0, 0, 1, 2]);
    let evidence = vec![Evidence::IdentityNumber, Evidence::FhirMerge, Evidence::Hl7Merge];
    let duplicate = prop::option::of(prop::sample::select(evidence));
    (steps, handle_spelling, duplicate, any::<[bool; DAYS]>()).prop_map(
        |(steps, handle_spelling, duplicate, names_duplicate)| History {
            steps,
            handle_spelling,
            duplicate,
            names_duplicate,
        },
    )
}

/// The id of a patient: as the dataset has it, or as spreadsheets and typists write it.
fn spelt(number: u8, spelling: usize) -> String {
    match spelling {
        0 => format!("{number:08}"),
        1 => number.to_string(),
        2 => format!("0000-{number:04}"),
        _ => format!("{number}.0"),
    }
}

impl History {
    /// The patient's record numbers, if this is the first.
    fn numbers(&self, first: u8) -> impl Iterator<Item = u8> {
        [first].into_iter().chain(self.duplicate.map(|_| first + DUPLICATE))
    }

    /// The verdict on a record that was permitted before, and that a later consent need not bring
    /// back.
    fn verdict_on_permitted(&self, mode: &ConsentMode) -> Option<bool> {
        let mut steps = self.steps.iter().map(|(step, ..)| step);
        match steps.all(|step| matches!(step, Step::PaperConsent | Step::SignedConsent)) {
            true => Some(true),
            false => self.verdict(mode).filter(|is_released| !is_released),
        }
    }

    /// Whether the patient must be in the release, or must not; `None` if both can be defended.
    fn verdict(&self, mode: &ConsentMode) -> Option<bool> {
        use Step::*;
        let steps: Vec<Step> = self.steps.iter().map(|(step, ..)| *step).collect();
        let (last, earlier) = steps.split_last().unwrap();
        let is_opt_in = *mode == ConsentMode::Required;
        let has_withdrawn = |steps: &[Step]| {
            let mut since_consent = steps.iter().skip_while(|step| **step != SignedConsent);
            since_consent.any(|step| *step == SignedWithdrawal)
        };
        match last {
            // Only the patient can lift a signed denial, by withdrawing it.
            _ if steps.contains(&SignedDenial) => Some(false),
            PaperWithdrawal | PaperObjection => Some(false),
            PaperNarrowerConsent | SignedWithdrawal if !is_opt_in => None,
            PaperNarrowerConsent => Some(false),
            SignedWithdrawal => earlier.contains(&SignedConsent).then_some(false),
            SignedConsent => (self.handle_spelling == 0).then_some(true),
            _ => (!has_withdrawn(earlier)).then_some(true),
        }
    }
}

/// All record numbers of a hospital whose first patients have these histories.
fn all_numbers(histories: &[History]) -> Vec<u8> {
    let count = u8::try_from(histories.len()).unwrap();
    let numbers = (1..).zip(histories).flat_map(|(first, history)| history.numbers(first));
    numbers.chain(count + 1..=count + OTHERS).collect()
}

/// Writes the evidence for each duplicate into a dataset of its own.
fn write_evidence(world: &World, histories: &[History]) {
    let (mut people, mut resources, mut feed) = (PEOPLE.to_owned(), String::new(), String::new());
    for (number, history) in (1..).zip(histories) {
        let [first, second] = [number, number + DUPLICATE].map(|number| spelt(number, 0));
        people += &person_row(&first, number, number);
        match history.duplicate {
            Some(Evidence::IdentityNumber) => people += &person_row(&second, number, number),
            Some(Evidence::FhirMerge) => resources += &fhir_merge(&first, &second),
            Some(Evidence::Hl7Merge) => feed += &hl7_merge(&second, &first),
            None => {}
        }
    }
    let files = [("people.csv", people), ("Patient.ndjson", resources), ("adt.hl7", feed)];
    for (name, text) in files.iter().filter(|(_, text)| !text.is_empty()) {
        world.write_admissions(name, text);
    }
}

/// Lives through the histories of the first patients, from some days after the genesis.
fn live_through(world: &mut World, histories: &[History], first_day: usize) {
    write_evidence(world, histories);
    // A wallet serves at one hospital only.
    let first_wallet = 50 * (world.book.member - HOSPITAL);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    for (number, history) in (1..).zip(histories) {
        enrol_as(world, first_wallet + number, &spelt(number, history.handle_spelling));
    }
    let others = all_numbers(histories).into_iter().filter(|n| usize::from(*n) > histories.len());
    let others =
        others.map(|number| row(&spelt(number, 0), "consent", 0).replace("2026-01", "2025-12"));
    let mut batches = [others.collect::<String>(), String::new(), String::new()];
    let mut signed = vec![Vec::new(); histories.len()];
    for day in 0..DAYS {
        for ((number, history), open) in (1..).zip(histories).zip(&mut signed) {
            let Some(&(step, spelling, batch)) = history.steps.get(day) else { continue };
            let signer = first_wallet + number;
            let (handle, days) = (world.handles[&signer], (first_day + 3 * day) as u64);
            let names_duplicate = history.duplicate.is_some() && history.names_duplicate[day];
            let refuser = spelt(number + DUPLICATE * u8::from(names_duplicate), spelling);
            match step {
                Step::PaperConsent => batches[batch] += &row(&spelt(number, 0), "consent", days),
                Step::PaperNarrowerConsent => {
                    let broad = row(&spelt(number, 0), "consent", days);
                    batches[batch] += &broad.replace("health", "genetic");
                }
                Step::PaperWithdrawal => {
                    batches[batch] += &row(&refuser, "withdrawal", days);
                }
                Step::PaperObjection => {
                    batches[batch] += &row(&refuser, "objection", days);
                }
                Step::SignedConsent => {
                    let provision = permit(&world.chain(), Purpose::HealthResearch);
                    open.push(world.chain().consent(handle, signer, provision));
                }
                Step::SignedDenial => deny(world, handle, signer),
                Step::SignedWithdrawal => open.drain(..).for_each(|consent| {
                    world.chain().apply_as(handle, &wallet(signer), ConsentWithdraw { consent });
                }),
            }
        }
        world.chain().wait_ms(3 * DAY_MS);
    }
    for rows in batches.iter().filter(|rows| !rows.is_empty()) {
        import(world, "forms.csv", &format!("{HEADER}{rows}")).unwrap();
        keeper.turn().unwrap();
    }
}

fn release_after(histories: &[History], mode: ConsentMode) -> (World, RequestId) {
    // The number decides a row's values, and a longer name would stand out.
    let patient = |number: u8| (u32::from(number % DUPLICATE), spelt(number, 0));
    let table = tumours::table(all_numbers(histories).into_iter().map(patient));
    let mut world = World::new(0).holding([("visits.csv".to_owned(), table)], PLAN);
    world.chain().adopt_newest_rules();
    live_through(&mut world, histories, 0);
    let request = release(&world, mode);
    (world, request)
}

/// Two hospitals deliver the same people to one study, and then live through their histories.
fn study_after(histories: &[Vec<History>; 2]) -> [(World, RequestId); 2] {
    let [here, there] = histories.each_ref().map(|histories| {
        let (mut people, mut visits) = (PEOPLE.to_owned(), "patient_id,note\n".to_owned());
        for number in all_numbers(histories) {
            let (id, person) = (spelt(number, 0), number % DUPLICATE);
            let evidence = histories.get(usize::from(person) - 1).and_then(|own| own.duplicate);
            if number == person || matches!(evidence, Some(Evidence::IdentityNumber)) {
                people += &person_row(&id, person, person);
            }
            visits += &format!("{id},n{number}\n");
        }
        [("people.csv".to_owned(), people), ("visits.csv".to_owned(), visits)]
    });
    let one = World::new(0).holding(here, LINKED);
    one.chain().adopt_newest_rules();
    linkage::turn(&one);
    let (other, study) = (linkage::second(&one, there), linkage::study(&one, "diabetes", 100));
    let mut sites = [one, other].map(|world| {
        let request = linkage::requested(&world, "study", study);
        linkage::turn(&world);
        (world, request)
    });
    for (site, (world, _)) in sites.iter_mut().enumerate() {
        live_through(world, &histories[site], site * 3 * DAYS);
        linkage::turn(world);
    }
    sites
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, max_shrink_iters: 0, ..Default::default() })]

    #[test]
    fn the_latest_refusal_wins_in_every_channel_order_spelling_and_number(
        histories in prop::collection::vec(history(), 40),
        mode in prop::sample::select(vec![ConsentMode::Required, ConsentMode::OptOut]),
    ) {
        let (world, request) = release_after(&histories, mode.clone());
        let members = world.keeper().store().members(world.release_id(request), 1).unwrap();
        prop_assert!(members.len() >= 20);
        for (number, history) in (1..).zip(&histories) {
            let is_released = members.contains(&spelt(number, 0));
            let is_right = history.verdict(&mode).is_none_or(|right| right == is_released);
            prop_assert!(is_right, "{mode:?}, released: {is_released}, {history:?}");
            if let Some(right) = history.duplicate.and(history.verdict_on_permitted(&mode)) {
                let is_released = members.contains(&spelt(number + DUPLICATE, 0));
                prop_assert_eq!(is_released, right, "second number, {:?}, {:?}", mode, history);
            }
        }
        prop_assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2, max_shrink_iters: 0, ..Default::default() })]

    #[test]
    fn deletion_orders_agree_with_the_deliveries_of_two_hospitals(
        histories in prop::array::uniform2(prop::collection::vec(history(), 30)),
    ) {
        let sites = study_after(&histories);
        let (mut folders, mut gone, mut kept) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for (site, (world, request)) in sites.iter().enumerate() {
            let version = world.posted(*request).unwrap().version;
            let rows = world.released(*request, version);
            for (first, history) in (1..).zip(&histories[site]) {
                let right = history.verdict_on_permitted(&ConsentMode::OptOut);
                for number in history.numbers(first) {
                    let is_released = rows.iter().any(|row| row[1] == format!("n{number}"));
                    prop_assert!(right.is_none_or(|right| right == is_released), "{history:?}");
                }
            }
            let [before, now] = [world.released(*request, 1), rows]
                .map(|rows| BTreeSet::from_iter(rows.iter().map(|row| row[0].clone())));
            gone.extend(before.difference(&now).map(|pseudonym| (site, pseudonym.clone())));
            kept.extend(now);
            folders.push(world.release_folder(*request, version));
            let note = Note::read(&folders[site]).unwrap();
            prop_assert_eq!(note.deletion_scope, Some(DeletionScope::Site));
            prop_assert_eq!(audited(world, *request, 100).findings, []);
        }
        for order in deletions(&folders) {
            prop_assert_eq!(order.scope == DeletionScope::Site, kept.contains(&order.pseudonym));
            prop_assert!(gone.remove(&(order.delivery, order.pseudonym)));
        }
        prop_assert!(gone.is_empty());
    }
}

#[test]
fn a_paper_withdrawal_ends_an_online_consent() {
    let world = hospital().consenting(1..=20);
    let request = release(&world, ConsentMode::Required);
    record(&world, &(row("P0001", "withdrawal", 0) + &row("P0002", "withdrawal", 0)));
    assert_eq!(absent(&world, request, 2), [1, 2]);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_patient_can_consent_again_on_the_day_of_a_paper_withdrawal() {
    let mut world = hospital().consenting(1..=20);
    record(&world, &(row("P0001", "withdrawal", 0) + &row("P0002", "withdrawal", 0)));
    world.consent(2);
    let request = release(&world, ConsentMode::Required);
    assert_eq!(absent(&world, request, 1), [1]);
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_narrower_form_renews_a_release_that_relied_on_an_online_consent() {
    let world = hospital().consenting(1..=20);
    let request = release(&world, ConsentMode::Required);
    record(&world, &row("P0003", "consent", 0).replace("health", "genetic"));
    assert_eq!(absent(&world, request, 2), [3]);
}

#[test]
fn a_paper_withdrawal_destroys_the_release_about_that_patient() {
    let plan = r#"
        plan = { name = "consultation", version = 1, release-model = "controlled" }
        rule = [{ match = { column = "patient_id" }, action = "pseudonymize" }]
    "#;
    let world = World::new(0).holding([("visits.csv".to_owned(), table(1..=20))], plan);
    let world = world.consenting([1]);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    let request = {
        let (mut chain, handle) = (world.chain(), world.handles[&1]);
        let provision = permit(&chain, Purpose::TeleConsultation);
        chain.consent(handle, 1, provision);
        let mut terms = consultation(&chain, [world.dataset]);
        terms.plan = Digest(world.plan.digest());
        let contract = chain.publish(HOSPITAL, "consultation", terms);
        chain.request(RESEARCHER, ask_about(contract, world.dataset, handle))
    };
    world.keeper().turn().unwrap();
    let object = ObjectRef::release(world.release_id(request));
    assert!(world.posted(request).is_some());
    record(&world, &row("P0001", "withdrawal", 0));
    assert!(world.chain().latest::<Destruction>(&object).is_none());
    record(&world, &row("P0001", "withdrawal", 0).replace("health-research", "clinical-care"));
    assert!(world.chain().latest::<Destruction>(&object).is_some());
}

#[test]
fn an_import_reports_a_narrower_form_and_ends_the_broad_consent() {
    let world = hospital();
    record(&world, &(1..=20).map(|number| row(&patient(number), "consent", 0)).collect::<String>());
    world.chain().wait_ms(2 * DAY_MS);
    let issues = record(&world, &row("P0004", "consent", 1).replace("health", "genetic"));
    assert_eq!(issues, Issues::from([((Issue::NarrowedConsent, 0), [1].into())]));
    assert_eq!(absent(&world, release(&world, ConsentMode::Required), 1), [4]);
}

#[test]
fn an_unmatched_refusal_holds_releases_until_the_steward_names_its_patient() {
    let world = hospital();
    record(&world, &row("P3", "withdrawal", 0));
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::UnknownPatient]);
    world.keeper().store().assign_refusals("P3", "P0003").unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(absent(&world, request, 1), [3]);
    assert!(world.keeper().store().holds().unwrap().is_empty());
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_dismissed_refusal_still_excludes_a_patient_who_arrives_later() {
    let world = hospital();
    record(&world, &row("p0021", "withdrawal", 0));
    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    std::fs::write(world.home.path().join("data/visits.csv"), table(1..=22)).unwrap();
    world.keeper().turn().unwrap();
    let request = release(&world, ConsentMode::OptOut);
    let members = keeper.store().members(world.release_id(request), 1).unwrap();
    assert!(members.contains("P0022") && !members.contains("P0021"));
}

#[test]
fn an_unmatched_refusal_of_another_purpose_holds_nothing() {
    let world = hospital();
    record(&world, &row("X1", "objection", 0).replace("health-research", "insurance"));
    assert!(world.posted(release(&world, ConsentMode::OptOut)).is_some());
}

#[test]
fn an_online_denial_under_an_unknown_id_holds_releases() {
    let mut world = hospital();
    enrol_as(&mut world, 3, "P3");
    deny(&world, world.handles[&3], 3);
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::UnknownPatient]);
    world.keeper().store().assign_refusals("P3", "P0003").unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(absent(&world, request, 1), [3]);
}

#[test]
fn a_failed_import_holds_releases_until_each_of_its_refusals_is_recorded() {
    let world = hospital();
    let (valid, corrected) = (row("P0001", "withdrawal", 0), row("P0002", "withdrawal", 0));
    let faulty = format!("{HEADER}{valid}P0002,withdrawal,soon,\n");
    import(&world, "forms.csv", &faulty).unwrap_err();
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::UnreadableRow, HoldCause::NotImported]);
    // Deleting the faulty row is no correction.
    record(&world, &valid);
    assert_eq!(causes(&world, request), [HoldCause::UnreadableRow]);
    record(&world, &corrected);
    assert_eq!(absent(&world, request, 1), [1, 2]);
}

#[test]
fn an_unreadable_file_a_lone_page_and_a_draft_refusal_hold_releases() {
    let consent = |status: &str, id: &str| {
        json!({ "resource": {
            "resourceType": "Consent", "status": status, "dateTime": "2025-03-01",
            "patient": { "reference": format!("Patient/{id}") }, "provision": { "type": "deny" },
        } })
    };
    let bundle = |total: u8, entries: &[_]| {
        json!({ "resourceType": "Bundle", "total": total, "entry": entries }).to_string()
    };
    let whole = bundle(2, &[consent("active", "P0001"), consent("active", "P0002")]);
    for (faulty, cause) in [
        (whole[..whole.len() - 9].to_owned(), HoldCause::UnreadableFile),
        (bundle(2, &[consent("active", "P0001")]), HoldCause::MissingPages),
        (bundle(1, &[consent("proposed", "P0002")]), HoldCause::SkippedRow),
    ] {
        let world = hospital();
        let _ = import(&world, "forms.json", &faulty);
        let request = release(&world, ConsentMode::OptOut);
        assert!(causes(&world, request).contains(&cause), "{cause:?}");
        import(&world, "forms.json", &whole).unwrap();
        world.keeper().turn().unwrap();
        assert_eq!(absent(&world, request, 1), [1, 2], "{cause:?}");
    }
}

#[test]
fn an_unreadable_refusal_suspends_a_posted_release_until_it_is_recorded() {
    let world = hospital();
    let request = release(&world, ConsentMode::OptOut);
    import(&world, "forms.csv", &format!("{HEADER}P0002,withdrawal,soon,\n")).unwrap_err();
    assert_eq!(access_after_turns(&world, request, 1), Err("release.stale".into()));
    assert_eq!(world.applied("consent.record"), 1);
    record(&world, &row("P0002", "withdrawal", 0));
    assert_eq!(absent(&world, request, 2), [2]);
    assert_eq!(access_after_turns(&world, request, 2), Ok(()));
    assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
}

#[test]
fn a_suspended_release_is_destroyed_only_if_a_patient_did_refuse() {
    for did_refuse in [false, true] {
        let world = hospital();
        let request = world.request("research", |terms| {
            (terms.consent, terms.on_withdrawal) = (ConsentMode::OptOut, OnWithdrawal::Destroy);
        });
        world.keeper().turn().unwrap();
        let object = ObjectRef::release(world.release_id(request));
        import(&world, "forms.csv", &format!("{HEADER}P0002,withdrawal,soon,\n")).unwrap_err();
        assert_eq!(access_after_turns(&world, request, 1), Err("release.stale".into()));
        if did_refuse {
            record(&world, &row("P0002", "withdrawal", 0));
        } else {
            let keeper = world.keeper();
            keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
            assert_eq!(access_after_turns(&world, request, 2), Ok(()));
        }
        assert_eq!(world.chain().latest::<Destruction>(&object).is_some(), did_refuse);
    }
}

#[test]
fn a_hold_on_another_patient_leaves_a_posted_release_accessible() {
    let world = hospital().consenting(1..=19);
    let request = release(&world, ConsentMode::Required);
    import(&world, "forms.csv", &format!("{HEADER}P0020,withdrawal,soon,\n")).unwrap_err();
    assert_eq!(access_after_turns(&world, request, 1), Ok(()));
}

/// The ledger's answer to the recipient, once the custodian has nothing left to do.
pub fn access_after_turns(world: &World, request: RequestId, version: u64) -> Result<(), String> {
    let mut keeper = world.keeper();
    for _ in 0..3 {
        keeper.turn().unwrap();
    }
    let release = world.release_id(request);
    let action = AccessRequest { release, version, keys: Default::default() };
    match world.chain().submit(&key(RESEARCHER), action) {
        Outcome::Applied => Ok(()),
        Outcome::Refused(refusal) => Err(refusal.name.into_owned()),
    }
}

pub const HEADER: &str = "patient,decision,date,purpose\n";

/// A form about health research, dated some days after the genesis.
pub fn row(id: &str, decision: &str, days: u64) -> String {
    format!("{id},{decision},2026-01-{:02},health-research\n", days + 1)
}

/// A hospital with twenty registered patients and no decisions.
pub fn hospital() -> World {
    let world = World::new(20);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

fn enrol_as(world: &mut World, number: u8, id: &str) {
    let until_ms = world.chain().now_ms() + DAY_MS;
    let invited = world.keeper().invite(id, until_ms, &set([])).unwrap().unwrap();
    let enrol = PatientEnrol { wallet: wallet(number).public() };
    world.chain().apply_as(invited.handle, &invited.code.key(), enrol);
    world.handles.insert(number, invited.handle);
}

pub fn release(world: &World, mode: ConsentMode) -> RequestId {
    let request = world.request("research", |terms| terms.consent = mode);
    world.keeper().turn().unwrap();
    request
}

/// The causes of the holds, after checking that the release waits for them and health says so.
pub fn causes(world: &World, request: RequestId) -> Vec<HoldCause> {
    let mut keeper = world.keeper();
    assert_eq!(keeper.turn().unwrap().waiting.len(), 1);
    let holds = keeper.store().holds().unwrap();
    assert!(world.posted(request).is_none());
    assert_eq!(keeper.unrecovered().unresolved_refusals, holds.len());
    holds.iter().map(|hold| hold.cause).collect()
}

pub fn record(world: &World, rows: &str) -> Issues {
    let issues = import(world, "forms.csv", &format!("{HEADER}{rows}")).unwrap();
    world.keeper().turn().unwrap();
    issues
}

/// Imports a file as the command does. The error has the issues of a rejected import.
pub fn import(world: &World, name: &str, text: &str) -> Result<Issues, Issues> {
    let path = world.home.path().join(name);
    std::fs::write(&path, text).unwrap();
    import_files(world, &[&path])
}

pub fn import_files(world: &World, paths: &[&std::path::Path]) -> Result<Issues, Issues> {
    let now_ms = world.chain().now_ms();
    let mut defaults = Defaults::new(world.book.chain(), now_ms);
    (defaults.form, defaults.digest) = (Some("v1".into()), Some(Digest([2; 32])));
    let job = Job {
        threads: std::num::NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Default::default(),
        cancelled: &false.into(),
        progress: &|_| (),
    };
    let (keeper, names) = (world.keeper(), Names::default());
    let recorder =
        Recorder::open(&world.settings(), &world.book, world.book.organisation()).unwrap();
    let mut import = Import::begin(&recorder, keeper.store(), &defaults, &names).unwrap();
    let issues = if paths.iter().any(|path| import.read(path, &job).is_err())
        || import.skipped_parts().any(|part| part.is_suspect)
        || import.has_unreadable_rows()
    {
        Err(import.reject().unwrap())
    } else {
        let summary = import.store(false).unwrap();
        if let Some(action) = recorder.pending().unwrap() {
            world.book.act(action.into()).unwrap();
        }
        Ok(import.finish(&summary).unwrap().issues)
    };
    let anchor = keeper.store().due_anchor(&world.book, world.book.organisation()).unwrap();
    if let Some(anchor) = anchor {
        world.book.act(anchor.into()).unwrap();
    }
    issues
}
