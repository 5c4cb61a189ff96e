//! Replacements for the identifiers found: tags, or surrogates that read like the original.

use std::sync::LazyLock;

use medveil_identifiers::code::division::{self, Level};
use medveil_identifiers::code::resident_id::ResidentId;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};

/// Writes stand-ins.
pub trait StandIns {
    /// Appends what stands for a piece of a text of that kind. `chinese` tells the language of the
    /// text.
    fn write(&self, kind: Kind, piece: &str, chinese: bool, out: &mut String);

    /// The days by which the patient's dates move outside the text, if they do. It is asked only of
    /// a text with a weekday or a time zone.
    fn patient_shift(&self) -> Option<i32> {
        None
    }
}

/// `[姓名]` in Chinese texts, `[person-name]` in others.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tags;

impl StandIns for Tags {
    fn write(&self, kind: Kind, _: &str, chinese: bool, out: &mut String) {
        let name = match kind {
            Kind::Age => return out.push_str("90+"),
            _ if !chinese => kind.name(),
            Kind::Address => "地址",
            Kind::EventDate => "日期",
            Kind::Geography => "地名",
            Kind::Institution | Kind::Employer => "机构",
            Kind::UniqueId => "编号",
            _ => kind.title().zh,
        };
        out.extend(["[", name, "]"]);
    }
}

/// Where surrogates come from: keyed functions, so that the same name has the same surrogate
/// wherever a key is used.
pub trait Key {
    /// A number that follows from the purpose and the text, and tells nothing of either without the
    /// key.
    fn draw(&self, purpose: &str, text: &str) -> [u8; 32];

    /// Appends a date moved by the patient's offset, in its own spelling. `false`, and nothing is
    /// appended, where it is no whole date, or nobody's.
    fn shift(&self, date: &str, out: &mut String) -> bool;
}

/// Surrogates that read like the original: names keep their sex and length, numbers their form,
/// dates their intervals.
///
/// A surname is replaced by the same other one in 张建国 and 张先生. Nothing that looks like a
/// resident identity number has the right check character, so none is somebody's.
#[derive(Clone, Copy)]
pub struct Surrogates<'a>(pub &'a dyn Key);

impl std::fmt::Debug for Surrogates<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Surrogates")
    }
}

impl StandIns for Surrogates<'_> {
    fn write(&self, kind: Kind, piece: &str, chinese: bool, out: &mut String) {
        match kind {
            Kind::PersonName if piece.contains(is_han) => self.chinese_name(piece, out),
            Kind::PersonName => self.western_name(piece, out),
            Kind::EventDate | Kind::BirthDate => {
                if !self.date(piece, out) {
                    Tags.write(kind, piece, chinese, out);
                }
            }
            Kind::Address if piece.contains(is_han) => {
                if division::find_in_address(piece).is_some() {
                    self.division(piece, Level::County, true, out);
                }
                out.push_str(self.draw_word("street", piece, STREETS_ZH));
                out.push_str(&format!("{}号", u16::from(self.0.draw("house", piece)[0]) + 1));
            }
            Kind::Address => {
                let number = u16::from(self.0.draw("house", piece)[0]) + 1;
                out.push_str(&format!(
                    "{number} {} Street",
                    self.draw_word("street", piece, STREETS_EN)
                ));
            }
            Kind::Geography if piece.contains(is_han) => {
                let level = match piece.chars().next_back() {
                    Some('省') => Level::Province,
                    Some('县' | '区') => Level::County,
                    _ => Level::Prefecture,
                };
                self.division(piece, level, false, out);
            }
            Kind::Geography => out.push_str(self.draw_word("place", piece, PLACES_EN)),
            Kind::Institution | Kind::Employer => self.organisation(piece, out),
            Kind::Email => {
                self.characters("email", piece.split('@').next().unwrap_or_default(), out);
                out.push_str("@example.org");
            }
            Kind::Age => Tags.write(kind, piece, chinese, out),
            Kind::Url => out.push_str("https://example.org/"),
            _ => self.characters(kind.namespace(), piece, out),
        }
    }
}

impl Surrogates<'_> {
    fn draw_word(&self, purpose: &str, text: &str, words: &'static str) -> &'static str {
        let count = words.split(' ').count();
        let [high, low, ..] = self.0.draw(purpose, text);
        words
            .split(' ')
            .nth(usize::from(u16::from_be_bytes([high, low])) % count)
            .unwrap_or_default()
    }

    fn chinese_name(&self, piece: &str, out: &mut String) {
        let compact: String = piece.chars().filter(|c| is_han(*c)).collect();
        let whole = compact.chars().count();
        let surname = name::chinese_surname(&compact).filter(|_| whole <= 4);
        let (surname, given) = compact.split_at(surname.unwrap_or(0));
        // 建国 alone begins with no surname, or with one that is a given name here.
        let alone = whole == 2 && given.chars().count() == 1 && !SURNAMES.contains(surname);
        let (surname, given) = if alone { ("", compact.as_str()) } else { (surname, given) };
        let mut other = String::new();
        if !surname.is_empty() {
            let pool = if surname.chars().count() > 1 { LONG_SURNAMES } else { SURNAMES };
            other += self.draw_other("surname", surname, pool.split(' '));
        }
        // The last character that tells decides: 桂林 is a man, 国英 a woman.
        let tells = |c: &char| FEMININE.contains(*c) || MASCULINE.contains(*c);
        let female = given.chars().rfind(tells).is_some_and(|c| FEMININE.contains(c));
        let pool = if female { WOMEN } else { MEN }.chars().filter(|c| !given.contains(*c));
        let pool: Vec<char> = pool.collect();
        let draws = given.chars().zip(self.0.draw("given", given));
        other.extend(draws.filter_map(|(_, draw)| pool.get(usize::from(draw) % pool.len().max(1))));
        let mut other = other.chars();
        out.extend(piece.chars().filter_map(|c| match c {
            _ if is_han(c) => other.next(),
            _ => (c.is_whitespace() || c == '·').then_some(c),
        }));
    }

    /// A word of the pool that is not `word`.
    fn draw_other(
        &self,
        purpose: &str,
        word: &str,
        pool: impl Iterator<Item = &'static str> + Clone,
    ) -> &'static str {
        let mut others = pool.filter(|other| *other != word);
        let [high, low, ..] = self.0.draw(purpose, word);
        let at = usize::from(u16::from_be_bytes([high, low])) % others.clone().count().max(1);
        others.nth(at).unwrap_or_default()
    }

    /// Another word of a name in lower case: of the same sex, or a surname, and as long if enough
    /// names are.
    fn western_word(&self, word: &str) -> &'static str {
        static NAMES: LazyLock<[Vec<&str>; 3]> = LazyLock::new(|| {
            let is_plain = |name: &&str| name.bytes().all(|byte| byte.is_ascii_lowercase());
            let [men, women, surnames] = name::english_names().map(|all| all.filter(is_plain));
            let surnames = surnames.filter(|name| !name::is_given_name(name));
            [men.collect(), women.collect(), surnames.collect()]
        });
        let [men, women, surnames] = &*NAMES;
        let pool = match word {
            _ if !name::is_given_name(word) => surnames,
            _ if men.contains(&word) => men,
            _ if women.contains(&word) || word.ends_with('a') => women,
            _ if WOMEN_ELSEWHERE.split(' ').any(|name| name == word) => women,
            _ => men,
        };
        // With few names of a length, the surrogate would tell which one it stands for.
        let length = word.chars().count().min(LONGEST_NAME);
        let within = |by| pool.iter().copied().filter(move |it| it.len().abs_diff(length) <= by);
        let by = (0..LONGEST_NAME).find(|by| within(*by).count() >= FEWEST_NAMES);
        self.draw_other("word", word, within(by.unwrap_or(LONGEST_NAME)))
    }

    fn western_name(&self, piece: &str, out: &mut String) {
        for part in piece.split_inclusive(|c: char| !c.is_alphabetic() && !matches!(c, '\'' | '’'))
        {
            let end = part.trim_end_matches(|c: char| !c.is_alphabetic()).len();
            let (word, mark) = part.split_at(end);
            let lower = word.to_lowercase();
            let other = match word.chars().count() {
                0 => "",
                1 => self.draw_other("initial", &lower, INITIALS.split(' ')),
                _ => self.western_word(&lower),
            };
            let capitals = match word {
                _ if word.chars().all(char::is_uppercase) => other.len(),
                _ => usize::from(!word.starts_with(char::is_lowercase)).min(other.len()),
            };
            out.push_str(&other[..capitals].to_ascii_uppercase());
            out.push_str(&other[capitals..]);
            out.push_str(mark);
        }
    }

    /// A date without a year, or without a day, moves as one of a common year, or of the middle of
    /// its month.
    fn date(&self, piece: &str, out: &mut String) -> bool {
        if self.0.shift(piece, out) {
            return true;
        }
        for (before, after) in [("2001年", ""), ("", "15日"), ("2001年", "15日")] {
            let mut moved = String::new();
            if self.0.shift(&[before, piece, after].concat(), &mut moved) {
                let start = if before.is_empty() {
                    0
                } else {
                    moved.find('年').map_or(0, |at| at + '年'.len_utf8())
                };
                let month = moved.find('月').map(|at| at + '月'.len_utf8());
                let end = if after.is_empty() { None } else { month };
                out.push_str(&moved[start..end.unwrap_or(moved.len())]);
                return true;
            }
        }
        false
    }

    fn division(&self, piece: &str, level: Level, whole: bool, out: &mut String) {
        let [high, low, ..] = self.0.draw("division", piece);
        let all = || division::all(level).filter(|division| !division.is_placeholder());
        let Some(found) =
            all().nth(usize::from(u16::from_be_bytes([high, low])) % all().count().max(1))
        else {
            return;
        };
        if whole && division::write_full_name(found.code, out) {
            return;
        }
        let keeps_end = piece.ends_with(['省', '市', '县', '区', '州', '盟']);
        let short = found.name.strip_suffix('市').filter(|_| !keeps_end);
        out.push_str(short.unwrap_or(found.name));
    }

    fn organisation(&self, piece: &str, out: &mut String) {
        if piece.contains(is_han) {
            let ends = [
                "人民医院",
                "中医院",
                "医院",
                "卫生院",
                "大学",
                "中学",
                "小学",
                "学校",
                "有限公司",
                "公司",
                "厂",
                "银行",
            ];
            let end = ends.iter().find(|end| piece.ends_with(*end)).copied().unwrap_or("单位");
            out.extend([self.draw_word("organisation", piece, BRANDS), end]);
            return;
        }
        let kind = ["Hospital", "Clinic", "University", "School", "Bank", "Inc", "Ltd"];
        let end = kind.iter().find(|word| piece.contains(*word)).copied().unwrap_or("Group");
        out.extend([self.draw_word("organisation", piece, FAMILIES), " ", end]);
    }

    /// Another letter for a letter and another digit for a digit.
    fn characters(&self, purpose: &str, piece: &str, out: &mut String) {
        let start = out.len();
        let (mut draws, mut drawn) = ([0; 32], 0);
        for c in piece.chars() {
            if drawn % 32 == 0 {
                draws = self.0.draw(purpose, &format!("{drawn}:{piece}"));
            }
            let draw = draws[drawn % 32];
            drawn += 1;
            out.push(match c {
                '0'..='9' => char::from(b'0' + draw % 10),
                'A'..='Z' => char::from(b'A' + draw % 26),
                'a'..='z' => char::from(b'a' + draw % 26),
                other if other.is_alphanumeric() => 'X',
                other => other,
            });
        }
        if ResidentId::parse(&out.as_bytes()[start..]).is_ok() {
            let last = out.pop();
            out.push(if last == Some('0') { '1' } else { '0' });
        }
    }
}

const SURNAMES: &str = "王 李 张 刘 陈 杨 赵 黄 周 吴 徐 孙 胡 朱 高 林 何 郭 马 罗 梁 宋 郑 谢 韩 \
                        唐 冯 于 董 萧 程 曹 袁 邓 许 傅 沈 曾 彭 吕";
const LONG_SURNAMES: &str = "欧阳 司马 上官 诸葛 东方 皇甫 尉迟 公孙 慕容 夏侯 令狐 司徒";
const MEN: &str = "伟强磊军勇杰涛明超刚平辉鹏华飞鑫波斌宇浩凯健俊帆志建国文博海峰龙东毅旭";
const WOMEN: &str =
    "芳娜敏静丽娟艳秀英霞燕红玲桂兰梅琴芬洁婷雪颖莉倩璐菲媛欣怡诗涵萱瑶琳珍凤玉萍蓉";
/// Characters of given names that tell the sex. Those that both have (华, 平, 文) are in neither.
const FEMININE: &str = "芳娜敏静丽娟艳秀英霞燕红玲桂兰梅琴芬洁婷雪颖莉倩璐菲媛欣怡诗涵萱瑶琳珍凤\
                        萍蓉淑花香翠菊莲芝娥妹娣仙贞珠琼美慧惠丹晶莹雅雯蕾薇琪梦珊娇妮婧萌露妍茜\
                        茹莎彤蓓芸瑾瑛曼菁晴蕊姣岚姗婉璇馨婕甜娅娴婵媚茵玥嫣芙姬樱蕙妤黛悦佩荷月\
                        彩巧素爱女姐娘姑芹苹筱妙紫依曦芷汐";
const MASCULINE: &str = "伟强磊军勇杰涛明超刚辉鹏飞鑫波斌宇浩凯健俊帆志建国博峰龙东毅旭山林生根\
                         福才良彬昌贵堂田宗仁祥寿财旺祖发义顺德法泉庆民兵江河忠富成武雷松亮锋宏\
                         洪雄虎彪钢铁柱豪轩昊泽翔坤栋康权达森奎航骏腾哲铭恒振兴光胜远";
const STREETS_ZH: &str =
    "梧桐路 长宁路 学院路 湖滨路 和平路 建业路 青年路 文昌路 临江路 翠竹路 光华路 东升路";
const BRANDS: &str = "康宁 仁和 同济民 华安 博远 新城 东湖 南山 宏达 嘉禾 金桥 长青";
const STREETS_EN: &str = "Oak Maple Cedar Elm Park Lake Hill Mill Church River Forest Garden";
const PLACES_EN: &str = "Fairview Riverton Oakdale Milford Ashland Brookside Westfield Lakeside \
                         Hillcrest Northgate Eastbrook Maplewood";
/// Given names of women in other languages that do not end in `a`.
const WOMEN_ELSEWHERE: &str = "anke katrin birgit sabine heike chloé amélie margaux astrid sigrid \
                               zainab mariam anjali naoko mei";
const INITIALS: &str = "a b c d e f g h j k l m n p r s t w";
const FEWEST_NAMES: usize = 5;
const LONGEST_NAME: usize = 12;
const FAMILIES: &str = "Miller Carter Harris Walker Turner Parker Evans Collins Morris Rogers \
                        Cooper Bailey Howard Foster Hughes Palmer Mason Porter Barker Lawson";

#[cfg(test)]
mod tests {
    use medveil_identifiers::code::calendar::Date;

    use super::*;

    /// Ten days later, and numbers by a sum of the letters.
    struct Plain;

    impl Key for Plain {
        fn draw(&self, purpose: &str, text: &str) -> [u8; 32] {
            let sum = purpose
                .bytes()
                .chain(text.bytes())
                .fold(7_u32, |sum, byte| sum * 31 % 65_521 + u32::from(byte));
            std::array::from_fn(|at| ((sum * (at as u32 + 3)) >> 4) as u8)
        }

        fn shift(&self, date: &str, out: &mut String) -> bool {
            Date::parse(date)
                .filter(|date| {
                    date.precision == medveil_identifiers::code::calendar::Precision::Day
                })
                .is_some_and(|date| date.write_shifted(10, out))
        }
    }

    /// Another key for each number.
    struct Salted(u32);

    impl Key for Salted {
        fn draw(&self, purpose: &str, text: &str) -> [u8; 32] {
            Plain.draw(&format!("{}{purpose}", self.0), text)
        }

        fn shift(&self, date: &str, out: &mut String) -> bool {
            Plain.shift(date, out)
        }
    }

    fn surrogate(kind: Kind, piece: &str) -> String {
        let mut out = String::new();
        Surrogates(&Plain).write(kind, piece, piece.contains(is_han), &mut out);
        out
    }

    /// The checker derives each surrogate again, so another word would accuse stored releases.
    #[test]
    fn surrogates_never_change() {
        use Kind::{Address, Email, EventDate, Geography, Institution, PersonName, Phone};

        let pieces = "Mary O'Neill|John Smith|王桂林|欧阳国英|12 Elm Street|Boston|\
            广东省|深圳市|南山区|杭州市西湖区文三路9号|Mercy Hospital|第一人民医院|\
            ann@mail.test|617-555-0142|2024-03-05";
        let mut digest = 0_u64;
        for piece in pieces.split('|') {
            for kind in [PersonName, Address, Geography, Institution, Email, Phone, EventDate] {
                for salt in 0..200 {
                    let mut out = String::new();
                    Surrogates(&Salted(salt)).write(kind, piece, piece.contains(is_han), &mut out);
                    digest = out
                        .bytes()
                        .fold(digest, |sum, byte| sum.wrapping_mul(31) ^ u64::from(byte));
                }
            }
        }
        assert_eq!(digest, 10_904_858_661_568_446_903);
    }

    #[test]
    fn a_person_has_one_surname_and_keeps_length_and_sex() {
        let name = surrogate(Kind::PersonName, "张丽娟");
        assert_eq!(name.chars().count(), 3);
        assert!(name.chars().skip(1).all(|c| WOMEN.contains(c)), "{name}");
        assert!(name.starts_with(&surrogate(Kind::PersonName, "张")));
        assert!(
            surrogate(Kind::PersonName, "张建国").ends_with(&surrogate(Kind::PersonName, "建国"))
        );
        let western = surrogate(Kind::PersonName, "Mary O'Neill");
        assert!(western.ends_with(&surrogate(Kind::PersonName, "O'Neill")));
    }

    #[test]
    fn a_chinese_name_keeps_its_form_and_sex_and_none_of_its_characters() {
        let names = [("王桂林", MEN), ("李淑华", WOMEN), ("欧阳国英", WOMEN), ("张 伟", MEN)];
        for (name, pool) in names {
            let other = surrogate(Kind::PersonName, name);
            assert!(other.chars().map(is_han).eq(name.chars().map(is_han)), "{other}");
            assert!(pool.contains(other.chars().next_back().unwrap()), "{other}");
        }
        for surname in SURNAMES.split(' ') {
            for given in MEN.chars().chain(WOMEN.chars()) {
                let other = surrogate(Kind::PersonName, &format!("{surname}{given}"));
                assert!(!other.starts_with(surname) && !other.ends_with(given), "{other}");
            }
        }
    }

    #[test]
    fn an_english_name_becomes_another_of_its_sex_and_length() {
        let [men, women, surnames] = name::english_names().map(Vec::from_iter);
        for name in men.iter().chain(&women).chain(&surnames) {
            let other = surrogate(Kind::PersonName, name);
            assert_ne!(other, *name);
            if (3..=9).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_lowercase()) {
                assert_eq!(other.len(), name.len(), "{name}");
            }
            if let Some(sex) = [&men, &women].into_iter().find(|sex| sex.contains(name)) {
                assert!(sex.contains(&other.as_str()), "{name}");
            }
        }
        let cases = surrogate(Kind::PersonName, "GRACE J. Novak");
        let is_upper = |text: &str| Vec::from_iter(text.chars().map(char::is_uppercase));
        assert_eq!(is_upper(&cases), is_upper("GRACE J. Novak"));
    }

    #[test]
    fn dates_move_in_their_spelling_also_without_year_or_day() {
        for (date, moved) in [
            ("2024-02-25", "2024-03-06"),
            ("2024年3月5日", "2024年3月15日"),
            ("3月5日", "3月15日"),
            ("2024年3月", "2024年3月"),
            ("上周三", "[日期]"),
        ] {
            assert_eq!(surrogate(Kind::EventDate, date), moved);
        }
    }

    #[test]
    fn numbers_keep_their_form_and_are_nobodys() {
        let number = surrogate(Kind::CnResidentId, "11010519491231002X");
        assert_eq!(number.len(), 18);
        assert!(ResidentId::parse(number.as_bytes()).is_err());
        assert!(
            surrogate(Kind::Phone, "138-1234 5678")
                .chars()
                .zip("138-1234 5678".chars())
                .all(|(a, b)| a.is_ascii_digit() == b.is_ascii_digit())
        );
        assert!(surrogate(Kind::Email, "li.wei@163.com").ends_with("@example.org"));
    }
}
