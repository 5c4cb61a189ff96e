//! Gazetteers of places and medical terms, used as model features and as an allow-list.

use std::collections::HashSet;
use std::sync::OnceLock;

use foldhash::fast::FixedState;
use medveil_identifiers::code::division::{self, Level};
use medveil_identifiers::dictionary;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};

use crate::trie::Trie;
use crate::vocabulary::Vocabulary;

/// The meaning of a listed word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sense {
    /// A country, a region, a city or a county.
    Place,
    /// A disease, a drug, a test, a department.
    Medicine,
    /// A person after whom medicine names things: Parkinson, 霍奇金.
    Eponym,
    /// A word that anybody uses.
    Common,
}

/// A listed word in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Listed {
    pub(crate) start: usize,
    pub(crate) end: usize,
    pub(crate) sense: Sense,
}

/// The listed words of a text, in order, the longest at each place.
pub(crate) fn listed(text: &str) -> impl Iterator<Item = Listed> + '_ {
    lists().find_iter(text).filter_map(move |(found, sense)| {
        let inside = |c: Option<char>| c.is_some_and(|c| !is_han(c) && c.is_alphabetic());
        let word = &text[found.start..found.end];
        let latin = word.starts_with(|c: char| !is_han(c));
        let cut = latin
            && (inside(text[..found.start].chars().next_back())
                || inside(text[found.end..].chars().next()));
        (!cut).then_some(Listed { start: found.start, end: found.end, sense })
    })
}

/// Whether a text begins with a listed word.
pub(crate) fn begins_word(text: &str) -> bool {
    lists().prefix(text).is_some() || usual_lengths(text).next().is_some()
}

/// Whether a whole text is a Chinese word of two to four ideographs that anybody uses.
pub(crate) fn is_general_word(text: &str) -> bool {
    usual_lengths(text).any(|length| length == text.chars().count())
}

/// The lengths of the usual Chinese words with which a text begins.
fn usual_lengths(text: &str) -> impl Iterator<Item = usize> + '_ {
    let words = Vocabulary::get().words_at(text.chars().take_while(|c| is_han(*c)), false);
    words.filter(|(_, word)| word.is_usual()).map(|(length, _)| length)
}

/// Whether an ideograph is a word by itself that often stands in texts: 在, 说, 大.
pub(crate) fn is_short_word(c: char) -> bool {
    Vocabulary::get().ideograph(c).alone.is_usual()
}

/// Mixes a number into a hash.
#[inline(always)]
pub(crate) fn mix(hash: u32, with: u32) -> u32 {
    let mixed = (hash.rotate_left(5) ^ with).wrapping_mul(0x85eb_ca6b);
    mixed ^ mixed >> 15
}

/// The length in bytes of the longest listed word with which a text begins, or 0.
pub(crate) fn listed_length(text: &str) -> usize {
    lists().prefix(text).map_or(0, |(length, _)| length)
}

/// Whether a whole text is a listed word.
pub(crate) fn is_word(text: &str) -> bool {
    lists().prefix(text).is_some_and(|(length, _)| length == text.len())
}

/// Whether a whole text is a word of medicine, or a person after whom medicine names things.
pub(crate) fn is_medicine(text: &str) -> bool {
    !text.is_empty() && medicine_at(text) == text.len()
}

/// Whether an English word is among the best-known eponyms.
pub(crate) fn is_eponym(word: &str) -> bool {
    static WORDS: OnceLock<HashSet<&str, FixedState>> = OnceLock::new();
    WORDS.get_or_init(|| EPONYMS.split_whitespace().collect()).contains(&*word.to_lowercase())
}

/// The length in bytes of the word of medicine with which a text begins, or of the person after
/// whom medicine names things; 0 where there is none.
pub(crate) fn medicine_at(text: &str) -> usize {
    match lists().prefix(text) {
        Some((length, Sense::Medicine | Sense::Eponym)) => length,
        _ => 0,
    }
}

/// Words that anybody uses, in Chinese and English, apart by spaces: what the project's own texts
/// consist of, and what else came to mind.
pub const COMMON_WORDS: [&str; 2] =
    [include_str!("words/common_zh.txt"), include_str!("words/common_en.txt")];

/// Whether an English word is one that anybody uses, with or without an ending: `patch`, `Patches`.
/// Parker and Wells are names before they are a kind of park and several wells.
pub(crate) fn is_common(word: &str) -> bool {
    static WORDS: OnceLock<HashSet<&str, FixedState>> = OnceLock::new();
    let words = WORDS.get_or_init(|| COMMON_WORDS[1].split_whitespace().collect());
    let mut lower = [0; LONGEST];
    let Some(lower) = lower.get_mut(..word.len()).filter(|_| word.is_ascii()) else { return false };
    lower.copy_from_slice(word.as_bytes());
    lower.make_ascii_lowercase();
    let Ok(lower) = std::str::from_utf8(lower) else { return false };
    if words.contains(lower) {
        return true;
    }
    if name::is_western_surname(lower) || name::is_given_name(lower) {
        return false;
    }
    ENDINGS.iter().any(|(ending, instead)| {
        let Some(stem) = lower.strip_suffix(ending).filter(|stem| stem.len() >= 3) else {
            return false;
        };
        let doubled = || {
            matches!(stem.as_bytes(), [.., a, b] if a == b)
                && words.contains(&stem[..stem.len() - 1])
        };
        match instead.is_empty() {
            true => words.contains(stem) || doubled(),
            false => {
                let mut changed = [0; LONGEST];
                let length = stem.len() + instead.len();
                changed[..stem.len()].copy_from_slice(stem.as_bytes());
                changed[stem.len()..length].copy_from_slice(instead.as_bytes());
                std::str::from_utf8(&changed[..length]).is_ok_and(|word| words.contains(word))
            }
        }
    })
}

/// Bytes of the longest word that is looked up.
const LONGEST: usize = 24;

/// Endings of English words, and what stands in their place in the word without them.
const ENDINGS: [(&str, &str); 17] = [
    ("s", ""),
    ("es", ""),
    ("ies", "y"),
    ("ed", ""),
    ("ed", "e"),
    ("ied", "y"),
    ("ing", ""),
    ("ing", "e"),
    ("ly", ""),
    ("ily", "y"),
    ("er", ""),
    ("er", "e"),
    ("ers", ""),
    ("ers", "e"),
    ("est", ""),
    ("ness", ""),
    ("al", ""),
];

fn lists() -> &'static Trie<Sense> {
    static LISTS: OnceLock<Trie<Sense>> = OnceLock::new();
    LISTS.get_or_init(|| {
        let mut words: Vec<(&str, Sense)> = Vec::new();
        for kind in [Kind::Drug, Kind::Diagnosis, Kind::Measure, Kind::Department, Kind::Procedure]
        {
            let long = |word: &&str| word.chars().count() >= if word.is_ascii() { 4 } else { 2 };
            words.extend(dictionary::listed(kind).filter(long).map(|word| (word, Sense::Medicine)));
        }
        words.extend(EPONYMS.split_whitespace().map(|word| (word, Sense::Eponym)));
        words.extend(LIKE_NAMES.split_whitespace().map(|word| (word, Sense::Medicine)));
        for kind in [Kind::Geography, Kind::Nationality] {
            let long = |word: &&str| word.len() >= 4;
            words.extend(dictionary::listed(kind).filter(long).map(|word| (word, Sense::Place)));
        }
        for level in [Level::Province, Level::Prefecture, Level::County] {
            for division in division::all(level).filter(|division| !division.is_placeholder()) {
                words.push((division.name, Sense::Place));
                // 杭州 for 杭州市.
                let short = division.name.strip_suffix(['市', '省', '县', '区']);
                let short =
                    short.filter(|short| short.chars().count() >= 2 && level != Level::County);
                words.extend(short.map(|short| (short, Sense::Place)));
            }
        }
        // English ones are looked up by themselves, for they have endings.
        words.extend(COMMON_WORDS[0].split_whitespace().map(|word| (word, Sense::Common)));
        // Of equal words the first counts.
        words.sort_by_key(|(word, _)| *word);
        Trie::new(&words)
    })
}

/// People after whom diseases, signs, scores and instruments are named, written down from general
/// knowledge. Those whose names are frequent surnames (Wilson, Graves) are left to the model, which
/// reads what follows: `Wilson disease`, `Mr. Wilson`.
const EPONYMS: &str = "帕金森 霍奇金 阿尔茨海默 克罗恩 库欣 艾迪生 桥本 川崎病 格雷夫斯 格林巴利 \
                       吉兰巴雷 吉兰-巴雷 梅尼埃 美尼尔 白塞 贝赫切特 雷诺 舍格伦 斯蒂尔 马方 唐氏 \
                       特纳 克莱恩费尔特 亨廷顿 柯萨奇 幽门螺杆 墨菲 麦氏点 麦克伯尼 巴宾斯基 巴氏 \
                       布鲁津斯基 布氏 克尼格 克氏 戈登 奥本海姆 霍夫曼 罗姆伯格 拉赛格 托马斯征 \
                       弗利 福莱 哈特曼 惠普尔 毕罗 格拉斯哥 阿普加 高尔斯 巴雷特 卡波西 伯基特 \
                       尤因 威尔姆斯 佩吉特 佩吉特氏 parkinson alzheimer hodgkin crohn cushing \
                       addison hashimoto kawasaki guillain barré barre ménière meniere behçet \
                       behcet raynaud sjögren sjogren takayasu marfan klinefelter huntington \
                       coxsackie murphy's mcburney babinski brudzinski kernig hoffmann romberg \
                       foley hartmann whipple billroth glasgow apgar gleason braden barthel ranson \
                       kussmaul cheyne stokes ganz holter doppler bethesda fuhrman breslow burkitt \
                       ewing kaposi wilms paget barrett's barrett zenker meckel colles lachman \
                       tinel phalen trendelenburg rovsing homans valsalva wernicke korsakoff \
                       creutzfeldt jakob tourette asperger charcot dupuytren osgood perthes ehlers \
                       danlos peutz jeghers zollinger gaucher hirschsprung schonlein henoch \
                       wegener sheehan conn's bartholin douglas bence jones gram ziehl neelsen \
                       papanicolaou mantoux schirmer rinne weber snellen hickman tenckhoff kocher \
                       pfannenstiel yankauer ambu bowie luer ringer ringer's";

/// Words of notes that begin with a surname.
const LIKE_NAMES: &str = "陈旧性 高血压 高血脂 高热 高流量 康复 金黄色葡萄球菌 金葡菌 白细胞 \
                          白蛋白 白带 白班 黄疸 黄体 黄斑 黄染 黄芪 马来酸 马尾 石膏 石淋巴结 安静 \
                          安全 安返 平卧 平稳 平素 平扫 平车 常规 常见 方案 方法 时有 时间 时而 \
                          周围 周期 周身 施行 施术 于我院 于本院 单纯 单侧 严密 严格 严重 全身 \
                          全麻 全腹 全程 任何 任意 程度 关节 关注 关腹 明显 明确 易激惹 向心 \
                          向患者 向家属 和缓 元气 成形 成功 应用 应予 计划 计数 管型 管腔 包块 \
                          包膜 包扎 左侧 左肺 左室 左上 左下 左手 左膝 右侧 温水 温度 温和 水肿 \
                          水样 沙眼 沙丁胺醇 利尿 利多卡因 利福平 万古霉素 万托林 钟摆 连续 连接 \
                          季节 宁心 强化 强心 强直 游离 牛奶 毛细 皮肤 皮疹 皮试 孔径 甘油 甘露醇 \
                          甘精 阳性 阴性 终末 曲张 许可 华法林 双侧 双肺 双下肢";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_and_terms_are_told_by_whole_words() {
        let senses = |text| listed(text).map(|word| word.sense).collect::<Vec<_>>();
        assert_eq!(senses("杭州市西湖区"), [Sense::Place, Sense::Place]);
        assert_eq!(senses("查帕金森病，予二甲双胍"), [Sense::Medicine, Sense::Medicine]);
        assert_eq!(senses("a Foley catheter"), [Sense::Eponym]);
        assert_eq!(senses("Foleyson"), []);
        assert!(["patch", "Patches", "stopped", "Heavily", "benefits"].into_iter().all(is_common));
        assert!(!["Parker", "Wells", "Okonkwo", "s"].into_iter().any(is_common));
        assert!(is_medicine("Parkinson") && is_medicine("霍奇金") && !is_medicine("杭州"));
    }
}
