//! `medveil enclave load`: an ordinary de-identification, whose release goes into the study.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::Path;

use medveil_enclave::{
    EnclaveError, Extract, Format, Loaded, Register, Table, Values, csv, memory_folder, plan,
    qualified_name,
};
use medveil_run::{Released, Run, RunOptions};
use medveil_schema::Schema;
use medveil_words::words;

use super::args::LoadArgs;
use super::plain_tables::PlainTables;
use super::{account, kept_names, note};
use crate::command::plan_file::{load_needs, load_schema};
use crate::command::{extract_summary, job, left_out};
use crate::console::Console;
use crate::failure::Failure;

pub(super) fn run(args: &LoadArgs, console: &Console) -> Result<(), Failure> {
    let study = args.study.open()?;
    let Some(scratch) = memory_folder::find(&args.study.path) else {
        // The other process has printed the summary, or its error.
        let status = memory_folder::rerun(&args.study.path, &[]).map_err(Failure::invalid)?;
        std::process::exit(status.code().unwrap_or(2));
    };
    let [release, crosswalk, plain] =
        ["release", "ids.csv", "tables"].map(|name| scratch.join(name));
    let (register, _lock) = study.register()?;
    account::name_recipient(&study, args)?;
    let dictionary = medveil_run::name_all_tables(&load_schema(Some(&args.schema))?);
    let (released, register) =
        deidentify(args, (dictionary.clone(), register), [&release, &crosswalk], console)?;
    let mut plain = PlainTables::new(plain, args.time_zone.clone());
    plain.kept_names = kept_names::find(&study.tables()?, &released.receipt, &dictionary);
    plain.dictionary = dictionary;
    plain.import("", &release, &released.receipt)?;

    if args.needs.is_none() {
        check_emptied(&study.tables()?, &plain.emptied)?;
    }

    let patients = patients(&crosswalk).map_err(Failure::invalid)?;
    let (tables, inexact) = (plain.tables.clone(), plain.inexact.clone());
    let releases = [].into();
    let (notation, flow) = (std::mem::take(&mut plain.notation), None);
    let extract =
        Extract { tables, source: &plain, notation, flow, patients, register, inexact, releases };
    let Loaded { delivery, changed } = study.load(extract, args.epsilon)?;
    account::enter_delivery(&study, &args.study.path)?;

    extract_summary::records(&released, true, console);
    left_out::print_unreleased(&released, console);
    if !delivery.inexact.is_empty() {
        let label =
            console.text("Values were changed or removed in: ", "以下变量有取值被改动或删除：");
        console.warn(format_args!("{label}{}", console.list(&delivery.inexact, 40)));
    }
    print_types(&study.tables()?, &changed, console);
    let overview = study.overview()?;
    let summary = words!(
        "Delivery {} is encrypted, without any patient who has withdrawn. The dummy tables show \
         categories of about {} patients or more, and have cost epsilon {} in all.",
        "第 {} 批数据已加密保存，不含撤回同意的患者。模拟表只显示约 {} 名以上患者共有的类别，\
         累计消耗 epsilon {}。",
        delivery.number,
        overview.threshold,
        overview.epsilon_spent
    );
    note(console, &summary);
    Ok(())
}

/// Refuses an export in which a column that scripts have read no longer fits the dictionary.
fn check_emptied(known: &[Table], emptied: &[String]) -> Result<(), Failure> {
    let columns = known.iter().flat_map(|table| table.columns.iter().map(move |it| (table, it)));
    let filled = columns.filter(|(_, column)| column.values != Values::Removed);
    let mut names = filled.map(|(table, column)| qualified_name(&table.file, &column.name));
    names
        .find(|name| emptied.contains(name))
        .map_or(Ok(()), |name| Err(EnclaveError::OtherType(name).into()))
}

/// Says what a load has done to the types of columns.
pub fn print_types(tables: &[Table], changed: &[String], console: &Console) {
    let columns = tables.iter().flat_map(|table| table.columns.iter().map(move |it| (table, it)));
    let qualifiers = columns.clone().filter(|(_, column)| column.values == Values::Qualifier);
    let qualifiers =
        Vec::from_iter(qualifiers.map(|(table, it)| qualified_name(&table.file, &it.name)));
    if !qualifiers.is_empty() {
        let label = console.text(
            "What stands beside a number or a date, such as `<`, is in: ",
            "数值或日期之外的内容（如 `<`）已移至：",
        );
        console.wrapped(format!("{label}{}", console.list(&qualifiers, 40)));
    }
    if columns.clone().any(|(table, it)| it.format == Format::Instant && table.time_zone.is_none())
    {
        console.warn(console.text(
            "scripts get these times in UTC, where a day may not be the hospital's; give \
             --time-zone",
            "脚本读到的是 UTC 时间，其日期可能与医院当地不同；请指定 --time-zone",
        ));
    }
    if !changed.is_empty() {
        let label = console.text(
            "queued scripts are stopped, and researchers need the new kit, because these columns \
             are gone or have another type: ",
            "以下各列已不存在或类型已变，排队中的脚本已中止，研究者需重新下载模拟表：",
        );
        console.warn(format_args!("{label}{}", console.list(changed, 40)));
    }
}

/// The pseudonyms never leave, so their key is used once and forgotten.
fn deidentify(
    args: &LoadArgs,
    (dictionary, register): (Schema, Register),
    [out, crosswalk]: [&Path; 2],
    console: &Console,
) -> Result<(Released, Register), Failure> {
    let options = RunOptions {
        schema: Some(dictionary),
        needs: args.needs.as_deref().map(load_needs).transpose()?,
        require_confirmed: true,
        crosswalk: Some(crosswalk.to_owned()),
        register: Some(register),
        ..RunOptions::default()
    };
    let run = Run::new(plan::exact(), options).map_err(Failure::invalid)?;
    let request = run.request(&args.inputs, console.language()).map_err(Failure::invalid)?;

    // A signal ends the process, and the memory folder with it.
    let cancelled = false.into();
    let job = job(&args.run, &cancelled, &|_| ());
    let released = medveil_run::deidentify(&request, out, false, &job)?;
    Ok((released, run.into_register()))
}

/// The last two columns of a crosswalk: a patient's number, and their pseudonym.
fn patients(crosswalk: &Path) -> io::Result<Vec<[String; 2]>> {
    let mut reader = csv::Reader::new(BufReader::new(File::open(crosswalk)?), b',');
    reader.next_row()?;
    let mut patients = Vec::new();
    while let Some(row) = reader.next_row()? {
        let [.., number, pseudonym] = row else { continue };
        // An apostrophe keeps spreadsheets from reading a number as a formula.
        let plain = |cell: &String| cell.strip_prefix('\'').unwrap_or(cell).to_owned();
        patients.push([plain(number), plain(pseudonym)]);
    }
    Ok(patients)
}
