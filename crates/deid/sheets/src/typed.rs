//! Writes the text of a cell as a number, a date or a truth value, if it reads back unchanged.

use rust_xlsxwriter::{ExcelDateTime, Format, Worksheet, XlsxError};

use crate::value::{Shown, Value};

/// The formats of typed cells.
pub(crate) struct Formats {
    date: Format,
    date_time: Format,
    time: Format,
}

impl Formats {
    pub(crate) fn new() -> Formats {
        let [date, date_time, time] = ["yyyy-mm-dd", "yyyy-mm-dd hh:mm:ss", "hh:mm:ss"]
            .map(|code| Format::new().set_num_format(code));
        Formats { date, date_time, time }
    }

    pub(crate) fn write(
        &self,
        sheet: &mut Worksheet,
        (row, column): (u32, u16),
        text: &str,
    ) -> Result<(), XlsxError> {
        let is_exact =
            |number: &f64| number.is_finite() && reads_as(&Value::Number(*number), "", text);
        if let Some(number) = text.parse().ok().filter(is_exact) {
            sheet.write_number(row, column, number)?;
        } else if let Some((days, format)) = self.date(text) {
            sheet.write_number_with_format(row, column, days, format)?;
            // A date in a column of the default width is shown as `####`.
            sheet.set_column_width(column, 19)?;
        } else if matches!(text, "TRUE" | "FALSE") {
            sheet.write_boolean(row, column, text == "TRUE")?;
        } else {
            sheet.write_string(row, column, text)?;
        }
        Ok(())
    }

    fn date(&self, text: &str) -> Option<(f64, &Format)> {
        let (format, shown) = match text.len() {
            10 => (&self.date, ""),
            19 | 23 => (&self.date_time, "h"),
            8 => (&self.time, "h"),
            _ => return None,
        };
        let days = ExcelDateTime::parse_from_str(text).ok()?.to_excel();
        let date = calamine::ExcelDateTime::new(days, calamine::ExcelDateTimeType::DateTime, false);
        reads_as(&Value::Date(&date), shown, text).then_some((days, format))
    }
}

fn reads_as(value: &Value<'_>, format: &str, text: &str) -> bool {
    let mut read = Vec::new();
    value.write(Shown::of_format(format), &mut read).is_ok() && read == text.as_bytes()
}
