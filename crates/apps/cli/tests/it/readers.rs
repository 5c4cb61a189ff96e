//! Lists, counts and settings as people type and save them.

use rust_xlsxwriter::Workbook;

use super::{Home, Said};

fn in_chinese(home: &Home, line: &str) -> Said {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_medveil"));
    command.args(line.split(' ')).args(["--lang", "zh"]).current_dir(home.folder.path());
    Said::from(command.output().unwrap())
}

fn ok(home: &Home, line: &str) -> Said {
    home.ok(&line.split(' ').collect::<Vec<_>>())
}

fn table(header: &str, rows: u32, row: impl Fn(u32) -> String) -> String {
    [header.to_owned()].into_iter().chain((1..=rows).map(row)).collect::<Vec<_>>().join("\n")
}

fn workbook(sheets: &[&str]) -> Vec<u8> {
    let mut book = Workbook::new();
    for text in sheets {
        let sheet = book.add_worksheet();
        for (row, line) in (0..).zip(text.lines()) {
            sheet.write_row(row, 0, line.split(',')).unwrap();
        }
    }
    book.save_to_buffer().unwrap()
}

fn cases(day: u32) -> u32 {
    if day == 12 { 90 } else { 19 + day % 3 }
}

#[test]
fn counts_are_found_under_any_header_and_labels_in_any_case() {
    let home = Home::new();
    for header in ["发病数", "病例数（例）", "CaseCount", "No. of cases", "Patients", "Fallzahl"]
    {
        let row = |day| {
            format!("2024-03-{day:02},{},{}", ["Fever", "fever"][day as usize % 2], cases(day))
        };
        home.write("c.csv", table(&format!("date,syndrome,{header}"), 12, row));
        let said = ok(&home, "outbreaks c.csv --json");
        assert_eq!(said.json()["series"], 1);
        assert_eq!(said.json()["signals"][0]["count"], 90.0, "{header}");
        assert!(said.stderr.contains(&format!("count = `{header}`")), "{}", said.stderr);
    }
}

#[test]
fn a_column_for_each_syndrome_gives_a_series_each() {
    let home = Home::new();
    let row = |day| format!("{day:02}/03/2024,7,{},{}", cases(day), cases(day) + 7);
    home.write("c.csv", table("date,Cough,Rash,Total", 12, row));
    let unclear = in_chinese(&home, "outbreaks c.csv");
    assert!(unclear.code == Some(2) && unclear.stderr.contains("请检查 `--date-order`"));
    let found = ok(&home, "outbreaks c.csv --date-order day-first --json").json();
    assert_eq!((&found["series"], &found["signals"][0]["syndrome"]), (&2.into(), &"Rash".into()));
}

#[test]
fn a_line_list_counts_records_and_names_those_without_a_date() {
    let home = Home::new();
    let row = |n| format!("P{n:04},{},{}", if n == 3 { "secret" } else { "2024-03-01" }, 200 + n);
    home.write("c.csv", table("patient_id,date,platelet count", 30, row));
    let said = ok(&home, "outbreaks c.csv").stderr;
    assert!(said.contains("as one case") && said.contains("column `date`, record 3:"), "{said}");
    assert!(!said.contains("secret"));
}

#[test]
fn every_sheet_of_a_staff_list_is_read_and_unclear_entries_are_located() {
    let home = Home::new();
    let sheets = [
        "Name,Department\nWinter Bell,Cardiology\nOkonkwo 4411,Cardiology",
        "科室,姓名\n内科,高　峰",
    ];
    home.write("staff.xlsx", workbook(&sheets));
    home.write("a.txt", "Winter Bell will call Cardiology.\n已讨论病情，高峰在场。内科随访。");
    let said = ok(&home, "clean-text a.txt --known staff.xlsx --out clean").stderr;
    let text = home.text("clean/a.txt");
    let stay = ["Bell", "高峰", "Cardiology", "内科"].map(|word| text.contains(word));
    assert_eq!(stay, [false, false, true, true], "{text}");
    assert!(said.contains("[2]: columns used: 2; not used: 1"), "{said}");
    assert!(said.contains("(row:column): 3:1") && !said.contains("Okonkwo"), "{said}");
}

#[test]
fn a_hierarchy_may_be_a_workbook_and_spellings_are_not_released() {
    let home = Home::new();
    std::fs::create_dir(home.path("h")).unwrap();
    home.write("h/ward.xlsx", workbook(&["Renal,Medicine,*\nTrauma,Surgery,*"]));
    home.write("t.csv", "ward,glucose\nRenal,5.1\nRENAL,5.2\nTrauma,5.3\nTrauma,5.4\n");
    ok(&home, "anonymize t.csv --quasi-identifiers ward --hierarchies h --model k=2 --out o.csv");
    assert_eq!(home.text("o.csv").matches("Renal").count(), 2);
}

#[test]
fn drafted_hierarchies_follow_the_date_order() {
    let home = Home::new();
    let row = |n| format!("{:02}/0{}/2024,5.{n}", n % 12 + 1, n / 13 + 1);
    home.write("t.csv", table("visit_date,glucose", 24, row));
    let command = "anonymize t.csv --quasi-identifiers visit_date --model k=12 --out o.csv";
    ok(&home, &format!("{command} --date-order day-first"));
    assert_eq!(home.text("o.csv").matches("2024-02").count(), 12);
}

#[test]
fn sorted_zip_codes_without_their_zero_are_still_zip_codes() {
    let home = Home::new();
    home.write("t.csv", table("patient_id,zip", 30, |n| format!("P{n:04},{}", 2100 + n)));
    ok(&home, "deid t.csv --plan hipaa-safe-harbor --out o");
    assert_eq!(home.column("o/t.csv", "zip"), ["021"; 30]);
}

#[test]
fn queries_follow_the_date_order_and_read_serial_numbers() {
    let home = Home::new();
    let query = "\u{feff}kind = 'table'\ntitle = 'Visits'\nfrom = 't'\n\
                 by = [{ column = 'seen', period = 'month' }]";
    home.write("q.toml", query.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    for (days, option) in
        [(["01/03/2024", "01/04/2024"], " --date-order day-first"), (["45352", "45383"], "")]
    {
        let row = |n| format!("P{n:04},{}", days[n as usize % 2]);
        home.write("t.csv", table("patient_id,seen", 200, row));
        ok(&home, &format!("job run q.toml t.csv --out a --overwrite{option}"));
        assert!(home.text("a/answer.csv").contains("2024-04"), "{option}");
    }
}

#[test]
fn query_errors_are_translated_and_do_not_quote_the_line() {
    let home = Home::new();
    for (rest, expected) in [
        ("from = “secret”", "半角"),
        ("from = 't'\nby = [{ column = 'age', bands = [2, 1] }]", "`bands` 须递增"),
        ("from = 't'\ncolumns.age = { type = 'date', unit = 'kg' }", "仅适用于数值"),
    ] {
        home.write("q.toml", format!("kind = 'table'\ntitle = 'T'\n{rest}"));
        let said = in_chinese(&home, "job check q.toml").stderr;
        assert!(said.contains(expected) && !said.contains("secret"), "{said}");
    }
}
