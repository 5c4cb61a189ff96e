//! One patient's entries for the steward, from the code that makes the doctor's page.
//!
//! It stays in the hospital, so no consent applies and no text is masked.

use medveil_schema::clinical::is_personal;
use medveil_schema::{Column, Table, table_name};
use medveil_words::{Text, Words, words};
use serde::Serialize;

use super::{PatientRow, PatientTable, convert, meanings};
use crate::fhir::vocabulary::{SEMICOLON, SPACE, join, verbatim};
use crate::{ChartEntry, ClinicalTime, Section, Standing, Warning, chart, fhir};

const TITLES: [(Section, Text); 8] = [
    (Section::Allergies, Text::new("Allergies", "过敏史")),
    (Section::Diagnoses, Text::new("Diagnoses", "诊断")),
    (Section::Medications, Text::new("Medication", "用药")),
    (Section::Results, Text::new("Results", "检验检查结果")),
    (Section::Reports, Text::new("Notes and reports", "文书与报告")),
    (Section::Procedures, Text::new("Procedures", "手术与操作")),
    (Section::Visits, Text::new("Visits", "就诊记录")),
    (Section::Other, Text::new("Other records", "其他记录")),
];
const WITHDRAWN: Text = Text::new("Withdrawn by the source: not facts", "已作废，不可作为依据");
const PLAIN: Text = Text::new("Shown as plain tables", "按原始表格显示");

/// The sections that have something to say. They are patient data.
#[derive(Serialize)]
pub struct PatientPreview {
    pub sections: Vec<PreviewSection>,
}

#[derive(Serialize)]
pub struct PreviewSection {
    pub title: Words,
    pub lines: Vec<Words>,
}

impl PatientPreview {
    /// Each table comes with the patient's rows, which have a cell for each of its entries.
    pub fn new(tables: &[(Table, Vec<Vec<String>>)]) -> Self {
        let tables = Vec::from_iter(tables.iter().map(|(model, rows)| patient_table(model, rows)));
        let models = Vec::from_iter(tables.iter().map(|table| table.model));
        let meanings = meanings(&models, &|table, column| tables[table].shown.contains(&column));

        let (mut resources, mut plain) = (Vec::new(), Vec::new());
        for ((table, meaning), conversion) in tables.iter().zip(meanings).zip(convert(&tables)) {
            if table.model.columns.iter().all(|column| column.kind.is_some_and(is_personal)) {
                continue;
            }
            let rest = table.rows.len() - conversion.covered.len();
            let cause = meaning.err().or_else(|| {
                (rest > 0 && !table.model.reference).then(|| {
                    words!(
                        "rows that are no entry, or have content for another section: {rest}",
                        "{rest} 行未归入任何栏目，或含有属于其他栏目的内容"
                    )
                })
            });
            let name = table_name(&table.model.file);
            plain.extend(cause.map(|Words { en, zh }| words!("{name}: {en}", "{name}：{zh}")));
            resources.extend(conversion.resources);
        }

        let seconds = std::time::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs());
        let now = ClinicalTime::from_unix(seconds as i64).expect("the year is below 10000");
        let entries = chart(fhir::read_all(&resources), now).into_iter();
        let (void, valid): (Vec<_>, Vec<_>) =
            entries.partition(|placed| placed.entry.standing() == Standing::Void);
        let sections = TITLES.into_iter().map(|(section, title)| {
            let own = valid.iter().filter(|placed| placed.entry.section == section);
            (title, Vec::from_iter(own.map(line)))
        });
        let sections =
            sections.chain([(WITHDRAWN, void.iter().map(line).collect()), (PLAIN, plain)]);
        let filled = sections.filter(|(_, lines)| !lines.is_empty());
        let sections = filled.map(|(title, lines)| PreviewSection { title: title.into(), lines });
        Self { sections: sections.collect() }
    }
}

fn patient_table<'a>(model: &'a Table, rows: &[Vec<String>]) -> PatientTable<'a> {
    let rows = rows.iter().map(|source| {
        let cells = model.columns.iter().zip(source);
        let masked =
            cells.map(|(it, cell)| if is_shown(model, it) { cell.clone() } else { String::new() });
        PatientRow { source: source.clone(), masked: masked.collect() }
    });
    let shown = (0..model.columns.len()).filter(|at| is_shown(model, &model.columns[*at]));
    PatientTable { model, shown: shown.collect(), rows: rows.collect(), lacks_statuses: false }
}

/// A node drafts the classes that a dictionary leaves out, and withholds a column without any.
fn is_shown(model: &Table, column: &Column) -> bool {
    let mut classes = [&model.data_class, &column.data_class].into_iter();
    classes.any(|stated| stated.as_ref().is_none_or(|classes| !classes.is_empty()))
        && !column.remove
        && column.place.is_none()
        && !column.kind.is_some_and(is_personal)
}

fn line(placed: &ChartEntry) -> Words {
    let entry = &placed.entry;
    let mut head = Vec::from_iter(entry.time().map(ClinicalTime::describe));
    head.push(entry.concept.name().to_owned());
    head.extend(entry.value.iter().map(crate::ResultValue::text));
    head.extend(entry.quantity().map(|quantity| quantity.unit_name().to_owned()));
    head.extend(entry.ranges.iter().map(|it| format!("({})", it.describe(entry.quantity()))));
    head.extend(entry.interpretations.iter().map(|flag| flag.name().to_owned()));

    let mut parts = vec![join(head.into_iter().map(verbatim), SPACE)];
    parts.extend(placed.is_latest.then(|| words("latest", "最近一次")));
    parts.extend(entry.states.iter().map(|state| Words::from(state.title())));
    parts.extend(entry.doses.iter().map(|dose| dose.instruction.clone()));
    parts.extend(entry.reactions.iter().map(|reaction| reaction.description.clone()));
    parts.extend(
        entry.end.map(ClinicalTime::describe).map(|end| words!("until {end}", "截至 {end}")),
    );
    parts.extend(entry.details.iter().map(|it| join([it.label.clone(), it.value.clone()], SPACE)));
    parts.extend(entry.warnings.iter().map(Warning::describe));
    join(parts, SEMICOLON)
}
