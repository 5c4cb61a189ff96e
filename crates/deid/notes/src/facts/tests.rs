use proptest::prelude::*;

use crate::informal::tests::assert_finds;
use crate::{Cleaner, DEMOGRAPHICS, Kind, Known, StandIns};

struct Stars;

impl StandIns for Stars {
    fn write(&self, _: Kind, _: &str, _: bool, out: &mut String) {
        out.push('*');
    }
}

fn cleaner() -> Cleaner<'static> {
    Cleaner::default().with_demographics(DEMOGRAPHICS)
}

fn clean(cleaner: Cleaner<'_>, text: &str) -> String {
    let mut out = String::new();
    cleaner.clean(text, &[], &Stars, &mut out);
    out
}

#[test]
fn the_nodes_after_a_pathological_stage_are_no_date() {
    for text in ["Stomach: carcinoma, pT2 N2 (5/21).", "Carcinoma, pN1a (1/17)."] {
        assert_eq!(clean(cleaner(), text), text);
    }
}

#[test]
fn past_ages_and_those_of_relatives_become_bands() {
    for (text, expected) in [
        ("58岁。初潮14岁，四十九岁绝经。", "*岁。初潮[10-14]岁，[40-49]岁绝经。"),
        ("2岁3个月时抽搐。", "[2-4]岁时抽搐。"),
        ("父亲93岁去世。", "父亲[90+]岁去世。"),
        ("Asthma since age seven.", "Asthma since age [5-9]."),
        ("Her aunt had a stroke at age 41.", "Her aunt had a stroke at age [40-49]."),
        ("Colon cancer at 47, stroke at 93.", "Colon cancer at [40-49], stroke at [90+]."),
        ("His 8-year-old sister is well.", "His [5-9]-year-old sister is well."),
    ] {
        assert_eq!(clean(cleaner(), text), expected);
    }
}

#[test]
fn an_age_that_tells_the_present_one_is_hidden() {
    for text in [
        "45岁。44岁时确诊。",
        "两年前（45岁时）确诊。",
        "女，45岁绝经后出血。",
        "患者45岁前胸痛。",
        "联系人：父亲 年龄：4岁",
        "孪生姐姐45岁。",
        "母亲代诉，4岁，发热。",
        "父母带4岁患儿就诊。",
        "患者于45岁时去世。",
        "年龄->45岁",
        "年龄>47岁",
        "A 45-year-old mother of two.",
        "Mother of two, aged 45.",
        "Her mother says that she is 4 years old.",
        "Presents at age 45.",
        "Diagnosed in 2019 at age 45.",
    ] {
        let cleaned = clean(cleaner(), text);
        assert!(!cleaned.contains(['[', '4']), "{cleaned}");
    }
}

#[test]
fn doses_scores_thresholds_and_drugs_stay() {
    let texts = [
        "予肝素12500U皮下注射，住院号{12500U}。",
        "年龄≥65岁计1分，65-74岁者减量，80岁以上慎用。",
        "改阿莫西林口服。",
        "尿素\n3.6\nmmol/L",
        "腋窝淋巴结（3/17）。",
        "Carcinoma at 20 and 35 cm. Onset at 14:30, diagnosed at 28 weeks.",
        "Seen in Respiratory medicine. Referred to Geriatric Medicine.",
        "Apgars 8/9/10. Switched to Vanc.",
        "Homan's sign is negative, says Dr. {Homan}.",
    ];
    assert_finds(cleaner(), &[], &texts);
}

#[test]
fn an_exposure_stays_and_a_demographic_does_not() {
    let texts = [
        "从事电焊工作20年。",
        "{电焊工}，否认粉尘接触史。",
        "当{教师}20年。",
        "He worked as a welder for 20 years.",
        "Fever after a trip to Uganda.",
        "He emigrated from {Uganda}.",
        "Fever after a trip to {New York}.",
    ];
    assert_finds(cleaner(), &[], &texts);
}

#[test]
fn shorthand_is_told_from_ranges_and_fractions() {
    let texts = [
        "Pain began {5/10} after a fall.",
        "Pain is 5/10. It began 2-3 nights ago.",
        "Cr peaked {11-7}. Anion gap 9 (8-16).",
        "用药至{6.24}。",
        "{Lindqvist} aware. Pharmacy aware.",
        "{UWMC} records reviewed. Outside records reviewed.",
    ];
    assert_finds(cleaner(), &[], &texts);
}

#[test]
fn a_date_in_brackets_is_no_telephone() {
    let text = "血常规(2019-04-27)正常";
    assert_eq!(clean(cleaner().except_kinds(&[Kind::EventDate]), text), text);
    assert_eq!(clean(cleaner(), text), "血常规(*)正常");
}

#[test]
fn a_known_name_is_never_a_fact() {
    let known = Known::new([(Kind::PersonName, "Vanco")]);
    assert_eq!(cleaner().find("Gave Vanco 1 g.", &[&known]).len(), 1);
}

#[test]
fn only_thresholds_are_kept_from_the_measured_risk() {
    assert_eq!(crate::without_age_thresholds("70岁，年龄≥65岁"), "70岁，年龄≥*岁");
}

proptest! {
    #[test]
    fn no_text_panics(
        text in "(岁|时|母|age |at |十|九|９|[0-9]{1,3}|[-/.(（>~ \n]|Ab|é|ninety){0,16}"
    ) {
        clean(cleaner(), &text);
    }
}
