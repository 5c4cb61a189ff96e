//! Writes the usual spellings of clinical units in UCUM (ucum.org).

use medveil_identifiers::cell;

/// Units that may stand on either side of a slash, each with its other spellings in lower case.
const ATOMS: &[(&str, &str)] = &[
    ("kg", "千克 公斤"),
    ("g", "gm 克"),
    ("mg", "毫克"),
    ("ug", "mcg"),
    ("ng", ""),
    ("pg", ""),
    ("mol", ""),
    ("mmol", ""),
    ("umol", ""),
    ("nmol", ""),
    ("pmol", ""),
    ("meq", ""),
    ("mosm", ""),
    ("L", "升"),
    ("dL", ""),
    ("mL", "毫升"),
    ("uL", "mcl"),
    ("fL", ""),
    ("m", "米"),
    ("cm", "厘米"),
    ("mm", "毫米"),
    ("m2", "m^2"),
    ("mm3", "mm^3"),
    ("s", "sec 秒"),
    ("min", "分 分钟"),
    ("h", "hr 小时"),
    ("d", "day days 天"),
    ("wk", "week weeks 周"),
    ("mo", "month months 月"),
    ("a", "year years 年 岁"),
    ("U", "unit units"),
    ("kU", ""),
    ("mU", ""),
    ("[IU]", "iu"),
    ("m[IU]", "miu"),
    ("u[IU]", "uiu"),
    ("%", "percent"),
    ("mm[Hg]", "mmhg"),
    ("cm[H2O]", "cmh2o"),
    ("kPa", ""),
    ("Cel", "°c degc"),
    ("[degF]", "°f degf"),
    ("[lb_av]", "lb lbs"),
    ("[in_i]", "in inch"),
    ("10*3", "10^3 10e3 k"),
    ("10*6", "10^6 10e6"),
    ("10*9", "10^9 10e9 10⁹"),
    ("10*12", "10^12 10e12 10¹²"),
    ("{1.73_m2}", "1.73m2 1.73m^2"),
];

/// The UCUM code of a unit; `None` if it is unknown or has two readings.
pub(crate) fn ucum(unit: &str) -> Option<String> {
    let unit = cell::text(unit).replace('μ', "u").replace('²', "2").replace([' ', '(', ')'], "");
    match unit.trim_start_matches(['x', 'X', '×', '*']) {
        // Giga a litre in Europe, and grams a litre in an export in capitals.
        "G/L" => None,
        "M/uL" | "M/mcL" => Some("10*6/uL".to_owned()),
        rate if rate.eq_ignore_ascii_case("bpm") => Some("/min".to_owned()),
        unit => {
            let (first, divisors) = unit.split_at(unit.find('/').unwrap_or(unit.len()));
            let is_count = !divisors.is_empty() && ["", "次", "个", "beats"].contains(&first);
            let first = if is_count { Some("") } else { atom(first) };
            let parts = [first].into_iter().chain(divisors.split('/').skip(1).map(atom));
            Some(parts.collect::<Option<Vec<_>>>()?.join("/"))
        }
    }
}

fn atom(text: &str) -> Option<&str> {
    let lower = text.to_lowercase();
    let known = ATOMS.iter().find(|(code, others)| {
        code.eq_ignore_ascii_case(text) || others.split_whitespace().any(|other| other == lower)
    });
    let is_annotation = text.starts_with('{') && text.ends_with('}') && text.len() <= 24;
    known.map(|(code, _)| *code).or(is_annotation.then_some(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_spellings_become_ucum_and_stay_so() {
        for (unit, expected) in [
            ("μmol/L", "umol/L"),
            ("MG/DL", "mg/dL"),
            ("×10^9/L", "10*9/L"),
            ("10⁹/L", "10*9/L"),
            ("次/分", "/min"),
            ("mmHg", "mm[Hg]"),
            ("℃", "Cel"),
            ("kg/m²", "kg/m2"),
            ("mIU/L", "m[IU]/L"),
            ("mL/min/1.73m2", "mL/min/{1.73_m2}"),
            ("{score}", "{score}"),
        ] {
            assert_eq!(ucum(unit).as_deref(), Some(expected), "{unit}");
            assert_eq!(ucum(expected).as_deref(), Some(expected));
        }
    }

    #[test]
    fn unknown_and_ambiguous_units_are_not_guessed() {
        assert!(["G/L", "支", "mg/", ""].into_iter().all(|unit| ucum(unit).is_none()));
    }
}
