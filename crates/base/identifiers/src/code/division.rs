//! Administrative divisions of the People's Republic of China: the six-digit codes of GB/T 2260.
//!
//! Province, prefecture and county have two digits each, so the ancestors of a code are its
//! prefixes: `320106` 鼓楼区 is in `320100` 南京市 in `320000` 江苏省. The table has the current
//! divisions. Identity numbers and old records also have codes of divisions that were abolished or
//! merged. [`known`] returns the levels at which such a code can still be placed.
//!
//! Some rows at prefecture level are placeholders, and no places (`110100` 市辖区, `419000`
//! 省直辖县级行政区划). [`parent`] and [`children`] include them, as the standard does.
//! [`full_name`] leaves them out.
//!
//! ```
//! use medveil_identifiers::code::division;
//!
//! assert_eq!(division::full_name(320106).as_deref(), Some("江苏省南京市鼓楼区"));
//! let found = division::find_in_address("北京朝阳区建国路88号").expect("a known district");
//! assert_eq!(found.code, 110105);
//! ```

use std::sync::OnceLock;

/// A level of the hierarchy, the widest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// 省级: province, autonomous region, municipality, special administrative region.
    Province,
    /// 地级: prefecture-level city, prefecture, league, autonomous prefecture.
    Prefecture,
    /// 县级: district, county, county-level city, banner.
    County,
}

/// The part of a code that is in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Known {
    /// Only the province (first two digits).
    Province,
    /// Province and prefecture (first four digits).
    Prefecture,
    /// All six digits.
    County,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Division {
    /// The six-digit code.
    pub code: u32,
    /// The official Chinese name.
    pub name: &'static str,
    pub level: Level,
}

impl Division {
    /// Whether the row only groups its children and is no place (市辖区, 县, 省直辖县级行政区划).
    pub fn is_placeholder(&self) -> bool {
        self.level == Level::Prefecture && (self.name == "县" || PLACEHOLDERS.contains(&self.name))
    }
}

/// The division at the start of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Match {
    /// The code of the narrowest recognised division.
    pub code: u32,
    pub level: Level,
    /// The end of the division's name in the text. Street and house follow.
    pub end_byte: usize,
}

/// The division with this code in the current table.
pub fn lookup(code: u32) -> Option<Division> {
    let table = table();
    let within = table.prefix_range(code / 100);
    let rows = table.rows.get(within)?;
    let at = rows.binary_search_by_key(&code, |row| row.code).ok()?;
    rows.get(at).copied()
}

/// The part of a code, current or abolished, that can be placed.
pub fn known(code: u32) -> Option<Known> {
    match lookup(code) {
        Some(Division { level: Level::County, .. }) => Some(Known::County),
        Some(Division { level: Level::Prefecture, .. }) => Some(Known::Prefecture),
        Some(Division { level: Level::Province, .. }) => Some(Known::Province),
        None if lookup(truncate(code, Level::Prefecture)).is_some() => Some(Known::Prefecture),
        None if lookup(truncate(code, Level::Province)).is_some() => Some(Known::Province),
        None => None,
    }
}

/// The level of a code, judged by its digits. The code need not be in the table.
pub fn level_of(code: u32) -> Level {
    if code.is_multiple_of(10_000) {
        Level::Province
    } else if code.is_multiple_of(100) {
        Level::Prefecture
    } else {
        Level::County
    }
}

/// The code with the digits below `level` set to zero: `320106` becomes `320100`, then `320000`.
pub fn truncate(code: u32, level: Level) -> u32 {
    match level {
        Level::Province => code / 10_000 * 10_000,
        Level::Prefecture => code / 100 * 100,
        Level::County => code,
    }
}

/// The next wider division in the table. Abolished codes have one, too.
pub fn parent(code: u32) -> Option<Division> {
    let up = match level_of(code) {
        Level::Province => return None,
        Level::Prefecture => None,
        Level::County => lookup(truncate(code, Level::Prefecture)),
    };
    up.or_else(|| lookup(truncate(code, Level::Province)))
}

/// All wider divisions, the nearest first.
pub fn ancestors(code: u32) -> impl Iterator<Item = Division> {
    std::iter::successors(parent(code), |division| parent(division.code))
}

/// The divisions one level below, in order of their codes.
pub fn children(code: u32) -> impl Iterator<Item = Division> {
    let below = match level_of(code) {
        Level::Province => Some(Level::Prefecture),
        Level::Prefecture => Some(Level::County),
        Level::County => None,
    };
    descendants(code).filter(move |row| Some(row.level) == below)
}

/// All divisions within this one, in order of their codes.
pub fn descendants(code: u32) -> impl Iterator<Item = Division> {
    let table = table();
    let end = match level_of(code) {
        Level::Province => code.saturating_add(10_000),
        Level::Prefecture => code.saturating_add(100),
        Level::County => code,
    };
    let first = table.rows.partition_point(|row| row.code <= code);
    let last = table.rows.partition_point(|row| row.code < end).max(first);
    table.rows.get(first..last).unwrap_or_default().iter().copied()
}

/// All divisions of a level, in order of their codes.
pub fn all(level: Level) -> impl Iterator<Item = Division> {
    table().rows.iter().copied().filter(move |row| row.level == level)
}

/// The name with the names of its ancestors before it, as in an address: 江苏省南京市鼓楼区,
/// 北京市海淀区.
pub fn full_name(code: u32) -> Option<String> {
    let mut out = String::new();
    write_full_name(code, &mut out).then_some(out)
}

/// Appends the [`full_name`] to `out`. Returns `false` and appends nothing if the code is not in
/// the table.
pub fn write_full_name(code: u32, out: &mut String) -> bool {
    let Some(division) = lookup(code) else { return false };
    for level in [Level::Province, Level::Prefecture] {
        if level < division.level
            && let Some(above) = lookup(truncate(code, level))
            && !above.is_placeholder()
        {
            out.push_str(above.name);
        }
    }
    out.push_str(division.name);
    true
}

/// Reads the division at the start of a Chinese address.
///
/// Province and prefecture may be missing, or lack their suffix (江苏南京鼓楼区…). A county alone
/// counts only if its name is unique in the country. There are four 鼓楼区, so that name alone
/// gives `None`. A short name that continues as a street (南京路) is not the city.
pub fn find_in_address(text: &str) -> Option<Match> {
    let table = table();
    let mut at = skip_filler(text, 0);
    for country in ["中华人民共和国", "中国"] {
        if text[at..].starts_with(country) {
            at = skip_filler(text, at + country.len());
            break;
        }
    }
    let mut found: Option<Match> = None;
    loop {
        let rest = &text[at..];
        match table.next_name(rest, found.map(|m| m.code)) {
            Step::Into(division, length) => {
                found = Some(Match {
                    code: division.code,
                    level: division.level,
                    end_byte: at + length,
                });
                at = skip_filler(text, at + length);
                if division.level == Level::County {
                    return found;
                }
            }
            // Some forms print the prefecture row of a municipality: 上海市市辖区黄浦区,
            // 上海市上海市黄浦区.
            Step::Over(length) => at = skip_filler(text, at + length),
            Step::Stop => return found,
        }
    }
}

/// `false` if [`find_in_address`] finds nothing in a text that begins with an ideograph.
#[inline]
pub(crate) fn may_begin_address(text: &str) -> bool {
    table().possible_key(text).is_some() || text.starts_with("中")
}

/// The names of rows at prefecture level that only group counties.
const PLACEHOLDERS: [&str; 3] = ["市辖区", "省直辖县级行政区划", "自治区直辖县级行政区划"];

/// Nationalities in the names of autonomous areas. Without them, the name that people use remains
/// (恩施土家族苗族自治州: 恩施). If one ends like another, the longer one comes first.
const NATIONALITIES: [&str; 45] = [
    "维吾尔",
    "柯尔克孜",
    "哈萨克族",
    "哈萨克",
    "蒙古族",
    "蒙古",
    "塔吉克",
    "锡伯",
    "土家族",
    "布依族",
    "哈尼族",
    "景颇族",
    "傈僳族",
    "朝鲜族",
    "达斡尔族",
    "仫佬族",
    "毛南族",
    "仡佬族",
    "拉祜族",
    "布朗族",
    "纳西族",
    "普米族",
    "独龙族",
    "撒拉族",
    "东乡族",
    "保安族",
    "裕固族",
    "鄂温克族",
    "回族",
    "苗族",
    "藏族",
    "羌族",
    "彝族",
    "侗族",
    "壮族",
    "傣族",
    "白族",
    "满族",
    "畲族",
    "瑶族",
    "黎族",
    "土族",
    "水族",
    "佤族",
    "怒族",
];

/// Characters after a short name that make it part of a street or building.
const STREET_SIGNS: [char; 12] =
    ['路', '街', '道', '巷', '弄', '里', '桥', '大', '胡', '东', '西', '中'];

struct Table {
    /// The divisions in order of their codes.
    rows: Vec<Division>,
    /// The start of the rows with each four-digit prefix, from [`FIRST_PREFIX`].
    starts: Vec<u16>,
    /// The keys of `names`, in order. They are separate, so that a search stays in the cache.
    keys: Vec<u64>,
    /// A bit for the [`slot`] of each key. Most text has no place, and needs no search.
    slots: Vec<u64>,
    /// The names, and their usual short forms.
    names: Vec<Name>,
}

struct Name {
    text: Spelling,
    division: Division,
    /// Whether the suffix for the kind of division (省, 市) was left out.
    bare: bool,
}

/// An official name, or a stem with 县 or 州 instead of its long suffix.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Spelling {
    stem: &'static str,
    suffix: &'static str,
}

enum Step {
    Into(Division, usize),
    Over(usize),
    Stop,
}

/// The second prefecture row of Chongqing is simply named 县.
const MUNICIPALITY_WITH_COUNTIES: u32 = 500_000;

const FIRST_PREFIX: u32 = 1000;
const LAST_PREFIX: u32 = 9999;

#[inline]
fn table() -> &'static Table {
    static TABLE: OnceLock<Table> = OnceLock::new();
    TABLE.get_or_init(|| Table::read(include_str!("divisions.txt")))
}

impl Table {
    /// Reads the table. A province stands at the margin. A prefecture is indented, and its counties
    /// follow after a colon. A number sets the digits of the next county. Each further name takes
    /// the next number.
    fn read(text: &'static str) -> Self {
        let mut rows = Vec::with_capacity(3_300);
        let mut province = 0;
        for line in text.lines() {
            let (head, counties) = line.split_once(':').unwrap_or((line, ""));
            let Some((digits, name)) = head.trim().split_once(' ') else { continue };
            let Ok(digits) = digits.parse::<u32>() else { continue };
            let prefecture = if line.starts_with(' ') {
                let code = province + digits * 100;
                rows.push(Division { code, name, level: Level::Prefecture });
                code
            } else {
                province = digits * 10_000;
                rows.push(Division { code: province, name, level: Level::Province });
                continue;
            };
            let mut next = 1;
            for word in counties.split_ascii_whitespace() {
                if let Ok(number) = word.parse::<u32>() {
                    next = number;
                } else {
                    rows.push(Division {
                        code: prefecture + next,
                        name: word,
                        level: Level::County,
                    });
                    next += 1;
                }
            }
        }
        rows.sort_by_key(|row| row.code);

        let mut starts = Vec::with_capacity((LAST_PREFIX - FIRST_PREFIX + 2) as usize);
        let mut row = 0;
        for prefix in FIRST_PREFIX..=LAST_PREFIX + 1 {
            row += rows[row..].iter().take_while(|row| row.code / 100 < prefix).count();
            starts.push(u16::try_from(row).expect("the table has some 3,200 rows"));
        }

        let mut names = Vec::with_capacity(rows.len() * 2);
        for &division in rows.iter().filter(|row| !row.is_placeholder()) {
            names_of(division, &mut names);
        }
        names.sort_by_key(|(key, name)| (*key, name.division.code));
        let mut slots = vec![0; (1 << SLOT_BITS) / 64];
        names.iter().for_each(|(key, _)| slots[slot(*key) / 64] |= 1 << (slot(*key) % 64));
        let (keys, names) = names.into_iter().unzip();
        Self { rows, starts, keys, slots, names }
    }

    /// The rows whose code begins with these four digits.
    fn prefix_range(&self, prefix: u32) -> std::ops::Range<usize> {
        if !(FIRST_PREFIX..=LAST_PREFIX).contains(&prefix) {
            return 0..0;
        }
        let at = (prefix - FIRST_PREFIX) as usize;
        usize::from(self.starts[at])..usize::from(self.starts[at + 1])
    }

    /// The key of a text, unless it is plain that no name has it.
    #[inline]
    fn possible_key(&self, text: &str) -> Option<u64> {
        let key = key(text.as_bytes().first_chunk::<6>()?.iter().copied())?;
        (self.slots[slot(key) / 64] >> (slot(key) % 64) & 1 == 1).then_some(key)
    }

    /// Reads one name at the start of `rest`. If `within` is given, the division must be in it.
    fn next_name(&self, rest: &str, within: Option<u32>) -> Step {
        if within.is_some()
            && let Some(word) =
                PLACEHOLDERS.iter().find(|word| crate::affix::starts_with(rest, word))
        {
            return Step::Over(word.len());
        }
        if within == Some(MUNICIPALITY_WITH_COUNTIES)
            && let Some(county) = rest.strip_prefix("县")
            && matches!(self.next_name(county, within), Step::Into(..))
        {
            return Step::Over("县".len());
        }
        let Some(key) = self.possible_key(rest) else {
            return Step::Stop;
        };
        let first = self.keys.partition_point(|other| *other < key);
        let mut best: Option<(&Name, usize)> = None;
        let mut ambiguous = false;
        let same = self.keys[first..].iter().take_while(|other| **other == key).count();
        for name in &self.names[first..first + same] {
            let Some(length) = name.text.prefix_of(rest) else { continue };
            if within.is_some_and(|code| !contains(code, name.division.code)) {
                continue;
            }
            if name.bare && is_street(&rest[length..]) {
                continue;
            }
            match best {
                Some((_, longest)) if longest > length => {}
                Some((held, longest)) if longest == length => {
                    // 吉林 is the province first, then its city. Two counties with the same name
                    // are ambiguous.
                    if held.division.level == name.division.level {
                        ambiguous = true;
                    } else if name.division.level < held.division.level {
                        (best, ambiguous) = (Some((name, length)), false);
                    }
                }
                _ => (best, ambiguous) = (Some((name, length)), false),
            }
        }
        match best {
            Some((name, length)) if within == Some(name.division.code) => Step::Over(length),
            // 矿区 and 郊区 are common words, so alone they are no place.
            Some((name, length))
                if within.is_none() && name.division.level == Level::County && length < 9 =>
            {
                Step::Stop
            }
            Some((name, length)) if !ambiguous => Step::Into(name.division, length),
            _ => Step::Stop,
        }
    }
}

impl Spelling {
    fn bytes(self) -> impl Iterator<Item = u8> {
        self.stem.bytes().chain(self.suffix.bytes())
    }

    /// The length of the text, if `rest` begins with it.
    fn prefix_of(self, rest: &str) -> Option<usize> {
        let rest = crate::affix::strip_prefix(rest, self.stem)?;
        // Most suffixes are empty, and `memcmp` is slow on their dangling pointer.
        if !self.suffix.is_empty() {
            rest.strip_prefix(self.suffix)?;
        }
        Some(self.stem.len() + self.suffix.len())
    }
}

/// The first six bytes. Every name has at least two characters of three bytes each.
#[inline]
fn key(bytes: impl Iterator<Item = u8>) -> Option<u64> {
    let mut length = 0;
    let key = bytes.take(6).fold(0, |key, byte| {
        length += 1;
        key << 8 | u64::from(byte)
    });
    (length == 6).then_some(key)
}

const SLOT_BITS: u32 = 17;

/// A multiplicative hash of a key.
#[inline]
fn slot(key: u64) -> usize {
    (key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - SLOT_BITS)) as usize
}

/// Whether `inner` is `outer`, or is within it.
fn contains(outer: u32, inner: u32) -> bool {
    truncate(inner, level_of(outer)) == outer
}

/// Adds the official name of a division, and its usual short forms.
fn names_of(division: Division, names: &mut Vec<(u64, Name)>) {
    let mut add = |stem, suffix, bare| {
        let text = Spelling { stem, suffix };
        let name = key(text.bytes()).map(|key| (key, Name { text, division, bare }));
        names.extend(name);
    };
    add(division.name, "", false);
    let strip = |suffixes: &[&str]| {
        let stem = suffixes.iter().find_map(|suffix| division.name.strip_suffix(suffix));
        stem.map(without_nationalities).filter(|stem| stem.chars().count() >= 2)
    };
    match division.level {
        Level::Province => {
            if let Some(stem) = strip(&["特别行政区", "自治区", "省", "市"]) {
                add(stem, "", true);
            }
        }
        Level::Prefecture => {
            if let Some(stem) = strip(&["自治州", "地区", "盟", "市"]) {
                add(stem, "", true);
                if division.name.ends_with("自治州") {
                    add(stem, "州", false);
                }
            }
        }
        Level::County => {
            if let Some(stem) = strip(&["自治县"]) {
                add(stem, "县", false);
            }
        }
    }
}

/// Removes the nationalities from the end of a stem, as long as a name remains.
fn without_nationalities(mut stem: &'static str) -> &'static str {
    stem = stem.strip_suffix("各族").unwrap_or(stem);
    while let Some(shorter) = NATIONALITIES.iter().find_map(|nation| stem.strip_suffix(nation)) {
        if shorter.chars().count() < 2 {
            break;
        }
        stem = shorter;
    }
    stem
}

/// Whether a short name belongs to a street or an institution because of the text after it:
/// 南京|西路, 北京|大学.
fn is_street(rest: &str) -> bool {
    rest.starts_with(STREET_SIGNS) && {
        let mut signs = rest.chars().take(4).filter(|c| STREET_SIGNS.contains(c));
        match signs.next() {
            Some('路' | '街' | '道' | '巷' | '弄' | '大' | '胡' | '桥' | '里') => true,
            // 南京西路 is a street, and 北京西城区 is a district.
            Some(_) => signs.any(|c| matches!(c, '路' | '街' | '道' | '巷' | '里' | '大')),
            None => false,
        }
    }
}

fn skip_filler(text: &str, from: usize) -> usize {
    let rest = &text[from..];
    let filler =
        |c: char| c.is_whitespace() || matches!(c, ',' | '，' | '、' | '/' | '-' | '|' | '·' | '>');
    from + (rest.len() - rest.trim_start_matches(filler).len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_and_nested() {
        let rows = &table().rows;
        assert!(rows.windows(2).all(|pair| pair[0].code < pair[1].code));
        for row in rows {
            assert_eq!(level_of(row.code), row.level, "{}", row.code);
            if row.level != Level::Province {
                assert_eq!(
                    parent(row.code).map(|up| up.level < row.level),
                    Some(true),
                    "{}",
                    row.code
                );
            }
        }
        assert_eq!(all(Level::Province).count(), 34);
    }

    #[test]
    fn climbs_and_descends() {
        assert_eq!(parent(320100).map(|d| d.name), Some("江苏省"));
        assert_eq!(children(320000).count(), 13);
        assert_eq!(ancestors(320106).map(|d| d.code).collect::<Vec<_>>(), [320100, 320000]);
        assert_eq!(lookup(123), None);
        assert_eq!(lookup(u32::MAX), None);
        assert_eq!(children(u32::MAX).count(), 0);
    }

    #[test]
    fn abolished_codes_are_placed_as_far_as_possible() {
        assert_eq!(known(110110), Some(Known::Prefecture)); // 燕山区, abolished 1980
        assert_eq!(known(512221), Some(Known::Province)); // 万县地区, moved to Chongqing 1997
        assert_eq!(known(990101), None);
        assert_eq!(known(0), None);
    }

    #[test]
    fn prefectures_are_found_with_and_without_suffixes() {
        let code = |text| find_in_address(text).map(|m| m.code);
        assert_eq!(code("江苏省南京市"), Some(320100));
        assert_eq!(code("江苏南京"), Some(320100));
        assert_eq!(code("中国 江苏省, 苏州市"), Some(320500));
        assert_eq!(code("恩施州"), Some(422800));
        assert_eq!(code("新疆乌鲁木齐市"), Some(650100));
        assert_eq!(code("吉林省吉林市"), Some(220200));
        assert_eq!(code("内蒙古"), Some(150000));
    }

    #[test]
    fn counties_are_found_in_their_parents() {
        let code = |text| find_in_address(text).map(|m| m.code);
        assert_eq!(code("江苏省南京市鼓楼区汉口路22号"), Some(320106));
        assert_eq!(code("南京市鼓楼区汉口路22号"), Some(320106));
        assert_eq!(code("南京鼓楼区汉口路22号"), Some(320106));
        assert_eq!(code("北京朝阳区建国路88号"), Some(110105));
        assert_eq!(code("北京市市辖区海淀区中关村"), Some(110108));
        assert_eq!(code("上海市上海市黄浦区"), Some(310101));
        assert_eq!(code("重庆市县忠县"), Some(500233));
        assert_eq!(code("河北省正定县"), Some(130123));
        assert_eq!(code("天津市河北区"), Some(120105));
        assert_eq!(code("吉林昌邑区"), Some(220202));
        assert_eq!(code("湖北恩施州恩施市"), Some(422801));
        assert_eq!(code("四川省峨边县"), Some(511132));
        assert_eq!(code("湖北省仙桃市"), Some(429004));
        assert_eq!(code("广东省东莞市虎门镇"), Some(441900));
        assert_eq!(code("北京西城区"), Some(110102));
    }

    #[test]
    fn a_county_alone_counts_only_where_its_name_is_unique() {
        let code = |text| find_in_address(text).map(|m| m.code);
        assert_eq!(code("浦东新区世纪大道"), Some(310115));
        assert_eq!(code("鼓楼区汉口路22号"), None);
        assert_eq!(code("朝阳区"), None);
        assert_eq!(code("矿区医院"), None);
        // Three cities of Hebei have or had a 桥西区.
        assert_eq!(code("河北省桥西区"), Some(130000));
    }

    #[test]
    fn full_names_leave_out_placeholders() {
        assert_eq!(full_name(110108).as_deref(), Some("北京市海淀区"));
        assert_eq!(full_name(500233).as_deref(), Some("重庆市忠县"));
        assert_eq!(full_name(429004).as_deref(), Some("湖北省仙桃市"));
        assert_eq!(full_name(422801).as_deref(), Some("湖北省恩施土家族苗族自治州恩施市"));
        assert_eq!(full_name(110110), None);
    }

    #[test]
    fn every_full_name_is_found_again() {
        for row in table().rows.iter().filter(|row| !row.is_placeholder()) {
            let name = full_name(row.code).unwrap();
            let found = find_in_address(&name).map(|m| (m.code, m.end_byte));
            assert_eq!(found, Some((row.code, name.len())), "{name}");
        }
    }

    #[test]
    fn streets_and_words_are_not_places() {
        for text in [
            "南京西路1266号",
            "北京路",
            "中山大道",
            "北京大学第三医院",
            "",
            "省",
            "高血压病史",
            "abc",
            "南",
        ] {
            assert_eq!(find_in_address(text), None);
        }
    }

    #[test]
    fn a_match_ends_where_the_street_begins() {
        let text = "南京市汉口路22号";
        let found = find_in_address(text).unwrap();
        assert_eq!(&text[found.end_byte..], "汉口路22号");
    }
}
