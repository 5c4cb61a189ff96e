//! The hierarchy of ICD-9 diagnosis codes: `250.83`, `250`, `240-279`.

/// The first category of each chapter, and the end of the last.
const CHAPTERS: [u16; 18] =
    [1, 140, 240, 280, 290, 320, 390, 460, 520, 580, 630, 680, 710, 740, 760, 780, 800, 1000];

/// The chapter and category of a code, written with or without its dot and leading zeros.
pub fn ancestors(code: &str) -> Option<[String; 2]> {
    let width = if code.starts_with('E') { 4 } else { 3 };
    let whole = || code.split_at_checked(width.min(code.len()));
    let (category, detail) = code.split_once('.').or_else(whole)?;
    let digits = category.strip_prefix(['E', 'V']).unwrap_or(category);
    if detail.len() > 2 || !digits.bytes().chain(detail.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let chapter = match (category.bytes().next()?, digits.parse::<u16>().ok()?) {
        (b'E', 800..=999) => "E800-E999".to_owned(),
        (b'V', 1..=91) => "V01-V91".to_owned(),
        (b'E' | b'V', _) => return None,
        (_, number) => {
            let range = CHAPTERS.windows(2).find(|range| (range[0]..range[1]).contains(&number))?;
            format!("{:03}-{}", range[0], range[1] - 1)
        }
    };
    Some([chapter, category.to_owned()])
}

#[cfg(test)]
mod tests {
    use super::ancestors;

    #[test]
    fn codes_find_their_chapter_in_every_spelling() {
        for (code, chapter, category) in [
            ("250.83", "240-279", "250"),
            ("25083", "240-279", "250"),
            ("38", "001-139", "38"),
            ("V5789", "V01-V91", "V57"),
            ("E8889", "E800-E999", "E888"),
        ] {
            assert_eq!(ancestors(code).unwrap(), [chapter, category]);
        }
    }

    #[test]
    fn other_codes_have_no_chapter() {
        for code in ["", "E11.9", "I10", "44054006", "0", "+12", "高血压"] {
            assert_eq!(ancestors(code), None);
        }
    }
}
