//! Recognises names of persons in the scripts and spellings of hospitals.
//!
//! A Chinese name is a common surname (single or compound) with one or two more characters. Parents
//! choose these from a small part of the script, which separates 张建国 from 黄芪 or 白内障. A
//! Western name has a known given name or surname, and the form of a name.
//!
//! People write other words around a name, and these are allowed: a title, a relative, other names,
//! or the mother of a newborn.

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::OnceLock;

use foldhash::fast::FixedState;

use super::affix;
use super::char_set::CharSet;
use super::strength::Strength;
use super::traditional::simplified;

/// Whether a whole value is the name of one or several persons. The value must be
/// [normalised](crate::cell::text).
pub fn whole(value: &str) -> Option<Strength> {
    if value.len() > 120 {
        return None;
    }
    let one = single(value);
    if one == Some(Strength::Pattern) {
        return one;
    }
    let eastern = value.chars().any(is_eastern);
    let apart = |c: char| {
        matches!(c, '、' | ';' | '&' | '+') || eastern && matches!(c, ',' | '/' | ' ' | '|')
    };
    let people = || value.split(apart).map(str::trim).filter(|name| !name.is_empty());
    match people().count() {
        2..=12 => people().map(single).min().flatten().filter(|s| *s == Strength::Pattern).or(one),
        _ => one,
    }
}

/// Whether a value is the name of one person.
fn single(value: &str) -> Option<Strength> {
    if !value.chars().any(is_eastern) {
        return western(value);
    }
    // An example is 张伟(父亲).
    let value = value.split(['(', '[', '<']).next().unwrap_or_default().trim();
    let value = simplified(value);
    // A name with two characters often has a space between them, so that it is as wide as one with
    // three.
    let joined: Cow<'_, str> =
        match value.contains(' ') && value.chars().filter(|c| *c != ' ').all(is_han) {
            true if value.chars().filter(|c| *c != ' ').count() <= 4 => {
                Cow::Owned(value.replace(' ', ""))
            }
            _ => value,
        };
    let name = without_company(&joined);
    match name.chars().find(|c| is_eastern(*c))? {
        '\u{ac00}'..='\u{d7a3}' => korean(name),
        _ if name.chars().any(is_kana) => japanese(name),
        _ => match chinese(name) {
            Some(Strength::Pattern) => Some(Strength::Pattern),
            weaker => weaker.max(japanese(name)),
        },
    }
}

/// The name without the words that hospitals write around it: 李娜主任, 王芳之女, 患者张伟, 陈静2.
fn without_company(value: &str) -> &str {
    let name = ROLES.iter().find_map(|role| affix::strip_prefix(value, role)).unwrap_or(value);
    let name = name.trim_start_matches([':', '-', ' ']);
    let counted = name.trim_end_matches(|c: char| c.is_ascii_alphanumeric());
    // A text with a longer number or code is no name.
    let name = if name.len() - counted.len() <= 2 && counted.chars().any(is_eastern) {
        counted
    } else {
        name
    };
    let told = |ends: &[&str]| {
        let mut ends = ends.iter().filter_map(|end| affix::strip_suffix(name, end));
        ends.find(|rest| rest.chars().next().is_some_and(is_eastern))
    };
    let name = told(&NEWBORNS)
        .filter(|rest| rest.chars().count() >= 2)
        .or_else(|| told(&TITLES))
        .unwrap_or(name);
    name.trim_end_matches(' ')
}

/// Words before a name.
const ROLES: [&str; 16] = [
    "新生儿",
    "患者",
    "病人",
    "患儿",
    "产妇",
    "孕妇",
    "家属",
    "主刀",
    "术者",
    "一助",
    "二助",
    "主治",
    "父亲",
    "母亲",
    "丈夫",
    "妻子",
];

/// Endings by which a child without a name is named after the mother, the longest first.
const NEWBORNS: [&str; 34] = [
    "之长子",
    "之次子",
    "之三子",
    "之长女",
    "之次女",
    "之三女",
    "之男婴",
    "之女婴",
    "之大双",
    "之小双",
    "之大子",
    "之小子",
    "之大女",
    "之小女",
    "之大",
    "之小",
    "之子",
    "之女",
    "之婴",
    "之双",
    "男婴",
    "女婴",
    "大双",
    "小双",
    "大宝",
    "小宝",
    "二宝",
    "宝宝",
    "毛毛",
    "儿子",
    "女儿",
    "婴儿",
    "婴",
    "BB",
];

/// Titles after a name, the longest first.
pub const TITLES: [&str; 33] = [
    "副主任医师",
    "主任医师",
    "主治医师",
    "住院医师",
    "副主任护师",
    "主任护师",
    "主管护师",
    "副主任",
    "副院长",
    "主治医",
    "住院医",
    "护士长",
    "副教授",
    "医生",
    "医师",
    "主任",
    "护士",
    "教授",
    "先生",
    "女士",
    "小姐",
    "大夫",
    "院长",
    "老师",
    "同志",
    "阿姨",
    "大爷",
    "大妈",
    "奶奶",
    "护师",
    "药师",
    "技师",
    "医助",
];

fn chinese(value: &str) -> Option<Strength> {
    // An example is 阿依古丽·买买提.
    if let Some((given, family)) = value.split_once(['·', '•', '・', '.', '‧']) {
        let sound = |part: &str| {
            (1..=8).contains(&part.chars().filter(|c| is_han(*c)).count())
                && part.chars().all(|c| is_han(c) || matches!(c, '·' | '•' | '・' | '.' | '‧'))
        };
        return (sound(given) && sound(family)).then_some(Strength::Pattern);
    }
    let masked = value.trim_end_matches(['*', '某', '×', 'X', '○', '〇']);
    if masked.len() < value.len() {
        return chinese_surname(masked)
            .filter(|n| masked.len() - n <= 3)
            .map(|_| Strength::Pattern);
    }
    // An example is 张*国.
    if let Some((surname, given)) = value.split_once(['*', '某', '×', '○', '〇']) {
        let hidden = chinese_surname(surname) == Some(surname.len()) && given.chars().count() == 1;
        return hidden.then_some(Strength::Pattern);
    }
    if !value.chars().all(is_han) {
        return None;
    }
    if of_parts(value) {
        return Some(Strength::Pattern);
    }
    let count = value.chars().count();
    // The 李 in 李主任.
    if count == 1 {
        return None;
    }
    let surname = chinese_surname(value).filter(|_| count <= 4)?;
    let given = value[surname..].chars().count();
    if !(1..=2).contains(&given) {
        return None;
    }
    let typical = value[surname..].chars().all(|c| TYPICAL_GIVEN.contains(c));
    Some(if typical { Strength::Pattern } else { Strength::Plausible })
}

/// The length in bytes of the surname at the start of a text. Compound surnames are tried first.
#[inline]
pub fn chinese_surname(text: &str) -> Option<usize> {
    let first = text.chars().next()?;
    if COMPOUND_BEGINNINGS.contains(first) && has_compound_surname(text) {
        return Some(COMPOUND_BYTES);
    }
    SURNAMES.contains(first).then_some(first.len_utf8())
}

/// Whether any Chinese surname begins with a character.
#[inline]
pub fn begins_surname(c: char) -> bool {
    SURNAMES.contains(c) | COMPOUND_BEGINNINGS.contains(c)
}

/// 东方 alone is no name. A compound surname needs a given name.
fn has_compound_surname(text: &str) -> bool {
    text.split_at_checked(COMPOUND_BYTES)
        .is_some_and(|(surname, given)| !given.is_empty() && tables().compound_zh.contains(surname))
}

const COMPOUND_BYTES: usize = "欧阳".len();

/// The first characters of the compound surnames.
static COMPOUND_BEGINNINGS: CharSet =
    CharSet::of("欧上司诸东皇尉公慕令夏宇长南独端轩西淳单申太钟闾赫澹濮呼百万闻拓纳完段漆");

/// Whether the lists have a character among those that parents choose.
#[inline]
pub fn is_given_character(c: char) -> bool {
    given_class(c) != 0
}

/// The characters that parents choose, the frequent ones first. Their order follows the counts that
/// the MIT-licensed program `ngender` 0.1.1 has of 32 million characters in names.
pub const GIVEN_CHARACTERS: &str = include_str!("words/given_by_frequency_zh.txt");

/// How often parents choose a character: 1 for the hundred most frequent, up to 4; 0 for those that
/// they do not choose.
#[inline]
pub fn given_class(c: char) -> u8 {
    let at = (c as usize).wrapping_sub(FIRST_IDEOGRAPH);
    tables().given_classes.get(at).copied().unwrap_or(0)
}

/// Whether a character is one of those by which foreign names are written: 克, 尔, 斯.
#[inline]
pub fn is_transcribing(c: char) -> bool {
    TRANSCRIBING.contains(c)
}

/// The length in bytes of the Chinese name at the start of a text. Two given characters are taken
/// instead of one if both are typical. The caller must know from the context that a name begins
/// here.
pub fn chinese_prefix(text: &str) -> Option<usize> {
    let surname = chinese_surname(text)?;
    let mut given = text[surname..].chars();
    let first = given.next().filter(|c| is_han(*c))?;
    let typical = |c: char| TYPICAL_GIVEN.contains(c);
    let one = surname + first.len_utf8();
    match given.next() {
        Some(second) if typical(first) && typical(second) => Some(one + second.len_utf8()),
        _ if typical(first) => Some(one),
        _ => None,
    }
}

/// Whether a text consists only of words in Tibetan, Mongolian, Uyghur and Kazakh names: 扎西顿珠,
/// 其其格, 买买提.
fn of_parts(value: &str) -> bool {
    let parts = &tables().parts_zh;
    let mut ends: Vec<usize> = value.char_indices().map(|(at, _)| at).collect();
    ends.push(value.len());
    if !(3..=13).contains(&ends.len()) {
        return false;
    }
    // Whether each place can be reached by whole words.
    let mut reached = vec![false; ends.len()];
    reached[0] = true;
    for to in 1..ends.len() {
        reached[to] = (to.saturating_sub(5)..to)
            .any(|from| reached[from] && parts.contains(&value[ends[from]..ends[to]]));
    }
    reached[ends.len() - 1]
}

/// Whether a text is a Japanese name: 山田太郎, ヤマダ タロウ. Kanji need a listed surname. Kana
/// need a space between the names, because drugs are written in kana, too.
fn japanese(value: &str) -> Option<Strength> {
    if value.chars().all(|c| is_kana(c) || c == ' ') {
        let words: Vec<usize> = value.split(' ').map(|word| word.chars().count()).collect();
        return match words[..] {
            [surname @ 2..=6, given @ 2..=6] if surname + given <= 11 => Some(Strength::Pattern),
            [2..=10] => Some(Strength::Plausible),
            _ => None,
        };
    }
    let compact = value.replace(' ', "");
    let surnames = tables().surnames_ja.iter();
    let rests = surnames.filter_map(|surname| affix::strip_prefix(&compact, surname));
    let given = rests.min_by_key(|rest| rest.len())?;
    // 中山医院 also begins like a name.
    let sound = given.chars().all(|c| is_kana(c) || JAPANESE_GIVEN.contains(c));
    ((1..=4).contains(&given.chars().count()) && sound).then_some(Strength::Pattern)
}

const JAPANESE_GIVEN: &str = "子郎美一太二三花恵惠健介助佳真由奈菜树翔大辅雄夫男彦直正和明弘浩博幸\
                              裕之智哉也拓海阳斗莲葵结衣爱莉沙织里恭平隆志诚刚勇亮翼俊英敏朗光秀治\
                              修实进胜悟学丰义纪典久雅洋千代春夏秋冬枝江绘理华纯静节文宏昭孝忠武利\
                              晴信章贤茂良康德荣哲伸祐佑悠优希未来咲凛桃枫香樹輔陽蓮結愛織誠剛実進\
                              勝豊義紀絵華純節賢徳栄優楓";

/// Whether a text is a Korean name, such as 김민수 or 남궁 민. It has a surname, and one or two
/// syllables that are usual in given names.
fn korean(value: &str) -> Option<Strength> {
    let compact = value.replace(' ', "");
    let compact = compact.trim_end_matches(['님', '씨']);
    let syllables = compact.chars().count();
    if !(2..=5).contains(&syllables)
        || !compact.chars().all(|c| matches!(c, '\u{ac00}'..='\u{d7a3}'))
    {
        return None;
    }
    let two = ["남궁", "황보", "제갈", "사공", "선우", "독고"]
        .iter()
        .find_map(|surname| compact.strip_prefix(surname));
    let given = two.or_else(|| compact.strip_prefix(|c| KOREAN_SURNAMES.contains(c)))?;
    let typical = given.chars().all(|c| KOREAN_GIVEN.contains(c));
    match given.chars().count() {
        2 if typical => Some(Strength::Pattern),
        1 | 2 => Some(Strength::Plausible),
        _ => None,
    }
}

const KOREAN_SURNAMES: &str = "김이박최정강조윤장임한오서신권황안송류유홍전고문양손배백허남심노하곽\
                               성차주우구민진지엄채원천방공현함변염여추도소석선설마길연위표명기반왕\
                               금옥육인맹제모탁국어은편용";
const KOREAN_GIVEN: &str = "민서준지현우진영수연희은정미경숙순자옥호철원재승태동상기용훈석규윤아유\
                            나예림린주혜선화란애분례남길춘식종근환범건빈찬율솔별슬람다인도시온후혁\
                            욱섭택권만복덕명광학창홍일삼봉금말점귀필국문배병대치형탁균열엽완익숭세\
                            성하소이보신월";

fn western(value: &str) -> Option<Strength> {
    let listed =
        |list: &[&str], word: &str| list.iter().any(|other| other.eq_ignore_ascii_case(word));
    let (mut words, mut known, mut nameless) = (0, 0, 0);
    // Whether a title, a degree or a word for a newborn stands beside the name. Only persons have
    // these.
    let mut told = false;
    let all: Vec<&str> = value.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    for (i, word) in all.iter().enumerate() {
        if (i == 0 || value.contains(',')) && is_title(word)
            || i > 0 && i + 1 == all.len() && listed(&DEGREES, word.trim_end_matches('.'))
        {
            told = true;
            continue;
        }
        if listed(&NAMELESS, word) {
            nameless += 1;
            told |= nameless == 2;
            continue;
        }
        // Synthea adds numbers to names: Alberto639.
        let word = word.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches('.');
        if word.is_empty()
            || !word.chars().all(|c| c.is_alphabetic() || matches!(c, '\'' | '-' | '.'))
        {
            return None;
        }
        words += 1;
        known += usize::from(is_western_name(word));
    }
    let capital = value.chars().next().is_some_and(char::is_uppercase);
    match (words, known) {
        (1..=5, _) if told && capital => Some(Strength::Pattern),
        (1, 1) => Some(Strength::Pattern),
        (2..=4, 1..) => Some(Strength::Pattern),
        (2..=3, _) if value.split(' ').all(is_slavic) => Some(Strength::Pattern),
        (1..=5, _) if capital => Some(Strength::Plausible),
        _ => None,
    }
}

/// Words for a child without a name: `Baby Boy Smith`.
const NAMELESS: [&str; 7] = ["baby", "newborn", "infant", "twin", "boy", "girl", "b/o"];

/// Degrees and suffixes after a name.
const DEGREES: [&str; 7] = ["md", "m.d", "phd", "ph.d", "rn", "jr", "sr"];

/// Whether a word has the ending of a Russian, Ukrainian or Bulgarian name.
fn is_slavic(word: &str) -> bool {
    const ENDS: [&str; 18] = [
        "ов", "ова", "ев", "ева", "ин", "ина", "ович", "овна", "евич", "евна", "ский", "ская",
        "енко", "ук", "ына", "ын", "ий", "ей",
    ];
    let known = || CYRILLIC_GIVEN.split(' ').any(|name| name == word.to_lowercase());
    word.chars().all(|c| matches!(c, '\u{400}'..='\u{4ff}' | '.' | '-')) && {
        let word = word.to_lowercase();
        word.ends_with('.') || ENDS.iter().any(|end| word.ends_with(end))
    } || known()
}

const CYRILLIC_GIVEN: &str = "иван анна мария александр александра сергей елена ольга татьяна \
                              наталья ирина андрей алексей дмитрий михаил николай владимир \
                              екатерина светлана галина людмила виктор павел олег игорь юрий роман \
                              максим денис юлия оксана тарас петр пётр";

/// Whether a word is a common given name or surname, in any case.
pub fn is_western_name(word: &str) -> bool {
    is_given_name(word) || is_western_surname(word)
}

/// Whether a word is a common Western surname, in any case.
pub fn is_western_surname(word: &str) -> bool {
    contains_lowercase(&tables().surnames_en, word)
}

/// Whether a word is a common Western given name, in any case.
pub fn is_given_name(word: &str) -> bool {
    contains_lowercase(&tables().given_en, word)
}

/// Looks a word up in lower case. Most words are short, and need no allocation.
fn contains_lowercase(words: &HashSet<&str, FixedState>, word: &str) -> bool {
    let mut buffer = [0; 32];
    let Some(lower) = buffer.get_mut(..word.len()).filter(|_| word.is_ascii()) else {
        return words.contains(word.to_lowercase().as_str());
    };
    lower.copy_from_slice(word.as_bytes());
    buffer.make_ascii_lowercase();
    std::str::from_utf8(&buffer[..word.len()]).is_ok_and(|lower| words.contains(lower))
}

/// A letter without its accents; `None` for an accent that follows its letter as a character.
///
/// ```
/// use medveil_identifiers::name::unaccented;
///
/// assert_eq!(['ñ', '张', '\u{303}'].map(unaccented), [Some('n'), Some('张'), None]);
/// ```
#[inline]
pub fn unaccented(c: char) -> Option<char> {
    let mut base = None;
    match c {
        '\u{300}'..='\u{36f}' => {}
        // Latin, Greek and Cyrillic. In other scripts the parts of a character are no accents.
        '\u{c0}'..='\u{4ff}' | '\u{1e00}'..='\u{1fff}' => {
            unicode_normalization::char::decompose_canonical(c, |part| base = base.or(Some(part)));
        }
        _ => base = Some(c),
    }
    base
}

/// The common English names in lower case: given names of men, those of women, and surnames.
pub fn english_names() -> [impl Iterator<Item = &'static str>; 3] {
    let line = |file: &'static str, at| file.lines().nth(at).unwrap_or_default().split_whitespace();
    [line(GIVEN_EN, 0), line(GIVEN_EN, 1), line(SURNAMES_EN, 0)]
}

/// A line each for men, for women, and for other languages.
const GIVEN_EN: &str = include_str!("words/given_en.txt");
/// A line for English, and one for other languages.
const SURNAMES_EN: &str = include_str!("words/surnames_en.txt");

/// Whether a word is a title: Mr, Mrs., Dr, MD …
pub fn is_title(word: &str) -> bool {
    const TITLES: [&str; 15] = [
        "mr",
        "mrs",
        "ms",
        "miss",
        "dr",
        "prof",
        "sir",
        "madam",
        "doctor",
        "professor",
        "herr",
        "frau",
        "mme",
        "sra",
        "dra",
    ];
    let word = word.trim_end_matches('.');
    TITLES.iter().any(|title| title.eq_ignore_ascii_case(word))
}

/// Whether a character is a Chinese ideograph.
#[inline]
pub fn is_han(c: char) -> bool {
    matches!(c, '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{20000}'..='\u{323af}')
}

fn is_kana(c: char) -> bool {
    matches!(c, '\u{3041}'..='\u{3096}' | '\u{30a1}'..='\u{30fa}' | 'ー' | '々')
}

/// Whether a character belongs to a script without spaces between words, or with a fixed form of
/// names.
pub fn is_eastern(c: char) -> bool {
    is_han(c) || is_kana(c) || matches!(c, '\u{ac00}'..='\u{d7a3}')
}

static SURNAMES: CharSet = CharSet::of_lines(include_str!("words/surnames_zh.txt"));
/// Those that seldom stand in other words: by them alone a value is a name.
static TYPICAL_GIVEN: CharSet = CharSet::of_lines(include_str!("words/given_zh.txt"));
static TRANSCRIBING: CharSet = CharSet::of_lines(include_str!("words/transcribing_zh.txt"));

const FIRST_IDEOGRAPH: usize = 0x4e00;
const IDEOGRAPHS: usize = 0x5200;

struct Tables {
    compound_zh: HashSet<&'static str, FixedState>,
    given_classes: Vec<u8>,
    parts_zh: HashSet<&'static str, FixedState>,
    surnames_ja: Vec<&'static str>,
    given_en: HashSet<&'static str, FixedState>,
    surnames_en: HashSet<&'static str, FixedState>,
}

#[inline]
fn tables() -> &'static Tables {
    static TABLES: OnceLock<Tables> = OnceLock::new();
    TABLES.get_or_init(|| Tables {
        compound_zh: include_str!("words/compound_surnames_zh.txt").split_whitespace().collect(),
        given_classes: {
            let mut classes = vec![0; IDEOGRAPHS];
            for (rank, c) in GIVEN_CHARACTERS.chars().filter(|c| is_han(*c)).enumerate() {
                let class = [100, 300, 600].iter().filter(|end| rank >= **end).count() as u8 + 1;
                if let Some(place) = classes.get_mut((c as usize).wrapping_sub(FIRST_IDEOGRAPH)) {
                    *place = class;
                }
            }
            classes
        },
        parts_zh: include_str!("words/name_parts_zh.txt").split_whitespace().collect(),
        surnames_ja: include_str!("words/surnames_ja.txt").split_whitespace().collect(),
        given_en: GIVEN_EN.split_whitespace().collect(),
        surnames_en: SURNAMES_EN.split_whitespace().collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compound_surnames_are_found_by_their_first_character() {
        for surname in &tables().compound_zh {
            assert_eq!(chinese_surname(&format!("{surname}伟")), Some(6), "{surname}");
        }
    }

    #[test]
    fn names_are_told_from_words_that_begin_like_them() {
        for name in [
            "张伟",
            "王建国",
            "欧阳娜娜",
            "诸葛亮",
            "阿依古丽·买买提",
            "李**",
            "王某某",
            "John Smith",
            "Smith, John",
            "Dr. Zzyzx",
            "Mary A. O'Brien",
            "Alberto639 Armstrong51",
            "Maria",
        ] {
            assert_eq!(whole(name), Some(Strength::Pattern), "{name}");
        }
        for word in ["黄芪", "白内障", "马来酸", "方便面", "石膏粉", "金属", "Metoprolol Tartrate"]
        {
            assert_ne!(whole(word), Some(Strength::Pattern), "{word}");
        }
        // The last one has a character of four bytes in UTF-8.
        for word in ["阿司匹林", "12", "北京市朝阳区", "a@b.cn", "", "𪟑J."] {
            assert_eq!(whole(word), None, "{word}");
        }
    }

    #[test]
    fn names_are_found_in_the_spellings_of_many_hands() {
        for name in [
            // With spaces, several persons, titles, relatives, and numbers.
            "赵 敏",
            "欧阳 娜娜",
            "周涛、吴敏、郑洁",
            "周涛,吴敏",
            "周涛 吴敏",
            "郑洁主任医师",
            "孙丽护士长",
            "孙丽(母亲)",
            "孙丽2",
            "赵*敏",
            // Children without a name.
            "孙丽之子",
            "孙丽之女",
            "孙丽之长女",
            "孙丽之女婴B",
            "新生儿孙丽",
            "Baby Boy Novak",
            "Novak, Baby Girl",
            // Tibetan, Mongolian, Uyghur.
            "扎西顿珠",
            "次仁拉姆",
            "索朗",
            "其其格",
            "买买提",
            "吐尔逊古丽",
            // Traditional, Japanese, Korean, Cyrillic.
            "陳偉",
            "劉國強",
            "歐陽麗",
            "山田太郎",
            "佐藤 花子",
            "ヤマダ タロウ",
            "김민수",
            "박 지영",
            "Иванова Анна Сергеевна",
            "Müller, Dr. med.",
            "Nowak Jr.",
        ] {
            assert_eq!(whole(name), Some(Strength::Pattern), "{name}");
        }
        for word in [
            "高血压",
            "高血压、糖尿病",
            "当归",
            "白芍",
            "青霉素",
            "外科",
            "住院",
            "アスピリン",
            "고혈압",
            "당뇨병",
            "Anemia",
            "Type 2",
            "гипертония",
            "内科主任",
            "初诊",
            "双侧",
        ] {
            assert_ne!(whole(word), Some(Strength::Pattern), "{word}");
        }
    }
}
