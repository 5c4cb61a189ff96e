//! Proposes what a shift must know of a column: its precision, its placeholders, and whether it is
//! the time stamp of an export.

use std::collections::BTreeMap;

use medveil_identifiers::code::calendar::Date;
use medveil_schema::common_dates::has_days;
use medveil_schema::dates::{day_of, is_placeholder};
use medveil_schema::header::Header;
use medveil_schema::model::Column;
use medveil_schema::{DatePrecision, ValueType};

use crate::profile::ColumnProfile;

/// Words that name an export.
const EXPORT: &str = "export etl download 导出 下载";

/// Words that name one only if the column has few days. Teeth and DNA are extracted too.
const TRANSFER: &str = "extract snapshot load loaded import refresh dump sync pull update \
                        抽取 提取 同步 导入 入库 上传 更新";

const MOST_EXPORT_DAYS: usize = 3;

/// So many different dates do not have the same day of the month by chance.
const FEWEST_FILLED: usize = 8;

/// A placeholder is at least so many days from the column's true dates.
const ISOLATION: u32 = 3650;

/// The number of sampled cells of each day.
type Days = BTreeMap<Date, usize>;

pub(crate) fn propose(column: &mut Column, header: &Header, profile: &ColumnProfile) {
    let is_calendar = matches!(column.value_type, ValueType::Date | ValueType::Month);
    if !(has_days(column) || column.is_date() && is_calendar) {
        return;
    }
    let mut days = Days::new();
    let sampled = profile.cells.iter().filter_map(|cell| day_of(column.value_type, cell));
    for day in sampled.filter(|day| !is_placeholder(*day)) {
        *days.entry(day).or_default() += 1;
    }
    let has_few_days = days.len() <= MOST_EXPORT_DAYS && days.values().any(|cells| *cells >= 5);
    column.export_stamp =
        has_days(column) && (header.has(EXPORT) || header.has(TRANSFER) && has_few_days);
    if is_calendar {
        let (placeholders, real): (Vec<Date>, Vec<Date>) =
            days.keys().partition(|day| stands_for_none(**day, &days));
        column.placeholders = placeholders.into_iter().map(Date::to_iso).collect();
        column.precision = precision(&real);
    }
}

/// Whether a day is the repeated turn of a year, far from all other days. In a column without
/// others it may be the day on which a study closed, so only the Unix epoch counts there.
fn stands_for_none(day: Date, days: &Days) -> bool {
    let is_far =
        |other: &Date| *other == day || other.day_number().abs_diff(day.day_number()) >= ISOLATION;
    let is_repeated_turn = matches!((day.month(), day.day()), (1, 1) | (12, 31))
        && days[&day] >= 3
        && days.len() >= FEWEST_FILLED;
    (day.day_number() == 0 || is_repeated_turn) && days.keys().all(is_far)
}

fn precision(days: &[Date]) -> Option<DatePrecision> {
    let agree = |part: fn(Date) -> u8| days.iter().all(|day| part(*day) == part(days[0]));
    (days.len() >= FEWEST_FILLED && agree(Date::day))
        .then(|| if agree(Date::month) { DatePrecision::Year } else { DatePrecision::Month })
}
