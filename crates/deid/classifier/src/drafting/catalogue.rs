//! Drafts from kinds, classes and headers which columns have a table's dates, names and results.
//!
//! Until a person has confirmed them, these roles only decide which figures a profile has.

use medveil_identifiers::kind::Kind;
use medveil_schema::ValueType;
use medveil_schema::clinical::{ClinicalRole, ClinicalRoles, VariableClass, is_personal};
use medveil_schema::header::has_word;
use medveil_schema::model::{self, Table, table_name};

use super::by_column;
use super::classes::VISIT;
use super::referrals::{NAME, names_term};

const ALLERGY: &str = "allerg intoleran 过敏";
/// Headers of drugs that the patient must not get.
const HARM: &str = "adverse contraindic 不良反应 禁忌";
/// Headers of diseases or drugs that the patient may not have.
const DOUBT: &str = "family exclu ruled differential suspect 家族 排除 鉴别 疑似";
const CODE: &str = "code loinc atc icd snomed concept sourcevalue 代码 编码";
const UNIT: &str = "unit units uom valueuom 单位";
const RANGE: &str = "reference ref range normal 参考 范围 正常值";
const FLAG: &str = "flag abnormal interpretation 标志 异常 提示";
const VALUE: &str = "value result 结果 数值";
/// Headers about another thing than the row itself.
const ASIDE: &str = "reason indication type status category method specimen 原因 类型 状态 方法";
const LATER_DATE: &str = "end stop discharge expir updat creat onset death 出院 结束 停 死亡 发病";

pub(super) fn roles(table: &Table) -> Vec<ClinicalRoles> {
    use ClinicalRole::{Code, Date, Diagnosis, Dose, ItemCode, ItemName, Term, Unit, Value};
    use Section::{Diagnoses, Medications, Procedures, Results};

    let columns = Vec::from_iter(table.columns.iter().map(|entry| Column::new(table, entry)));
    let section = section(table, &columns);
    let visible = columns.iter().enumerate().filter(|(_, it)| it.is_clinical && it.is_content);
    let found = Roles::assign(section, visible.collect(), &table.file);
    let lists_items = matches!(section, Diagnoses | Medications | Procedures | Results);
    let positions = [
        (Date, found.date),
        (if lists_items { ItemName } else { Term }, found.title),
        (if lists_items { ItemCode } else { Term }, found.code),
        (Diagnosis, found.code.filter(|_| section == Diagnoses)),
        (if section == Results { Value } else { Dose }, found.value),
        (Unit, found.unit),
    ];

    // Numbers that are codes have no range.
    let mut all = by_column(table, positions);
    for (column, roles) in columns.iter().zip(&mut all) {
        let is_measure =
            matches!(column.kind, Some(Kind::LaboratoryValue | Kind::Amount | Kind::Measure));
        roles.extend((is_measure && column.has("concept id code")).then_some(Code));
    }
    all
}

/// What the rows of a table are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Allergies,
    Diagnoses,
    Medications,
    Procedures,
    Reports,
    Results,
    Visits,
    Other,
}

struct Column {
    name: String,
    kind: Option<Kind>,
    /// Whether it is about the patient's health, and no key or personal detail.
    is_clinical: bool,
    /// Whether a profile may count its values.
    is_content: bool,
}

impl Column {
    fn new(table: &Table, entry: &model::Column) -> Column {
        let classes = Vec::from_iter(table.data_class.iter().chain(&entry.data_class).flatten());
        let is_open = !classes.is_empty() && !classes.iter().any(|class| class.is_guarded());
        let is_text = entry.kind == Some(Kind::FreeText)
            || matches!(entry.value_type, ValueType::Narrative | ValueType::Text);
        Column {
            name: entry.name.clone(),
            kind: entry.kind,
            is_clinical: !entry.kind.is_some_and(is_personal)
                && table.patient.as_ref() != Some(&entry.name),
            is_content: is_open && !is_text && !entry.remove && entry.key.is_none(),
        }
    }

    fn has(&self, words: &str) -> bool {
        has_word(&self.name, words)
    }

    /// Whether the header has one of these parts. Many run their words together, as in `labresult`.
    fn contains(&self, parts: &str) -> bool {
        let name = self.name.to_lowercase();
        parts.split(' ').any(|part| name.contains(part))
    }

    /// Its cells are often of the kind `drug`, and must never be listed as medication.
    fn is_allergy(&self) -> bool {
        (self.has(ALLERGY) || self.has(HARM)) && self.kind != Some(Kind::EventDate)
    }
}

/// The roles of a table's visible columns, by their indexes.
#[derive(Default)]
struct Roles {
    date: Option<usize>,
    title: Option<usize>,
    code: Option<usize>,
    value: Option<usize>,
    unit: Option<usize>,
}

/// The columns that have no role yet.
struct Unassigned<'a>(Vec<(usize, &'a Column)>);

impl Unassigned<'_> {
    fn take(&mut self, fits: impl Fn(&Column) -> bool) -> Option<usize> {
        let position = self.0.iter().position(|(_, column)| fits(column))?;
        Some(self.0.remove(position).0)
    }

    fn all(&self, fits: impl Fn(&Column) -> bool) -> Vec<usize> {
        self.0.iter().filter(|(_, column)| fits(column)).map(|(index, _)| *index).collect()
    }
}

/// Whether a table's diseases and drugs must not be listed as the patient's own, because they are
/// a relative's, did harm, or are not drugs at all.
fn is_apart(file: &str) -> bool {
    let name = table_name(file);
    has_word(name, "family non nondrug 家族 非药")
        || has_word(name, HARM) && !has_word(name, ALLERGY)
}

/// The section of a table's rows. It does not depend on what is withheld.
fn section(table: &Table, columns: &[Column]) -> Section {
    let name = table_name(&table.file);
    let topics = table.data_class.clone().unwrap_or_default();
    let is_about = |classes: &[VariableClass]| classes.iter().any(|class| topics.contains(class));
    let clinical = || columns.iter().filter(|column| column.is_clinical && !column.is_allergy());
    let has_kind = |kind| clinical().any(|column| column.kind == Some(kind));
    let has = |words| clinical().any(|column| column.has(words));
    match () {
        () if is_apart(&table.file) => Section::Other,
        () if has_word(name, ALLERGY) => Section::Allergies,
        () if is_about(&[
            VariableClass::Imaging,
            VariableClass::Pathology,
            VariableClass::Notes,
        ]) =>
        {
            Section::Reports
        }
        () if is_about(&[VariableClass::Conditions]) => Section::Diagnoses,
        () if is_about(&[VariableClass::Medications]) => Section::Medications,
        () if is_about(&[VariableClass::Observations, VariableClass::VitalSigns]) => {
            Section::Results
        }
        () if is_about(&[VariableClass::Procedures]) => Section::Procedures,
        () if has_word(name, "report 报告") => Section::Reports,
        () if has_word(name, VISIT) => Section::Visits,
        () if has(VALUE) && has(NAME) => Section::Results,
        () if has(VISIT) || has_kind(Kind::Department) => Section::Visits,
        () if has_kind(Kind::Drug) => Section::Medications,
        () => Section::Other,
    }
}

impl Roles {
    fn assign(section: Section, visible: Vec<(usize, &Column)>, file: &str) -> Self {
        let (mut free, mut roles) = (Unassigned(visible), Self::default());
        let is_apart = is_apart(file);
        let is_date = |column: &Column| column.kind == Some(Kind::EventDate);
        roles.date = free
            .take(|column| is_date(column) && column.has("collect sampl 采样 采集"))
            .or_else(|| free.take(|column| is_date(column) && !column.has(LATER_DATE)))
            .or_else(|| free.take(|column| is_date(column) && column.has("onset 发病")));
        let is_own_allergy =
            |column: &Column| section != Section::Allergies && !is_apart && column.is_allergy();
        free.0.retain(|(_, column)| !is_own_allergy(column));
        if section == Section::Results {
            roles.assign_result(&mut free);
        }
        if section == Section::Medications {
            roles.assign_dose(&mut free);
        }
        let is_wide = section == Section::Results && roles.value.is_none();
        if !is_wide {
            roles.assign_name(section, &mut free);
        }
        roles
    }

    fn assign_result(&mut self, free: &mut Unassigned<'_>) {
        let is_plain = |column: &Column| {
            column.kind != Some(Kind::EventDate)
                && ![CODE, UNIT, RANGE, FLAG, ASIDE].iter().any(|words| column.has(words))
        };
        let is_value = |column: &Column| {
            let is_measured = column.kind == Some(Kind::LaboratoryValue) && column.contains(VALUE);
            is_plain(column) && (column.has(VALUE) || is_measured)
        };
        let names =
            free.all(|column| !is_value(column) && (names_term(&column.name) || column.has(CODE)));
        if names.is_empty() {
            return;
        }
        self.value = free.take(|column| is_value(column) && !column.has("name 名称"));
        if self.value.is_some() {
            self.unit = free.take(|column| column.has(UNIT) && !column.has("concept"));
            // None of these names the test.
            for words in [FLAG, "low lower min 下限", "high upper max 上限", RANGE] {
                free.take(|column| column.has(words));
            }
        }
    }

    fn assign_dose(&mut self, free: &mut Unassigned<'_>) {
        let is_called = |column: &Column, names: &[&str]| {
            names.contains(&column.name.to_lowercase().replace(['_', ' '], "").as_str())
        };
        // A looser match could pair a dose with the unit of the pack.
        self.value = free.take(|column| is_called(column, &["dose", "剂量", "单次剂量"]));
        if self.value.is_some() {
            self.unit = free.take(|column| is_called(column, &["doseunit", "剂量单位"]));
        }
    }

    fn assign_name(&mut self, section: Section, free: &mut Unassigned<'_>) {
        let own_kind = match section {
            Section::Diagnoses => Some(Kind::Diagnosis),
            Section::Medications => Some(Kind::Drug),
            Section::Procedures => Some(Kind::Procedure),
            Section::Visits => Some(Kind::Department),
            _ => None,
        };
        let is_own = |column: &Column| {
            let is_diagnosis = column.has("diagnos dx 诊断");
            !column.has(ASIDE)
                && !column.has(DOUBT)
                && !column.has(UNIT)
                && column.kind != Some(Kind::EventDate)
                && (!is_diagnosis || section == Section::Diagnoses)
        };
        let is_code =
            |column: &Column| column.kind == Some(Kind::DiagnosisCode) || column.has(CODE);
        let is_name = |column: &Column| is_own(column) && !is_code(column);
        self.title = free
            .take(|column| is_name(column) && own_kind.is_some() && column.kind == own_kind)
            .or_else(|| free.take(|column| is_name(column) && names_term(&column.name)))
            .or_else(|| {
                let is_allergy = section == Section::Allergies;
                free.take(|column| is_allergy && is_name(column) && column.has(ALLERGY))
            });
        if section != Section::Visits {
            let is_own_code = |column: &Column| is_own(column) && is_code(column);
            self.code = free
                .take(|column| is_own_code(column) && !column.has("concept"))
                .or_else(|| free.take(is_own_code));
        }
    }
}
