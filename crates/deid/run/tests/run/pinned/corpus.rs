//! Invented extracts. They include columns that released plans misjudge, because those results must
//! not change either. Any edit here needs new digests.

use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;

use arrow_array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringArray};
use parquet::arrow::ArrowWriter;
use serde_json::json;

const PATIENTS: usize = 120;
const VISITS: usize = 240;
const GIVEN: [&str; 7] = ["Alice", "Brian", "Carla", "Derek", "Elena", "Frank", "Grace"];
const FAMILY: [&str; 6] = ["Novak", "Okafor", "Larsen", "Moreno", "Whitfield", "Tanaka"];
const DIAGNOSES: [&str; 4] = ["E11.9", "I10", "J18.9", "K35.8"];

pub struct Table {
    name: &'static str,
    rows: usize,
    columns: Vec<(&'static str, Vec<String>)>,
}

impl Table {
    pub fn new(name: &'static str, rows: usize) -> Table {
        Table { name, rows, columns: Vec::new() }
    }

    pub fn with<T: ToString>(mut self, header: &'static str, cell: impl Fn(usize) -> T) -> Table {
        self.columns.push((header, (0..self.rows).map(|row| cell(row).to_string()).collect()));
        self
    }

    pub fn write_csv(&self, folder: &Path) {
        let headers: Vec<&str> = self.columns.iter().map(|(header, _)| *header).collect();
        let mut text = headers.join(",") + "\n";
        for row in 0..self.rows {
            let cells: Vec<&str> = self.columns.iter().map(|(_, cells)| &*cells[row]).collect();
            text += &(cells.join(",") + "\n");
        }
        fs::write(folder.join(format!("{}.csv", self.name)), text).unwrap();
    }

    /// Columns of numbers get a numeric type.
    pub fn write_parquet(&self, folder: &Path) {
        let array = |cells: &[String]| -> ArrayRef {
            let integers: Result<Vec<i64>, _> = cells.iter().map(|cell| cell.parse()).collect();
            let numbers: Result<Vec<f64>, _> = cells.iter().map(|cell| cell.parse()).collect();
            match (integers, numbers) {
                (Ok(integers), _) => Arc::new(Int64Array::from(integers)),
                (_, Ok(numbers)) => Arc::new(Float64Array::from(numbers)),
                _ => Arc::new(StringArray::from(cells.to_vec())),
            }
        };
        let arrays = self.columns.iter().map(|(header, cells)| (header, array(cells)));
        let batch = RecordBatch::try_from_iter(arrays).unwrap();
        let file = File::create(folder.join(format!("{}.parquet", self.name))).unwrap();
        let mut writer = ArrowWriter::try_new(file, batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
    }
}

pub fn english() -> [Table; 4] {
    let patients = Table::new("patients", PATIENTS)
        .with("mrn", record_number)
        .with("name", name)
        .with("sex", |row| pick(&["F", "M"], row, 1))
        .with("birth_date", birth_date)
        .with("age_on_day_of_surgery", age)
        .with("days_to_birth", |row| age(row) * 365 + row)
        .with("phone", |row| format!("617-555-{:04}", 100 + row))
        .with("zip", |row| pick(&["10027", "60614", "94110"], row, 2))
        .with("locality", |row| pick(&["Ashford", "Brookvale", "Corwin"], row, 2))
        .with("date_of_last_contact", |row| date(2024, row, 3));
    let visits = Table::new("visits", VISITS)
        .with("visit_id", |row| 5001 + row)
        .with("mrn", |row| record_number(row % PATIENTS))
        .with("admitted", |row| date(2023, row, 4))
        .with("conception_date", |row| date(2022, row, 5).replace('-', ""))
        .with("diagnosis_code", |row| pick(&DIAGNOSES, row, 6))
        .with("opertn_02", |row| format!("W{:03}", random(row, 7) % 300))
        .with("drug_id", |row| 1 + random(row, 8) % 12)
        .with("total_cost", |row| format!("{}.50", 200 + random(row, 9) % 4000))
        .with("note", |row| match row % 40 {
            0 => format!("{} came back on 2023-03-14. MR# {}.", name(row), record_number(row)),
            _ => String::new(),
        });
    let results = Table::new("results", VISITS + 60)
        .with("visit_id", |row| 5001 + row % VISITS)
        .with("mrn", |row| record_number(row % PATIENTS))
        .with("drawn", |row| format!("{:02}/{:02}/2023", 1 + row % 12, 1 + row % 28))
        .with("glucose", glucose)
        .with("flag", |row| if row == 77 { "repeat on 2023-05-06" } else { "N" });
    let drugs = Table::new("drug_dict", 12)
        .with("id", |row| row + 1)
        .with("strength", |row| format!("{} mg", 5 * (row + 1)));
    [patients, visits, results, drugs]
}

pub fn chinese() -> [Table; 3] {
    let number = |patient: usize| format!("ZY{:07}", 31_000 + patient * 7);
    let name = |row| {
        let (family, given) = (["王", "李", "张", "刘", "陈"], ["建国", "秀英", "志强", "桂兰"]);
        format!("{}{}", pick(&family, row, 11), pick(&given, row, 12))
    };
    let patients = Table::new("患者", PATIENTS)
        .with("住院号", number)
        .with("姓名", name)
        .with("性别", |row| pick(&["男", "女"], row, 1))
        .with("出生日期", birth_date)
        .with("联系电话", |row| format!("1390000{:04}", 1000 + row))
        .with("民族", |row| pick(&["汉族", "汉族", "汉族", "回族"], row, 13))
        .with("所属街道", |row| pick(&["春江街道", "望湖街道", "青石镇"], row, 14));
    let visits = Table::new("就诊", VISITS)
        .with("就诊号", |row| format!("JZ{:06}", 800 + row))
        .with("住院号", |row| number(row % PATIENTS))
        .with("年龄", |row| format!("{}岁", age(row % PATIENTS)))
        .with("入院日期", |row| date(2023, row, 4).replace('-', "/"))
        .with("科室", |row| pick(&["内分泌科", "心内科"], row, 15))
        .with("主要诊断编码", |row| pick(&DIAGNOSES, row, 6))
        .with("总费用", |row| 3000 + random(row, 9) % 9000)
        .with("现病史", |row| match row % 40 {
            0 => format!("患者{}于2023年3月14日因多饮多尿入院。", name(row % PATIENTS)),
            _ => String::new(),
        });
    let results = Table::new("检验", VISITS + 60)
        .with("就诊号", |row| format!("JZ{:06}", 800 + row % VISITS))
        .with("检验时间", |row| date(2023, row, 16) + " 08:30:00")
        .with("空腹血糖", glucose);
    [patients, visits, results]
}

/// One stay of each patient, with the columns whose roles a header suggests.
pub fn stays() -> Table {
    let (first, nights) = (|row| 1 + random(row, 30) % 14, |row| random(row, 31) % 12);
    let day =
        |row, day: usize| format!("{}-{:02}-{day:02}", 2018 + row % 7, 1 + random(row, 32) % 12);
    let second = |row: usize, values| if row % 3 == 1 { "" } else { pick(values, row, 33) };
    Table::new("stays", VISITS)
        .with("mrn", record_number)
        .with("sex", |row| pick(&["F", "M"], row, 1))
        .with("age", age)
        .with("q1", |row| random(row, 34) % 2)
        .with("q2", |row| random(row, 35) % 16)
        .with("visit_type", |row| pick(&["elective", "emergency"], row, 36))
        .with("admission_date", |row| day(row, first(row)))
        .with("discharge_date", |row| day(row, first(row) + nights(row)))
        .with("los", nights)
        .with("admitting_diagnosis_code", |row| pick(&DIAGNOSES, row, 37))
        .with("diag_1", |row| pick(&DIAGNOSES, row, 6))
        .with("diag_2", |row| second(row, &DIAGNOSES[..]))
        .with("poa_2", |row| second(row, &["Y", "N", "N"]))
        .with("dx_count", |row| 2 - usize::from(row % 3 == 1))
}

/// A table whose later records hold what the first ones lack.
pub fn late_columns() -> Table {
    Table::new("calls", 4400)
        .with("mrn", |row| record_number(row % PATIENTS))
        .with("field_1", |row| if row < 4200 { String::new() } else { name(row) })
        .with("field_2", |row| if row < 4200 { String::new() } else { date(2023, row, 4) })
}

/// Visits over which some patients turn 90, with ages in several spellings.
pub fn ageing_patients() -> [Table; 2] {
    let age = |row: usize| 80 + row % 11 + row / 110;
    let spelt = |row| match row % 7 {
        0 => format!("{}.5", age(row)),
        1 => format!("0{}Y", age(row)),
        2 if row > 200 => String::new(),
        _ => age(row).to_string(),
    };
    let visits = Table::new("visits", 330)
        .with("visit_id", |row| 5001 + row)
        .with("mrn", |row| record_number(row % 110))
        .with("age", spelt);
    let operations = Table::new("operations", 110)
        .with("visit_id", |row| 5001 + row)
        .with("age", |row| age(row) + row % 2 * 4);
    [visits, operations]
}

/// The same patients as FHIR resources, HL7 v2 messages and a table, and two notes.
pub fn write_records(folder: &Path) {
    let (mut resources, mut messages) = (String::new(), String::new());
    for row in 0..30 {
        let (number, given, family) = (record_number(row), GIVEN[row % 7], FAMILY[row % 6]);
        let patient = json!({
            "resourceType": "Patient", "id": format!("p{row}"),
            "identifier": [{ "system": "urn:example:mrn", "value": number }],
            "name": [{ "family": family, "given": [given] }],
            "gender": pick(&["female", "male"], row, 1), "birthDate": birth_date(row),
        });
        let observation = json!({
            "resourceType": "Observation", "id": format!("o{row}"), "status": "final",
            "code": { "coding": [{ "system": "http://loinc.org", "code": "2345-7" }] },
            "subject": { "reference": format!("Patient/p{row}") },
            "effectiveDateTime": date(2023, row, 4), "valueQuantity": { "value": 90 + row },
        });
        for mut resource in [patient, observation] {
            resource.sort_all_objects();
            resources += &format!("{resource}\n");
        }
        let [born, seen] = [birth_date(row), date(2023, row, 4)].map(|day| day.replace('-', ""));
        messages += &format!(
            "MSH|^~\\&|LAB|H|EHR|H|{seen}0830||ORU^R01|M{row}|P|2.5\r\
             PID|1||{number}^^^H^MR||{family}^{given}||{born}|{}\r\
             OBX|1|NM|2345-7^Glucose^LN||{}|mmol/L|||||F\r\
             OBX|2|TX|11526-1^Comment^LN||No growth||||||F\r",
            pick(&["F", "M"], row, 1),
            glucose(row),
        );
    }
    fs::write(folder.join("export.ndjson"), resources).unwrap();
    fs::write(folder.join("feed.hl7"), messages).unwrap();
    let letter = "Mrs. Alice Novak is a 93-year-old woman, MR# 48213377.\n\
                  Pain is 8/10 since 2024-03-05. Call Dr. Larsen at 617-555-0100.\n";
    fs::write(folder.join("letter.txt"), letter).unwrap();
    let summary = "患者王建国，男，67岁，2023年3月14日入院，电话13900001000。\n";
    fs::write(folder.join("summary.txt"), summary).unwrap();
    Table::new("scores", 30)
        .with("mrn", record_number)
        .with("assessed", |row| date(2023, row, 4))
        .with("score", |row| row % 9)
        .write_csv(folder);
}

/// SplitMix64 of a row and a column, so that the corpus depends on no library.
fn random(row: usize, column: u64) -> usize {
    let mut state = (row as u64 * 64 + column).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    state = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    state = (state ^ (state >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (state >> 33) as usize
}

fn pick(values: &[&'static str], row: usize, column: u64) -> &'static str {
    values[random(row, column) % values.len()]
}

fn record_number(patient: usize) -> String {
    (48_210_000 + patient * 37).to_string()
}

fn name(patient: usize) -> String {
    format!("{} {}", GIVEN[patient % 7], FAMILY[patient % 6])
}

fn age(patient: usize) -> usize {
    50 + random(patient, 20) % 48
}

fn birth_date(patient: usize) -> String {
    date(2023 - age(patient), patient, 21)
}

fn date(year: usize, row: usize, column: u64) -> String {
    let number = random(row, column);
    format!("{year}-{:02}-{:02}", 1 + number % 12, 1 + number / 12 % 28)
}

fn glucose(row: usize) -> String {
    format!("{}.{}", 4 + random(row, 22) % 8, random(row, 23) % 10)
}
