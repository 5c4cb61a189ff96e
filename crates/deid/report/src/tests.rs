//! Reports on real runs of the CSV executor, with hostile names and random values.

use std::io::{Seek as _, Write as _};
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_table::{Codec, Protection, TableContext, Terms};
use proptest::prelude::*;

use crate::*;

fn plan(privacy: &str) -> Plan {
    Plan::from_toml(&format!(
        r#"
        [plan]
        name = "test"
        version = 3
        release-model = "controlled"
        title = "A test"
        title-zh = "测试"
        basis = ["PIPL Art. 51"]

        [[rule]]
        match = {{ column = "name" }}
        action = "redact"
        source = "45 CFR 164.514(b)(2)(i)(A)"

        [[rule]]
        match = {{ column = "id" }}
        action = "pseudonymize"

        [[rule]]
        match = {{ column = "k*" }}
        action = "keep"

        {privacy}
        "#
    ))
    .unwrap()
}

const ASKED: &str = "[privacy]\nquasi-identifiers = [\"k0\", \"k1\"]\nsensitive = [\"k2\"]\nmodels \
    = [\"k=5\"]\nmax-risk = 0.2";

fn run(plan: &Plan, csv: &str) -> Report {
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
    let leaves = || study.prf(&["leaves"]);
    let keys = FileKeys {
        input_leaves: leaves(),
        output_leaves: leaves(),
        noise: study.noise("t.csv"),
        kinds: None,
    };
    let cancelled = AtomicBool::new(false);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints { delimiter: Some(b','), header: Some(true), ..Hints::default() },
        cancelled: &cancelled,
        progress: &|_| {},
    };
    let terms = Terms { plan, study: &study, keys: &keys, beside: TableContext::default() };
    let protection = Protection::default();
    let mut input = tempfile::tempfile().unwrap();
    input.write_all(csv.as_bytes()).unwrap();
    input.rewind().unwrap();
    let size = csv.len() as u64;
    let outcome = medveil_table::release(
        Codec::Csv.input(input),
        size,
        Some(&mut Vec::new()),
        &terms,
        protection,
        &job,
    )
    .unwrap();
    let file = FileReport::of_table("t.csv", plan, &outcome);
    Report::new(plan, "s", vec![file]).at("2026-01-02").bound_to([1; 32], [2; 32])
}

fn table(rows: impl IntoIterator<Item = [String; 5]>) -> String {
    let lines = rows.into_iter().map(|row| row.join(",") + "\n");
    "name,id,k0,k1,k2\n".to_owned() + &lines.collect::<String>()
}

fn small() -> String {
    table((0..60).map(|i| {
        [
            format!("n{i}"),
            format!("id{i}"),
            format!("{}", i % 2),
            format!("a{}", i % 3),
            format!("{}.5", i * i % 37),
        ]
    }))
}

/// The visible texts of a page. Each comes with its mark: one of the languages, or a name.
fn texts(html: &str) -> Vec<(String, &'static str)> {
    let mut found = Vec::new();
    let mut open: Vec<(String, &'static str)> = Vec::new();
    let mut rest = html;
    while let Some(at) = rest.find('<') {
        let text = rest[..at].trim();
        let mark =
            open.iter().rev().map(|(_, mark)| *mark).find(|mark| !mark.is_empty()).unwrap_or("");
        if !text.is_empty() {
            found.push((text.to_owned(), mark));
        }
        let end = at + rest[at..].find('>').expect("every tag ends");
        let tag = &rest[at + 1..end];
        if let Some(name) = tag.strip_prefix('/') {
            assert_eq!(open.pop().map(|(open, _)| open).as_deref(), Some(name), "tags nest");
        } else if !tag.starts_with('!') {
            let name = tag.split_whitespace().next().unwrap().to_owned();
            let class =
                tag.split("class=\"").nth(1).and_then(|rest| rest.split('"').next()).unwrap_or("");
            let mark = match () {
                () if ["style", "script", "title"].contains(&name.as_str())
                    || tag.contains("for=\"lang-") =>
                {
                    "skip"
                }
                () if class.split(' ').any(|c| c == "en") => "en",
                () if class.split(' ').any(|c| c == "zh") => "zh",
                () if class.split(' ').any(|c| c == "v") => "name",
                () => "",
            };
            if !["meta", "input"].contains(&name.as_str()) {
                open.push((name, mark));
            }
        }
        rest = &rest[end + 1..];
    }
    assert!(open.is_empty(), "{open:?}");
    found
}

/// A report with everything that a report can say: a breach, every warning, estimates, noise, and
/// rules without columns.
fn talkative() -> Report {
    let plan = plan(ASKED);
    let mut report = run(&plan, &small());
    let mut file = report.files[0].clone();
    file.reasons = vec![Words { en: "reason".into(), zh: "理由".into() }];
    file.items[0].loss = Some(Loss { epsilon: 1.0, delta: 1e-9 });
    file.items[0].counts.invalid = 3;
    let assessment = file.assessment.as_mut().unwrap();
    assessment.utility.complete = false;
    let counts = Counts { changed: 2, ..Counts::default() };
    let rules = [RuleCounts { rule: Some(0), counts }, RuleCounts { rule: None, counts }];
    let side = Side::new(&medveil_deid_core::merkle::Builder::new(Suite::International), 1, 2);
    report.files.push(file);
    report.files.push(FileReport::of_rules(
        "b.ndjson",
        "fhir",
        &plan,
        (&side, &side),
        &rules,
        None,
    ));
    report.loss = Loss { epsilon: 1.0, delta: 1e-9 };
    report
}

#[test]
fn every_sentence_is_in_both_languages() {
    let is_chinese = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
    for verdict in [Verdict::Met, Verdict::Breached, Verdict::NothingRequired, Verdict::NotMeasured]
    {
        let html = Report { verdict, ..talkative() }.to_html(Language::Zh);
        let texts = texts(&html);
        assert!(texts.len() > 200, "{}", texts.len());
        for (i, (text, mark)) in texts.iter().enumerate() {
            match *mark {
                "en" => assert!(
                    !text.chars().any(is_chinese) && texts[i + 1].1 == "zh",
                    "{text} has no Chinese beside it"
                ),
                "zh" => assert!(
                    text.chars().any(|c| is_chinese(c) || "；：，".contains(c)),
                    "{text} is not Chinese"
                ),
                "skip" | "name" => {}
                // Text without a language may only have figures and their symbols.
                _ => assert!(
                    text.split(|c: char| !c.is_alphabetic())
                        .all(|word| ["", "B", "kB", "ε", "δ", "e"].contains(&word)),
                    "`{text}` is in one language only"
                ),
            }
        }
    }
}

#[test]
fn hostile_names_stay_text() {
    let hostile = "k<script>alert(1)</script>\" onload=\"x' &amp; \u{202e}";
    let csv = small().replace(
        "k2",
        &hostile.replace('"', "\"\"").replacen('k', "\"k", 1).replace('\u{202e}', "\u{202e}\""),
    );
    let report = run(&plan("[privacy]\nquasi-identifiers = [\"k0\", \"k1\"]"), &csv);
    assert!(
        report.files[0].items.iter().any(|item| item.place == hostile),
        "{:?}",
        report.files[0].items[4].place
    );
    let html = report.to_html(Language::En);
    assert_eq!(html.matches("<script").count(), 1);
    assert!(!html.contains("\" onload"));
    assert!(html.contains(
        "k&lt;script&gt;alert(1)&lt;/script&gt;&quot; onload=&quot;x' &amp;amp; \u{202e}</bdi>"
    ));
    texts(&html);
    serde_json::from_str::<Value>(&report.to_json_text()).unwrap();
}

#[test]
fn the_page_needs_nothing_from_elsewhere() {
    let html = talkative().to_html(Language::Zh);
    for word in ["http:", "https:", "src=", "url(", "@import", "style=\"", "onclick"] {
        assert!(!html.contains(word), "{word}");
    }
    assert!(
        html.contains("default-src 'none'; style-src &#39;sha256-")
            || html.contains("default-src 'none'; style-src 'sha256-")
    );
    assert_eq!(html.matches("href=").count(), html.matches("href=\"#").count());
    let (style, script) = (html::STYLE, medveil_page::SCRIPT);
    assert!(
        html.contains(&format!("{style}</style>"))
            && html.contains(&format!("<script>{script}</script>"))
    );
}

/// The document on a run in which `guess` of the patients are found by the named columns.
fn measured(report: &Report, guess: f64) -> Document {
    use medveil_deid_core::assess::Grade;
    use medveil_deid_core::plan::Knowledge;
    let grade = Grade {
        knows: Knowledge::NamedColumns,
        guess,
        lower_guess: None,
        interval: [guess; 2],
        certain: 0.0,
        highest: guess,
        exposed: 0.0,
        sought: 60,
        complete: true,
    };
    let measurement = Measurement {
        grades: vec![grade],
        files: vec!["t.csv".to_owned()],
        ..Measurement::new(grade.knows, None)
    };
    Document::for_recipient(report, Recipient::default(), Some(&measurement))
}

fn first_page(document: &Document) -> String {
    let html = document.to_html(Language::En);
    texts(&html);
    let (_, body) = html.split_once("<main>").unwrap();
    body.split_once("<nav class=\"contents\"").unwrap().0.to_owned()
}

#[test]
fn a_release_without_demographics_is_judged_by_every_released_value() {
    use medveil_deid_core::plan::Knowledge;
    let mut conclusion = measured(&run(&plan(ASKED), &small()), 0.01).conclusion.unwrap();
    (conclusion.knows, conclusion.guess) = (Knowledge::Demographics, None);
    assert_eq!(conclusion.sharing(), Sharing::Unmeasured);
    conclusion.grades[0].knows = Knowledge::Everything;
    assert_eq!(conclusion.sharing(), Sharing::LowRisk);
    assert!(conclusion.risk().en.contains("no recognised column"));
}

#[test]
fn a_refusal_advises_another_plan_only_if_that_can_help() {
    use medveil_deid_core::assess::{Accuracy, Grade, PatientCount};
    use medveil_deid_core::plan::Knowledge;
    let mut report = run(&plan(ASKED), &small());
    let grade = measured(&report, 0.9).conclusion.unwrap().grades[0];
    let advice = |report: &Report, knows, count| {
        let measurement = Measurement {
            grades: vec![Grade { knows, ..grade }],
            patients: Some(PatientCount { count, accuracy: Accuracy::Exact }),
            ..Measurement::new(knows, Some(0.2))
        };
        excess_risk(&measurement, report).unwrap().en
    };
    assert!(advice(&report, Knowledge::OneVisit, 5).contains("research-cohort"));
    assert!(advice(&report, Knowledge::OneVisit, 4).contains("hipaa-limited-data-set"));
    assert!(!advice(&report, Knowledge::Demographics, 50).contains("research-cohort"));
    report.files[0].format = "text".to_owned();
    assert!(advice(&report, Knowledge::Demographics, 50).contains("without the note files"));
}

#[test]
fn an_overall_risk_that_a_few_patients_decide_is_explained() {
    let mut grading = measured(&run(&plan(ASKED), &small()), 0.1).grading;
    for (ra, is_explained) in [(Some(0.0), false), (Some(0.03), true), (None, true)] {
        grading.parts.iter_mut().for_each(|part| part.risk.ra = ra);
        assert_eq!(grading.summary().unwrap().en.contains("any patient's risk"), is_explained);
    }
}

#[test]
fn the_headline_follows_from_the_conclusion() {
    let report = run(&plan(ASKED), &small());
    let sharing = |model, guess| {
        let mut report = report.clone();
        report.plan.release_model = model;
        measured(&report, guess).sharing()
    };
    assert_eq!(sharing(ReleaseModel::Controlled, 0.1), Sharing::LowRisk);
    assert_eq!(sharing(ReleaseModel::Controlled, 0.9), Sharing::UnderContract);
    assert_eq!(sharing(ReleaseModel::Enclave, 0.9), Sharing::InEnclave);
    assert_eq!(sharing(ReleaseModel::Public, 0.1), Sharing::JudgeFirst);
    let unmeasured = Document::for_recipient(&report, Recipient::default(), None);
    assert_eq!(unmeasured.sharing(), Sharing::Unmeasured);
    let breached = run(&plan(&ASKED.replace("k=5", "k=11")), &small());
    assert_eq!(measured(&breached, 0.1).sharing(), Sharing::Withhold);
}

#[test]
fn the_headline_does_not_promise_that_answers_permit_publication() {
    let headline = |model| {
        let mut report = run(&plan(ASKED), &small());
        report.plan.release_model = model;
        let mut conclusion = measured(&report, 0.9).conclusion.unwrap();
        conclusion.open_questions = 1;
        conclusion.headline().en
    };
    assert!(headline(ReleaseModel::Public).ends_with("anonymous. It also has 1 open question."));
    assert!(headline(ReleaseModel::Controlled).ends_with("Answer 1 open question first."));
}

#[test]
fn a_column_that_tables_treat_differently_is_named_with_its_table() {
    let mut report = run(&plan(ASKED), &small());
    let mut visits = FileReport { path: "visits.csv".to_owned(), ..report.files[0].clone() };
    visits.items.iter_mut().find(|item| item.place == "id").unwrap().action = "redact".into();
    report.files.push(visits);
    let groups = report.treated_columns();
    let names = |at: usize| Vec::from_iter(groups[at].1.iter().map(|name| name.en.as_str()));
    assert_eq!(names(0), ["name", "visits.id"]);
    assert_eq!(names(1), ["t.id"]);
}

#[test]
fn the_summary_of_images_says_what_the_profile_does_to_dates() {
    let side = Side::new(&medveil_deid_core::merkle::Builder::new(Suite::International), 1, 2);
    let rules = [RuleCounts { rule: None, counts: Counts { changed: 2, ..Counts::default() } }];
    for (name, expected) in [("imaging-research", "Dates shifted"), ("dicom-basic", "Removed")] {
        let plan = medveil_deid_core::plan::builtin::find(name).unwrap().plan();
        let file = FileReport::of_rules("images", "dicom", &plan, (&side, &side), &rules, None);
        let mut groups = treated_in([&file].into_iter(), &[]);
        groups.retain(|(_, names)| names.iter().any(|name| name.en == "Dates of images"));
        assert_eq!(Vec::from_iter(groups.iter().map(|(title, _)| title.en)), [expected]);
    }
}

#[test]
fn the_first_page_has_the_verdict_the_pictures_and_the_signatures() {
    let csv = small().replace("k2\n", "other\n");
    let report = run(&plan("[privacy]\nquasi-identifiers = [\"k0\", \"k1\"]"), &csv);
    let page = first_page(&measured(&report, 0.17));
    for part in ["low enough to share", "up to 17 of 100", "Mostly lost", "Privacy officer"] {
        assert!(page.contains(part), "{part}");
    }
    let (_, found) = page.split_once("class=\"found\" d=\"").unwrap();
    assert_eq!(found.split('"').next().unwrap().matches('M').count(), 17);
    assert!(page.contains(&hex::encode([2; 32])), "the signature binds the data");
}

#[test]
fn equal_risks_are_drawn_once_and_the_appendix_is_closed() {
    use medveil_deid_core::assess::Grade;
    use medveil_deid_core::plan::Knowledge;
    let mut document = measured(&run(&plan(ASKED), &small()), 0.3);
    let grades = &mut document.conclusion.as_mut().unwrap().grades;
    for knows in [Knowledge::OneVisit, Knowledge::TwoDates, Knowledge::Everything] {
        grades.push(Grade { knows, guess: 1.0, ..grades[0] });
    }
    let page = first_page(&document);
    let (limited, beyond) = page.split_once("What only the contract protects against").unwrap();
    assert_eq!([limited, beyond].map(|part| part.matches("class=\"found\"").count()), [1, 1]);
    assert!(beyond.contains("With demographics and two dates: 100."));
    assert!(page.contains("<details id=\"appendix\">"));
}

#[test]
fn a_need_is_met_only_within_the_loss_that_its_precision_tolerates() {
    use medveil_deid_core::account::{Difference, Entry, Holder, Outcomes, Variable};
    let mut conclusion = measured(&run(&plan(ASKED), &small()), 0.1).conclusion.unwrap();
    assert_eq!(conclusion.needs(), None);
    for (need, changed, emptied, is_met) in [
        ("default", 50, 25, true),
        ("default", 0, 26, false),
        ("5 years", 90, 5, true),
        ("5 years", 90, 6, false),
        ("exact", 6, 0, false),
    ] {
        let all =
            Outcomes { exact: 100 - changed - emptied, changed, emptied, ..Outcomes::default() };
        conclusion.variables = vec![Variable {
            source: "t.csv".into(),
            name: "age".into(),
            name_zh: None,
            kind: Some(Kind::Age),
            holder: Holder::Table,
            is_wanted: true,
            need: Some(need.into()),
            difference: Difference::Coarser,
            unit: None,
            entry: Entry { all, ..Entry::default() },
        }];
        assert_eq!(conclusion.needs().unwrap().en.ends_with("are met."), is_met, "{need}");
        let panel = html::verdict_panel(&conclusion, Language::En).into_string();
        assert_eq!(panel.contains(">Met<"), is_met);
    }
}

#[test]
fn a_need_is_not_met_by_coarser_dates_a_lost_column_or_a_refused_release() {
    use medveil_deid_core::account::{Difference, Entry, Holder, Outcomes, Variable};
    let mut shifted = measured(&run(&plan(ASKED), &small()), 0.1).conclusion.unwrap();
    shifted.variables = vec![Variable {
        source: "t.csv".into(),
        name: "admitted".into(),
        name_zh: None,
        kind: Some(Kind::EventDate),
        holder: Holder::Table,
        is_wanted: true,
        need: Some("default".into()),
        difference: Difference::Shifted,
        unit: None,
        entry: Entry { all: Outcomes { changed: 100, ..Outcomes::default() }, ..Entry::default() },
    }];
    assert_eq!(shifted.needs().unwrap().en, "The study's needs are met.");

    let mut coarser = shifted.clone();
    coarser.variables[0].difference = Difference::Coarser;
    let lost_needed = [("t.csv".to_owned(), "admitted".to_owned())].into();
    let lost = Conclusion { lost_needed, ..shifted.clone() };
    for short in [coarser, lost] {
        assert_eq!(short.needs().unwrap().en, "These needs are not fully met: admitted.");
    }

    let refused = Conclusion { next_steps: vec![NextStep::Withhold], ..shifted };
    assert_eq!(refused.needs(), None);
}

#[test]
fn a_note_that_needs_no_action_is_no_warning() {
    let mut report = run(&plan(ASKED), &small());
    report.files[0].warnings = vec![Warning::known_shift()];
    let document = measured(&report, 0.1);
    assert!(document.checklist().is_empty() && !first_page(&document).contains("Before you sign"));
    assert!(document.to_html(Language::En).contains("as if dates were not shifted"));
}

#[test]
fn no_claim_on_risk_extends_to_an_unmeasured_file() {
    let mut report = run(&plan(ASKED), &small());
    report.verdict = Verdict::Met;
    assert!(!first_page(&measured(&report, 0.1)).contains("measured data only"));
    let note = FileReport { path: "note.txt".to_owned(), ..report.files[0].clone() };
    report.files.push(note);
    let page = first_page(&measured(&report, 0.1));
    for claim in ["of 100 patients", "are met"] {
        assert!(page.contains(&format!("{claim} (in the measured data only)")), "{claim}");
    }
}

#[test]
fn the_first_page_stays_short_with_many_tables_and_lists_no_notes() {
    let mut report = run(&plan(ASKED), &small());
    let warning = |code, en: String| Warning { code, words: Words { en, zh: "警告".into() } };
    let table = |number: u32| {
        let mut file = report.files[0].clone();
        file.warnings.push(warning(Warning::JOIN_CHECKED, "all rows match".into()));
        file.warnings.push(warning("note", format!("remark {number}")));
        file.warnings.extend((number == 39).then(|| warning("residual", "a leak".into())));
        FileReport { path: format!("t{number}.csv"), ..file }
    };
    report.files = (0..40).map(table).collect();
    let document = measured(&report, 0.1);
    let page = first_page(&document);
    assert!(page.contains("a leak") && !page.contains("all rows match"));
    assert!(page.matches("<li").count() < 15 && page.contains("more: read them in the appendix"));
    assert!(document.to_html(Language::En).contains("remark 39"));
}

#[test]
fn the_columns_of_a_wide_release_move_to_the_appendix() {
    let mut document = measured(&run(&plan(ASKED), &small()), 0.1);
    let column = |at| ManifestColumn::new(format!("marker_{at}"), Treatment::Unchanged, false);
    document.manifest.contents[0].columns = (0..2000).filter_map(column).collect();
    let page = first_page(&document);
    assert!(page.contains("Read all 2000 columns") && !page.contains("marker_1999"));
    assert!(document.to_html(Language::En).contains("marker_1999"));
}

#[test]
fn the_verdict_follows_from_the_requirements() {
    assert_eq!(run(&plan(ASKED), &small()).verdict, Verdict::Met);
    let strict = ASKED.replace("k=5", "k=11");
    let report = run(&plan(&strict), &small());
    assert_eq!(report.verdict, Verdict::Breached);
    assert_eq!(
        report.files[0].reasons[0].en,
        "the smallest class has 10 persons; the plan asks for k = 11"
    );
    assert_eq!(run(&plan(""), &small()).verdict, Verdict::NothingRequired);
    assert_eq!(Report::new(&plan(ASKED), "s", vec![]).verdict, Verdict::NotMeasured);
}

#[test]
fn epsilon_adds_up_over_the_values_of_a_record() {
    let one = Loss { epsilon: 0.1, delta: 1e-9 };
    assert_eq!(Loss::sum([one; 3].into_iter()), Some(Loss { epsilon: 0.3, delta: 3e-9 }));
    assert_eq!(Loss::sum(std::iter::empty()), None);
    assert_eq!(
        Loss::of_parameters(&serde_json::json!({ "epsilon": 0.1, "delta": 1e-9 })),
        Some(one)
    );
    assert_eq!(Loss::of_parameters(&Value::Null), None);
}

#[test]
fn kept_identifiers_and_dropped_columns_are_warned_of() {
    let csv = "name,k_phone,other\n".to_owned()
        + &(0..50).map(|i| format!("Zhang San,138001380{i:02},q{}z\n", i % 3)).collect::<String>();
    let report = run(&plan(""), &csv);
    let kinds: Vec<_> = report.files[0].items.iter().map(|item| item.kind).collect();
    assert_eq!(kinds, [Some(Kind::PersonName), Some(Kind::Phone), None]);
    let codes: Vec<&str> = report.files[0].warnings.iter().map(|warning| warning.code).collect();
    assert_eq!(
        codes,
        [
            "direct-identifiers-kept",
            "unmatched-dropped",
            "source-order",
            "no-quasi-identifiers",
            "columns-lost"
        ]
    );
}

#[test]
fn kept_identifiers_make_the_verdict_red_and_the_risk_certain() {
    let rows: String = (0..50).map(|i| format!("a,b,c,138001380{i:02}\n")).collect();
    for privacy in [ASKED, ""] {
        let exact = run(&plan(privacy), &format!("k0,k1,k2,k_phone\n{rows}"));
        for report in [exact.leaving(), exact] {
            assert_eq!(report.verdict, Verdict::Breached);
            assert!(report.files[0].reasons.is_empty(), "the plan allows the release");
            let assessment = report.files[0].assessment.as_ref().unwrap();
            assert_eq!(assessment.after.as_ref().unwrap().prosecutor.average.value, 1.0);
            assert_eq!(assessment.found.unwrap().certain, 1.0);
            assert!(report.to_html(Language::En).contains("class=\"verdict breached\""));
        }
    }
}

#[test]
fn a_join_with_a_small_class_lowers_the_level_of_the_release() {
    let plan = plan(ASKED);
    let level = |min_class| {
        let parts = vec!["a.csv".to_owned(), "b.csv".to_owned()];
        let join = Joined { parts, patients: 60, classes: 8, min_class, below: 0, required: None };
        let report = run(&plan, &small()).joined(vec![join], None, &plan);
        Grading::new(&report, "controls=high,prevalence=1e-6".parse().unwrap(), None, false).level
    };
    assert_eq!([5, 4].map(|size| level(size).unwrap().number()), [3, 2]);
}

#[test]
fn only_the_stewards_page_shows_counts_of_the_input() {
    let report = run(&plan(ASKED), &small());
    let [exact, released] = [&report, &report.leaving()].map(|it| it.to_html(Language::En));
    for heading in [">Replaced<", ">Input<", "2 → 2"] {
        assert!(exact.contains(heading) && !released.contains(heading), "{heading}");
    }
    assert!(!released.contains("1 → 2") && released.contains(">Share of records<"));
}

#[test]
fn a_column_outside_the_grant_is_not_lost() {
    let mut file = run(&plan(""), "k0,glucose,weight\na,5.1,70\nb,6.2,81\n").files.remove(0);
    assert_eq!(file.lost_columns(), ["glucose", "weight"]);
    file.mark_not_granted(&["glucose".to_owned()].into());
    assert_eq!(file.lost_columns(), ["weight"]);
    let warning = file.warnings.iter().find(|it| it.code == Warning::COLUMNS_LOST).unwrap();
    assert!(warning.words.en.ends_with(": weight"));
}

#[test]
fn local_recoding_is_explained_without_levels_or_a_claim_of_optimality() {
    let found = serde_json::json!({
        "metric": "local", "score": 0.4, "suppressed": 0, "allowed": 0, "classes": 6, "models": [],
        "columns": [{
            "column": "k0", "hierarchy": "band", "level": 1, "highest": 1, "values": 2, "labels": 2,
            "loss": 0.6
        }]
    });
    let mut report = run(&plan(ASKED), &small());
    report.files[0].search = Some(Generalised::new(&serde_json::from_value(found).unwrap()));
    assert_eq!(report.files[0].lost_columns(), ["k0"]);
    let warnings = warning::on_utility(&report.files[0]);
    assert_eq!(
        warnings[1].words.en,
        "recoded class by class: k0 (the middle of a band that contains the true value)"
    );
    let html = report.leaving().to_html(Language::En);
    assert!(html.contains("Bands can overlap") && html.contains("取真实值所在区间的中点"));
    assert!(!html.contains("combinations of levels") && !html.contains("Level 0"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn no_value_is_in_a_report(tokens in prop::collection::vec(("[qxz]{7,9}",
        "[1-9][0-9]{5}\\.[1-9]{5}"), 30..60)) {
        let rows = tokens.iter().enumerate().map(|(i, (word, number))| {
            [word.clone(), format!("{word}{i}"), tokens[i % 3].0.clone(), word.clone(),
                number.clone()]
        });
        let report = run(&plan(ASKED), &table(rows));
        let (json, html) = (report.to_json_text(), report.to_html(Language::En));
        for (word, number) in &tokens {
            for value in [word, number] {
                prop_assert!(!json.contains(value.as_str()) && !html.contains(value.as_str()));
            }
        }
    }
}
