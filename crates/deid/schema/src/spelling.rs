//! Recognises a header that another export spells differently.

use std::collections::BTreeMap;

use medveil_identifiers::cell;

/// What `stay_lodge`, `Stay Lodge` and `STAYLODGE` share. Signs with a meaning remain: `NEUT%` is
/// not `NEUT#`, `CD4-` is not `CD4`, and `q1_1` is not `q11`.
pub fn header_key(header: &str) -> String {
    let header = cell::header(header);
    let mut key = String::with_capacity(header.len());
    for word in header.split(|c: char| c.is_whitespace() || "_-.()[]".contains(c)) {
        if key.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            key.push('_');
        }
        key.extend(word.chars().flat_map(char::to_lowercase));
    }
    key.extend(header.ends_with('-').then_some('-'));
    key
}

/// For each `known` header, its index in `present`. Equal spellings pair first. Others pair only
/// where there is no choice.
pub fn match_headers(known: &[&str], present: &[&str]) -> Vec<Option<usize>> {
    let (mut found, mut is_taken) = (vec![None; known.len()], vec![false; present.len()]);
    let keys: [fn(&str) -> String; 3] =
        [str::to_owned, |header| cell::header(header).into_owned(), header_key];
    for key in keys {
        let mut groups: BTreeMap<String, (Vec<usize>, Vec<usize>)> = BTreeMap::new();
        for at in (0..known.len()).filter(|at| found[*at].is_none()) {
            groups.entry(key(known[at])).or_default().0.push(at);
        }
        for at in (0..present.len()).filter(|at| !is_taken[*at]) {
            groups.entry(key(present[at])).or_default().1.push(at);
        }
        for (old, new) in groups.values() {
            if let (&[old], &[new]) = (&old[..], &new[..]) {
                (found[old], is_taken[new]) = (Some(new), true);
            }
        }
    }

    // Stored dictionaries and study records name a blank header after its neighbour.
    for (header, found) in known.iter().zip(&mut found).filter(|(_, found)| found.is_none()) {
        *found = blank_header(header, present).filter(|at| !is_taken[*at]);
    }
    found
}

/// The place of the blank header that a name such as `sex_3` stands for: the third from `sex` on.
fn blank_header(name: &str, present: &[&str]) -> Option<usize> {
    let (neighbour, number) = name.rsplit_once('_')?;
    let distance = number.parse::<usize>().ok()?.checked_sub(1)?;
    let at = present.iter().position(|header| *header == neighbour)?.checked_add(distance)?;
    (*present.get(at)? == format!("column{}", at + 1)).then_some(at)
}

/// The name that a header shares with its namesakes and its numbered siblings.
pub fn header_family(header: &str) -> String {
    crate::header::family(header).unwrap_or_else(|| header_key(header))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_respelt_header_is_found_but_a_similar_one_is_not() {
        let known = ["stay_lodge", "NEUT%", "q1_1", "CD4-", "体重（kg）"];
        let present = ["体重(KG)", "CD4", "q11", "NEUT#", "Stay Lodge"];
        assert_eq!(match_headers(&known, &present), [Some(4), None, None, None, Some(0)]);
    }

    #[test]
    fn a_blank_header_is_found_under_the_name_of_its_neighbour() {
        let known = ["sex", "sex_2", "sex_3", "sex_4"];
        let present = ["id", "sex", "column3", "column4", "glucose"];
        assert_eq!(match_headers(&known, &present), [Some(1), Some(2), Some(3), None]);
    }

    #[test]
    fn headers_that_differ_only_in_case_are_never_confused() {
        assert_eq!(match_headers(&["ph", "PH"], &["PH", "ph"]), [Some(1), Some(0)]);
        assert_eq!(match_headers(&["ph", "PH"], &["Ph"]), [None, None]);
    }
}
