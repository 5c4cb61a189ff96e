//! The action `shift-date`: every date of a patient moves by the same secret number of days.
//!
//! The intervals between the events of a patient stay exact, in every file and format of the study.
//! The offset is HMAC(key of the study, patient). It is uniform over the non-zero days within
//! `max-days` (multiples of 7 with `keep-weekday`).
//!
//! Under a plan that links patients, the offset follows from the patient's
//! [code](crate::linked_codes) instead, so it is the same in all hospitals of the study. The
//! pseudonym is another one-way function of that code, and reveals nothing of the offset.
//!
//! Patients whom the source dictionary groups, such as a mother and her baby, share one offset.
//!
//! Only days are shifted. The time of day stays, unless `keep-time = false` sets it to midnight. A
//! time with seconds distinguishes a visit from all others. A zone's offset
//! [loses its season](write_without_season).
//!
//! A placeholder, such as 9999-12-31, stays as it is. A year or a month alone moves as its middle
//! day does.
//!
//! With `truncate`, a date is removed if it lands near an end of the extract's [`Period`].

use std::borrow::Cow;
use std::sync::Arc;

use medveil_schema::Period;
use medveil_schema::dates::is_placeholder;
use medveil_schema::meaning::GroupShifts;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Tagged, Takes, Transform};
use crate::code::calendar::{Date, without_zone_name, write_without_season};
use crate::codes::CodeTable;
use crate::effect::{Change, Effect};
use crate::extract::Extract;
use crate::kind::{Kind, Text};
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::plan::Plan;
use crate::prf::{Prf, RecentPrf, Suite};
use crate::refusal::Refusal;
use crate::study::link_digests::digests;

/// Moves dates by the patient's offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct ShiftDate {
    max_days: u32,
    keep_weekday: bool,
    keep_time: bool,
    truncate: bool,
}

impl ShiftDate {
    /// The shift with the settings of a plan's [common shift](crate::plan::Plan::common_shift).
    pub(crate) fn from_action(action: &dyn Action) -> Option<ShiftDate> {
        crate::parameter::parameters(action.parameters()).ok()
    }

    /// The same shift, which removes no date.
    pub(super) fn without_truncation(self) -> ShiftDate {
        ShiftDate { truncate: false, ..self }
    }
}

impl Default for ShiftDate {
    fn default() -> Self {
        ShiftDate { max_days: 365, keep_weekday: false, keep_time: true, truncate: false }
    }
}

pub(super) const METHOD: Method = Method {
    name: "shift-date",
    title: Some(Text { en: "Shift the dates", zh: "平移日期" }),
    summary: Text {
        en: "moves all dates of a patient by one secret number of days",
        zh: "将同一患者的所有日期平移同一秘密天数",
    },
    parameters: &[
        Parameter {
            name: "max-days",
            shape: Shape::Integer(7, 3650),
            default: Some("365"),
            doc: Text {
                en: "the largest shift, in days, either way", zh: "最大平移天数（前后）"
            },
        },
        Parameter {
            name: "keep-weekday",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text { en: "shift by whole weeks only", zh: "只按整周平移" },
        },
        Parameter {
            name: "keep-time",
            shape: Shape::Boolean,
            default: Some("true"),
            doc: Text {
                en: "leave the time of day as it is; otherwise it becomes midnight",
                zh: "保留时刻；设为 false 则改为零点",
            },
        },
        Parameter {
            name: "truncate",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text {
                en: "remove dates that land near either end of the tables' period, unless most \
                     would go",
                zh: "删除平移后靠近表格数据起止时间的日期（若将删除大半则不截断）",
            },
        },
    ],
    guarantee: Text {
        en: "intervals within a patient are exact; one known date reveals the shift, and \
            without truncation the extract's period narrows it",
        zh: "同一患者内的时间间隔不变；已知一个真实日期即可算出平移量；\
            不截断时，数据的起止时间会缩小平移量的范围",
    },
    citation: "Hripcsak et al., JAMIA 23(6), 2016 (shift and truncate); MIMIC-IV date shifting; \
        GB/T 39725-2020, 10.2",
    output: Output::Same,
    change: Change::Shifted,
    takes: Takes::Dates,
    first: super::by_default,
    parse: |value| {
        let action: ShiftDate = crate::parameter::parameters(value)?;
        if !(7..=3650).contains(&action.max_days) {
            return Err(invalid_parameter!(
                "`max-days` must be from 7 to 3650",
                "`max-days` 须在 7 到 3650 之间"
            ));
        }
        Ok(Box::new(action))
    },
};

impl Action for ShiftDate {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn truncation(&self) -> Option<i32> {
        self.truncate.then_some(self.max_days as i32)
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let period = site.study.extract().and_then(|extract| extract.index().period());
        let shared = site.study.shift_codes().cloned().map(SharedOffsets::new);
        let prf = match shared {
            Some(_) => digests(site.study),
            None => site.study.prf(&["date-offset"]),
        };
        Ok(Box::new(Shifter {
            prf: RecentPrf::new(prf),
            groups: site.study.extract().filter(|extract| has_group_shifts(extract)).cloned(),
            shared,
            max_days: u64::from(self.max_days),
            keep_weekday: self.keep_weekday,
            keep_time: self.keep_time,
            period: period.filter(|_| self.truncate && site.kind != Some(Kind::BirthDate)),
        }))
    }
}

struct Shifter {
    prf: RecentPrf,
    shared: Option<SharedOffsets>,
    /// `None` unless patients share offsets.
    groups: Option<Arc<Extract>>,
    max_days: u64,
    keep_weekday: bool,
    keep_time: bool,
    period: Option<Period>,
}

/// Derives offsets from the codes that all hospitals of a study have for a patient.
struct SharedOffsets {
    codes: Arc<CodeTable>,
    /// Its key is public. The code is the secret.
    prf: Prf,
}

impl SharedOffsets {
    fn new(codes: Arc<CodeTable>) -> Self {
        let prf = Prf::new(Suite::International, b"medveil/codes/shared/date/shifts");
        SharedOffsets { codes, prf }
    }

    /// `None` for a record whose patient has no code. The digest is secret too, and serves instead.
    fn tag(&self, digest: &[u8; 32]) -> Option<[u8; 32]> {
        let code = self.codes.linked(&std::array::from_fn(|at| digest[at]))?;
        Some(self.prf.tag(&[code.0.as_slice()]))
    }
}

impl Plan {
    /// The keys under which a run notes the offsets that a patient has from a group.
    pub fn group_shift_keys(&self, patient: &str) -> Vec<u64> {
        let shifting = self.rules.iter().filter(|rule| rule.action.method().name == METHOD.name);
        let shifts = shifting.filter_map(|rule| ShiftDate::from_action(&*rule.action));
        shifts
            .map(|shift| GroupShifts::key(patient, shift.max_days.into(), shift.keep_weekday))
            .collect()
    }
}

fn has_group_shifts(extract: &Extract) -> bool {
    let index = extract.index();
    index.shift_owners().is_some() || !index.identifiers().group_shifts.is_empty()
}

impl Shifter {
    /// The offset of the patient's group. An auditor is told it, and not who else is in the group.
    fn group_offset(&self, cell: &Cell<'_>) -> Option<i32> {
        let index = self.groups.as_ref()?.index();
        let patient = cell.subject?.identity();
        let owner = index.shift_owners().and_then(|owners| owners.get(&patient));
        let found = owner.map(|owner| self.offset(&self.prf.tag_of_identity(owner)));
        if !index.identifiers().is_for_selected_records() {
            return found;
        }

        let noted = &index.identifiers().group_shifts;
        let key = GroupShifts::key(&patient, self.max_days, self.keep_weekday);
        if let Some(days) = found {
            noted.note(key, days);
        }
        // Another member may have supplied it.
        let days = found.or_else(|| noted.get(key))?;
        (1..=self.max_days).contains(&u64::from(days.unsigned_abs())).then_some(days)
    }

    fn offset(&self, tag: &[u8; 32]) -> i32 {
        let shared = self.shared.as_ref().and_then(|shared| shared.tag(tag));
        let tag = shared.as_ref().unwrap_or(tag);
        let word = u64::from_be_bytes(tag[..8].try_into().expect("8 of 32 bytes"));
        let (step, range) =
            if self.keep_weekday { (7, self.max_days / 7) } else { (1, self.max_days) };
        // The modulo bias is below 7300 / 2^64.
        let pick = word % (2 * range);
        let magnitude = (pick / 2 + 1) * step;
        let days = i32::try_from(magnitude).expect("at most 3650 days");
        if pick.is_multiple_of(2) { days } else { -days }
    }
}

impl Transform for Shifter {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let subject = cell.subject.ok_or(Refusal::NoSubject)?;
        self.apply_tag(cell, &self.prf.tag_of_identity(subject.0), out)
    }

    fn reads(&self) -> Reads {
        Reads::Subject
    }

    fn tagged(&self) -> Option<&dyn Tagged> {
        Some(self)
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}

impl Tagged for Shifter {
    fn prf(&self) -> &Prf {
        self.prf.function()
    }

    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str> {
        cell.subject.map_or(Cow::Borrowed(""), |subject| subject.identity())
    }

    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        if cell.subject.is_none() {
            return Err(Refusal::NoSubject);
        }
        let text = cell.value.text();
        let mut date = Date::parse(&text).ok_or(Refusal::NotADate)?;
        if is_placeholder(date.date) {
            return Ok(Effect::Kept);
        }
        let offset = self.group_offset(cell).unwrap_or_else(|| self.offset(tag));
        if let Some(period) = self.period
            && period.truncates(date.date.day_number() + offset, self.max_days as i32)
        {
            return Ok(Effect::Removed);
        }
        let mut time = String::new();
        if !self.keep_time {
            midnight(date.time, &mut time);
            date.time = &time;
        }
        date.write_shifted(offset, out).then_some(Effect::Replaced).ok_or(Refusal::DateOverflow)
    }
}

/// Writes midnight in the spelling of a time of day, with an offset that tells no season.
pub(crate) fn midnight(time: &str, out: &mut String) {
    const LATER: [&str; 7] = ["上午", "下午", "中午", "晚上", "早上", "早晨", "傍晚"];
    if time.is_empty() {
        return;
    }
    let time = without_zone_name(time);
    let period = LATER.iter().find_map(|period| Some((time.find(period)?, period.len())));
    let (before, clock) = match period {
        Some((at, length)) => (format!("{}凌晨", &time[..at]), &time[at + length..]),
        None => (String::new(), time),
    };
    out.push_str(&before);
    let first = clock.find(|c: char| c.is_ascii_digit()).unwrap_or(0);
    let zone = clock[first..].find(['+', '-']).map_or(clock.len(), |at| first + at);
    let digit = |c: char| if c.is_ascii_digit() { '0' } else { c };
    let zeroed = clock[..zone].chars().map(digit).map(|c| match c {
        'P' => 'A',
        'p' => 'a',
        other => other,
    });
    write_without_season(&String::from_iter(zeroed.chain(clock[zone..].chars())), out);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::super::tests::{apply_at, run_in};
    use super::*;
    use crate::action::Secret;
    use crate::linked_codes::{KnownBy, LinkedCode};
    use crate::study::{MasterKey, Study};

    fn shift(
        study: &str,
        patient: &str,
        parameters: Value,
        value: &str,
    ) -> Result<String, Refusal> {
        run_in(study, patient, "shift-date", parameters, None, value)
            .map(|out| out.expect("dates are replaced"))
    }

    fn days_between(earlier: &str, later: &str) -> i32 {
        let day = |text| Date::parse(text).unwrap().date.day_number();
        day(later) - day(earlier)
    }

    #[test]
    fn intervals_of_a_patient_are_kept_across_spellings_and_files() {
        for patient in ["p1", "p2", "p3"] {
            let at = |value| shift("s", patient, json!({}), value).unwrap();
            let (admission, discharge) = (at("2024-02-20"), at("2024年3月1日 08:30"));
            assert_eq!(days_between(&admission, &discharge), 10);
            assert!(discharge.ends_with("日 08:30"));
            assert_ne!(admission, "2024-02-20");
        }
    }

    #[test]
    fn the_shift_belongs_to_the_patient_and_the_study() {
        let of = |study, patient| shift(study, patient, json!({}), "2024-01-05").unwrap();
        assert_eq!(of("s", "p1"), of("s", " p1 "));
        assert_ne!(of("s", "p1"), of("s", "p2"));
        assert_ne!(of("s", "p1"), of("t", "p1"));
    }

    #[test]
    fn a_linked_patient_has_one_shift_in_all_hospitals() {
        let shifted = |key: u8, number: &str, person: u8, is_shared: bool| {
            let key = MasterKey::from_bytes([key; 32]);
            let study = |key: &MasterKey| Study::new(key, "s", Suite::International, None);
            let code = LinkedCode::new(&[person; 32], KnownBy::Id);
            let codes = CodeTable::of_linked([(LinkedCode::digest(&study(&key), number), code)]);
            let study = study(&key.with_codes(codes)).sharing_shifts(is_shared);
            let site = Site { study: &study, kind: None, label: "date" };
            let (noise, mut out) = (study.noise("f"), String::new());
            let (value, subject) = (Secret("2024-01-05"), Some(Secret(number)));
            let cell = Cell { value, subject, record: &noise.record(0, [0; 32]), occurrence: 0 };
            ShiftDate::default().prepare(&site).unwrap().apply(&cell, &mut out).unwrap();
            out
        };
        assert_eq!(shifted(1, "A17", 9, true), shifted(2, "0042", 9, true));
        assert_ne!(shifted(1, "A17", 9, true), shifted(1, "A17", 8, true));
        assert_ne!(shifted(1, "A17", 9, false), shifted(2, "0042", 9, false));
    }

    #[test]
    fn the_time_of_day_becomes_midnight_if_asked() {
        for (time, midnight) in [
            ("", ""),
            (" 08:31:12", " 00:00:00"),
            ("T08:31:12.345+08:00", "T00:00:00.000+08:00"),
            ("T23:31:12-04:00", "T00:00:00Z"),
            (" 3:30 PM", " 0:00 AM"),
            (" 下午3时30分", " 凌晨0时00分"),
        ] {
            let shifted =
                shift("s", "p1", json!({ "keep-time": false }), &format!("2024-01-05{time}"))
                    .unwrap();
            assert_eq!(&shifted[10..], midnight);
            assert!(Date::parse(&shifted).is_some(), "{midnight}");
        }
    }

    #[test]
    fn weekdays_stay_if_asked() {
        for patient in 0..50 {
            let shifted = shift(
                "s",
                &patient.to_string(),
                json!({ "keep-weekday": true, "max-days": 20 }),
                "2024-01-05",
            );
            let days = days_between("2024-01-05", &shifted.unwrap());
            assert!(matches!(days.abs(), 7 | 14), "{days}");
        }
    }

    #[test]
    fn shifts_are_uniform_over_the_days_but_never_none() {
        let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
        let shifter = Shifter {
            prf: RecentPrf::new(study.prf(&["date-offset"])),
            shared: None,
            groups: None,
            max_days: 7,
            keep_weekday: false,
            keep_time: true,
            period: None,
        };
        let mut counts = BTreeMap::new();
        for patient in 0..14_000 {
            *counts
                .entry(shifter.offset(&shifter.prf.tag(patient.to_string().as_bytes())))
                .or_insert(0u32) += 1;
        }
        assert_eq!(
            counts.keys().copied().collect::<Vec<_>>(),
            (-7..=7).filter(|d| *d != 0).collect::<Vec<_>>()
        );
        // There are 14,000 draws over 14 days, so the standard deviation of a count is 30.5. The
        // patients are fixed, so the test either always passes or never.
        assert!(counts.values().all(|n| n.abs_diff(1000) < 140), "{counts:?}");
    }

    #[test]
    fn padding_of_fixed_width_columns_does_not_matter() {
        let of = |value| shift("s", "p1", json!({}), value).unwrap();
        assert_eq!(of("2024-01-05  "), of("2024-01-05"));
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for value in ["2023-02-30", "spring", "12345678", "03/04/2024", "2024-01-05 maybe"] {
            assert_eq!(shift("s", "p", json!({}), value), Err(Refusal::NotADate), "{value}");
        }
    }

    #[test]
    fn a_record_without_a_patient_is_refused() {
        assert_eq!(
            apply_at("shift-date", &json!({}), (0, "date", 0), "2024-01-05"),
            Err(Refusal::NoSubject)
        );
    }

    #[test]
    fn a_year_or_a_month_moves_as_its_middle_day() {
        for patient in (0..20).map(|number| number.to_string()) {
            let shifted = |value| shift("s", &patient, json!({}), value).unwrap();
            assert_eq!(shifted("2024-01"), shifted("2024-01-15")[..7]);
            assert_eq!(shifted("2024"), shifted("2024-07-01")[..4]);
        }
    }

    /// Everybody knows them, so a shifted one would give the patient's shift away.
    #[test]
    fn placeholders_and_the_ends_of_the_calendar_stay() {
        for value in ["0001-01-01", "1900-01-01", "9999-12-31"] {
            assert_eq!(shift("s", "p", json!({}), value).as_deref(), Ok(value));
        }
    }

    #[test]
    fn parameters_out_of_range_are_refused() {
        for days in [0, 6, 3651] {
            assert!(
                (METHOD.parse)(json!({ "max-days": days }))
                    .unwrap_err()
                    .to_string()
                    .contains("max-days")
            );
        }
    }
}
