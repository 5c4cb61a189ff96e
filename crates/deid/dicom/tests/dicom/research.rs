//! Tests that images stay fit for research: parameters, labels, reports and timing.

use medveil_deid_core::plan::builtin;
use medveil_dicom::{Executor, Outcome};

use crate::common::{element, holds, item, study, value, with};

const RESEARCH: &str = "imaging-research";
const LIMITED: &str = "hipaa-limited-data-set";

/// A function that releases an image with these elements under a built-in plan.
fn under(name: &str) -> impl Fn(&[Vec<u8>]) -> Vec<u8> {
    let study = study();
    let executor = Executor::new(&builtin::find(name).unwrap().plan(), &study, 1 << 20).unwrap();
    move |elements| {
        let noise = study.noise("images");
        match executor.image(with(elements), &noise.record(0, [0; 32]), &mut executor.scratch()) {
            Ok(Outcome::Released(image)) => image.parts().concat(),
            other => panic!("{other:?}"),
        }
    }
}

fn sequence(tag: u32, elements: &[Vec<u8>]) -> Vec<u8> {
    element(tag, "SQ", &item(elements, false))
}

/// A report with one item.
fn report([code, scheme, meaning]: [&str; 3], value: Vec<u8>) -> Vec<u8> {
    let concept = [
        element(0x0008_0100, "SH", code.as_bytes()),
        element(0x0008_0102, "SH", scheme.as_bytes()),
        element(0x0008_0104, "LO", meaning.as_bytes()),
    ];
    sequence(0x0040_a730, &[sequence(0x0040_a043, &concept), value])
}

#[test]
fn a_measurement_is_true_or_absent_under_every_built_in_plan() {
    let number = sequence(0x0040_a300, &[element(0x0040_a30a, "DS", b"88.25")]);
    let dose = [report(["113838", "DCM", "DLP"], number)];
    for plan in builtin::all() {
        match value(&under(plan.name)(&dose), 0x0040_a30a) {
            Some(number) => assert_eq!(number, "88.25", "{}", plan.name),
            None => assert!(![RESEARCH, LIMITED].contains(&plan.name)),
        }
    }
}

#[test]
fn reports_lose_devices_hospitals_and_staff_but_keep_their_codes() {
    let release = under(RESEARCH);
    for (concept, stays) in [
        (["121013", "DCM", "Device Observer Name"], false),
        (["121009", "DCM", "Organization"], false),
        (["A17", "99ACME", "Performing Physicians Name"], false),
        (["A18", "99ACME", "Application Name"], true),
        (["112039", "DCM", "Tracking Identifier"], true),
    ] {
        let item = report(concept, element(0x0040_a160, "UT", b"apex"));
        let out = release(&[element(0x0008_0020, "DA", b"20121013"), item]);
        assert_eq!((holds(&out, "apex"), holds(&out, concept[0])), (stays, true), "{concept:?}");
    }
}

#[test]
fn names_of_series_and_structures_stay() {
    let labels = "Brainstem|Cochlea_R|OpticChiasm|Areola|CTV_High|PTV 54/30|Bowel Bag|Femur_Head_L|\
        Ax DWI b800|Sag T1 BRAVO|ep2d_diff_mddw_20_p2|Dixon VIBE|Circle of Willis|Thorax 1.0 B70f|\
        PET AC 3D|MR Brain|CT Abdomen Pelvis|MIP 10/5|左侧腮腺|脊髓|\
        68PF_noPAT_PEres100_ES0p59_BW1860_AP|XR Foot Min 3 Views|Delay 5 Min|US Pelvis Ltd";
    for name in [RESEARCH, LIMITED] {
        let release = under(name);
        let is_lost =
            |label: &&str| !holds(&release(&[element(0x3006_0026, "LO", label.as_bytes())]), label);
        assert_eq!(labels.split('|').filter(is_lost).collect::<Vec<_>>(), [""; 0], "{name}");
    }
}

#[test]
fn identifiers_are_found_without_spaces_around_them() {
    for name in [RESEARCH, "gbt-37964-controlled"] {
        let release = under(name);
        let is_kept = |label: &&str| {
            let out = release(&[
                element(0x0008_103e, "LO", label.as_bytes()),
                element(0x0010_0010, "PN", b"Oduya-Lind^Ivo"),
                element(0x0010_0020, "LO", b"H00733204"),
                element(0x0018_1000, "LO", b"45907"),
            ]);
            holds(&out, label)
        };
        let labels = "t2_733204x|ODUYA2|LindKnee|Ivo01|dwi5jan24|t1_240105|prior20210630|\
            vs30Jun2021|sn45907|from 1.3.12.2.1107.5.2.32.35131.77|Dr_Hall_knee|ROI_Ann_Miller|\
            MR HALL";
        assert_eq!(labels.split('|').filter(is_kept).collect::<Vec<_>>(), [""; 0], "{name}");
    }
}

#[test]
fn private_parameters_stay_and_their_dates_shift_with_or_without_a_vr() {
    let release = under(RESEARCH);
    for [date, number, text] in [["DT", "DS", "LO"], ["UN"; 3]] {
        let out = release(&[
            element(0x0009_0011, "LO", b"GEMS_PETD_01"),
            element(0x0009_113b, date, b"20240105091500.00"),
            element(0x0019_0010, "LO", b"GEMS_ACQU_01"),
            element(0x0019_109c, text, b"epi_P0001"),
            element(0x0019_10bb, number, b"-0.707107"),
            element(0x0029_0010, "LO", b"SIEMENS CSA HEADER"),
            element(0x0029_1010, "OB", b"unknown format 20240105"),
            sequence(0x0054_0016, &[element(0x0018_1078, "DT", b"20240105091000")]),
        ]);
        let day = value(&out, 0x0008_0020).unwrap();
        assert!(holds(&out, &format!("{day}091500.00")) && holds(&out, &format!("{day}091000")));
        assert!(holds(&out, "-0.707107") && !holds(&out, "20240105") && !holds(&out, "P0001"));
    }
}

#[test]
fn dates_that_others_know_are_not_shifted() {
    let out = under(RESEARCH)(&[
        element(0x0008_0022, "DA", b"19000101"),
        element(0x0008_0106, "DT", b"20020904"),
        element(0x0018_1200, "DA", b"20230601"),
    ]);
    let dates = [0x0008_0022, 0x0008_0106, 0x0018_1200].map(|tag| value(&out, tag));
    assert_eq!(dates.map(Option::unwrap_or_default), ["", "20020904", ""]);
}

#[test]
fn a_rule_for_all_dates_shifts_no_calibration_date() {
    let out = under("research-cohort")(&[element(0x0018_1200, "DA", b"20230601")]);
    assert_eq!(value(&out, 0x0018_1200).unwrap_or_default(), "");
    assert_eq!(value(&out, 0x0008_0020).unwrap().len(), 8);
}

#[test]
fn a_removed_study_reference_is_empty_only_where_it_is_required() {
    let reference = [sequence(0x0008_1110, &[element(0x0008_1155, "UI", b"1.2.3")])];
    let release = under(RESEARCH);
    assert_eq!(value(&release(&reference), 0x0008_1110), None);
    assert!(value(&release(&[sequence(0x0040_a370, &reference)]), 0x0008_1110).is_some());
}

#[test]
fn an_infant_keeps_its_age_and_the_oldest_share_one() {
    let release = under(RESEARCH);
    let age =
        |age: &str| value(&release(&[element(0x0010_1010, "AS", age.as_bytes())]), 0x0010_1010);
    assert_eq!(["018M", "045Y", "097Y"].map(|raw| age(raw).unwrap()), ["018M", "045Y", "090Y"]);
}

#[test]
fn controlled_plans_keep_the_coded_findings_of_reports() {
    let finding = sequence(0x0040_a168, &[element(0x0008_0100, "SH", b"4147007")]);
    let item = [report(["121071", "DCM", "Finding"], finding)];
    for name in [RESEARCH, LIMITED, "gbt-37964-controlled", "research-cohort"] {
        assert!(holds(&under(name)(&item), "4147007"), "{name}");
    }
}

#[test]
fn an_object_whose_document_would_be_emptied_is_withheld_and_counted() {
    let study = study();
    let executor = Executor::new(&builtin::find(LIMITED).unwrap().plan(), &study, 1 << 20).unwrap();
    let (noise, file) = (study.noise("images"), with(&[element(0x0042_0011, "OB", b"%PDF-1.4")]));
    let outcome = executor.image(file, &noise.record(0, [0; 32]), &mut executor.scratch());
    assert!(matches!(outcome, Ok(Outcome::Dropped(_))));
    assert_eq!(executor.take_lost_documents(), 1);
}
