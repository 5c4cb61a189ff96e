//! Out-of-vocabulary training names: Han, minority and transliterated foreign names.

use medveil_identifiers::name::{GIVEN_CHARACTERS, chinese_surname};

use super::vocabulary::{any_character, fair_word, listed};
use super::word;
use crate::dice::Dice;
use crate::words;

/// A character that parents choose, each as often.
pub(super) fn given(dice: &mut Dice) -> char {
    given_before(1_000_000, dice)
}

/// A character of the list of those that parents choose, before some place.
fn given_before(end: u32, dice: &mut Dice) -> char {
    let count = GIVEN_CHARACTERS.chars().filter(|c| !c.is_whitespace()).count() as u32;
    let at = dice.below(count.min(end)) as usize;
    GIVEN_CHARACTERS.chars().filter(|c| !c.is_whitespace()).nth(at).unwrap_or('明')
}

/// A character that parents choose, as often as they do: a hundred of them make half of all names.
fn usual(dice: &mut Dice) -> char {
    let mut end = 1_000_000;
    for _ in 0..2 {
        let count = GIVEN_CHARACTERS.chars().filter(|c| !c.is_whitespace()).count() as u32;
        end = dice.below(count.min(end)) + 1;
    }
    given_before(end, dice)
}

/// A name that no list has: a surname and any one or two of the characters that parents choose.
pub(super) fn invented_name(dice: &mut Dice) -> String {
    if dice.chance(20) {
        return [uyghur(dice), uyghur(dice), "·", uyghur(dice)].concat();
    }
    let surname = match dice.chance(650) {
        true => {
            let all: Vec<&str> =
                words::SURNAMES.lines().flat_map(|line| line.split(' ').skip(1)).collect();
            // Frequent ones stand first.
            let end = if dice.chance(600) { 100 } else { all.len() as u32 };
            all[dice.below(end) as usize].to_owned()
        }
        false => any_surname(dice),
    };
    if dice.chance(120) {
        return surname + fair_word(dice);
    }
    let count = if dice.chance(250) { 1 } else { 2 };
    let draw = |_| if dice.chance(80) { any_character(dice) } else { given(dice) };
    surname.chars().chain((0..count).map(draw)).collect()
}

/// Somebody in the news: mostly a Chinese name as they are frequent, sometimes another one.
pub(super) fn anybody(dice: &mut Dice) -> String {
    match dice.below(100) {
        0..6 => return foreigner(dice),
        6 => return [uyghur(dice), uyghur(dice), "·", uyghur(dice)].concat(),
        7 => return [listed("tibetan", dice), listed("tibetan", dice)].concat(),
        8 | 9 => {
            let given = word(JAPANESE_GIVEN, dice);
            return [listed("japanese", dice), given].concat();
        }
        _ => {}
    }
    likely_name(dice)
}

/// A Chinese name, with surnames and ideographs about as often as people have them.
pub(super) fn likely_name(dice: &mut Dice) -> String {
    let surname = match dice.below(20) {
        0 => any_surname(dice),
        1..4 => {
            let all: Vec<&str> =
                words::SURNAMES.lines().flat_map(|line| line.split(' ').skip(1)).collect();
            dice.pick(&all).to_owned()
        }
        _ => {
            let lines: Vec<Vec<&str>> =
                words::SURNAMES.lines().map(|line| line.split(' ').collect()).collect();
            let shares = lines
                .iter()
                .map(|line| line[0].parse::<u32>().unwrap_or(0) * (line.len() as u32 - 1));
            let totals = crate::dice::running_totals(shares);
            let line = dice.weighted(&totals);
            dice.pick(&lines[line][1..]).to_owned()
        }
    };
    if dice.chance(100) {
        return surname + fair_word(dice);
    }
    let count = if dice.chance(220) { 1 } else { 2 };
    let mut draw = |_| match dice.below(100) {
        0..66 => usual(dice),
        66..88 => given(dice),
        // Some parents choose what nobody else does.
        _ => any_character(dice),
    };
    surname.chars().chain((0..count).map(&mut draw).collect::<Vec<_>>()).collect()
}

/// Somebody whose name is not told: 李某, 王某某, 张某明.
pub(super) fn masked(dice: &mut Dice) -> String {
    let name = anybody(dice);
    let surname = chinese_surname(&name).map_or("王", |end| &name[..end]);
    match dice.below(10) {
        0..6 => [surname, "某"].concat(),
        6 | 7 => [surname, "某某"].concat(),
        8 => format!("{surname}某{}", usual(dice)),
        _ => [surname, word("甲 乙 丙 ×× 氏 某甲 某乙", dice)].concat(),
    }
}

/// A make, a club or a firm that is called by a short name: 阿森纳, 华泰.
pub(super) fn brand(dice: &mut Dice) -> String {
    match dice.below(10) {
        0..4 => transcribed(dice),
        4..6 => listed("make", dice).to_owned(),
        _ => (0..dice.between(2, 3)).map(|_| usual(dice)).collect(),
    }
}

/// A drug that does not exist, or that no list has: 洛贝沙坦.
pub(super) fn drug(dice: &mut Dice) -> String {
    let front: String = (0..dice.between(1, 3)).map(|_| word(DRUG_SYLLABLES, dice)).collect();
    let salt = if dice.chance(200) {
        word("盐酸 硫酸 富马酸 枸橼酸 马来酸 琥珀酸", dice)
    } else {
        ""
    };
    let form = if dice.chance(300) {
        word("片 胶囊 注射液 缓释片 颗粒 分散片", dice)
    } else {
        ""
    };
    [salt, &front, word(DRUG_ENDINGS, dice), form].concat()
}

fn any_surname(dice: &mut Dice) -> String {
    loop {
        let c = char::from_u32(0x4e00 + dice.below(0x5200)).unwrap_or('王');
        if chinese_surname(c.encode_utf8(&mut [0; 4])).is_some() {
            return c.to_string();
        }
    }
}

fn uyghur(dice: &mut Dice) -> &'static str {
    word("买买提 艾山 古丽 阿依 吐尔逊 努尔 热合曼 帕提 玉素甫 木合塔尔 阿布都 赛买提", dice)
}

/// A foreign name as Chinese texts write it: 史密斯, 安娜·布朗, 克里托夫.
pub(super) fn foreigner(dice: &mut Dice) -> String {
    let surname = |dice: &mut Dice| match dice.chance(450) {
        true => listed("family", dice).to_owned(),
        false => transcribed(dice),
    };
    let dot = if dice.chance(900) { "·" } else { word("・ • . - —", dice) };
    match dice.below(10) {
        0..5 => surname(dice),
        5 => listed("given", dice).to_owned(),
        6..9 => {
            let given =
                if dice.chance(700) { listed("given", dice).to_owned() } else { transcribed(dice) };
            [given, dot.to_owned(), surname(dice)].concat()
        }
        _ => {
            let middle = word("A J M 李 冯 德 范 本 阿里 穆罕默德 玛丽 费 约翰", dice);
            [listed("given", dice), dot, middle, dot, &surname(dice)].concat()
        }
    }
}

/// Syllables that sound like a name.
fn transcribed(dice: &mut Dice) -> String {
    if dice.chance(500) {
        // The beginning of one name and the end of another.
        let (one, other) = (listed("family", dice), listed("family", dice));
        let front = one.chars().take(dice.between(1, 3) as usize);
        return front.chain(other.chars().skip(other.chars().count() / 2)).collect();
    }
    let first = word(FIRST, dice);
    let mut middle: String = (0..dice.below(3)).map(|_| word(MIDDLE, dice)).collect();
    // Names of some languages need unusual ideographs.
    middle.extend(dice.chance(150).then(|| given(dice)));
    [first, &middle, word(LAST, dice)].concat()
}

/// A country, or a city abroad.
pub(super) fn country(dice: &mut Dice) -> &'static str {
    match dice.chance(400) {
        true => word("中国 中国 中国 美国 美国 英国 法国 德国 日本 韩国 俄罗斯 印度 欧洲", dice),
        false => listed("abroad", dice),
    }
}

// All of these were written down from general knowledge.

const JAPANESE_GIVEN: &str = "太郎 一郎 次郎 健一 惠子 美智子 洋子 龙太郎 纯一郎 康弘 英机 正雄 \
                              和夫 隆 诚 由纪 真由美 百合子 晋三 富市 惠三 喜朗 俊树 洋平 敬子 \
                              秀树 贤治 春树 骏 明 大辅 翔太 爱 优子 直树 信夫 良子";
const FIRST: &str = "阿 巴 贝 布 伯 查 达 戴 德 迪 多 厄 法 菲 费 弗 加 盖 格 戈 哈 海 赫 霍 基 卡 \
                     凯 科 克 库 奎 拉 莱 劳 勒 雷 里 卢 罗 洛 马 迈 麦 曼 梅 米 莫 穆 纳 内 尼 诺 \
                     努 奥 帕 佩 皮 普 乔 奇 萨 塞 桑 沙 舍 施 史 斯 苏 索 塔 泰 特 蒂 图 托 瓦 威 \
                     韦 维 沃 乌 西 希 夏 谢 雅 亚 伊 尤 约 扎 詹 兹 艾 安 鲍 本 比 博 邓 杜 丹 冯 \
                     汉 华 吉 杰 肯 兰 林 伦 蒙 南 彭 切 瑞 森 汤 温 朱 佐";
const MIDDLE: &str = "尔 克 斯 特 里 拉 德 马 尼 罗 布 格 托 维 诺 卡 纳 巴 达 米 森 西 莱 瓦 奇 \
                      塔 利 普 姆 勒 罗 佐 加 丹 兰 林 曼 梅 蒙 内 萨 塞 什 索 泰 雅 伊 弗 哈 科 \
                      洛 比 迪 多 法 基 杰 库 莫 佩 琴 舍 茨 耶";
const LAST: &str = "斯 尔 克 特 森 顿 夫 曼 德 诺 娃 拉 卡 里 尼 奇 恩 姆 茨 格 利 罗 纳 多 托 迪 \
                    亚 莱 兹 逊 伯 勒 科 塔 娜 娅 尼亚 斯基 维奇 诺夫 耶夫 伯格 斯坦 特尔 内尔 \
                    尔斯 尔森 利斯 斯特 兰德 兰 丁 汀 什 哈 莎 丝 莉 瓦 吉 伊 普 洛 达 玛 蒂 曼斯 \
                    霍夫 巴赫 迈尔 鲍姆";
const DRUG_SYLLABLES: &str = "阿 贝 比 布 达 德 地 多 厄 伐 非 氟 格 环 吉 甲 卡 可 克 拉 来 雷 利 \
                              硫 氯 罗 洛 马 美 米 莫 那 奈 尼 诺 帕 培 普 齐 曲 瑞 塞 沙 舒 司 索 \
                              他 坦 替 托 维 西 辛 依 异 英 左";
const DRUG_ENDINGS: &str = "沙坦 他汀 西林 洛尔 地平 普利 拉唑 霉素 替尼 单抗 韦 沙星 列汀 列净 \
                            格列酮 美辛 洛芬 唑仑 西泮 西汀 平 罗辛 司特 特罗 奈德 司琼 替丁 必利 \
                            双胍 法林 肝素 沙班 格雷 米特 夫定 康唑 卡因 酮 胺 嗪";
