//! Rewrites the words that would still tell the true day of a replaced date: weekdays, and the zone
//! of a time. The date may stand in the text, or elsewhere in its patient's records.

use std::ops::Range;
use std::sync::LazyLock;

use medveil_identifiers::code::calendar::{Date, Precision};
use medveil_identifiers::kind::Kind;
use regex::{Captures, Match, Regex};

use crate::{Replacement, StandIns, Tags};

/// The dates of one cleaned text.
#[derive(Default)]
pub(crate) struct ReplacedDates {
    /// Where their stand-ins are, in order.
    places: Vec<Range<usize>>,
    /// Where the stand-ins of those with a time of day end.
    timed_ends: Vec<usize>,
    /// The days by which they moved, if any became another whole date.
    shift: Option<i32>,
}

impl ReplacedDates {
    /// Notes that `cleaned` ends in the stand-in for a date, which begins at `start`. Weekdays
    /// follow its shift only if it `leads`.
    pub(crate) fn add(&mut self, original: &str, cleaned: &str, start: usize, leads: bool) {
        self.places.push(start..cleaned.len());
        self.timed_ends.extend(original.contains(':').then_some(cleaned.len()));
        if leads {
            self.shift = self.shift.or_else(|| Some(day(&cleaned[start..])? - day(original)?));
        }
    }

    /// The changes that make the weekdays and zones of a cleaned text agree with its dates, or its
    /// patient's.
    pub(crate) fn complete(
        &self,
        cleaned: &str,
        stand_ins: &dyn StandIns,
        chinese: bool,
    ) -> Vec<Replacement> {
        if !REMAINS.is_match(cleaned) {
            return Vec::new();
        }
        // A date that was truncated or read month first does not show its patient's true shift.
        let shift = stand_ins.patient_shift().or(self.shift);
        if self.places.is_empty() && shift.is_none() {
            return Vec::new();
        }
        let all = REMAINS.captures_iter(cleaned);
        all.filter_map(|found| self.replacement(cleaned, &found, shift, chinese)).collect()
    }

    fn replacement(
        &self,
        cleaned: &str,
        found: &Captures<'_>,
        shift: Option<i32>,
        chinese: bool,
    ) -> Option<Replacement> {
        let whole = found.get_match();
        let (start, stand_in) = if let Some(clock) = found.name("clock").or(found.name("seconds")) {
            // In `10:00:00-11:00:00`, it is the end of a period.
            let goes_on = cleaned[whole.end()..].starts_with(':');
            (!goes_on).then(|| (clock.end(), String::new()))?
        } else if found.name("zone").is_some() {
            // A tag may have replaced the clock. Without one, `PDT` is a therapy.
            self.timed_ends.contains(&whole.start()).then(|| (whole.start(), String::new()))?
        } else {
            let name = self.weekday(cleaned, whole, shift, chinese);
            (name != whole.as_str()).then_some((whole.start(), name))?
        };
        Some(Replacement { piece: start..whole.end(), kind: None, stand_in })
    }

    fn weekday(&self, cleaned: &str, name: Match<'_>, shift: Option<i32>, chinese: bool) -> String {
        let word = name.as_str();
        let is_beside_date = self.is_beside_date(cleaned, name);
        let before = &cleaned[..name.start()];
        let after = &cleaned[name.end()..];

        // `Sat` may be a saturation, and `一星期三次` is a frequency. A palsy is named after a day.
        let is_frequency = after.starts_with(['次', '回', '片', '粒', '针', '天'])
            || word.starts_with("星期") && before.ends_with(['个', '一', '两']);
        let is_diagnosis = [" night pal", " night par"].iter().any(|rest| after.starts_with(rest));
        if is_frequency || is_diagnosis || !(is_beside_date || is_weekday(before, word, after)) {
            return word.to_owned();
        }

        // A hidden date may be one that everybody knows, so its moved weekday would tell the shift.
        // A schedule names no single day.
        let hides_dates = self.shift.is_none() && !self.places.is_empty();
        let is_schedule = before.ends_with('每') || last_word(before).eq_ignore_ascii_case("every");
        match shift {
            Some(days) if is_schedule || !hides_dates => moved(word, days),
            None if is_schedule => word.to_owned(),
            _ => {
                let mut tag = String::new();
                Tags.write(Kind::EventDate, word, chinese, &mut tag);
                tag
            }
        }
    }

    /// Whether only marks and a time of day stand between a word and a date.
    fn is_beside_date(&self, cleaned: &str, word: Match<'_>) -> bool {
        let next = self.places.partition_point(|place| place.start < word.start());
        let before = self.places[..next].last().map(|place| place.end..word.start());
        let after = self.places.get(next).map(|place| word.end()..place.start);
        let mut gaps = before.into_iter().chain(after).filter_map(|gap| cleaned.get(gap));
        gaps.any(|gap| gap.len() <= LONGEST_GAP && gap.chars().all(is_filler))
    }
}

/// Whether a word names a weekday wherever it stands. `Sat` may be a saturation, `sun` the sun, and
/// `每周一支` is a dose.
fn is_weekday(before: &str, word: &str, after: &str) -> bool {
    if word.is_ascii() {
        let is_ambiguous = word.len() == 3 && word.starts_with('S');
        let is_listed = is_short_name(last_word(before)) || is_short_name(first_word(after));
        let is_introduced = last_word(before) == "on";
        return word.to_lowercase().ends_with("day")
            || is_capitalised(word) && (!is_ambiguous || is_listed || is_introduced);
    }
    let Some(days) = word.strip_prefix('周') else { return true };

    // After a number, 周 counts weeks.
    let is_counted = before.ends_with(|c: char| c.is_ascii_digit() || "一两三四数半".contains(c));
    let ends_phrase = !after.starts_with(char::is_alphanumeric);
    let is_dating = AFTER_WEEKDAY.iter().any(|next| after.starts_with(next));
    !is_counted && (days.chars().count() > 1 || ends_phrase || is_dating)
}

fn is_capitalised(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && word.ends_with(char::is_lowercase)
}

fn is_short_name(word: &str) -> bool {
    word.len() >= 3 && ENGLISH.iter().any(|name| name.starts_with(word))
}

fn first_word(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty()).unwrap_or_default()
}

fn last_word(text: &str) -> &str {
    text.rsplit(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty()).unwrap_or_default()
}

fn is_filler(letter: char) -> bool {
    letter.is_ascii_digit() || " \t\u{3000},，.()（）[]:：-/".contains(letter)
}

fn day(text: &str) -> Option<i32> {
    let parsed = Date::parse(text).filter(|parsed| parsed.precision == Precision::Day)?;
    Some(parsed.date.day_number())
}

/// The name of a weekday after a shift of so many days; `None` for any other piece.
pub fn moved_weekday(piece: &str, days: i32) -> Option<String> {
    let found = REMAINS.captures(piece).filter(|found| found[0].len() == piece.len())?;
    let is_time = found.iter().skip(1).any(|group| group.is_some());
    (!is_time).then(|| moved(piece, days))
}

/// Whether a piece is a time zone, as it follows a clock time.
pub fn is_time_zone(piece: &str) -> bool {
    static ZONE: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r"(?x) ^ \x20? (?:
            \(? (?: ZONES ) (?: [+-][0-9]{1,2} (?: :?[0-9]{2} )? )? \)?
            | [+-] [01][0-9] :? [034][05] ) $";
        Regex::new(&pattern.replace("ZONES", ZONES)).expect("the pattern is valid")
    });
    ZONE.is_match(piece)
}

/// The name of the weekday that is so many days later, in the style of `word`.
fn moved(word: &str, days: i32) -> String {
    let later = |weekday: usize| (weekday + days.rem_euclid(7) as usize) % 7;
    if !word.is_ascii() {
        let signs = word.chars().map(|sign| if sign == '天' { '日' } else { sign });
        let place = |sign: char| CHINESE.iter().position(|known| *known == sign);
        return signs.map(|sign| place(sign).map_or(sign, |at| CHINESE[later(at)])).collect();
    }

    let weekday = ENGLISH.iter().position(|name| name[..3].eq_ignore_ascii_case(&word[..3]));
    let name = ENGLISH[later(weekday.unwrap_or_default())];
    let name = if word.to_lowercase().ends_with("day") { name } else { &name[..3] };
    match word.contains(char::is_lowercase) {
        true => name.to_owned(),
        false => name.to_uppercase(),
    }
}

/// A clock time with its zone, a zone alone, or the name of a weekday.
static REMAINS: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?x)
        (?<clock> [0-9]:[0-9]{2} (?: \x20? [AaPp][Mm] )? )
            \x20? \(? (?: ZONES )
            (?: [+-][0-9]{1,2} (?: :?[0-9]{2} )? )? (?-u:\b) \)?
        | (?<zone> \x20 (?: ZONES ) (?-u:\b) )
        | (?<seconds> :[0-9]{2}:[0-9]{2} (?: \.[0-9]+ )? )
            \x20? [+-] [01][0-9] :? [034][05] (?-u:\b)
        | (?-u:\b) (?i-u: (?: mon | tues | wednes | thurs | fri | satur | sun ) day
            | mon | tues? | wed | thu (?: rs? )? | fri | sat | sun ) (?-u:\b)
        | (?: 星期 | 礼拜 | 周 )
            (?: 一三五 | 二四六 | [一二三四五六日天] (?: [、至] [一二三四五六日] )* )";
    Regex::new(&pattern.replace("ZONES", ZONES)).expect("the pattern is valid")
});

/// The zones that tell a season. `AST` is not among them, since in a note it is an enzyme.
const ZONES: &str = "[ECMP][SD]T | AK[SD]T | BST | GMT | [CEW]ES?T | A[EC][SD]T | NZ[SD]T";

const ENGLISH: [&str; 7] =
    ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const CHINESE: [char; 7] = ['一', '二', '三', '四', '五', '六', '日'];

/// Words before which `周一` is a day.
const AFTER_WEEKDAY: [&str; 22] = [
    "上午", "中午", "下午", "凌晨", "早", "晚", "夜", "入院", "出院", "手术", "门诊", "就诊",
    "复诊", "复查", "透析", "来", "行", "开始", "出现", "因", "到周", "至周",
];

/// In bytes: enough for ` 10:30:00 (`.
const LONGEST_GAP: usize = 12;

#[cfg(test)]
mod tests {
    use crate::{Cleaner, Key, StandIns, Surrogates, Tags};

    use super::*;

    struct TenDaysLater;

    impl Key for TenDaysLater {
        fn draw(&self, _: &str, _: &str) -> [u8; 32] {
            [0; 32]
        }

        fn shift(&self, date: &str, out: &mut String) -> bool {
            Date::parse(date).is_some_and(|date| date.write_shifted(10, out))
        }
    }

    fn clean(text: &str, stand_ins: &dyn StandIns) -> String {
        let mut out = String::new();
        Cleaner::default().clean(text, &[], stand_ins, &mut out);
        out
    }

    #[test]
    fn weekdays_move_with_the_dates_of_their_note() {
        for (note, expected) in [
            (
                "Seen on 2024-03-05 (Tuesday), oxygen sat 95%.",
                "Seen on 2024-03-15 (Friday), oxygen sat 95%.",
            ),
            ("2024年3月5日 周二入院，星期五出院。", "2024年3月15日 周五入院，星期一出院。"),
            ("2024年3月5日起每周三次透析。", "2024年3月15日起每周三次透析。"),
        ] {
            assert_eq!(clean(note, &Surrogates(&TenDaysLater)), expected);
        }
    }

    #[test]
    fn a_weekday_apart_from_its_date_moves_too() {
        for (note, expected) in [
            ("Seen on Tue at 2024-03-05.", "Seen on Fri at 2024-03-15."),
            ("Seen 2024-03-05, O2 Sat 95%.", "Seen 2024-03-15, O2 Sat 95%."),
            (
                "2024年3月5日下午（周二）入院，周四手术，每周一支。",
                "2024年3月15日下午（周五）入院，周日手术，每周一支。",
            ),
            ("2024年3月5日入院，每周一、三、五透析。", "2024年3月15日入院，每周四、六、一透析。"),
        ] {
            assert_eq!(clean(note, &Surrogates(&TenDaysLater)), expected);
        }
    }

    #[test]
    fn a_weekday_apart_from_a_hidden_date_is_hidden_unless_it_is_a_schedule() {
        assert_eq!(clean("3月5日，当天是星期二。", &Tags), "[日期]，当天是[日期]。");
        let schedule = "入院，每周一、三、五透析。";
        assert_eq!(clean(&format!("2024年3月5日{schedule}"), &Tags), format!("[日期]{schedule}"));
    }

    /// Hides the dates in a text, whose patient's other dates are ten days later.
    struct ShiftedElsewhere;

    impl StandIns for ShiftedElsewhere {
        fn write(&self, kind: Kind, piece: &str, chinese: bool, out: &mut String) {
            Tags.write(kind, piece, chinese, out);
        }

        fn patient_shift(&self) -> Option<i32> {
            Some(10)
        }
    }

    #[test]
    fn weekdays_without_a_date_move_with_their_patient() {
        for (note, expected) in [
            ("Seen on Monday.", "Seen on Thursday."),
            ("周三开始发热。", "周六开始发热。"),
            ("每周三次透析。", "每周三次透析。"),
            ("Has Saturday night palsy.", "Has Saturday night palsy."),
            ("2024年3月5日（星期二）入院。", "[日期]（[日期]）入院。"),
            ("2024年3月5日入院，每周一、三、五透析。", "[日期]入院，每周四、六、一透析。"),
        ] {
            assert_eq!(clean(note, &ShiftedElsewhere), expected);
        }
        assert_eq!(clean("Seen on Monday.", &Tags), "Seen on Monday.");
    }

    #[test]
    fn the_weekday_of_a_hidden_date_is_hidden() {
        assert_eq!(clean("2024年3月5日（星期二）入院。", &Tags), "[日期]（[日期]）入院。");
    }

    #[test]
    fn a_zone_goes_with_its_hidden_time() {
        assert!(!clean("2023-03-29 10:30:00 CEST", &Tags).contains("CEST"));
        assert!(clean("On 2023-03-29 PDT began.", &Tags).contains("PDT"));
    }

    #[test]
    fn no_zone_tells_the_season_of_a_shifted_date() {
        for time in ["T10:30:00-04:00", " at 10:30 EDT", " 10:30:00 -0400", " at 10:30:00-04:00"] {
            let cleaned = clean(&format!("Drawn 2024-07-05{time}."), &Surrogates(&TenDaysLater));
            assert!(cleaned.contains("2024-07-15") && cleaned.contains("10:30"), "{cleaned}");
            assert!(!cleaned.contains("-04") && !cleaned.contains("EDT"), "{cleaned}");
        }
    }
}
