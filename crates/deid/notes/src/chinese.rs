//! Where Chinese names and organisations begin and end, in text without spaces.

use std::ops::Range;
use std::sync::LazyLock;

use medveil_identifiers::affix;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};
use memchr::memmem::Finder;

use crate::lexicon::{self, Sense};
use crate::trie::Trie;
use crate::{Finding, Reason, known};

/// The names in the fields of a form: `姓名：安静`. There even a common word is a name.
pub(crate) fn in_name_fields(text: &str) -> impl Iterator<Item = Finding> + '_ {
    const FIELD: &str = "姓名";
    static FINDER: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(FIELD));
    FINDER.find_iter(text.as_bytes()).filter_map(|at| {
        let value = text[at + FIELD.len()..].strip_prefix([':', '：'])?.trim_start_matches(' ');
        let name = value.split(|c| !is_han(c)).next()?;
        let start = text.len() - value.len();
        let end = start + name.len();
        // An empty field is followed by the next one: `姓名： 年龄：`.
        let is_name = (2..=3).contains(&name.chars().count())
            && name::chinese_surname(name).is_some()
            && !text[end..].starts_with([':', '：'])
            && title_at_end(text, start, end).is_none();
        is_name.then_some(Finding { kind: Kind::PersonName, start, end, reason: Reason::Context })
    })
}

/// Where a Chinese name ends of which a guess has found the beginning: nobody is called by a
/// surname alone, unless a title follows. `None` where it stands for nobody: 周 in 上周也有.
pub(crate) fn whole_name(text: &str, start: usize, end: usize) -> Option<usize> {
    let Some(surname) = name::chinese_surname(&text[start..]).map(|length| start + length) else {
        let alone = text[start..end].chars().count() == 1 && text[start..].starts_with(is_han);
        return (!alone).then_some(end);
    };
    let end = end.max(surname);
    let mut given = text[surname..end].chars().count();
    if given == 0 {
        let (before, after) = (text[..start].chars().next_back(), &text[end..]);
        if after.starts_with('某') {
            return Some(end + masked(after));
        }
        let titled = begins_with_title(after);
        let apart = |c: Option<char>| c.is_none_or(|c| !c.is_alphanumeric());
        let familiar = matches!(before, Some('老' | '小' | '阿'));
        if titled || familiar || apart(before) && apart(after.chars().next()) {
            return Some(end);
        }
        if before.is_some_and(|c| lexicon::is_word(&text[start - c.len_utf8()..end])) {
            return None;
        }
    }
    let mut at = end;
    while given < 2 {
        let rest = &text[at..];
        let rare = |c: &char| given > 0 && is_han(*c) && !lexicon::is_short_word(*c);
        let next = rest.chars().next().filter(|c| name::is_given_character(*c) || rare(c));
        let goes_on = |c: &char| given == 0 || !LINKS.contains(*c) && !lexicon::begins_word(rest);
        let Some(next) = next.filter(goes_on) else { break };
        at += next.len_utf8();
        given += 1;
    }
    (given > 0).then_some(at)
}

/// Whether a text begins with a Chinese title or office.
pub(crate) fn begins_with_title(text: &str) -> bool {
    static ALL: LazyLock<Trie<()>> = LazyLock::new(|| {
        let titles = known::TITLES.iter().chain(&name::TITLES).chain(&OFFICES);
        Trie::new(&Vec::from_iter(titles.map(|title| (*title, ()))))
    });
    ALL.prefix(text).is_some()
}

/// The title in which the guess of a Chinese name ends: 女士 in 李女士, and 小姐 if only 王小 of
/// 王小姐 was guessed. A title identifies nobody, and stays.
pub(crate) fn title_at_end(text: &str, start: usize, end: usize) -> Option<Range<usize>> {
    let surname = start + name::chinese_surname(&text[start..])?;
    // 某 is no title, but stands for the given name.
    let titles = || known::TITLES.iter().chain(&name::TITLES).filter(|title| **title != "某");
    text.get(surname..end)?.char_indices().find_map(|(at, _)| {
        let at = Some(surname + at).filter(|at| begins_with_title(&text[*at..]))?;
        let there = titles().filter(|title| affix::starts_with(&text[at..], title));
        there.map(|title| at + title.len()).max().filter(|last| *last >= end).map(|last| at..last)
    })
}

/// The length of what stands for a given name that is not told: 某 in 李某, 某某, 某明.
fn masked(after: &str) -> usize {
    let mut chars = after.chars();
    let first = chars.next().map_or(0, char::len_utf8);
    let rest = chars.as_str();
    let more = rest.chars().next().filter(|c| {
        *c == '某'
            || name::is_given_character(*c)
                && !lexicon::is_short_word(*c)
                && !lexicon::begins_word(rest)
    });
    first + more.map_or(0, char::len_utf8)
}

/// Offices by which people are called after their surname.
const OFFICES: [&str; 24] = [
    "主席", "总理", "总统", "书记", "部长", "局长", "处长", "所长", "市长", "省长", "县长", "校长",
    "律师", "法官", "经理", "总", "导演", "教练", "队长", "厂长", "科长", "老板", "老", "大使",
];

/// Whether what looks like a name begins within a word that anybody uses: 计学 in 会计学教授.
pub(crate) fn cuts_word(text: &str, start: usize) -> bool {
    let first = text[start..].chars().next().map_or(start, |c| start + c.len_utf8());
    let before = text[..start].chars().next_back().map_or(start, |c| start - c.len_utf8());
    before < start && lexicon::is_general_word(&text[before..first])
}

/// Characters that link words, and stand behind a name more often than in it.
const LINKS: &str = "于在因由与和为来自有之诉及并曾今从至到向对将已未经以";

/// Where a Chinese organisation begins and ends of which a guess has found the middle: from the
/// place before it to the word that says what it is.
pub(crate) fn whole_organisation(text: &str, start: usize, end: usize) -> (usize, usize) {
    const ENDS: [&str; 13] = [
        "医院",
        "卫生院",
        "服务中心",
        "诊所",
        "公司",
        "集团",
        "大学",
        "学院",
        "中学",
        "小学",
        "学校",
        "幼儿园",
        "银行",
    ];
    if !text[start..end].contains(is_han) {
        return (start, end);
    }
    let han = |text: &str| text.find(|c| !is_han(c)).unwrap_or(text.len());
    let after = &text[end..];
    let near = after.char_indices().nth(8).map_or(after.len(), |(at, _)| at).min(han(after));
    let whole = ENDS.iter().any(|word| text[start..end].ends_with(word));
    let rest = ENDS.iter().filter_map(|word| Some(after[..near].find(word)? + word.len())).min();
    let end = end + rest.filter(|_| !whole).unwrap_or(0);
    let from = text[..start].char_indices().rev().take(8).take_while(|(_, c)| is_han(*c)).last();
    let Some((from, _)) = from else { return (start, end) };
    let places = lexicon::listed(&text[from..start]).filter(|word| word.sense == Sense::Place);
    let beside = |at: usize| !text[at..start].contains(|c: char| LINKS.contains(c) || c == '的');
    let place = places.filter(|word| beside(from + word.end)).last();
    (place.map_or(start, |word| from + word.start), end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_organisations_are_removed_as_a_whole() {
        assert_eq!(whole_name("陈和平，夜班", 0, 3), Some(9));
        assert_eq!(whole_name("张伟明显好转", 0, 6), Some(6));
        assert_eq!(whole_name("张主任", 0, 3), Some(3));
        assert_eq!(whole_name("同桌上周也有", 9, 12), None);
        assert_eq!(whole_name("江主席", 0, 3), Some(3));
        assert_eq!(whole_name("李某某说", 0, 3), Some(9));
        assert_eq!(whole_name("李某说", 0, 3), Some(6));
        assert!(cuts_word("会计学教授", 3) && !cuts_word("由李明教授", 3));
        let text = "转到杭州万通汽车零部件公司";
        let (start, end) = whole_organisation(text, 24, 33);
        assert_eq!(&text[start..end], "杭州万通汽车零部件公司");
    }
}
