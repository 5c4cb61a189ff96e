//! Judges a column by its values. The detector's finding, mostly from the header, is a proposal.

use medveil_detect::Evidence;
use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::pattern;

use crate::draft::{Verdict, is_record_number};
use crate::header::Header;
use crate::model::{Column, ValueType};
use crate::profile::ColumnProfile;
use crate::{dates, text};

pub(crate) fn classify(profile: &ColumnProfile, header: &Header) -> Verdict {
    let is_header = |evidence: &Evidence| matches!(evidence, Evidence::Header { points: 40.., .. });
    // The detector knows few countries' postcodes and regions. Here its doubt must not release one.
    let named = medveil_detect::header_kind(&profile.finding.name);
    let place =
        named.filter(|kind| matches!(kind, Kind::Postcode | Kind::Geography | Kind::DivisionCode));
    let is_weaker = |kind: &Kind| {
        *kind == Kind::UniqueId
            || !matches!(kind.class(), Class::DirectIdentifier | Class::QuasiIdentifier)
    };
    let judge = Judge {
        profile,
        header,
        proposed: profile.finding.kind.filter(|kind| place.is_none() || !is_weaker(kind)).or(place),
        is_named: place.is_some() || profile.finding.evidence.iter().any(is_header),
        distinct: profile.values.distinct(),
    };
    if judge.distinct == 0 {
        return judge.empty();
    }
    (judge.date())
        .or_else(|| judge.age())
        .or_else(|| judge.identifier())
        .or_else(|| judge.key())
        .unwrap_or_else(|| judge.content())
}

struct Judge<'a> {
    profile: &'a ColumnProfile,
    header: &'a Header,
    proposed: Option<Kind>,
    /// Whether the proposal rests on a clear header.
    is_named: bool,
    distinct: u64,
}

impl Judge<'_> {
    fn verdict(&self, value_type: ValueType, kind: impl Into<Option<Kind>>) -> Verdict {
        let name = self.profile.finding.name.clone();
        let column = Column { name, value_type, kind: kind.into(), ..Column::default() };
        Verdict::new(column)
    }

    /// The percentage of values that are numbers in this range.
    fn within(&self, low: f64, high: f64) -> usize {
        self.profile.percent(|value| text::number(value).is_some_and(|n| low <= n && n <= high))
    }

    fn has_fractions(&self) -> bool {
        self.profile.percent(|value| text::number(value).is_some_and(|n| n.fract() != 0.0)) >= 20
    }

    fn empty(&self) -> Verdict {
        match self.proposed {
            Some(kind @ (Kind::BirthDate | Kind::EventDate)) => self.verdict(ValueType::Date, kind),
            None if self.header.is_key() => self.verdict(ValueType::Code, Kind::UniqueId),
            kind => self.verdict(ValueType::Mixed, kind),
        }
    }

    fn date(&self) -> Option<Verdict> {
        let Judge { profile, header, proposed, .. } = *self;
        let is_proposed = matches!(proposed, Some(Kind::BirthDate | Kind::EventDate));
        let is_birth = proposed == Some(Kind::BirthDate) || header.is_birth();
        let kind = if is_birth { Kind::BirthDate } else { Kind::EventDate };
        let is_numeric = self.within(f64::MIN, f64::MAX) >= 80;
        let identifies = proposed.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
        if is_numeric && (header.is_key() || header.is_code() || identifies && self.is_named) {
            return None;
        }
        // A few dates among results are screened cell by cell.
        let enough = if header.is_date() { 30 } else { 80 };
        let is_date = |value: &str| dates::is_day(value) || dates::is_month(value);
        let cells = || profile.cells.iter().filter(|cell| !cell.is_empty());
        let is_rare = || cells().filter(|cell| is_date(cell)).count() * 2 < cells().count();
        let value_type = if profile.rough_percent(is_date) >= enough && (is_proposed || !is_rare())
        {
            let is_edge = |value: &str| dates::day(value).is_some_and(dates::is_month_edge);
            let is_monthly = self.distinct >= 3 && profile.rough_percent(is_edge) >= 80;
            if is_monthly { ValueType::Month } else { ValueType::Date }
        } else if is_numeric {
            self.numeric_date(is_proposed)?
        } else if profile.percent(dates::is_time) >= 90 && (is_proposed || self.distinct >= 12) {
            ValueType::Time
        } else if (is_proposed || header.is_date())
            && profile.percent(|value| text::count_digits(value) >= 4) >= 50
        {
            ValueType::Date
        } else {
            return None;
        };
        Some(self.verdict(value_type, kind))
    }

    /// How plain numbers are dates, unless they are durations or something else.
    fn numeric_date(&self, is_proposed: bool) -> Option<ValueType> {
        let header = self.header;
        let is_clear = header.is_date() && !header.has("days since diff offset flag");
        let is_timed = is_proposed || is_clear || header.has("time ts at on created updated");
        let is_unknown = !self.is_named && self.distinct >= 5;
        let is_yearly = header.has("year yr yob 年份 年度") || header.stem().ends_with("yr");
        let unix = self.within(6e8, 2.2e9).max(self.within(6e11, 2.2e12));
        let recent = self.within(1.2e9, 2e9).max(self.within(1.2e12, 2e12));
        let is_month = |value: &str| value.len() == 6 && dates::is_day(&format!("{value}01"));
        if self.within(1880.0, 2100.0) >= 90
            && (is_timed || is_yearly || header.ends("year") || header.is_birth())
        {
            Some(if self.has_fractions() { ValueType::DatePart } else { ValueType::Year })
        } else if is_timed && unix >= 90 || is_unknown && recent == 100 && !header.is_number() {
            Some(ValueType::UnixTime)
        } else if (is_timed || is_unknown) && self.profile.all(is_month)
            || header.is_birth() && header.has("month day 月份") && self.within(1.0, 31.0) == 100
        {
            Some(ValueType::DatePart)
        } else if self.profile.all(|value| dates::day_of(ValueType::ShortDate, value).is_some())
            && (is_clear
                || medveil_detect::header_kind(&self.profile.finding.name) == Some(Kind::EventDate)
                || is_unknown && self.distinct >= 32)
        {
            Some(ValueType::ShortDate)
        } else if (is_clear || self.proposed == Some(Kind::BirthDate))
            && self.within(367.0, 55_000.0) >= 90
            && self.within(25_569.0, 55_000.0) > 0
            || (is_unknown || is_timed) && self.is_recent_serial()
        {
            // Days of a spreadsheet, which the actions read.
            Some(ValueType::Date)
        } else if is_clear && self.within(-1e6, 1e6) < 50 {
            Some(ValueType::Date)
        } else {
            (is_clear && self.within(-366.0, 366.0) < 100).then_some(ValueType::DayNumber)
        }
    }

    /// Whether all values are a spreadsheet's days from 2000 to 2035, and no running number.
    fn is_recent_serial(&self) -> bool {
        self.within(36_526.0, 49_675.0) == 100 && !self.header.is_number()
    }

    fn age(&self) -> Option<Verdict> {
        let header = self.header;
        let is_age = header.has("age agedays ageyears ageyrs agemonths 年龄 日龄 月龄");
        let is_other = header.has("gestational gest unit units 单位 胎龄");
        if is_other || !is_age && self.proposed != Some(Kind::Age) {
            return None;
        }
        if self.profile.percent(|value| text::count_digits(value) > 0) < 50 {
            return None;
        }
        let unit = if header.has("day days agedays 天 日龄") || self.within(1500.0, 5e4) >= 30 {
            Some("days")
        } else if header.has("week weeks") {
            Some("weeks")
        } else {
            header.has("month months mo 月 月龄").then_some("months")
        };
        let mut verdict = self.verdict(ValueType::Number, Kind::Age);
        verdict.column.unit = unit.map(str::to_owned);
        Some(verdict)
    }

    /// A name, a telephone number or the like.
    fn identifier(&self) -> Option<Verdict> {
        let Judge { profile, header, .. } = *self;
        let identifies = |kind: &Kind| kind.class() == Class::DirectIdentifier;
        let kind =
            self.proposed.filter(identifies).filter(|kind| !is_record_number(Some(*kind)))?;
        let is_small = |value: &str| text::number(value).is_some_and(|n| n.abs() < 1000.0);
        let is_refuted = match kind {
            _ if profile.all(text::is_flag) => !header.has("initial name mi middle"),
            Kind::Address => self.distinct <= 8 && profile.all(text::is_common),
            Kind::PersonName if !self.is_named => {
                self.tells_origin() || profile.rough_percent(text::is_name) < 30
            }
            Kind::PersonName => {
                header.is_key() || header.is_number() || self.has_fractions() && !header.has("name")
            }
            Kind::Phone | Kind::BankCard | Kind::CnResidentId if !self.is_named => {
                let is_sure = |value: &str| medveil_detect::hidden_identifier(value).is_some();
                header.names_code_system()
                    || profile.percent(text::is_snomed) >= 90
                    || (header.is_key() || header.is_code()) && profile.rough_percent(is_sure) < 50
            }
            Kind::IpAddress if self.within(-1e7, 1e7) == 100 => true,
            Kind::Phone | Kind::MacAddress | Kind::IpAddress | Kind::Biometric | Kind::Url => {
                profile.all(|value| is_small(value) || text::is_common(value))
            }
            _ => false,
        };
        (!is_refuted).then(|| self.verdict(ValueType::Text, kind))
    }

    fn key(&self) -> Option<Verdict> {
        let Judge { profile, header, proposed, is_named, .. } = *self;
        let is_worded = |value: &str| text::count_digits(value) == 0 && text::is_plain(value);
        let key = |kind: Kind| self.verdict(ValueType::Code, kind);
        if is_record_number(proposed) && proposed != Some(Kind::UniqueId) {
            // `patient_id_type` and `encounter_class` describe a key.
            let describes = profile.all(|value| value.len() > 2 && is_worded(value));
            return proposed.filter(|_| !describes || header.is_key()).map(key);
        }
        if profile.percent(|value| pattern::uuid(value.as_bytes())) >= 50 {
            return Some(key(Kind::UniqueId));
        }
        if header.names_code_system()
            || header.is_code() && header.is_key()
            || self.has_fractions() && !header.is_key()
            || is_named && proposed.is_some_and(|kind| kind.class() == Class::QuasiIdentifier)
        {
            return None;
        }
        let is_brief = |value: &str| {
            text::longest_number(value) < 4 && !text::is_token(value) && text::is_plain(value)
        };
        let is_long = !profile.all(is_brief);
        let is_serial =
            profile.is_unique() && self.distinct >= 10 && proposed == Some(Kind::UniqueId);
        let is_key = if header.is_number() && !header.is_key() {
            is_serial || is_long && !header.is_result()
        } else {
            header.is_key()
                || proposed == Some(Kind::UniqueId) && is_named && (is_long || self.distinct > 2)
                || is_serial && header.numbers_rows()
        };
        let verdict = is_key.then(|| key(Kind::UniqueId))?;
        let may_be_code = header.names_category() && !header.names_provider();
        Some(if may_be_code { verdict.unless_shared(ValueType::Code, None) } else { verdict })
    }

    /// The proposed kind, unless an earlier step or the values refute it.
    fn content_kind(&self) -> Option<Kind> {
        let is_number = self.within(f64::MIN, f64::MAX) == 100;
        let is_small = self.within(-99.0, 99.0) == 100;
        let named = medveil_detect::header_kind(&self.profile.finding.name);
        let is_worded = || self.profile.percent(|value| value.contains(char::is_alphabetic)) >= 50;
        let glued = (self.header.names_diagnosis() && is_worded()).then_some(Kind::Diagnosis);
        let clinical = named.filter(|kind| kind.class() == Class::Sensitive).or(glued);
        let holds = |kind: &Kind| match kind {
            Kind::BirthDate | Kind::EventDate | Kind::Age | Kind::FreeText => false,
            Kind::DivisionCode | Kind::Postcode => {
                // Many RxNorm codes are also those of Chinese counties.
                let is_medical = clinical.is_some()
                    || self.header.names_code_system()
                    || self.header.has("rx med");
                self.is_named
                    || !(is_medical || self.header.is_code() && self.header.stem().is_empty())
            }
            Kind::Geography if self.is_named => {
                !self.has_fractions()
                    && if is_number {
                        !(is_small && self.header.has("place location"))
                    } else {
                        self.names_places()
                    }
            }
            Kind::MaritalStatus => self.is_named || !self.profile.all(text::is_flag),
            Kind::Employer | Kind::Institution => !is_small && !self.profile.all(text::is_flag),
            kind => kind.class() != Class::DirectIdentifier,
        };
        // "Disease Free (Months)" and "num_procedures" measure something; they name nothing.
        let is_quantity = |kind: &Kind| {
            matches!(kind, Kind::Diagnosis | Kind::DiagnosisCode | Kind::Procedure)
                && is_number
                && !self.header.is_code()
                && (self.header.has("days weeks months years duration 天数 月数 次数 个数")
                    || is_small && self.header.has("count num number"))
        };
        // A diagnosis-related group is a billing code, although it looks like ICD-9.
        let is_group = |kind: &Kind| {
            matches!(kind, Kind::Diagnosis | Kind::DiagnosisCode)
                && self.header.has("drg diagnosisgroup relatedgroup")
        };
        let procedure = self.header.ends("hcpcs hcpcscode hcpcscd").then_some(Kind::Procedure);
        let kind = procedure
            .or(self.proposed.filter(holds))
            .or(clinical)
            .filter(|kind| !is_quantity(kind) && !is_group(kind));
        if matches!(kind, None | Some(Kind::Measure)) && self.tells_origin() {
            Some(Kind::Ethnicity)
        } else {
            kind
        }
    }

    /// Whether the column is a flag for a race, or names a language or religion. Acquaintances know
    /// these as they know an ethnicity.
    fn tells_origin(&self) -> bool {
        let header = self.header;
        if self.profile.all(text::is_flag) {
            return header.has("race hispanic latino caucasian")
                || matches!(header.stem(), "white" | "black" | "asian");
        }
        header.ends("language religion 母语 宗教 宗教信仰")
            && self
                .profile
                .percent(|value| text::count_digits(value) == 0 && value.chars().count() <= 40)
                == 100
            && self.distinct <= 100
            && !self.profile.is_unique()
    }

    /// Whether a "state" or "location" is on a map, and not in a body or a hospital.
    fn names_places(&self) -> bool {
        let is_vague = self.header.has("location area place");
        let is_everyday = |value: &str| {
            let has_word =
                || text::words(value).any(|word| word.len() > 3 && text::is_common(word));
            value.len() > 2
                && (text::is_plain(value) || is_vague && value.is_ascii() && has_word())
                && !matches!(
                    text::suspected(value),
                    Some(Kind::Geography | Kind::Institution | Kind::Address)
                )
        };
        !self.header.has("location area place state region")
            || self.header.has("city town county district birth home")
            || self.profile.rough_percent(is_everyday) < 70
    }

    fn content(&self) -> Verdict {
        let Judge { profile, header, .. } = *self;
        let kind = self.content_kind();
        let is_numeric = profile.percent(text::is_measurement) >= 90;
        if kind.is_some_and(|k| k.class() == Class::QuasiIdentifier || k == Kind::Institution) {
            let value_type = if is_numeric { ValueType::Code } else { ValueType::Category };
            return self.verdict(value_type, kind);
        }
        let is_clinical = matches!(
            kind,
            Some(Kind::Diagnosis | Kind::DiagnosisCode | Kind::Procedure | Kind::Drug)
        );
        // Local codes are short. A long one may be anybody's number.
        let is_known = is_clinical || header.is_key() || header.names_code_system();
        let is_code = |value: &str| {
            (is_known || text::longest_number(value) < 10 || text::is_snomed(value))
                && text::count_digits(value) > 0
                && value.is_ascii()
                && !value.replace(", ", "").contains(' ')
        };
        if (is_clinical || header.is_code()) && profile.percent(is_code) >= 60
            || self.distinct >= 3 && profile.percent(text::is_snomed) >= 90
        {
            return self.verdict(ValueType::Code, kind);
        }
        if self.is_serial_number(kind) {
            let verdict = self.verdict(ValueType::Code, Kind::UniqueId);
            let is_staff = header.names_provider();
            return if is_staff { verdict } else { verdict.unless_shared(ValueType::Code, kind) };
        }
        if is_numeric && !header.is_result() {
            return self.verdict(ValueType::Number, kind);
        }
        let is_note = self.proposed == Some(Kind::FreeText);
        if is_numeric
            || !is_note && !header.is_note() && profile.percent(text::is_measurement) >= 30
        {
            return self.verdict(ValueType::Mixed, kind);
        }
        self.words(kind, is_clinical)
    }

    /// Whether the values could number people or records. Quantities vary in length or are round.
    fn is_serial_number(&self, kind: Option<Kind>) -> bool {
        let profile = self.profile;
        if profile.percent(text::is_token) < 80 {
            return false;
        }
        if profile.percent(|value| text::integer(value).is_some()) < 80 {
            return true;
        }
        let is_quantity = matches!(kind, Some(Kind::Amount | Kind::LaboratoryValue));
        let is_round = self.distinct >= 5 && profile.percent(|value| value.ends_with("00")) >= 60;
        let has_width = |width| {
            profile.percent(|value| text::integer(value).is_some_and(|n| n.len() == width)) >= 80
        };
        !is_quantity && !is_round && ((5..8).any(has_width) || self.within(0.0, 1e7) < 50)
    }

    /// Terms from a list, names, or typed text.
    fn words(&self, kind: Option<Kind>, is_clinical: bool) -> Verdict {
        let Judge { profile, header, .. } = *self;
        let free_text = self.verdict(ValueType::Text, Kind::FreeText);
        let is_note = self.proposed == Some(Kind::FreeText);
        if is_note && self.is_named && !header.is_description() && !header.has("reason history 史")
        {
            return free_text;
        }
        let names_provider = header.names_provider()
            && header.ends("name nam 名称")
            && !header.has("type specialty 类型");
        if header.is_note() || names_provider && !is_clinical {
            return free_text;
        }
        if header.is_result() && !header.is_description() && !is_note {
            return self.verdict(ValueType::Mixed, kind);
        }
        if profile.rough_percent(text::is_name) >= if kind.is_some() { 60 } else { 30 } {
            return self.verdict(ValueType::Text, Kind::PersonName);
        }
        let is_prose = profile.percent(text::is_prose) >= 30;
        if is_clinical || kind.is_some() && !is_prose && profile.rough_percent(text::is_plain) >= 50
        {
            return self.verdict(ValueType::Text, kind).unless_shared(ValueType::Category, kind);
        }
        let is_short = |value: &str| {
            text::is_lone_word(value) && (value.len() <= 3 || text::count_digits(value) > 0)
        };
        if profile.all(is_short) && self.distinct > 12 && !profile.all(text::is_common) {
            // Initials, or codes.
            return self
                .verdict(ValueType::Code, Kind::UniqueId)
                .unless_shared(ValueType::Code, kind);
        }
        let is_plain =
            |value: &str| is_short(value) || text::is_plain(value) && text::count_digits(value) < 5;
        if !is_prose && !is_note && profile.rough_percent(is_plain) >= 90 {
            return self.verdict(ValueType::Mixed, kind).unless_shared(ValueType::Category, kind);
        }
        // A handful of unknown words are treatment arms or the like.
        let is_name = |value: &str| {
            let is_label = self.distinct <= 6 && text::is_lone_word(value)
                || value.is_ascii()
                    && !value.contains(char::is_uppercase)
                    && text::count_digits(value) < 5;
            text::suspected(value).is_some_and(|kind| kind == Kind::Geography || !is_label)
        };
        let is_suspect = profile.rough_percent(is_name) > 50;
        match kind {
            _ if is_suspect => free_text,
            Some(_) if !is_prose => {
                self.verdict(ValueType::Mixed, kind).unless_shared(ValueType::Category, kind)
            }
            _ => free_text.unless_shared(ValueType::Category, kind),
        }
    }
}
