//! Writes the usual spellings of clinical units in UCUM (ucum.org).
//!
//! Letter case matters in UCUM: `G` is giga and `g` a gram, `mM` millimolar and `mm` a length. So
//! only listed spellings are rewritten, and a spelling with two readings is not listed.

use medveil_identifiers::cell;

/// Units that may stand on either side of a slash, each with its other spellings. Unless it is
/// [case-sensitive](CASE_SENSITIVE), no clinical unit differs from one of them in case alone.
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
    ("min", "分钟"),
    ("h", "hr 小时"),
    ("d", "day days 天"),
    ("wk", "week weeks 周"),
    ("mo", "month months 月"),
    ("a", "year years 年 岁"),
    ("U", ""),
    ("kU", ""),
    ("mU", ""),
    ("[IU]", "iu"),
    ("m[IU]", ""),
    ("u[IU]", "uiu"),
    ("%", "percent"),
    ("mm[Hg]", "mmhg"),
    ("cm[H2O]", "cmh2o"),
    ("kPa", ""),
    ("[pH]", ""),
    ("[HPF]", "hpf"),
    ("[LPF]", "lpf"),
    ("ms", ""),
    ("Cel", "°c degc"),
    ("[degF]", "°f degf"),
    ("[lb_av]", "lb lbs"),
    ("[in_i]", "in inch"),
    ("10*3", "10^3 10e3"),
    ("10*6", "10^6 10e6"),
    ("10*9", "10^9 10e9 10⁹"),
    ("10*12", "10^12 10e12 10¹²"),
    ("{1.73_m2}", "1.73m2 1.73m^2"),
];

const CASE_SENSITIVE: [&str; 11] = ["a", "d", "g", "h", "m", "mm", "ms", "s", "mU", "m[IU]", "U"];

/// Whole units, exactly as they are written.
const SPELLINGS: [(&str, &str); 16] = [
    ("mmol/L", "mM"),
    ("umol/L", "uM"),
    ("nmol/L", "nM"),
    ("pmol/L", "pM"),
    ("g/dL", "G/DL G/dL G/dl"),
    ("mm/h", "MM/H MM/HR"),
    ("/min", "bpm BPM Bpm"),
    ("10*3/uL", "K/uL K/ul K/UL k/uL k/ul K/mcL"),
    ("10*3/mm3", "K/mm3 K/MM3 k/mm3"),
    ("10*6/uL", "M/uL M/ul M/UL M/mcL"),
    ("10*6/mm3", "M/mm3 M/MM3"),
    ("m[IU]/L", "mIU/L mIU/l miu/L miu/l MIU/L"),
    ("m[IU]/mL", "mIU/mL mIU/ml miu/mL miu/ml MIU/ML"),
    ("mU/L", "mu/L mu/l"),
    ("U/L", "u/L u/l unit/L units/L Units/L"),
    ("U/mL", "u/mL u/ml unit/mL units/mL Units/mL"),
];

/// The atoms that OHDSI's vocabularies spell in a way of their own.
const IN_ATHENA: [(&str, &str); 9] = [
    ("U", "[U]"),
    ("kU", "10*3.[U]"),
    ("mU", "10*-3.[U]"),
    ("[IU]", "[iU]"),
    ("m[IU]", "10*-3.[iU]"),
    ("u[IU]", "10*-6.[iU]"),
    ("meq", "10*-3.eq"),
    ("{1.73_m2}", "(173.10*-2.m2)"),
    ("{score}", "[score]"),
];

/// The UCUM code of a unit; `None` if it is unknown or has two readings.
pub fn ucum(unit: &str) -> Option<String> {
    let unit = cell::text(unit).replace('μ', "u").replace('²', "2").replace(' ', "");
    let unit = without_parentheses(&unit).trim_start_matches(['x', 'X', '×', '*']);
    if let Some((code, _)) = SPELLINGS.iter().find(|(_, all)| all.split(' ').any(|it| it == unit)) {
        return Some((*code).to_owned());
    }
    let mut parts = unit.split('/').map(without_parentheses);
    let first = parts.next()?;
    // Nobody divides by points or by giga.
    let divisor = |part| if part == "分" { Some("min") } else { atom(part, &[]) };
    let divisors: Vec<&str> = parts.map(divisor).collect::<Option<_>>()?;
    let first = match (first, divisors.first()) {
        ("" | "次" | "个" | "beats", Some(_)) => "",
        // In a volume, these are millions and millimoles.
        ("m" | "mm", Some(volume)) if volume.ends_with(['L', '3']) => return None,
        _ => atom(first, &CASE_SENSITIVE)?,
    };
    Some([&[first][..], &divisors].concat().join("/"))
}

/// A UCUM code as OHDSI's vocabularies spell it.
pub(crate) fn athena_spelling(code: &str) -> String {
    let spell = |atom| IN_ATHENA.iter().find(|(own, _)| *own == atom).map_or(atom, |it| it.1);
    Vec::from_iter(code.split('/').map(spell)).join("/")
}

fn atom<'a>(text: &'a str, case_sensitive: &[&str]) -> Option<&'a str> {
    let lower = text.to_lowercase();
    let known = ATOMS.iter().find(|(code, others)| {
        *code == text
            || code.eq_ignore_ascii_case(text) && !case_sensitive.contains(code)
            || others.split_whitespace().any(|other| other == lower)
    });
    let known = known.or_else(|| IN_ATHENA.iter().find(|(_, other)| *other == text));
    let is_annotation = text.starts_with('{') && text.ends_with('}') && text.len() <= 24;
    known.map(|(code, _)| *code).or(is_annotation.then_some(text))
}

fn without_parentheses(text: &str) -> &str {
    text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(text)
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
        for unit in "G/L G/l T/l 分 M MM MU MIU K D mS m/uL mM/L mg/(kg/d) 支 mg/ ".split(' ') {
            assert_eq!(ucum(unit), None, "{unit}");
        }
    }
}
