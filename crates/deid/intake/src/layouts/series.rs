//! Parts the name of a file into its subject and the stamp of its export.
//!
//! `LABS_2024-01-31.csv` and `labs_000412.csv` hold the same table. `form1` and `form2` do not, and
//! neither do `north/labs` and `south/labs`.

use medveil_schema::split_extension;

use crate::file_names::{MONTHS, is_listed, is_number, is_year, tokens};

/// One part of a path, without an extension.
pub(super) struct NameParts<'a> {
    /// Its words and counters, without dates and serial numbers.
    pub(super) subject: Vec<&'a str>,
    pub(super) years: Vec<&'a str>,
    /// Whether it has more of a stamp than years.
    pub(super) has_period: bool,
    /// Whether a month follows or precedes the year, as in the date of an export.
    pub(super) is_dated: bool,
}

impl<'a> NameParts<'a> {
    pub(super) fn new(name: &'a str) -> NameParts<'a> {
        // Each token, and whether it follows the one before without a separator.
        let words = name.split(|c: char| !c.is_alphanumeric()).map(tokens);
        let all =
            words.flat_map(|word| word.into_iter().enumerate().map(|(at, token)| (token, at > 0)));
        let all = Vec::from_iter(all);
        let has_stamp = all.iter().any(|(token, _)| is_number(token) && token.len() > 2);

        let mut parts = NameParts {
            subject: Vec::new(),
            years: Vec::new(),
            has_period: false,
            is_dated: false,
        };
        let mut before = "";
        let mut is_after_subject = false;
        for (at, &(token, is_joined)) in all.iter().enumerate() {
            let after = all.get(at + 1).map_or("", |(token, _)| *token);
            let word = token.strip_prefix(['年', '月', '日']).filter(|_| is_number(before));
            let is_counter = is_number(token)
                && token.len() <= 2
                && is_joined
                && is_after_subject
                && !after.starts_with('月');
            let is_quarter = is_listed("q h t 第", token) && is_number(after) || token == "季度";
            let is_month = is_listed(MONTHS, token);
            let is_stamp = has_stamp && (is_number(token) && !is_counter || is_quarter || is_month);

            is_after_subject = !is_stamp && word != Some("");
            if is_year(token) {
                parts.years.push(token);
            } else if is_stamp {
                let may_be_month = token.parse().is_ok_and(|month: u8| (1..=12).contains(&month));
                let is_beside_year = is_year(before) || before == "年" || is_year(after);
                parts.has_period = true;
                parts.is_dated |= is_month || (may_be_month || token.len() == 2) && is_beside_year;
            } else if is_after_subject {
                parts.subject.push(word.unwrap_or(token));
            }
            before = token;
        }
        parts
    }
}

/// What the files of one table share from export to export.
pub(crate) fn series(file: &str) -> String {
    let (stem, extension) = split_extension(file);
    let subjects = stem.split('/').map(|part| NameParts::new(part).subject.concat());
    let extension = crate::source::bare(extension);
    (Vec::from_iter(subjects).join("/") + extension).to_lowercase()
}

/// The same for a sheet, which keeps its whole name.
pub(super) fn sheet_series(file: &str) -> String {
    let (book, sheet) = file.rsplit_once('/').unwrap_or(("", file));
    format!("{}//{sheet}", series(&format!("{book}.xlsx")))
}

/// The years in all parts of a path without an extension.
pub(super) fn years(stem: &str) -> Vec<&str> {
    let mut years = Vec::from_iter(stem.split('/').flat_map(|part| NameParts::new(part).years));
    years.dedup();
    years
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_serial_numbers_change_no_series() {
        for stamp in ["_2024-01-31", "20240131", "_000412", " Jan 2024", "_2023_Q1", "2024年1月"]
        {
            assert_eq!(series(&format!("LABS{stamp}.csv.gz")), series("labs.csv"), "{stamp}");
        }
        assert_eq!(series("2024年1月住院.xlsx"), series("住院2025.xlsx"));
        assert_eq!(series("export_2024-01/form1.xlsx"), series("export_2024-02/form1.xlsx"));
    }

    #[test]
    fn counters_folders_and_formats_do() {
        for (one, other) in [
            ("form1_2024-01.csv", "form2_2024-01.csv"),
            ("site_1.csv", "site_2.csv"),
            ("north/labs.csv", "south/labs.csv"),
            ("labs.csv", "labs.parquet"),
        ] {
            assert_ne!(series(one), series(other));
        }
    }
}
