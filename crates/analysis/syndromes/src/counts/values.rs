//! Days, weeks and counts in the cells of a column.

use medveil_deid_core::cell;
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::value::{self, DateFormat, Problem};
use medveil_deid_core::input::{Mark, ReadReport, records};
use medveil_deid_core::utility::Column;
use medveil_errors::{Message, io_error, message, phrase};
use medveil_run::{DatasetError, TableColumns};

use super::CountsError;

/// What a cell says about the number of cases.
#[derive(Clone, Copy, Debug)]
pub(super) struct Amount {
    pub(super) cases: f64,
    /// Whether the cell is empty or has only a bound. `<5` counts as half its bound, rounded down.
    pub(super) is_hidden: bool,
}

/// A column with its place. Results are by label: one for each distinct text.
#[derive(Clone, Copy)]
pub(crate) struct Cells<'a> {
    file: &'a str,
    header: &'a str,
    column: &'a Column,
}

impl<'a> Cells<'a> {
    pub(crate) fn new(table: &'a TableColumns, of: &'a ColumnFinding) -> Result<Self, CountsError> {
        let (file, header) = (&table.name, &of.name);
        let missing = || CountsError::Unknown { file: file.clone(), column: header.clone() };
        Ok(Cells { file, header, column: table.column(header).ok_or_else(missing)? })
    }

    pub(crate) fn rows(self) -> usize {
        self.column.rows()
    }

    pub(crate) fn label(self, row: usize) -> usize {
        self.column.codes[row] as usize
    }

    pub(crate) fn labels<T>(self, mut read: impl FnMut(&str) -> T) -> Vec<T> {
        self.column.labels.iter().map(|label| read(&cell::text(label))).collect()
    }

    pub(crate) fn rows_where(self, test: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..self.rows()).filter(|row| test(self.label(*row))).collect()
    }

    /// Fails if any label passes the test.
    pub(crate) fn refuse(
        self,
        test: impl Fn(usize) -> bool,
        problem: &Message,
    ) -> Result<(), CountsError> {
        let rows = self.rows_where(test);
        if rows.is_empty() {
            return Ok(());
        }
        let error = io_error(records(self.header, &rows, problem)).into();
        Err(DatasetError::Table { file: self.file.to_owned(), error }.into())
    }

    /// Days since 1970. An unclear date is an error: leaving it out could hide an outbreak.
    pub(crate) fn days(self, order: Order) -> Result<Vec<Option<i32>>, CountsError> {
        let format = DateFormat::infer(&self.column.labels, order).until(2049);
        let day = |text: &str| format.day(text).map(Date::day_number);
        let days = self.labels(|text| week(text).map_or_else(|| day(text), Ok));
        let problem = message!(
            "value.date_order",
            "the order of day and month is unclear or contradictory; check `--date-order`",
            "日、月顺序不明确或相互矛盾；请检查 `--date-order`"
        );
        self.refuse(|label| days[label] == Err(Problem::Ambiguous), &problem)?;
        Ok(days.into_iter().map(Result::ok).collect())
    }

    /// The count of each label. Noise may have made some negative; these are 0.
    pub(super) fn counts(self, report: &mut ReadReport) -> Result<Vec<Amount>, CountsError> {
        let amounts = self.amounts();
        let rows = self.rows_where(|label| amounts[label].is_err());
        report.cells(self.file, self.header, &rows, &phrase!("not a count", "不是计数"));
        let (file, column) = (self.file.to_owned(), self.header.to_owned());
        match amounts.iter().filter(|amount| amount.is_err()).count() {
            0 => Ok(amounts.into_iter().flatten().collect()),
            cells => Err(CountsError::NoCounts { file, column, cells }),
        }
    }

    /// Whether it has whole numbers, and nothing else but hidden ones.
    pub(super) fn may_be_counts(self) -> bool {
        let amounts = self.amounts();
        amounts.iter().flatten().any(|amount| !amount.is_hidden)
            && amounts.iter().all(|amount| amount.is_ok_and(|amount| amount.cases.fract() == 0.0))
    }

    fn amounts(self) -> Vec<Result<Amount, Problem>> {
        let labels = &self.column.labels;
        // Among whole numbers, `1,234` and `1.234` are above a thousand.
        let has_whole = labels.iter().any(|label| label.trim().parse::<u32>().is_ok());
        let has_points = labels.iter().any(|label| label.contains('.'));
        let mark = match value::decimal_mark(labels) {
            Mark::Unknown if has_whole && has_points => Mark::Comma,
            Mark::Unknown => Mark::Point,
            shown => shown,
        };
        self.labels(|text| {
            let bound =
                text.strip_prefix(['<', '≤']).map(|rest| rest.trim_start_matches(['=', ' ']));
            let number = bound.unwrap_or(text).trim_end_matches(['例', '人', '次']);
            let number = value::quantity(number, mark).map(|(number, _)| number.max(0.0));

            // Zeros in place of small counts would lower the baseline, and raise false signals.
            if bound.is_some() || cell::is_missing(text) {
                let cases = bound.and(number).map_or(0.0, |bound| (bound / 2.0).floor());
                return Ok(Amount { cases, is_hidden: true });
            }
            number.map(|cases| Amount { cases, is_hidden: false }).ok_or(Problem::Type)
        })
    }
}

/// The Monday of a week: `2024-W05`, `2024W5`, `2024年第5周`.
fn week(text: &str) -> Option<i32> {
    let (year, rest) = text.split_at_checked(4)?;
    let rest = rest.trim_start_matches(['-', ' ', '年']);
    let number = rest.strip_prefix(['W', 'w', '第']).or(rest.strip_suffix('周'))?;
    let (year, number) = (year.parse().ok()?, number.trim_end_matches('周').parse().ok()?);
    let monday = chrono::NaiveDate::from_isoywd_opt(year, number, chrono::Weekday::Mon)?;
    Some(monday.signed_duration_since(chrono::NaiveDate::default()).num_days() as i32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(column: &Column) -> Cells<'_> {
        Cells { file: "f", header: "h", column }
    }

    #[test]
    fn days_are_read_as_they_are_written() {
        let texts = "2024-W05 2024年第5周 2024/1/29 20240129 2024-01-29T18:00 29.1.2024 45320 \
                     29-JAN-24";
        let days = |texts: &str| cells(&Column::of(texts.split(' '))).days(Order::Undeclared);
        assert_eq!(days(texts).unwrap(), [Some(19_751); 8]);
        assert_eq!(days("01/02/2024 31/01/2024").unwrap(), [Some(19_754), Some(19_753)]);
        assert_eq!(days("soon 2024-05").unwrap(), [None, None]);
        assert!(days("01/02/2024").unwrap_err().to_string().contains("--date-order"));
    }

    #[test]
    fn counts_may_be_hidden_or_grouped() {
        for large in ["1 204", "1,204", "1.204", "1204例"] {
            let column = Column::of(["12", "<5", "", large, "-3"]);
            let counts = cells(&column).counts(&mut ReadReport::default()).unwrap();
            let (cases, hidden): (Vec<_>, Vec<_>) =
                counts.iter().map(|amount| (amount.cases, amount.is_hidden)).unzip();
            assert_eq!(cases, [12.0, 2.0, 0.0, 1204.0, 0.0]);
            assert_eq!(hidden, [false, true, true, false, false]);
        }
        assert!(cells(&Column::of(["12", "many"])).counts(&mut ReadReport::default()).is_err());
    }
}
