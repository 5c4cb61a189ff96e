//! What the columns of a table mean to a doctor, from their kinds, classes and headers.
//!
//! A wrong guess here only moves a cell: whatever has no role is shown as a detail of its row.

use std::collections::BTreeSet;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClass;
use medveil_protocol::care::CareSection;
use medveil_schema::{ValueType, has_word, table_name};

use crate::classes::columns::{VISIT, classify, is_personal, topics};
use crate::layout::SchemaFile;

const ALLERGY: &str = "allerg intoleran 过敏";
/// Headers of drugs that the patient must not get.
const HARM: &str = "adverse contraindic 不良反应 禁忌";
/// Headers of diseases or drugs that the patient may not have.
const DOUBT: &str = "family exclu ruled differential suspect 家族 排除 鉴别 疑似";
const CODE: &str = "code loinc atc icd snomed concept sourcevalue 代码 编码";
const NAME: &str = "item test name description display title analyte drug medication allergen \
                    substance 项目 名称 药品 过敏原";
const UNIT: &str = "unit units uom valueuom 单位";
const RANGE: &str = "reference ref range normal 参考 范围 正常值";
const FLAG: &str = "flag abnormal interpretation 标志 异常 提示";
const VALUE: &str = "value result 结果 数值";
/// Headers about another thing than the row itself.
const ASIDE: &str = "reason indication type status category method specimen 原因 类型 状态 方法";
const LATER_DATE: &str = "end stop discharge expir updat creat onset death 出院 结束 停 死亡 发病";

/// A column of a table.
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) kind: Option<Kind>,
    pub(crate) value_type: ValueType,
    /// The classes that it needs; `None` if it is unclassified.
    pub(crate) classes: Option<BTreeSet<DataClass>>,
    /// Whether it is about the patient's health, and no key or personal detail.
    pub(crate) is_clinical: bool,
    /// For results: the column that names the test, according to the schema.
    pub(super) named_by: Option<String>,
}

impl Column {
    pub(crate) fn new(file: &SchemaFile, name: String, patient: &str) -> Self {
        let model = file.latest_model().and_then(|table| table.columns.get(table.position(&name)?));
        let kind = model.map_or_else(|| file.content_kind(&name), |model| model.kind);
        let is_clinical =
            !kind.is_some_and(is_personal) && !same_header(&name, file.patient_column(patient));
        let value_type = model.map_or(ValueType::Mixed, |model| model.value_type);
        let (classes, named_by) =
            (classify(file, &name, patient), model.and_then(|model| model.of.clone()));
        Self { name, kind, value_type, classes, is_clinical, named_by }
    }

    pub(crate) fn has(&self, words: &str) -> bool {
        has_word(&self.name, words)
    }

    /// Whether the header has one of these parts. Many run their words together, as in `labresult`.
    pub(super) fn contains(&self, parts: &str) -> bool {
        let name = self.name.to_lowercase();
        parts.split(' ').any(|part| name.contains(part))
    }

    fn names_item(&self) -> bool {
        self.has(NAME) || self.name.to_lowercase().ends_with("name")
    }

    /// Its cells are often of the kind `drug`, and must never be listed as medication.
    fn is_allergy(&self) -> bool {
        (self.has(ALLERGY) || self.has(HARM)) && self.kind != Some(Kind::EventDate)
    }

    /// The URI of the code system that its header names.
    pub(crate) fn system(&self) -> Option<&'static str> {
        let systems = [
            ("loinc", "http://loinc.org"),
            ("atc", "http://www.whocc.no/atc"),
            ("snomed", "http://snomed.info/sct"),
        ];
        systems.into_iter().find(|(word, _)| self.has(word)).map(|(_, system)| system)
    }
}

/// The roles of a table's visible columns, by their indexes.
#[derive(Default)]
pub(crate) struct Roles {
    pub(crate) date: Option<usize>,
    pub(crate) title: Option<usize>,
    pub(crate) code: Option<usize>,
    pub(crate) value: Option<usize>,
    pub(crate) unit: Option<usize>,
    pub(crate) low: Option<usize>,
    pub(crate) high: Option<usize>,
    pub(crate) range: Option<usize>,
    pub(crate) flag: Option<usize>,
    /// Columns that are entries of their own, such as the diagnosis or the glucose of a visit.
    pub(crate) extras: Vec<Extra>,
    pub(crate) details: Vec<usize>,
}

/// A further entry of a row. The title of a result is its header.
pub(crate) struct Extra {
    pub(crate) section: CareSection,
    pub(crate) column: usize,
    pub(crate) code: Option<usize>,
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
pub(crate) fn section(file: &SchemaFile, columns: &[Column]) -> CareSection {
    let name = table_name(&file.path);
    let topics = file.classes.get("*").cloned().unwrap_or_else(|| topics(name));
    let is_about = |classes: &[DataClass]| classes.iter().any(|class| topics.contains(class));
    let clinical = || columns.iter().filter(|column| column.is_clinical && !column.is_allergy());
    let has_kind = |kind| clinical().any(|column| column.kind == Some(kind));
    let has = |words| clinical().any(|column| column.has(words));
    match () {
        () if is_apart(&file.path) => CareSection::Other,
        () if has_word(name, ALLERGY) => CareSection::Allergies,
        () if is_about(&[DataClass::Imaging, DataClass::Pathology, DataClass::Notes]) => {
            CareSection::Reports
        }
        () if is_about(&[DataClass::Conditions]) => CareSection::Diagnoses,
        () if is_about(&[DataClass::Medications]) => CareSection::Medications,
        () if is_about(&[DataClass::Observations, DataClass::VitalSigns]) => CareSection::Results,
        () if is_about(&[DataClass::Procedures]) => CareSection::Procedures,
        () if has_word(name, "report 报告") => CareSection::Reports,
        () if has_word(name, VISIT) => CareSection::Visits,
        () if has(VALUE) && has(NAME) => CareSection::Results,
        () if has(VISIT) || has_kind(Kind::Department) => CareSection::Visits,
        () if has_kind(Kind::Drug) => CareSection::Medications,
        () => CareSection::Other,
    }
}

impl Roles {
    pub(crate) fn assign(section: CareSection, visible: Vec<(usize, &Column)>, file: &str) -> Self {
        let (mut free, mut roles) = (Unassigned(visible), Self::default());
        let is_apart = is_apart(file);
        let is_date = |column: &Column| column.kind == Some(Kind::EventDate);
        roles.date = free
            .take(|column| is_date(column) && column.has("collect sampl 采样 采集"))
            .or_else(|| free.take(|column| is_date(column) && !column.has(LATER_DATE)))
            .or_else(|| free.take(|column| is_date(column) && column.has("onset 发病")));
        let is_own_allergy =
            |column: &Column| section != CareSection::Allergies && !is_apart && column.is_allergy();
        while let Some(column) = free.take(is_own_allergy) {
            roles.extras.push(Extra { section: CareSection::Allergies, column, code: None });
        }
        if section == CareSection::Results {
            roles.assign_result(&mut free);
        }
        if section == CareSection::Medications {
            roles.assign_dose(&mut free);
        }
        let is_wide = section == CareSection::Results && roles.value.is_none();
        if !is_wide {
            roles.assign_name(section, &mut free);
        }
        if !is_apart {
            roles.assign_extras(section, is_wide, &mut free);
        }
        roles.details = free.all(|_| true);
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
            free.all(|column| !is_value(column) && (column.names_item() || column.has(CODE)));
        if names.is_empty() {
            return;
        }
        self.value = free.take(|column| is_value(column) && !column.has("name 名称"));
        if self.value.is_some() {
            self.unit = free.take(|column| column.has(UNIT) && !column.has("concept"));
            self.flag = free.take(|column| column.has(FLAG));
            self.low = free.take(|column| column.has("low lower min 下限"));
            self.high = free.take(|column| column.has("high upper max 上限"));
            self.range = free.take(|column| column.has(RANGE));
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

    fn assign_name(&mut self, section: CareSection, free: &mut Unassigned<'_>) {
        let own_kind = match section {
            CareSection::Diagnoses => Some(Kind::Diagnosis),
            CareSection::Medications => Some(Kind::Drug),
            CareSection::Procedures => Some(Kind::Procedure),
            CareSection::Visits => Some(Kind::Department),
            _ => None,
        };
        let is_own = |column: &Column| {
            let is_diagnosis = column.has("diagnos dx 诊断");
            !column.has(ASIDE)
                && !column.has(DOUBT)
                && !column.has(UNIT)
                && column.kind != Some(Kind::EventDate)
                && (!is_diagnosis || section == CareSection::Diagnoses)
        };
        let is_code =
            |column: &Column| column.kind == Some(Kind::DiagnosisCode) || column.has(CODE);
        let is_name = |column: &Column| is_own(column) && !is_code(column);
        self.title = free
            .take(|column| is_name(column) && own_kind.is_some() && column.kind == own_kind)
            .or_else(|| free.take(|column| is_name(column) && column.names_item()))
            .or_else(|| {
                let is_allergy = section == CareSection::Allergies;
                free.take(|column| is_allergy && is_name(column) && column.has(ALLERGY))
            });
        if section != CareSection::Visits {
            let is_own_code = |column: &Column| is_own(column) && is_code(column);
            self.code = free
                .take(|column| is_own_code(column) && !column.has("concept"))
                .or_else(|| free.take(is_own_code));
        }
    }

    fn assign_extras(&mut self, section: CareSection, is_wide: bool, free: &mut Unassigned<'_>) {
        let mut add = |section, column, code| self.extras.push(Extra { section, column, code });
        let is_measure = |column: &Column| {
            let is_number = is_wide && column.value_type == ValueType::Number;
            (column.kind == Some(Kind::LaboratoryValue) || is_number)
                && ![UNIT, RANGE, FLAG, CODE].iter().any(|words| column.has(words))
        };
        let is_mixed = matches!(section, CareSection::Visits | CareSection::Other);
        while let Some(column) = free.take(|column| (is_wide || is_mixed) && is_measure(column)) {
            add(CareSection::Results, column, None);
        }
        if is_mixed || section == CareSection::Diagnoses {
            // These also stay details, so that the timeline says what a visit was for. OMOP's
            // concept would be the row's own diagnosis again.
            let of_kind = |kind| {
                free.all(|column| {
                    column.kind == Some(kind) && !column.has(DOUBT) && !column.has("concept")
                })
            };
            let (names, codes) = (of_kind(Kind::Diagnosis), of_kind(Kind::DiagnosisCode));
            let are_pairs = names.len() == codes.len();
            for (position, &column) in names.iter().enumerate() {
                add(CareSection::Diagnoses, column, are_pairs.then(|| codes[position]));
            }
            for &column in codes.iter().filter(|_| !are_pairs) {
                add(CareSection::Diagnoses, column, Some(column));
            }
            for column in of_kind(Kind::Drug).into_iter().filter(|_| is_mixed) {
                add(CareSection::Medications, column, None);
            }
        }
    }
}
