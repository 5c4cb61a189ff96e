//! The normal forms of birth dates, resident numbers and names, however a system has written them.
//!
//! Stored hashes and the pseudonyms of linked studies derive from these forms, so they are frozen.

use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Local, Order, Orders, Precision};
use medveil_identifiers::code::resident_id::ResidentId;
use medveil_identifiers::name::is_han;
use medveil_identifiers::traditional::simplified;

/// The longest name, in bytes. A longer text is a remark.
const LONGEST_NAME: usize = 200;

/// Placeholders that are written when nobody knows the name.
const NO_NAME: &[&str] = &["无名", "无名氏", "未知", "不详", "姓名不详", "匿名", "测试", "unknown"];

/// Newborns are called after the mother. Twins then share name and birth date.
const NEWBORN: &[&str] = &["之子", "之女", "之婴", "之宝", "婴儿", "宝宝", "新生儿"];

/// The day of a birth date. A month or a year alone is none. `03/04/1980` is read in this order;
/// without one, `23/04/1980` is read in the only order that fits.
pub fn birth_day(cell: &str, order: Option<Order>) -> Option<Date> {
    let text = cell::text(cell);
    let whole = |text: &str| {
        Date::parse(text).filter(|it| it.precision == Precision::Day).map(|it| it.date)
    };
    let order = || order.or_else(|| Orders::of(&text)?.only());
    // The result must not depend on the year of the run.
    whole(&text).or_else(|| whole(Local::read(&text, order()?, 2029)?.plain()))
}

/// The resident identity number in a cell, if it is valid and no filler.
pub fn resident_id(cell: &str) -> Option<ResidentId> {
    let text = cell::identity(cell);
    let compact: String = text.chars().filter(|c| !matches!(c, ' ' | '-')).collect();
    // Fifteen ones are a valid number, and a common way to fill the field.
    let is_filler = compact.bytes().take(14).all(|byte| Some(byte) == compact.bytes().next());
    ResidentId::parse(compact.as_bytes()).ok().filter(|_| !is_filler)
}

/// A name without case, gaps and marks, in simplified characters. Words in other scripts are
/// sorted, since hospitals differ in whether the surname comes first.
pub fn plain_name(cell: &str) -> Option<String> {
    let text = simplified(&cell::text(cell)).to_lowercase();
    if cell::is_missing(&text)
        || text.len() > LONGEST_NAME
        || text.contains(['*', '某', '?', '\u{fffd}'])
    {
        return None;
    }
    let mut words: Vec<&str> = text.split(|c: char| !c.is_alphabetic()).collect();
    if !text.chars().any(is_han) {
        words.sort_unstable();
    }
    let name = words.concat();
    let is_none = NO_NAME.contains(&name.as_str()) || NEWBORN.iter().any(|it| name.contains(it));
    (name.chars().count() > 1 && !is_none).then_some(name)
}
