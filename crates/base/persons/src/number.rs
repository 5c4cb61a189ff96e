//! The one way in which numbers are compared.

use std::borrow::Cow;

/// The form that all spellings of an id share. It ignores letter case, spaces, hyphens and the
/// leading zeros of a number.
pub fn loose(id: &str) -> Cow<'_, str> {
    if let Some((issuer, number)) = id.split_once(':') {
        return Cow::Owned(format!("{}:{}", loose_number(issuer), loose_number(number)));
    }
    loose_number(id)
}

fn loose_number(id: &str) -> Cow<'_, str> {
    let is_dropped = |letter: char| letter.is_whitespace() || letter == '-';
    if !id.starts_with('0')
        && !id.contains(|letter: char| is_dropped(letter) || letter.is_lowercase())
    {
        return Cow::Borrowed(id);
    }
    let compact = id.replace(is_dropped, "").to_uppercase();
    match compact.bytes().all(|byte| byte.is_ascii_digit()) {
        true => Cow::Owned(compact.trim_start_matches('0').to_owned()),
        false => Cow::Owned(compact),
    }
}
