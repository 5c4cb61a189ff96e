//! Finds the columns of a line list (a record for each case) or of a table of counts.

use std::collections::HashSet;

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::ReadReport;
use medveil_deid_core::input::headers::{find, has_word, is_one_of, recognise};
use medveil_deid_core::kind::{Class, Kind};
use medveil_errors::phrase;
use medveil_run::TableColumns;

use super::{Cells, CountsError, Named};

const DATE: &[&str] =
    &["date", "day", "week", "hour", "time", "datum", "日期", "时间", "周", "周次", "小时", "日"];
pub(crate) const DISTRICT: &[&str] = &[
    "district", "region", "county", "area", "city", "place", "location", "区县", "地区", "区域",
    "城市", "区", "县", "市",
];
pub(crate) const SYNDROME: &[&str] = &[
    "syndrome",
    "disease",
    "condition",
    "indicator",
    "illness",
    "症候群",
    "综合征",
    "病种",
    "疾病",
    "症状",
];
const COUNT: &[&str] = &[
    "count",
    "counts",
    "cases",
    "visits",
    "observed",
    "病例数",
    "发病数",
    "报告数",
    "例数",
    "人数",
    "人次",
    "数量",
    "计数",
];
/// These mean counts only as a whole header.
const VAGUE_COUNT: &[&str] = &["n", "case", "number", "patients", "freq"];
const TOTAL: &[&str] = &["total", "合计", "总计", "总数"];
/// Words in the headers of other numbers.
const NOT_COUNT: &str = "id code no fips index unnamed column1 year month week weekday day age \
                         rate percent per population cumulative cum 累计 率 人口 序号 编号 代码 \
                         年龄 年份 月份 周次";

/// The columns of one table.
#[derive(Clone)]
pub(super) struct Layout<'a> {
    pub(super) date: &'a ColumnFinding,
    pub(super) district: Option<&'a ColumnFinding>,
    pub(super) syndrome: Option<&'a ColumnFinding>,
    /// None in a line list; several if each syndrome has its own.
    counts: Vec<&'a ColumnFinding>,
    /// Columns whose values must show whether they are counts.
    candidates: Vec<&'a ColumnFinding>,
    /// Whether `syndrome` may hold counts instead, as in `date,wounds,disease`.
    syndrome_may_count: bool,
}

impl<'a> Layout<'a> {
    pub(super) fn new(
        file: &str,
        columns: &'a [ColumnFinding],
        named: &Named,
    ) -> Result<Self, CountsError> {
        let by_name = |name: &Option<String>| {
            let unknown =
                |name: &str| CountsError::Unknown { file: file.into(), column: name.into() };
            name.as_deref().map(|name| find(columns, name).ok_or_else(|| unknown(name))).transpose()
        };
        let (date, district) = (by_name(&named.date)?, by_name(&named.district)?);
        let (syndrome, count) = (by_name(&named.syndrome)?, by_name(&named.count)?);
        let taken = [date, district, syndrome, count];
        let mut free: Vec<_> = columns.iter().collect();
        free.retain(|column| taken.iter().flatten().all(|other| other.name != column.name));

        let count = count.or_else(|| take_whole(&mut free, COUNT));
        let date = date.or_else(|| take(&mut free, DATE, &[Kind::EventDate])).ok_or_else(|| {
            CountsError::NoColumn {
                file: file.into(),
                wanted: phrase!("days", "日期"),
                option: "date",
            }
        })?;
        // Numbers under `Influenza-like illness` or `Western Area` are counts.
        let is_count = |column: &mut &ColumnFinding| {
            let has = |words: &[&str]| words.iter().any(|word| has_word(&column.name, word));
            let has_more = |words: &[&str]| has(words) && !is_one_of(&column.name, words);
            // The codes of districts have one length.
            let is_code = column.statistics.min_len == column.statistics.max_len;
            let is_named = has(COUNT) || has_more(SYNDROME) || has_more(DISTRICT) && !is_code;
            count.is_none()
                && is_named
                && column.statistics.numeric_share > 0.5
                && may_count(column)
        };
        let mut candidates: Vec<_> = free.extract_if(.., is_count).collect();
        let diagnoses = [Kind::DiagnosisCode, Kind::Diagnosis];
        let syndrome = syndrome.or_else(|| take(&mut free, SYNDROME, &diagnoses));
        let places = [Kind::Geography, Kind::DivisionCode, Kind::Postcode];
        let district = district.or_else(|| take(&mut free, DISTRICT, &places));
        candidates.extend(free.iter().filter(|column| may_count(column)));
        let is_line_list = free.iter().any(|column| identifies_a_case(column));
        let syndrome_may_count = named.syndrome.is_none()
            && !is_line_list
            && !count.is_some_and(has_count_header)
            && syndrome.is_some_and(|it| is_one_of(&it.name, SYNDROME) && has_amounts(it));
        if count.is_some() || is_line_list {
            candidates.clear();
        }
        let counts = Vec::from_iter(count);
        Ok(Layout { date, district, syndrome, counts, candidates, syndrome_may_count })
    }

    /// The headers of the columns to read.
    pub(super) fn wanted(&self) -> Vec<String> {
        let numbers = self.counts.iter().chain(&self.candidates).copied();
        self.keys().chain(numbers).map(|column| column.name.clone()).collect()
    }

    /// Chooses among the candidates, and reports the columns.
    pub(super) fn settle(
        mut self,
        table: &TableColumns,
        report: &mut ReadReport,
    ) -> Result<Self, CountsError> {
        if let Some(wide) = self.without_syndrome(table) {
            self = wide;
        }
        if self.counts.is_empty() {
            self.counts = self.find_counts(table)?;
        }
        let roles =
            [("date", Some(self.date)), ("district", self.district), ("syndrome", self.syndrome)];
        let roles = roles.into_iter().chain(self.counts.iter().map(|it| ("count", Some(*it))));
        let taken: Vec<_> =
            roles.filter_map(|(role, it)| Some((role, it?.name.as_str()))).collect();
        report.columns(&table.name, &taken, table.headers());
        if self.counts.is_empty() {
            let note = phrase!(
                "each record counts as one case; if a column has counts, name it with `--count`",
                "每条记录按一例计；如有计数列，请用 `--count` 指定"
            );
            report.note(&table.name, &note);
        }
        Ok(self)
    }

    /// Each column of counts, with the syndrome that its header names, if any.
    pub(super) fn series(&self) -> Vec<(&'a str, Option<&'a ColumnFinding>)> {
        match self.counts.len() {
            0 | 1 => vec![("", self.counts.first().copied())],
            _ => self.counts.iter().map(|column| (column.name.as_str(), Some(*column))).collect(),
        }
    }

    /// Whether the syndromes are ICD-10 codes.
    pub(super) fn has_diagnoses(&self) -> bool {
        self.syndrome.is_some_and(|column| column.kind == Some(Kind::DiagnosisCode))
    }

    fn keys(&self) -> impl Iterator<Item = &'a ColumnFinding> + use<'a> {
        [Some(self.date), self.district, self.syndrome].into_iter().flatten()
    }

    /// The layout in which the numbers under `disease` are counts. If they were codes, days would
    /// repeat, or another header would name the counts.
    fn without_syndrome(&self, table: &TableColumns) -> Option<Self> {
        let column = self.syndrome.filter(|_| self.syndrome_may_count)?;
        let mut wide = Layout { syndrome: None, ..self.clone() };
        wide.candidates.push(column);
        let is_counted = wide.find_counts(table).ok()?.iter().any(|it| it.name == column.name);
        is_counted.then_some(wide)
    }

    fn find_counts(&self, table: &TableColumns) -> Result<Vec<&'a ColumnFinding>, CountsError> {
        let mut called = self.candidates.clone();
        called.retain(|column| COUNT.iter().any(|word| has_word(&column.name, word)));
        let mut numbers = self.candidates.clone();
        numbers.retain(|column| Cells::new(table, column).is_ok_and(Cells::may_be_counts));
        // In a line list, `number` numbers the rows.
        let is_aggregate = self.has_distinct_keys(table);
        let mut vague = self.candidates.clone();
        vague.retain(|column| is_aggregate || !column.statistics.rising);
        let best = recognise(&called, COUNT).or_else(|| take_whole(&mut vague, VAGUE_COUNT));
        let total = take_whole(&mut vague, TOTAL);
        numbers.retain(|column| !is_one_of(&column.name, TOTAL));
        if self.syndrome.is_none() {
            if called.len() > 1 {
                return Ok(called);
            } else if is_aggregate && best.is_none() && numbers.len() > 1 {
                return Ok(numbers);
            }
        }
        match best.or(total) {
            Some(column) => Ok(vec![column]),
            None if !is_aggregate => Ok(Vec::new()),
            None if numbers.len() <= 1 => Ok(numbers),
            None => Err(CountsError::NoColumn {
                file: table.name.clone(),
                wanted: phrase!("a header for case counts", "病例数"),
                option: "count",
            }),
        }
    }

    /// Whether nearly every day, district and syndrome has a single record.
    fn has_distinct_keys(&self, table: &TableColumns) -> bool {
        const SAMPLE: usize = 100_000;
        let keys: Vec<_> = self.keys().filter_map(|column| table.column(&column.name)).collect();
        let rows = keys.first().map_or(0, |column| column.rows()).min(SAMPLE);
        // Times of day would make the records of a line list distinct.
        let key = |row| -> Vec<&str> {
            let mut cells: Vec<&str> = keys.iter().map(|column| column.cell(row)).collect();
            let date = cells[0];
            cells[0] = date.find(':').and_then(|at| date.get(..at.checked_sub(2)?)).unwrap_or(date);
            cells
        };
        (0..rows).map(key).collect::<HashSet<_>>().len() * 20 >= rows * 19
    }
}

/// Takes the column whose whole header is the earliest of `words`.
fn take_whole<'a>(free: &mut Vec<&'a ColumnFinding>, words: &[&str]) -> Option<&'a ColumnFinding> {
    let at =
        words.iter().find_map(|word| free.iter().position(|it| is_one_of(&it.name, &[*word])))?;
    Some(free.remove(at))
}

/// Takes a column by its header, or else by its kind. Nearly empty ones come late, and those that
/// describe a person last: a birth date is a date too.
fn take<'a>(
    free: &mut Vec<&'a ColumnFinding>,
    words: &[&str],
    kinds: &[Kind],
) -> Option<&'a ColumnFinding> {
    let is_personal =
        |kind: Kind| kind == Kind::BirthDate || kind.class() == Class::DirectIdentifier;
    let (personal, mut others): (Vec<_>, Vec<_>) =
        free.iter().copied().partition(|column| column.kind.is_some_and(is_personal));
    others.sort_by_key(|column| column.statistics.empty * 4 > column.statistics.rows * 3);
    let of_kind = |kind: &Kind| others.iter().copied().find(|column| column.kind == Some(*kind));
    let found = recognise(&others, words)
        .or_else(|| kinds.iter().find_map(of_kind))
        .or_else(|| recognise(&personal, words))?;
    free.retain(|column| column.name != found.name);
    Some(found)
}

fn has_count_header(column: &ColumnFinding) -> bool {
    [COUNT, VAGUE_COUNT, TOTAL].concat().iter().any(|word| has_word(&column.name, word))
}

/// Whether the values are numbers, other than one constant or a few codes such as `487`.
fn has_amounts(column: &ColumnFinding) -> bool {
    let values = &column.statistics;
    let is_code =
        values.min_len >= 3 && values.min_len == values.max_len && values.uniqueness() < 0.25;
    values.numeric_share > 0.5 && values.distinct_estimate > 1 && !is_code
}

fn may_count(column: &ColumnFinding) -> bool {
    // `No. of cases` and `Cases per day` are counts.
    let is_counted = COUNT.iter().any(|word| has_word(&column.name, word));
    let has_period = ["day", "week"].iter().any(|word| has_word(&column.name, word));
    let is_excused = |word: &&str| {
        is_counted && (*word == "no" || has_period && ["per", "day", "week"].contains(word))
    };
    let has = |word: &str| {
        if word.is_ascii() { has_word(&column.name, word) } else { column.name.contains(word) }
    };
    !NOT_COUNT.split(' ').filter(|word| !is_excused(word)).any(has)
        && !matches!(column.kind, Some(Kind::Age | Kind::Sex))
}

/// Whether a column shows that the table is a line list. `Patients` may be counts.
fn identifies_a_case(column: &ColumnFinding) -> bool {
    use Kind::{BirthDate, CnResidentId, InpatientNumber, MedicalRecordNumber, PatientId};
    matches!(
        column.kind,
        Some(BirthDate | CnResidentId | InpatientNumber | MedicalRecordNumber | PatientId)
    ) && !is_one_of(&column.name, VAGUE_COUNT)
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::sync::atomic::AtomicBool;

    use medveil_deid_core::input::ReadReport;
    use medveil_table::{Hints, Job};

    use crate::counts::{Counts, Named};

    /// Each syndrome with its total. A row begins with a day in March.
    fn totals(header: &str, rows: &str, count: Option<&str>) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("counts.csv");
        let rows = rows.replace(' ', "\n2024-03-");
        std::fs::write(&path, format!("date,{header}\n2024-03-{rows}\n")).unwrap();
        let job = Job {
            threads: NonZeroUsize::MIN,
            memory: 64 << 20,
            max_record: 1 << 20,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let named = Named { count: count.map(str::to_owned), ..Named::default() };
        let found = Counts::read(&[path], &named, &job, &mut ReadReport::default()).unwrap();
        let sums = found.cells().map(|(cell, days)| (&cell.syndrome, days.values().sum::<f64>()));
        sums.map(|(syndrome, sum)| format!("{syndrome}={sum}")).collect()
    }

    #[test]
    fn one_number_a_day_under_disease_is_a_count() {
        let rows = "01,2,30 02,1,7 03,4,12";
        assert_eq!(totals("wounds,disease", rows, None), ["disease=49", "wounds=7"]);
        assert_eq!(totals("wounds,disease", rows, Some("wounds")), ["=7"]);
        assert_eq!(totals("disease", "01,30 02,7 03,12", None), ["=49"]);
    }

    #[test]
    fn numeric_disease_codes_stay_labels() {
        assert_eq!(totals("disease", "01,1 01,2 02,1", None), ["1=2", "2=1"]);
        for header in ["disease,cases", "disease,n"] {
            assert_eq!(totals(header, "01,1,9 02,2,4 03,1,6", None), ["1=15", "2=4"]);
        }
    }
}
