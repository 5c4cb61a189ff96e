//! One population gives the same release in any layout.

use std::collections::BTreeSet;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::plan::Knowledge;
use medveil_run::sheet::Patient;

use super::{BLOCK_SIZE, COHORT, Export, HARBOR, patient};

/// Each with its usual header, a meaningless one, and the steward's answer.
const VARIABLES: [[&str; 3]; 4] = [
    ["sex", "qa", "sex"],
    ["birth_date", "qb", "birth-date"],
    ["glucose", "qc", "number,chart,no-role"],
    ["pulse", "qd", "number,chart,no-role"],
];
const PATIENTS: usize = 300;
const VISITS: usize = 3;

#[derive(Clone, Copy, Debug)]
struct Layout {
    is_long: bool,
    is_shuffled: bool,
    is_split: bool,
    has_meaningless_headers: bool,
}

/// Each released value with its patient, day and variable; and the stated figures.
type Outcome = (BTreeSet<(String, String, usize, String)>, Vec<f64>);

#[test]
fn a_population_has_the_same_facts_and_figures_in_any_layout() {
    // Each seed has other layouts. With the plain one, any two choices occur in all combinations.
    assert_same_outcomes(COHORT, 0x51ed_270b, &[0b0111, 0b1011]);
    assert_same_outcomes(COHORT, 0x2545_f491_4f6c, &[0b1101, 0b1110]);
    assert_same_outcomes(HARBOR, 0x0bad_5eed_0000_0001, &[0b0111, 0b1110]);
    assert_same_outcomes(HARBOR, 0x7a3c_9d11, &[0b1011, 0b1101, 0b1001]);
}

#[test]
#[ignore = "slow: 60 releases"]
fn every_layout_agrees_on_a_population_of_its_own() {
    for bits in 1..16 {
        for plan in [COHORT, HARBOR] {
            assert_same_outcomes(plan, u64::from(bits) << 40, &[bits]);
        }
    }
}

fn assert_same_outcomes(plan: &str, seed: u64, layouts: &[u8]) {
    let (facts, figures) = Layout::new(0).release(plan, seed);
    assert_eq!(facts.len(), PATIENTS * VISITS * VARIABLES.len());
    for layout in layouts.iter().copied().map(Layout::new) {
        let (own_facts, own_figures) = layout.release(plan, seed);
        assert_eq!(own_facts.symmetric_difference(&facts).count(), 0, "{plan} {seed} {layout:?}");
        assert_eq!(own_figures, figures, "{plan} {seed} {layout:?}");
    }
}

impl Layout {
    fn new(bits: u8) -> Layout {
        let [is_long, is_shuffled, is_split, has_meaningless_headers] =
            [1, 2, 4, 8].map(|bit| bits & bit != 0);
        Layout { is_long, is_shuffled, is_split, has_meaningless_headers }
    }

    fn names(self) -> [&'static str; 4] {
        VARIABLES.map(|names| names[usize::from(self.has_meaningless_headers)])
    }

    /// The headers of the patient, the day, the item and the value.
    fn headers(self) -> [&'static str; 4] {
        match self.has_meaningless_headers {
            true => ["ca", "cb", "cc", "cd"],
            false => ["patient_id", "visit_date", "item", "value"],
        }
    }

    fn tables(self) -> &'static [&'static str] {
        if self.is_split { &["early", "late"] } else { &["early"] }
    }

    fn release(self, plan: &str, seed: u64) -> Outcome {
        let mut export = Export::new(plan);
        self.write(&export, seed);
        self.confirm(&mut export);
        let measurement = export.release_once().measurement;
        let figures =
            [Knowledge::Demographics, Knowledge::OneVisit].into_iter().flat_map(|knows| {
                let grade = measurement.grade(knows).expect("a grade");
                [grade.guess, grade.certain, grade.sought as f64].map(|it| (it * 1e6).round() / 1e6)
            });

        let [id, day, item, value] = self.headers();
        let mut facts = BTreeSet::new();
        for row in self.tables().iter().flat_map(|table| export.rows(&format!("{table}.csv"))) {
            for (at, name) in self.names().into_iter().enumerate() {
                let cell = if self.is_long {
                    row.get(value).filter(|_| row[item] == name)
                } else {
                    row.get(name)
                };
                facts
                    .extend(cell.map(|cell| (row[id].clone(), row[day].clone(), at, cell.clone())));
            }
        }
        (facts, figures.collect())
    }

    fn write(self, export: &Export, seed: u64) {
        // The constant column makes even the wide table longer than one block.
        let filler = "ward round ".repeat(if self.is_long { 1 } else { 12 });
        let [id, day, item, value] = self.headers();
        let rest = if self.is_long { [item, value].join(",") } else { self.names().join(",") };
        for (part, table) in self.tables().iter().enumerate() {
            let mut rows = Vec::new();
            for visit in (part..PATIENTS * VISITS).step_by(self.tables().len()) {
                let (key, values) = visit_of(seed, visit);
                match self.is_long {
                    true => rows.extend(
                        self.names()
                            .iter()
                            .zip(values)
                            .map(|(name, cell)| format!("{key},{name},{cell},{filler}")),
                    ),
                    false => rows.push(format!("{key},{},{filler}", values.join(","))),
                }
            }
            for at in (1..rows.len()).filter(|_| self.is_shuffled) {
                rows.swap(at, draw(seed, at, 9) % (at + 1));
            }
            assert!(rows.concat().len() > BLOCK_SIZE);
            export.write(table, &format!("{id},{day},{rest},filler"), rows.into_iter());
        }
    }

    fn confirm(self, export: &mut Export) {
        let [id, day, item, value] = self.headers();
        let mut answers = Vec::new();
        for table in self.tables() {
            answers.push((format!("{table}.{id}"), "patient-id"));
            answers.push((format!("{table}.{day}"), "event-date,visit,no-role"));
            answers.push((format!("{table}.filler"), "remove"));
            if self.is_long {
                answers.push((format!("{table}.{item}"), "category,chart,keep"));
                answers.push((format!("{table}.{value}"), "number,chart,keep"));
            }
            for (name, [.., meaning]) in self.names().into_iter().zip(VARIABLES) {
                let id = if self.is_long {
                    format!("{table}.{value}[{name}]")
                } else {
                    format!("{table}.{name}")
                };
                answers.push((id, meaning));
            }
        }
        export.answer(|edit| {
            for table in self.tables() {
                edit.set_patient(table, &Patient::from_name(id))?;
                if self.is_long {
                    edit.locate(&format!("{table}.{item}"), &format!("items({value})"))?;
                }
            }
            Ok(())
        });
        export
            .confirm(&Vec::from_iter(answers.iter().map(|(id, choices)| (id.as_str(), *choices))));
    }
}

/// The patient and day of a visit, and its variables. A patient comes once a year.
fn visit_of(seed: u64, visit: usize) -> (String, [String; 4]) {
    let n = visit / VISITS;
    let date = |days: usize| Date::from_day_number(days as i32).expect("a day").to_iso();
    let day = date(18_640 + 365 * (visit % VISITS) + draw(seed, visit, 0) % 340);
    let values = [
        ["F", "M"][draw(seed, n, 1) % 2].to_owned(),
        date(draw(seed, n, 2) % 11_000),
        format!("{}.{}", 4 + draw(seed, visit, 3) % 9, 1 + draw(seed, visit, 4) % 9),
        format!("{}.5", 50 + draw(seed, visit, 5) % 60),
    ];
    (format!("{},{day}", patient(n)), values)
}

fn draw(seed: u64, number: usize, stream: u64) -> usize {
    let mut state = seed ^ ((number as u64) << 8 | stream);
    for _ in 0..3 {
        state = (state ^ state >> 29).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }
    (state >> 33) as usize
}
