//! The number that a cell of a release stands for.

/// The number that a text stands for: itself, or the middle of an interval.
#[inline]
pub fn number(text: &str) -> Option<f64> {
    if is_word(text) { None } else { decimal(text).or_else(|| middle(text)) }
}

/// A plain decimal number with digits, a sign and a point. Exponents, NaN and infinity don't count.
#[inline]
pub fn plain(text: &str) -> Option<f64> {
    if is_word(text) { None } else { decimal(text) }
}

/// Whether a text is empty, or begins with a Latin letter or a common ideograph.
#[inline]
fn is_word(text: &str) -> bool {
    text.bytes().next().is_none_or(|b| b.is_ascii_alphabetic() || matches!(b, 0xe4..=0xe9))
}

fn decimal(text: &str) -> Option<f64> {
    let text = trimmed(text);
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let plain = text.len() <= 24 && digits.bytes().all(|b| b.is_ascii_digit() || b == b'.');
    plain.then(|| text.parse().ok()).flatten()
}

/// Like [`str::trim`], but quicker if there is nothing to trim.
#[inline]
fn trimmed(text: &str) -> &str {
    match text.as_bytes() {
        [b'!'..=b'~', .., b'!'..=b'~'] => text,
        _ => text.trim(),
    }
}

/// The middle of an interval that generalisation writes (`40-44`, `[40, 45)`, `90+`), so that a
/// generalised column can still be compared.
fn middle(text: &str) -> Option<f64> {
    let text = trimmed(text);
    // Dates are by far the most common texts here.
    if let [_, _, _, b'0'..=b'9', b'-', b'0'..=b'9', b'0'..=b'9', b'-', ..] = text.as_bytes() {
        return None;
    }
    if let Some(open) = text
        .strip_suffix('+')
        .or_else(|| text.strip_prefix('≥'))
        .or_else(|| text.strip_prefix(">="))
    {
        return plain(open);
    }
    let inner = text.trim_start_matches(['[', '(', ']']).trim_end_matches([']', ')', '[']);
    let (low, high) = inner.split_once(',').or_else(|| {
        // The first hyphen that is no sign.
        let at = inner.char_indices().skip(1).find(|(_, c)| matches!(c, '-' | '–' | '~'))?;
        Some((&inner[..at.0], &inner[at.0 + at.1.len_utf8()..]))
    })?;
    let (low, high) = (plain(low)?, plain(high)?);
    (low < high).then_some(f64::midpoint(low, high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_stand_for_their_middle_and_dates_for_nothing() {
        for (text, number) in [
            ("40-44", Some(42.0)),
            ("[40, 50)", Some(45.0)),
            ("-5--1", Some(-3.0)),
            ("90+", Some(90.0)),
            ("\u{3000}+1.5 ", Some(1.5)),
            ("≥90", Some(90.0)),
            ("1.5–2.5", Some(2.0)),
            ("2020-01-05", None),
            ("2011-12", None),
            ("a-b", None),
            ("", None),
            ("-", None),
        ] {
            assert_eq!(super::number(text), number, "{text}");
        }
        for text in ["NaN", "inf", "1e5", "--", "1.2.3"] {
            assert_eq!(plain(text), None, "{text}");
        }
    }
}
