//! The people and details that fill a Chinese note.

use std::sync::OnceLock;

use medveil_identifiers::code::division::{self, Level};
use medveil_identifiers::code::resident_id::{self, Sex};
use medveil_identifiers::dictionary;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::chinese_surname;
use medveil_notes::corpus::Writer;

use super::english::{latin, western};
use super::people::{
    anybody, brand, country, drug as invented_drug, foreigner, given, invented_name, masked,
};
use super::vocabulary::{fair_word, listed, prose};
use super::{Scene, word};
use crate::date::{Date, TODAY};
use crate::dice::Dice;
use crate::disease::{ACUTE, CHRONIC, Disease};
use crate::hospital::Hospital;
use crate::patient::Patient;
use crate::{analyte, drug, person, words};

/// A patient, and the hospital around.
pub(super) struct Chinese<'a> {
    hospital: &'a Hospital,
    /// Whether names and places come from lists of their own, for learning.
    learning: bool,
    name: String,
    male: bool,
    age: u32,
    birth: Date,
    id: String,
    phone: String,
    record: String,
    insurance: String,
    address: (String, String),
    relation: &'static str,
    relative: String,
    employer: Option<String>,
}

impl<'a> Chinese<'a> {
    /// A patient of the hospital.
    pub(super) fn of(patient: &Patient, hospital: &'a Hospital) -> Self {
        Chinese {
            hospital,
            learning: false,
            name: patient.name.full(),
            male: patient.sex == Sex::Male,
            age: patient.birth.age_on(TODAY),
            birth: patient.birth,
            id: patient.resident_id().to_owned(),
            phone: patient.phone.to_string(),
            record: format!("{:010}", patient.record_no),
            insurance: format!("{:014}", patient.insurance_no),
            address: (patient.address.full(), patient.address.line.clone()),
            relation: patient.social.contact.relation,
            relative: patient.social.contact.name.full(),
            employer: patient.social.employer.clone(),
        }
    }

    /// Somebody to learn from.
    pub(super) fn invented(hospital: &'a Hospital, dice: &mut Dice) -> Self {
        let birth = Date(dice.between(-14_000, 20_000));
        let county = county(dice);
        let line = line(dice);
        let sequence = dice.between(1, 998) as u16;
        Chinese {
            hospital,
            learning: true,
            name: invented_name(dice),
            male: sequence % 2 == 1,
            age: birth.age_on(TODAY),
            birth,
            id: String::from_utf8_lossy(&resident_id::compose(county, birth.civil(), sequence))
                .into_owned(),
            phone: person::phone(dice).to_string(),
            record: number(dice, 6, 10),
            insurance: number(dice, 10, 16),
            address: (
                [division::full_name(county).unwrap_or_default(), line.clone()].concat(),
                line,
            ),
            relation: word(
                "父亲 母亲 丈夫 妻子 儿子 女儿 哥哥 妹妹 侄子 儿媳 同事 邻居 外孙",
                dice,
            ),
            relative: invented_name(dice),
            employer: None,
        }
    }

    fn person(&self, dice: &mut Dice) -> String {
        match self.learning {
            true => invented_name(dice),
            false => self.hospital.somebody(dice),
        }
    }

    fn term(&self, kind: Kind, dice: &mut Dice) -> &'static str {
        if !self.learning {
            return match kind {
                Kind::Drug => dice.pick(drug::ALL).name,
                Kind::Diagnosis => disease(dice).name,
                _ => dice.pick(analyte::ALL).name,
            };
        }
        // Some of each list, and some of the tables from which notes are written: which drugs there
        // are is no secret.
        let listed: Vec<&str> = dictionary::listed(kind).filter(|word| !word.is_ascii()).collect();
        dice.pick(&listed)
    }

    fn organisation(&self, gap: &str, dice: &mut Dice) -> String {
        if !self.learning {
            return match (gap, &self.employer) {
                ("hospital", _) if dice.chance(400) => self.hospital.name().to_owned(),
                ("hospital", _) => {
                    let county =
                        division::lookup(county(dice)).map_or("", |division| division.name);
                    let end = word(
                        "人民医院 中心医院 中医院 第二医院 妇幼保健院 中西医结合医院 骨科医院 \
                         镇中心卫生院",
                        dice,
                    );
                    [county, end].concat()
                }
                (_, Some(employer)) => employer.clone(),
                ("school", None) => {
                    format!("{}第{}小学", self.hospital.city(), word("一 二 三 四", dice))
                }
                (_, None) => format!(
                    "{}{}{}公司",
                    self.hospital.city(),
                    word(words::BRANDS, dice),
                    word(words::TRADES, dice)
                ),
            };
        }
        let place = match dice.below(4) {
            0 => String::new(),
            1 => division::lookup(county(dice))
                .map_or_else(String::new, |division| division.name.to_owned()),
            _ => city(dice),
        };
        let brand: String = match dice.below(10) {
            0..3 => fair_word(dice).to_owned(),
            3 => listed("noun", dice).to_owned(),
            _ => (0..dice.between(2, 3)).map(|_| given(dice)).collect(),
        };
        let (front, end) = match gap {
            "hospital" => (
                if dice.chance(500) { String::new() } else { brand },
                "人民医院 第一人民医院 第三人民医院 中医医院 中心医院 附属医院 \
                 医科大学附属第一医院 大学第二附属医院 妇幼保健院 儿童医院 肿瘤医院 口腔医院 \
                 协和医院 总医院 社区卫生服务中心 卫生院 省人民医院 市立医院 医院 医院南院 \
                 职工医院 胸科医院 眼科医院",
            ),
            "school" => (
                brand,
                "小学 中学 第二中学 第一中学 第五中学 实验小学 中心小学 师范学院 实验学校 幼儿园 \
                 大学 职业学院 高级中学 附中 外国语学校",
            ),
            _ if dice.chance(500) => {
                let any = listed("noun", dice);
                let trade = word(
                    "贸易 运输 环保 装饰 模具 五金 塑料 包装 印刷 电器 仪表 制药 地产 地产开发 \
                     置业 传媒 教育科技 酒店管理 农业 水产 汽修 家政 通信 电力 燃气 建设工程 信息 \
                     机械 新材料 食品加工 服饰 百货 餐饮服务 物业服务 工程咨询",
                    dice,
                );
                (
                    [brand.as_str(), if dice.chance(300) { any } else { trade }].concat(),
                    "公司 有限公司 有限责任公司 集团 厂 店 中心 股份有限公司",
                )
            }
            _ => (
                brand,
                "公司 有限公司 商贸公司 信息科技公司 财政局 教育局 便利店 科技有限公司 机械厂 \
                 建筑公司 集团 纺织厂 物业公司 食品有限公司 超市 银行 保险公司 税务局 公安局 \
                 供电局 电子厂 煤矿 钢铁厂 酒店 装饰公司 快递公司 律师事务所 出版社 水泥厂 服装厂 \
                 研究所 农场 运输队",
            ),
        };
        [place, front, word(end, dice).to_owned()].concat()
    }
}

impl Scene for Chinese<'_> {
    fn fill(&mut self, gap: &str, dice: &mut Dice, out: &mut Writer) -> bool {
        let first = |name: &str| match chinese_surname(name) {
            Some(end) => name[..end].to_owned(),
            None => name.to_owned(),
        };
        let (kind, text) = match gap {
            "name" => (Kind::PersonName, self.name.clone()),
            "surname" if self.learning || dice.chance(500) => {
                (Kind::PersonName, first(&self.person(dice)))
            }
            "surname" => (Kind::PersonName, first(&self.name)),
            "doctor" | "nurse" => (Kind::PersonName, self.person(dice)),
            "relative" if dice.chance(600) => (Kind::PersonName, self.relative.clone()),
            "relative" => (Kind::PersonName, self.person(dice)),
            "id" => (Kind::CnResidentId, self.id.clone()),
            "phone" if self.learning && dice.chance(400) => {
                let number = person::phone(dice).to_string();
                let sign = dice.pick(&["-", " "]);
                (Kind::Phone, [&number[..3], sign, &number[3..7], sign, &number[7..]].concat())
            }
            "phone" => (Kind::Phone, self.phone.clone()),
            "tel" => (
                Kind::Phone,
                format!("0{}-{}", dice.between(310, 999), dice.between(2_100_000, 88_999_999)),
            ),
            "mrn" => (Kind::MedicalRecordNumber, self.record.clone()),
            "inpatient" => {
                (Kind::InpatientNumber, [word("ZY IP 00 2", dice), &number(dice, 6, 8)].concat())
            }
            "visit" => {
                (Kind::VisitNumber, [word("MZ US CT 20 B", dice), &number(dice, 6, 9)].concat())
            }
            "insurance" => (Kind::InsuranceNumber, self.insurance.clone()),
            "serial" => (Kind::DeviceId, [word("SN XJ TK", dice), &number(dice, 7, 10)].concat()),
            "card" => (Kind::BankCard, card(dice)),
            "plate" => {
                let province = word("京 沪 浙 苏 粤 鲁 川 鄂 湘 皖 豫 冀", dice);
                (
                    Kind::LicencePlate,
                    format!(
                        "{province}{}{}",
                        word("A B C D E", dice),
                        dice.between(10_000, 99_999)
                    ),
                )
            }
            "email" => (
                Kind::Email,
                format!("{}@{}", self.phone, word("qq.com 163.com sina.com outlook.com", dice)),
            ),
            "wechat" => (
                Kind::UniqueId,
                format!("{}{}", word("wx_ li zhang happy sunny", dice), number(dice, 4, 8)),
            ),
            "address" => (Kind::Address, self.address.0.clone()),
            "short_address" => (Kind::Address, self.address.1.clone()),
            "city" => (Kind::Geography, city(dice)),
            "village" => {
                let name: String = invented_name(dice).chars().take(2).collect();
                (Kind::Geography, name + word("镇 村 乡 路 街 县 庄 山 桥 家村", dice))
            }
            "who" => (Kind::PersonName, anybody(dice)),
            "masked" => (Kind::PersonName, masked(dice)),
            "foreign" => (Kind::PersonName, foreigner(dice)),
            "country" => (Kind::Geography, country(dice).to_owned()),
            "province" => {
                let all: Vec<&str> =
                    division::all(Level::Province).map(|division| division.name).collect();
                (Kind::Geography, dice.pick(&all).to_owned())
            }
            "county" => (
                Kind::Geography,
                division::lookup(county(dice)).map_or("西湖区", |d| d.name).to_owned(),
            ),
            "hospital" => (Kind::Institution, self.organisation(gap, dice)),
            "employer" | "school" => (Kind::Employer, self.organisation(gap, dice)),
            "date" | "day" | "month" => {
                (Kind::EventDate, date(gap, Date(dice.between(TODAY.0 - 1_600, TODAY.0)), dice))
            }
            "birth" => (Kind::BirthDate, date("date", self.birth, dice)),
            "brand" => (Kind::Institution, brand(dice)),
            "drug" if self.learning && dice.chance(400) => {
                return write(out, Writer::term, &invented_drug(dice));
            }
            "drug" => return write(out, Writer::term, self.term(Kind::Drug, dice)),
            "disease" => return write(out, Writer::term, self.term(Kind::Diagnosis, dice)),
            "test" => return write(out, Writer::term, self.term(Kind::Measure, dice)),
            "eponym" => {
                return write(
                    out,
                    Writer::term,
                    word(if self.learning { EPONYMS } else { OTHER_EPONYMS }, dice),
                );
            }
            "noun" | "verb" | "adjective" | "adverb" | "idiom" => {
                out.plain(listed(gap, dice));
                return true;
            }
            "words" | "clause" => {
                out.plain(&prose(if gap == "words" { 3 } else { 9 }, dice));
                return true;
            }
            "latin" => {
                out.plain(&latin(dice));
                return true;
            }
            "western" => (Kind::PersonName, western(dice)),
            _ => {
                let text = match gap {
                    "sex" => if self.male { "男" } else { "女" }.to_owned(),
                    "age" => self.age.to_string(),
                    "relation" => self.relation.to_owned(),
                    "department" => disease(dice).department.to_owned(),
                    "complaint" => {
                        let complaints = disease(dice).complaints;
                        dice.pick(complaints).to_owned()
                    }
                    "since" => {
                        word("2小时 半天 3天 1周 2周 1月余 3月 半年 1年 5年 10余年 数天", dice)
                            .to_owned()
                    }
                    "time" => format!("{:02}:{:02}", dice.below(24), dice.below(60)),
                    "year" => dice.between(1995, 2025).to_string(),
                    "n" => dice.between(1, 9).to_string(),
                    "n2" => dice.between(60, 110).to_string(),
                    "bp" => format!("{}/{}", dice.between(100, 180), dice.between(60, 110)),
                    "lab" => format!(
                        "{}.{}{}",
                        dice.below(90),
                        dice.below(100),
                        word("mmol/L g/L ×10^9/L U/L % ng/ml μmol/L", dice)
                    ),
                    "dose" => format!(
                        "{}{}",
                        dice.pick(&[5, 10, 20, 25, 50, 75, 100, 250, 500]),
                        word("mg qd mg片 ml IU", dice)
                    ),
                    _ => return false,
                };
                out.plain(&text);
                return true;
            }
        };
        let own = match gap {
            "name" | "id" | "phone" | "mrn" | "insurance" | "birth" => true,
            "address" | "short_address" => true,
            "relative" => text == self.relative,
            "employer" => self.employer.as_ref() == Some(&text),
            _ => false,
        };
        out.labelled_as(kind, &text, own);
        true
    }

    fn record(&self) -> Vec<(Kind, String)> {
        let (year, month, day) = self.birth.civil();
        let mut record = vec![
            (Kind::PersonName, self.name.clone()),
            (Kind::BirthDate, format!("{year}-{month:02}-{day:02}")),
            (Kind::CnResidentId, self.id.clone()),
            (Kind::Phone, self.phone.clone()),
            (Kind::MedicalRecordNumber, self.record.clone()),
            (Kind::InsuranceNumber, self.insurance.clone()),
            (Kind::Address, self.address.0.clone()),
            (Kind::PersonName, self.relative.clone()),
        ];
        record.extend(self.employer.clone().map(|employer| (Kind::Employer, employer)));
        record
    }
}

fn write(out: &mut Writer, how: fn(&mut Writer, &str), text: &str) -> bool {
    how(out, text);
    true
}

fn disease(dice: &mut Dice) -> &'static Disease {
    if dice.chance(500) {
        &CHRONIC[dice.below(CHRONIC.len() as u32) as usize]
    } else {
        &ACUTE[dice.below(ACUTE.len() as u32) as usize]
    }
}

fn number(dice: &mut Dice, shortest: i32, longest: i32) -> String {
    (0..dice.between(shortest, longest)).map(|_| char::from(b'0' + dice.below(10) as u8)).collect()
}

/// A number of a card with its check digit.
fn card(dice: &mut Dice) -> String {
    let mut digits = format!("6222{}", number(dice, 14, 14)).into_bytes();
    let check = medveil_identifiers::code::luhn::check_digit(&digits).unwrap_or(b'0');
    digits.push(if check.is_ascii_digit() { check } else { b'0' + check });
    String::from_utf8_lossy(&digits).into_owned()
}

/// Counties by code, and cities by name.
fn divisions() -> &'static (Vec<u32>, Vec<&'static str>) {
    static DIVISIONS: OnceLock<(Vec<u32>, Vec<&'static str>)> = OnceLock::new();
    DIVISIONS.get_or_init(|| {
        let all = |level| division::all(level).filter(|division| !division.is_placeholder());
        let cities =
            all(Level::Prefecture).map(|city| city.name).filter(|name| name.ends_with('市'));
        (all(Level::County).map(|county| county.code).collect(), cities.collect())
    })
}

fn county(dice: &mut Dice) -> u32 {
    dice.pick(&divisions().0)
}

/// 杭州 or 杭州市.
fn city(dice: &mut Dice) -> String {
    let name = dice.pick(&divisions().1);
    let stem = name.strip_suffix('市').filter(|stem| stem.chars().count() >= 2);
    stem.filter(|_| dice.chance(500)).unwrap_or(name).to_owned()
}

/// A street or a village of any name.
fn line(dice: &mut Dice) -> String {
    let mut name =
        |least, most| (0..dice.between(least, most)).map(|_| given(dice)).collect::<String>();
    let (a, b, c) = (name(1, 2), name(2, 2), name(1, 2));
    let b = if dice.chance(400) { fair_word(dice).to_owned() } else { b };
    let (n, m) = (dice.between(1, 999), dice.between(1, 40));
    match dice.below(6) {
        0 => format!("{a}{}镇{c}村{m}组{n}号", word("家 山 河 沟 桥 湾", dice)),
        1 => format!("{a}{}乡{c}{}村", word("林 山 水 塘", dice), word("庄 屯 寨 坪", dice)),
        2 => format!("{b}{}{n}号", word("路 街 大道 巷 弄 南路 北街 东路", dice)),
        3 => format!("{b}{}{n}弄{m}号{m}0{}室", word("路 街 中路", dice), dice.between(1, 9)),
        4 => format!(
            "{b}{}{m}栋{}单元{n}室",
            word("小区 花园 家园 公寓 苑 新村 名城 府", dice),
            dice.between(1, 6)
        ),
        _ => format!("{b}街道{c}社区{b}{}{n}号{m}幢{n}室", word("路 街", dice)),
    }
}

fn date(gap: &str, date: Date, dice: &mut Dice) -> String {
    let (year, month, day) = date.civil();
    match (gap, dice.below(6)) {
        ("day", 0..4) => format!("{month}月{day}日"),
        ("day", 4) => format!("{month}月{day}号"),
        ("day", _) => format!("{month}.{day}"),
        ("month", 0..5) => format!("{year}年{month}月"),
        ("month", _) => format!("{year}-{month:02}"),
        (_, 0 | 1) => format!("{year}-{month:02}-{day:02}"),
        (_, 2 | 3) => format!("{year}年{month}月{day}日"),
        (_, 4) => format!("{year}/{month}/{day}"),
        _ => format!("{year}.{month:02}.{day:02}"),
    }
}

const EPONYMS: &str = "帕金森 霍奇金 克罗恩 库欣 桥本 梅尼埃 雷诺 墨菲 巴宾斯基 布鲁津斯基 克尼格 \
                       弗利 格拉斯哥 阿普加 巴雷特 川崎 马方 唐氏 Murphy Foley Babinski Kernig \
                       Hoffmann Crohn Hodgkin Glasgow Apgar Romberg Braden Child-Pugh Cushing \
                       Graves 吉兰-巴雷 阿尔茨海默 艾迪生 白塞 亨廷顿";
const OTHER_EPONYMS: &str = "帕金森 霍奇金 阿尔茨海默 贝赫切特 舍格伦 柯萨奇 特纳 罗姆伯格 Murphy \
                             Rovsing Wernicke Charcot Koplik Horner";
