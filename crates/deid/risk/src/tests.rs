use std::num::NonZeroUsize;

use medveil_anonymity::fingerprint::spread;
use medveil_deid_core::assess::{Analysis, Measurement};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Knowledge, Plan, builtin};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_schema::ValueType;

use crate::{
    CodedColumn, Column, Grain, Layout, Linker, Record, RecordBlock, RecordKeys, Role, Topic,
};

/// A visit: its patient, and its cells before and after the release.
type Row = (u64, Vec<[String; 2]>);

fn column(kind: Option<Kind>, role: Role) -> Column {
    Column {
        kind,
        role,
        topic: (kind == Some(Kind::DiagnosisCode)).then_some(Topic::Diagnosis),
        is_named: false,
        is_shifted: role == Role::Start,
        value_type: ValueType::Mixed,
        date_order: None,
    }
}

fn place() -> Column {
    column(Some(Kind::Geography), Role::Demographic)
}

fn diagnosis() -> Column {
    column(Some(Kind::DiagnosisCode), Role::Visit)
}

fn admission() -> Column {
    column(Some(Kind::EventDate), Role::Start)
}

fn kept(value: impl ToString) -> [String; 2] {
    [value.to_string(), value.to_string()]
}

fn hidden(value: impl ToString) -> [String; 2] {
    [value.to_string(), "*".to_owned()]
}

fn shifted(patient: u64, day: u64) -> [String; 2] {
    let shift = (spread(patient) % 731) as i32 - 365;
    [0, shift].map(|shift| Date::from_day_number(19_000 + day as i32 + shift).unwrap().to_iso())
}

fn plan() -> Plan {
    Plan::from_toml(builtin::text("gbt-37964-controlled").unwrap()).unwrap()
}

fn linker() -> Linker {
    let plan = plan();
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "test", plan.head.suite, None);
    Linker::new(&plan, &study)
}

fn add_table<'a>(
    linker: &mut Linker,
    columns: &[Column],
    blocks: impl Iterator<Item = (usize, &'a [Row])>,
) {
    let layout = Layout { columns: columns.to_vec(), grain: Grain::Visit, is_linked: true };
    for (first, rows) in blocks {
        linker.add_block(&layout, &mut |reader| {
            for (number, (patient, cells)) in (first as u64..).zip(rows) {
                let cell = &|at: usize| cells[at].each_ref().map(String::as_str);
                let patient = Some(spread(*patient + 1));
                let (visit, answers, relatives) = (None, &[], &[]);
                let is_released = true;
                reader.add(Record {
                    patient,
                    visit,
                    number,
                    is_released,
                    cell,
                    answers,
                    relatives,
                });
            }
        });
    }
    linker.end_table("visits.csv");
}

fn measure_blocks<'a>(
    columns: &[Column],
    blocks: impl Iterator<Item = (usize, &'a [Row])>,
) -> Measurement {
    let mut linker = linker();
    add_table(&mut linker, columns, blocks);
    linker.measure()
}

fn measure(columns: &[Column], rows: impl Iterator<Item = Row>) -> Measurement {
    let rows: Vec<Row> = rows.collect();
    measure_blocks(columns, [(0, &rows[..])].into_iter())
}

fn guess(measurement: &Measurement, knows: Knowledge) -> f64 {
    measurement.grade(knows).unwrap().guess
}

#[test]
fn classes_of_k_give_one_in_k() {
    let found = measure(&[place()], (0..100).map(|patient| (patient, vec![kept(patient / 5)])));
    let grade = found.grade(Knowledge::Demographics).unwrap();
    assert!((grade.guess - 0.2).abs() < 1e-9 && grade.certain == 0.0 && grade.complete);
    assert_eq!((grade.interval, grade.sought), ([grade.guess; 2], 100));
    assert!(found.excess().is_none());
}

#[test]
fn diagnoses_of_a_few_patients_do_not_hide_the_dates_of_the_others() {
    let date = |patient| kept(&shifted(patient, patient)[0]);
    let doses: Vec<Row> = (0..100).map(|patient| (patient, vec![date(patient)])).collect();
    let diagnoses: Vec<Row> = (0..10).map(|patient| (patient, vec![kept("I10")])).collect();
    let (mut linker, day) = (linker(), Column { is_shifted: false, ..admission() });
    add_table(&mut linker, &[day], [(0, &doses[..])].into_iter());
    add_table(&mut linker, &[diagnosis()], [(0, &diagnoses[..])].into_iter());
    assert!(guess(&linker.measure(), Knowledge::OneVisit) > 0.9);
}

#[test]
fn a_patient_who_mostly_comes_for_one_diagnosis_is_the_best_guess() {
    // Every diagnosis has all ten patients, but half of its visits are of one of them.
    let visits = (0..10).flat_map(|patient| (0..18).map(move |visit| (patient, visit)));
    let code = |patient: u64, visit: u64| {
        kept(if visit < 9 { patient } else { (patient + visit - 8) % 10 })
    };
    let found = measure(
        &[diagnosis()],
        visits.map(|(patient, visit)| (patient, vec![code(patient, visit)])),
    );
    assert!((guess(&found, Knowledge::OneVisit) - 0.5).abs() < 1e-9);
}

#[test]
fn the_days_between_two_shifted_dates_find_patients() {
    let visits =
        (0..200).flat_map(|patient| [0, 1 + patient].map(|gap| (patient, patient % 50 + gap)));
    let found = measure(
        &[admission()],
        visits.map(|(patient, day)| (patient, vec![shifted(patient, day)])),
    );
    assert!(guess(&found, Knowledge::OneVisit) < 0.1);
    assert_eq!(guess(&found, Knowledge::TwoDates), 1.0);
}

#[test]
fn two_dates_find_patients_whichever_column_is_empty() {
    let other = || Column { is_shifted: true, ..column(Some(Kind::EventDate), Role::OtherDate) };
    for empty in 0..3 {
        let row = |patient: u64| {
            let mut cells = vec![shifted(patient, 0), shifted(patient, 1 + patient)];
            cells.insert(empty, kept(""));
            (patient, cells)
        };
        let found = measure(&[admission(), other(), other()], (0..200).map(row));
        for knows in [Knowledge::TwoDates, Knowledge::Chart] {
            assert_eq!(guess(&found, knows), 1.0, "{knows:?}, column {empty}");
        }
    }
}

#[test]
fn the_two_dates_of_a_single_stay_find_its_patient() {
    let discharge = Column { is_shifted: true, ..column(Some(Kind::EventDate), Role::End) };
    let row = |patient: u64| (patient, vec![shifted(patient, 0), shifted(patient, patient)]);
    let found = measure(&[admission(), discharge], (0..200).map(row));
    assert_eq!(guess(&found, Knowledge::TwoDates), 1.0);
}

#[test]
fn charts_differ_by_their_intervals_even_if_these_have_one_sum() {
    let other = || Column { is_shifted: true, ..column(Some(Kind::EventDate), Role::OtherDate) };
    let row = |patient: u64| {
        (patient, [0, 1 + patient, 300 - patient].map(|day| shifted(patient, day)).to_vec())
    };
    let found = measure(&[admission(), other(), other()], (0..100).map(row));
    assert_eq!(guess(&found, Knowledge::Chart), 1.0);
}

#[test]
fn a_visit_far_from_all_others_is_found_for_certain() {
    let day = |patient: u64| if patient == 0 { 3000 } else { patient };
    let found = measure(
        &[admission()],
        (0..100).map(|patient| (patient, vec![shifted(patient, day(patient))])),
    );
    let grade = found.grade(Knowledge::OneVisit).unwrap();
    assert!(grade.highest == 1.0 && grade.certain >= 0.01 && grade.guess < 0.1);
}

#[test]
fn drugs_notes_and_groups_give_hidden_diagnoses_away() {
    let with = |other: Column, code: fn(u64) -> u64, echo: &dyn Fn(u64) -> String| {
        let row = |patient| (patient, vec![hidden(code(patient)), kept(echo(code(patient)))]);
        guess(&measure(&[diagnosis(), other], (0..100).map(row)), Knowledge::OneVisit)
    };
    let (content, note) = (column(None, Role::Content), column(None, Role::FreeText));
    let common: fn(u64) -> u64 = |patient| patient / 4;
    let rare: fn(u64) -> u64 = |patient| patient.saturating_sub(60);
    assert!(with(content.clone(), common, &|_| "saline".into()) < 0.02);
    assert!(with(content.clone(), common, &|code| format!("drug {code}")) > 0.24);
    assert!(with(content, rare, &|code| format!("group {code}")) > 0.39);
    assert!(with(note, rare, &|_| "any words".into()) > 0.39);
}

#[test]
fn without_known_columns_nothing_is_claimed() {
    let found = measure(
        &[column(None, Role::Content)],
        (0..50).map(|patient| (patient, vec![kept(patient)])),
    );
    assert_eq!((found.assumed_risk(), guess(&found, Knowledge::Everything)), (None, 1.0));
}

#[test]
fn hidden_diagnoses_change_the_cohorts_but_not_the_returns() {
    let row = |visit: u64| {
        let code = if visit.is_multiple_of(3) { kept("E11.9") } else { hidden("I10") };
        (visit / 2, vec![code, shifted(visit / 2, visit % 2 * 20)])
    };
    let found = measure(&[diagnosis(), admission()], (0..60).map(row));
    let figure = |wanted| found.usefulness.iter().find(|figure| figure.analysis == wanted).unwrap();
    let [cohorts, returns] = [Analysis::Cohorts, Analysis::Returns].map(figure);
    assert_eq!((cohorts.before, cohorts.after, cohorts.changed), (Some(50.0), Some(20.0), true));
    assert_eq!((returns.before, returns.after, returns.changed), (Some(30.0), Some(30.0), false));
}

#[test]
fn a_sample_keeps_classes_whole_in_any_order_of_blocks() {
    let row = |visit: u64| (visit % 15_000, vec![kept(visit % 1500), hidden(visit % 7)]);
    let (rows, columns) = (Vec::from_iter((0..30_000).map(row)), [place(), diagnosis()]);
    let blocks =
        |size: usize| rows.chunks(size).enumerate().map(move |(at, rows)| (at * size, rows));
    let found = measure_blocks(&columns, blocks(1000));
    assert_eq!(measure_blocks(&columns, blocks(7777).rev()), found);
    let grade = found.grade(Knowledge::Demographics).unwrap();
    assert!(!grade.complete && grade.sought < 10_000, "{grade:?}");
    assert!(
        (grade.guess - 0.1).abs() < 0.002 && grade.interval[0] < 0.1 && 0.1 < grade.interval[1]
    );
}

#[test]
fn patients_of_a_later_file_join_the_classes_of_a_sample() {
    let mut linker = linker();
    for patients in [0..15_000, 15_000..30_000] {
        let rows = Vec::from_iter(patients.map(|patient| (patient, vec![kept(patient % 3000)])));
        add_table(&mut linker, &[place()], [(0, &rows[..])].into_iter());
    }
    let found = linker.measure();
    let grade = found.grade(Knowledge::Demographics).unwrap();
    assert!(!grade.complete && (0.1..0.102).contains(&grade.guess), "{grade:?}");
}

#[test]
fn drugs_that_patients_of_one_rare_place_share_by_accident_find_nobody() {
    let drug = column(Some(Kind::Drug), Role::Content);
    let row = |row: u64| {
        let name = format!("drug{}", spread(row) % 900);
        (row / 40, vec![hidden(row / 80), kept(name), kept("I10")])
    };
    let found = measure(&[place(), drug, diagnosis()], (0..4000).map(row));
    assert!(guess(&found, Knowledge::OneVisit) < 0.05);
}

#[test]
fn the_column_that_tells_most_is_offered_first() {
    // The second column follows from the hidden diagnosis. The first only halves the candidates.
    let content = column(None, Role::Content);
    let row = |patient: u64| {
        let (code, group) = (patient % 20, patient / 20);
        let hints = [kept(format!("ward {}", code % 2)), kept(format!("group {code}"))];
        (patient, [[kept(group), hidden(format!("I{code}"))], hints].concat())
    };
    let (mut linker, rows) = (linker(), Vec::from_iter((0..1000).map(row)));
    let columns = [place(), diagnosis(), content.clone(), content];
    add_table(&mut linker, &columns, [(0, &rows[..])].into_iter());
    let found = linker.breakdown(0.2, &|_| true).unwrap();
    assert!(found.grade.guess > 0.9);
    assert_eq!(found.echoes[0].columns, [("visits.csv".to_owned(), 3)]);
    assert!(found.echoes[0].guess < 0.2 && linker.breakdown(1.0, &|_| true).is_none());
    let first = linker.breakdown(0.2, &|found| found.echoes.is_empty()).unwrap();
    assert_eq!((first.echoes.len(), first.echoes[0].guess), (1, found.echoes[0].guess));
}

#[test]
fn scattered_records_give_the_same_figures_with_any_blocks_and_threads() {
    // Large blocks have more drugs than fit into a word, and small ones have fewer.
    let row = |visit: u64| {
        let (patient, code) = (spread(visit) % 150, visit % 40);
        let drug = kept(format!("drug {code} {}", visit % 3));
        (patient, vec![kept(patient % 20), hidden(code), drug, shifted(patient, visit % 900)])
    };
    let rows = Vec::from_iter((0..3000).map(row));
    let columns = [place(), diagnosis(), column(None, Role::Content), admission()];
    let figures = [(3000, 1), (7, 3)].map(|(size, threads)| {
        let mut linker = linker().on_threads(NonZeroUsize::new(threads).unwrap());
        let blocks = rows.chunks(size).enumerate().map(|(at, rows)| (at * size, rows));
        add_table(&mut linker, &columns, blocks.rev());
        let measurement = linker.measure();
        let rehearsed = linker.breakdown(0.0, &|_| true).unwrap().grade;
        assert_eq!(measurement.grade(Knowledge::OneVisit), Some(&rehearsed));
        measurement
    });
    assert_eq!(figures[0], figures[1]);
}

#[test]
fn rows_that_share_a_code_each_have_their_own_outcome() {
    // Row 1 is no record, row 2 stays behind, row 3 is emptied later, and row 4 is a newcomer's.
    let records = [0, 2, 3, 4].map(|row| {
        let number = row as u64;
        RecordKeys { row, patient: Some(number), visit: None, number, is_released: row != 2 }
    });
    let ages = CodedColumn {
        pairs: vec![["70", "70"], ["43", "45"]],
        codes: vec![1; 6].into(),
        hidden_rows: vec![1, 3, 5],
    };
    let block = RecordBlock { records: records.into(), columns: vec![ages], ..Default::default() };
    let columns = vec![column(Some(Kind::Age), Role::Demographic)];
    let mut linker = linker().with_account(&plan(), vec![4], Vec::new());
    linker.add_records(&Layout { columns, grain: Grain::Patient, is_linked: true }, &block);
    linker.end_table("patients.csv");

    let entry = linker.account("patients.csv")[0];
    assert_eq!([entry.all.changed, entry.all.withheld, entry.all.emptied], [2, 1, 1]);
    assert_eq!((entry.all.values(), entry.all.compared), (4, 2));
    assert_eq!((entry.newcomers.values(), entry.newcomers.mean_error()), (1, Some(2.0)));
}

#[test]
fn ages_that_are_mostly_ranges_have_no_mean_error() {
    let mean_error = |ranges: usize| {
        let records = (0..20).map(|row| {
            let number = row as u64;
            RecordKeys { row, patient: Some(number), visit: None, number, is_released: true }
        });
        let ages = CodedColumn {
            pairs: vec![["1", "0"], ["63", "18+"]],
            codes: Vec::from_iter((0..20).map(|row| u32::from(row < ranges))).into(),
            hidden_rows: Vec::new(),
        };
        let block =
            RecordBlock { records: records.collect(), columns: vec![ages], ..Default::default() };
        let columns = vec![column(Some(Kind::Age), Role::Demographic)];
        let mut linker = linker().with_account(&plan(), Vec::new(), Vec::new());
        linker.add_records(&Layout { columns, grain: Grain::Patient, is_linked: true }, &block);
        linker.end_table("patients.csv");
        linker.account("patients.csv")[0].all.mean_error()
    };
    assert_eq!([0, 2, 3, 19].map(mean_error), [Some(1.0), Some(1.0), None, None]);
}

#[test]
fn a_sample_for_a_breakdown_gives_the_same_breakdown() {
    let drug = column(None, Role::Content);
    let columns = [place(), admission(), diagnosis(), drug, column(None, Role::Charge)];
    let row = |visit: u64| {
        let (patient, code) = (visit / 3, spread(visit) % 20);
        let charge = if visit.is_multiple_of(7) { kept(visit) } else { kept("") };
        let date = shifted(patient, visit % 90);
        (patient, vec![kept(patient / 10), date, hidden(code), kept(code / 2), charge])
    };
    let rows = Vec::from_iter((0..900).map(row));
    let [whole, narrow] = [linker(), linker().for_breakdown()].map(|mut linker| {
        add_table(&mut linker, &columns, [(0, &rows[..])].into_iter());
        format!("{:?}", linker.breakdown(0.0, &|_| true).unwrap())
    });
    assert_eq!(whole, narrow);
}

#[test]
fn a_release_that_keeps_the_rehearsals_sample_states_the_same_figures() {
    let columns = [place(), diagnosis(), admission()];
    let row = |n: u64| (n / 2, vec![kept(n / 2 % 900), hidden(n % 7), shifted(n / 2, n % 300)]);
    let rows = Vec::from_iter((0..40_000).map(row));
    let release = |linker: Linker| {
        let mut linker = linker.with_account(&plan(), Vec::new(), Vec::new());
        add_table(&mut linker, &columns, [(0, &rows[..])].into_iter());
        (linker.measure(), linker.account("visits.csv").to_vec())
    };

    let mut rehearsal = linker();
    add_table(&mut rehearsal, &columns, [(0, &rows[..])].into_iter());
    let (measurement, account) = release(rehearsal.keeping_sample());
    assert!(!measurement.grade(Knowledge::Demographics).unwrap().complete);
    assert_eq!((measurement, account), release(linker()));
}
