//! What `medveil scan` prints: identifiers and doubts first, and a conclusion last.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::kind::{Class, Kind};
use medveil_run::{self as dataset, ExtractScan, Scanned};

use crate::console::{Console, printable};
use crate::failure::Failure;

/// The most entries of a section.
const SHOWN: usize = 30;

/// The most characters of names in an entry: for columns that identify, and for the others.
const LONG_LIST: usize = 800;
const SHORT_LIST: usize = 300;

/// Below this confidence, a kind is a doubt. The desk draws the same line.
const CONFIDENT: u8 = 50;

/// Prints the findings by kind, or with `evidence` by file and column.
pub(super) fn print(scan: &ExtractScan, evidence: bool, console: &Console) -> Result<(), Failure> {
    let (kinds, doubts) = (columns_by_kind(scan), doubts(scan, console));
    if evidence {
        scan.files.iter().try_for_each(|file| print_evidence(file, scan, console))?;
        section(console.text("Doubts", "存疑之处"), &doubts, usize::MAX, console)?;
    } else {
        let of_classes = |classes: &[Class]| lines(&kinds, classes, LONG_LIST, console);
        let files = scan.files.iter().map(|file| describe_file(file, scan, console));
        for (en, zh, lines) in [
            ("Direct identifiers", "直接标识符", of_classes(&[Class::DirectIdentifier])),
            (
                "Free text, which can name people",
                "自由文本（可能提到个人）",
                of_classes(&[Class::FreeText]),
            ),
            ("Doubts", "存疑之处", doubts.clone()),
            (
                "Quasi-identifiers, which identify in combination",
                "准标识符（组合后可识别个人）",
                of_classes(&[Class::QuasiIdentifier]),
            ),
            ("Other columns", "其他列", other_columns(&kinds, console)),
            ("Files", "文件", files.collect()),
        ] {
            section(console.text(en, zh), &lines, SHOWN, console)?;
        }
    }
    conclude(scan, doubts.len(), evidence, console)
}

/// The names of the columns of each kind. `None` stands for no kind.
type Kinds = BTreeMap<Option<Kind>, Vec<String>>;

/// A name appears once, unless it has different kinds in different files.
fn columns_by_kind(scan: &ExtractScan) -> Kinds {
    let mut found: BTreeMap<&str, BTreeSet<Option<Kind>>> = BTreeMap::new();
    for (_, column) in columns(scan) {
        found.entry(&column.name).or_default().insert(column.kind);
    }
    let (mut kinds, mut seen) = (Kinds::new(), BTreeSet::new());
    for (file, column) in columns(scan) {
        let is_ambiguous = found[column.name.as_str()].len() > 1;
        let name = if is_ambiguous { qualified(file, column) } else { column.name.clone() };
        if seen.insert((column.kind, name.clone())) {
            kinds.entry(column.kind).or_default().push(name);
        }
    }
    kinds
}

fn columns(scan: &ExtractScan) -> impl Iterator<Item = (&Scanned, &ColumnFinding)> {
    scan.files.iter().flat_map(|file| file.columns.iter().map(move |column| (file, column)))
}

fn qualified(file: &Scanned, column: &ColumnFinding) -> String {
    format!("{}.{}", medveil_schema::table_name(&file.path), column.name)
}

fn title(kind: Kind, console: &Console) -> &'static str {
    kind.title().in_language(console.language())
}

/// A line for each kind of these classes.
fn lines(kinds: &Kinds, classes: &[Class], length: usize, console: &Console) -> Vec<String> {
    let line = |(kind, names): (&Option<Kind>, &Vec<String>)| {
        let kind = kind.filter(|kind| classes.contains(&kind.class()))?;
        let (colon, names) = (console.text(": ", "："), list(names, length, console));
        Some(format!("{}{colon}{names}", title(kind, console)))
    };
    kinds.iter().filter_map(line).collect()
}

/// As many names as fit into about `length` characters.
fn list(names: &[String], length: usize, console: &Console) -> String {
    let mut used = 0;
    let starts_within = |name: &&String| {
        used += name.len() + 2;
        used - name.len() < length
    };
    console.list(names, names.iter().take_while(starts_within).count())
}

fn other_columns(kinds: &Kinds, console: &Console) -> Vec<String> {
    let mut lines = lines(kinds, &[Class::Sensitive, Class::Other], SHORT_LIST, console);
    let label = console.text("No kind recognised: ", "未识别出种类：");
    lines.extend(
        kinds.get(&None).map(|names| format!("{label}{}", list(names, LONG_LIST, console))),
    );
    lines
}

/// What a person should check: weak findings, identifiers inside values, and broken links.
fn doubts(scan: &ExtractScan, console: &Console) -> Vec<String> {
    let mut doubts = Vec::new();
    for (file, column) in columns(scan) {
        let name = printable(&qualified(file, column));
        let inside = column.also_contains.iter().map(|(kind, share)| {
            format!("{} ({:.0} %)", title(*kind, console), (share * 100.0).max(1.0))
        });
        let inside: Vec<String> = inside.collect();
        if !inside.is_empty() {
            let label = console.text(": some values contain: ", "：部分取值含有");
            doubts.push(format!("{name}{label}{}", inside.join(console.text(", ", "、"))));
        }
        if let Some(kind) = column.kind.filter(|_| column.confidence < CONFIDENT) {
            let label = console.text(": weak evidence for its kind: ", "：种类依据不足：");
            doubts.push(format!("{name}{label}{}", title(kind, console)));
        }
    }
    for join in scan.joins.iter().filter(|join| join.orphans > 0) {
        let words = dataset::describe_join(join);
        doubts.push(format!(
            "{}: {}",
            printable(&join.file),
            words.in_language(console.language())
        ));
    }
    for table in scan.schema.tables() {
        if table.link().is_none() && !table.reference {
            let said = dataset::describe_table(table, console.language());
            doubts.push(format!("{}: {said}", printable(&table.file)));
        }
    }
    doubts
}

/// The file, its format, its patient column and the tables that it joins.
fn describe_file(file: &Scanned, scan: &ExtractScan, console: &Console) -> String {
    let format = file.format.replace(" (", ": ").replace(')', "");
    let mut parts = vec![format!("{} ({format})", printable(&file.path))];
    let model = scan.schema.table(&file.path);
    parts.extend(model.map(|model| dataset::describe_table(model, console.language())));
    let joins = scan.joins.iter().filter(|join| join.file == file.path);
    let parents: Vec<&str> = joins.map(|join| join.parent.as_str()).collect();
    if !parents.is_empty() {
        parts.push(console.text("joins ", "关联 ").to_owned() + &console.list(&parents, 6));
    }
    parts.join(console.text("; ", "；"))
}

fn section(title: &str, lines: &[String], shown: usize, console: &Console) -> Result<(), Failure> {
    if lines.is_empty() {
        return Ok(());
    }
    console.paragraph(title, 0)?;
    for line in lines.iter().take(shown) {
        console.paragraph(format_args!("  {line}"), 4)?;
    }
    if lines.len() > shown {
        let more = console.text("more; --evidence lists all", "项未显示；--evidence 可列出全部");
        console.paragraph(format_args!("  +{} {more}", lines.len() - shown), 4)?;
    }
    console.print("")
}

fn print_evidence(file: &Scanned, scan: &ExtractScan, console: &Console) -> Result<(), Failure> {
    let language = console.language();
    console.paragraph(describe_file(file, scan, console), 2)?;
    for join in scan.joins.iter().filter(|join| join.file == file.path) {
        let words = dataset::describe_join(join);
        console.paragraph(format_args!("  {}", words.in_language(language)), 4)?;
    }
    let model = scan.schema.table(&file.path);
    for (at, column) in file.columns.iter().enumerate() {
        let model = model.and_then(|model| model.columns.get(at));
        let kind = match column.kind {
            Some(kind) => {
                let label = console.text(", confidence ", "，置信度 ");
                format!("{kind} ({}){label}{}", title(kind, console), column.confidence)
            }
            None if model.is_some() => console.text("study content", "研究内容").to_owned(),
            None => console.text("not recognised", "未识别").to_owned(),
        };
        console.paragraph(format_args!("  {}: {kind}", printable(&column.name)), 4)?;
        for evidence in &column.evidence {
            console.paragraph(format_args!("      {}", evidence.explain(language)), 8)?;
        }
        if let Some(model) = model.filter(|_| column.evidence.is_empty()) {
            let reason = console.text("inferred from the whole input", "由全部输入推断");
            let value_type = serde_json::json!(model.value_type);
            let value_type = value_type.as_str().unwrap_or_default();
            console.paragraph(format_args!("      {reason}: {value_type}"), 8)?;
        }
    }
    console.print("")
}

fn conclude(
    scan: &ExtractScan,
    doubts: usize,
    evidence: bool,
    console: &Console,
) -> Result<(), Failure> {
    let count = |class: Class| {
        columns(scan).filter(|(_, column)| column.kind.map(Kind::class) == Some(class)).count()
    };
    let (direct, quasi) = (count(Class::DirectIdentifier), count(Class::QuasiIdentifier));
    let all = console.count(columns(scan).count(), ["column", "columns", "列"]);
    let files = console.count(scan.files.len(), ["file", "files", "个文件"]);
    let found = console.say(
        format!(
            "Found {all} in {files}. Direct identifiers: {direct}. Quasi-identifiers: {quasi}. \
             Doubts: {doubts}."
        ),
        format!(
            "识别结果：{files}共 {all}，其中直接标识符 {direct} 列，\
                 准标识符 {quasi} 列；存疑 {doubts} 处。"
        ),
    );
    console.paragraph(found, 0)?;
    let next = console.text(
        "Next: look for identifiers that were missed, then run `medveil deid`.",
        "下一步：检查有无漏掉的标识符，再运行 `medveil deid`。",
    );
    let hint = console.text(" Add --evidence to see the reasons.", "加上 --evidence 可查看依据。");
    console.paragraph(format_args!("{next}{}", if evidence { "" } else { hint }), 0)
}
