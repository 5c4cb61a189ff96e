use medveil_identifiers::code::calendar::Date;
use proptest::prelude::*;

use crate::{Cleaner, DEMOGRAPHICS, Days, Kind, Note, Scope, Tags, find_mentions};

const RECORD: [(Kind, &str); 7] = [
    (Kind::PersonName, "吕凤兰"),
    (Kind::PersonName, "Hope Lindqvist"),
    (Kind::Employer, "邢台轧辊集团有限公司"),
    (Kind::Address, "河北省邢台市隆尧县双碑乡木花村12号"),
    (Kind::Address, "41 Quarry Bend Road, Tull"),
    (Kind::Occupation, "裱画匠"),
    (Kind::BirthDate, "1951-03-09"),
];

/// The text with its findings in braces.
fn marked(cleaner: Cleaner<'_>, record: &[(Kind, &str)], text: &str) -> String {
    let mut days = Days::default();
    Date::new(2024, 6, 20)
        .into_iter()
        .filter(|_| !record.is_empty())
        .for_each(|it| days.insert(it));
    let mentions = &|text: &str| find_mentions(text, record.iter().copied(), days);
    let note = Note { text, known: &[], mentions };
    let mut marked = text.to_owned();
    for finding in cleaner.clean_note(note, &Tags, &mut String::new(), None).found.iter().rev() {
        marked.insert(finding.end, '}');
        marked.insert(finding.start, '{');
    }
    marked
}

#[track_caller]
pub(crate) fn assert_finds(cleaner: Cleaner<'_>, record: &[(Kind, &str)], expected: &[&str]) {
    let found = expected.iter().map(|text| marked(cleaner, record, &text.replace(['{', '}'], "")));
    let wrong: Vec<String> = found.filter(|text| !expected.contains(&text.as_str())).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn short_dates_festivals_and_lunar_days_are_dates() {
    let texts = [
        "{6.18}头颅MRI未见异常，{6-19}尿常规正常，心电图（{6.21}）同前。",
        "{7/16}、{7/18}两次痰培养阴性，末次月经{5.27}。",
        "{腊月廿三}起咳嗽，{农历八月十五}加重，{清明}前后好转，{上月12号}停药。",
        "Worse since {Labor Day}, and fell on the {14th} at home.",
    ];
    assert_finds(Cleaner::default(), &[], &texts);
}

#[test]
fn doses_scores_stages_and_ranges_survive_even_near_a_known_date() {
    let texts = [
        "血糖6.18，尿素氮6.21，pH 7.4，淋巴结（6/19），肌力4/5，可闻及3/6级杂音。",
        "每次1/2片，6-12个月后复查，C6-7椎间盘突出，肿块6.2×6.15cm，血糖波动于6.1-7.8。",
        "诊断：1.2型糖尿病。神志清明，予镇痛，3日后至当地医院复诊，长期在农村生活。",
        "连服6-10日，头孢曲松6.5静滴，牙关紧闭。",
        "Pain 6/10, Christmas disease, stable at Week 12, transferred to ICU.",
    ];
    assert_finds(Cleaner::default(), &RECORD, &texts);
}

#[test]
fn a_doubtful_number_is_a_date_only_near_the_patients_dates() {
    let texts = ["最后一次发作{6.23}。", "最后一次发作11.23。", "{0622}晨抽血。"];
    assert_finds(Cleaner::of(Scope::Passage), &RECORD, &texts);
    // In a note, the event before the number is evidence enough.
    assert_finds(Cleaner::default(), &RECORD, &["最后一次发作{11.23}。", "{0622}晨抽血。"]);
}

#[test]
fn targets_and_limits_survive_where_periods_are_dates() {
    let texts = [
        "血糖目标6.1-7.8。",
        "血糖保持在6.5~7.5即可，上限为6.9。",
        "咳嗽{6.18}-{6.25}。",
        "目标{6.20}出院。",
    ];
    assert_finds(Cleaner::default(), &RECORD, &texts);
}

#[test]
fn a_film_has_a_date_and_a_tablet_has_a_dose() {
    let texts = ["较{11-7}片吸收。", "与{3.5}片对比无变化。", "每次2-6片，较1.5片有效。"];
    assert_finds(Cleaner::default(), &[], &texts);
}

#[test]
fn villages_and_short_names_of_organisations_are_found() {
    let texts = [
        "去年在{湘雅}住院，后转{市二院}，再至{华山}就诊。",
        "家住{榆树屯}，发病前回{野猪坪}探亲。",
        "He farms near {Otter Run}, after ten years with {Dollar Tree}.",
        "She works for {Target} and was seen at {Regions} last year.",
    ];
    assert_finds(Cleaner::default(), &[], &texts);
}

#[test]
fn unnamed_hospitals_and_words_that_begin_like_a_surname_stay() {
    let texts = [
        "曾到多所医院检查，后转入某附属医院。",
        "患者曾先后服用两种药物，子宫如孕10周大小。",
        "其子{曾明}来院，护工{于建华}陪同。",
    ];
    assert_finds(Cleaner::default(), &[], &texts);
}

#[test]
fn spaces_from_ocr_and_traditional_characters_hide_nothing() {
    let texts = ["其 子 {韩 志 强} 陪 同 ， {6.18} 胸 片 正常 。", "{臘月初八}發熱。"];
    assert_finds(Cleaner::default(), &[], &texts);
}

#[test]
fn the_record_is_found_in_the_forms_that_people_use() {
    let texts = [
        "{鳳蘭}不肯吃药，片袋写着{LYU FENGLAN}、{Feng-lan Lv}。",
        "{邢轧}的同事来过，说{木花}那边冷，是{裱画匠}。",
        "{Hope} has hope, and walks along {Quarry Bend}.",
    ];
    assert_finds(Cleaner::default(), &RECORD, &texts);
}

#[test]
fn a_short_surname_goes_with_its_given_name_in_either_order() {
    let texts = ["片袋写着{LV, Fenglan}。", "片袋写着{Fenglan，Lu}。", "片袋写着{LV^FENGLAN}。"];
    assert_finds(Cleaner::default(), &RECORD, &texts);
    assert_finds(Cleaner::default(), &[(Kind::PersonName, "Siew Ng")], &["片袋写着{NG, Siew}。"]);
}

#[test]
fn demographics_are_found_only_on_request_and_medicine_stays() {
    let texts = [
        "患者{女性}，{58}岁，{壮族}，{丧偶}，{初中}文化，{1966年}生，职业：{茶艺师}。",
        "母亲{八十二}岁，育有1男1女。女性盆腔炎3年，躯干部皮疹。",
        "A {sixty-four}-year-old {married} {white} {man}, a {farmer}, with a single white plaque.",
        "{41} yo {Black} {M}, {single}. It is a firm, white, mobile mass.",
        "【年龄】{45}，是一名{45}岁的{女性}。",
        "Seen: Mrs. {Novak} ({64} {F}), who has a catheter (16 F).",
        "{64}{F} with male pattern baldness for 3 years.",
    ];
    assert_finds(Cleaner::default().with_demographics(DEMOGRAPHICS), &[], &texts);
    assert_finds(Cleaner::default(), &[], &["患者女性，58岁，壮族，丧偶。"]);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2000,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn findings_are_never_empty_and_never_split_a_character(
        text in "([0-9６./ （，。：\n\u{301}İ𠮷初十月日岁男在村沟厂鳳兰吕老-]\
                 |at |the |Lv|家住|协和|职业|就诊){0,24}",
        value in "[吕凤兰𠮷村厂在İa1 ,-]{0,8}",
    ) {
        let record = RECORD.map(|(kind, _)| (kind, value.as_str()));
        let marked = marked(Cleaner::default().with_demographics(DEMOGRAPHICS), &record, &text);
        let is_sound = !marked.contains("{}") && !marked.contains("{{");
        prop_assert!(is_sound);
    }
}
