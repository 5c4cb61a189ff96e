//! `medveil genomics`: association of variants with a disease, from encrypted counts.
//!
//! A contribution's file is `MARK`, and then the hospital and its `Counters` in Borsh.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use medveil_custodian::joint::SumRequest;
use medveil_genomics::{
    Absent, Contributor, GenomicsError, Labels, Phenotypes, Report, Row, Variants, count,
};
use medveil_ledger::action::{StudyContribute, StudyFinalise, StudyNameReader};
use medveil_ledger::state::study::{
    Contribution, Study, StudyRefusal, batch_digest, check_hospitals, summand_context,
};
use medveil_ledger::{Canonical as _, Digest, OrganisationId};
use medveil_node::clock;
use medveil_quorum::{Checked, Counters, Key, Sum, SumError};
use medveil_run::Stage;
use medveil_steward::args::RunArgs;
use medveil_steward::command::{job, random, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::committee::OneTimeSecret;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::arguments::TransactionArgs;
use super::linkage::check_free;
use super::output;
use super::references::IdOrLabel;
use super::study_client::{StudyClient, refused};
use crate::signer::{SignArgs, Signer, done};

/// The beginning of a contribution's file.
const MARK: &[u8] = b"medveil-counts-v1\n";

/// More than the largest contribution has, in bytes.
const LARGEST: u64 = 64 << 20;

/// `medveil genomics`.
#[derive(Args, Debug)]
pub struct GenomicsArgs {
    /// The command.
    #[command(subcommand)]
    pub command: GenomicsCommand,
}

/// The commands of `medveil genomics`.
#[derive(Subcommand, Debug)]
pub enum GenomicsCommand {
    /// Count alleles among your cases and controls, and encrypt the counts for the sponsor
    #[command(after_help = "Example:\
                            \n  medveil genomics contribute research-1/t2d cohort.vcf.gz \
                            --variants variants.vcf --phenotypes status.csv --out \
                            hospital-1.counts --account administrator.key")]
    Contribute(Box<ContributeArgs>),
    /// Check the hospitals' counts, have the members decrypt their sum, and write the report
    #[command(after_help = "Example:\
                            \n  medveil genomics finalise research-1/t2d hospital-*.counts \
                            --variants variants.vcf --out result --account administrator.key\n\n\
                            A study is finalised once: no hospital can be added or taken out \
                            afterwards.")]
    Finalise(Box<FinaliseArgs>),
}

/// `medveil genomics contribute`.
#[derive(Args, Debug)]
pub struct ContributeArgs {
    /// The study: SPONSOR/LABEL or its id
    pub study: IdOrLabel,
    /// VCF files with the hospital's samples, plain or compressed with gzip or bgzip
    #[arg(required = true, value_name = "VCF")]
    pub inputs: Vec<PathBuf>,
    /// The study's list of variants
    #[arg(long, value_name = "FILE")]
    pub variants: PathBuf,
    /// A table that says which samples are cases and which are controls
    #[arg(long, value_name = "FILE")]
    pub phenotypes: PathBuf,
    /// Its column of samples [default: `sample`, or the first]
    #[arg(long, value_name = "COLUMN")]
    pub sample: Option<String>,
    /// Its column of their status [default: `status`, or the second]
    #[arg(long, value_name = "COLUMN")]
    pub status: Option<String>,
    /// The status of cases [default: case]
    #[arg(long, value_name = "VALUE")]
    pub case: Option<String>,
    /// The status of controls [default: control]
    #[arg(long, value_name = "VALUE")]
    pub control: Option<String>,
    /// How to treat a variant that is in no VCF [default: an error]
    #[arg(long, value_enum)]
    pub absent: Option<AbsentArg>,
    /// The file of encrypted counts, for the sponsor
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// The meaning of a variant that no VCF has.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum AbsentArg {
    /// All samples are homozygous for the reference allele
    Reference,
    /// The variant was not genotyped; the sponsor and the members can see this
    Missing,
}

/// `medveil genomics finalise`.
#[derive(Args, Debug)]
pub struct FinaliseArgs {
    /// The study: SPONSOR/LABEL or its id
    pub study: IdOrLabel,
    /// The files of all the study's hospitals
    #[arg(required = true, value_name = "COUNTS")]
    pub inputs: Vec<PathBuf>,
    /// The study's list of variants
    #[arg(long, value_name = "FILE")]
    pub variants: PathBuf,
    /// A folder for the results and the report
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// Runs the command.
pub fn run(args: &GenomicsArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        GenomicsCommand::Contribute(args) => contribute(args, console),
        GenomicsCommand::Finalise(args) => finalise(args, console),
    }
}

/// Reads a list of variants. Returns it with the digest that a study's terms have.
pub(super) fn variants(path: &Path, console: &Console) -> Result<(Variants, Digest), Failure> {
    let variants = Variants::read(path).map_err(|error| failed(error, console))?;
    let digest = sha256(variants.canonical().as_bytes());
    Ok((variants, digest))
}

/// The variants of a file, which must be the study's.
fn variants_of(study: &Study, path: &Path, console: &Console) -> Result<Variants, Failure> {
    let (variants, digest) = variants(path, console)?;
    match study.variants() {
        None => Err(refused(&StudyRefusal::Kind {}, console)),
        Some(expected) if expected == digest => Ok(variants),
        Some(_) => Err(about(
            path,
            console.text("these are not the study's variants", "这不是该研究的变异清单"),
        )),
    }
}

fn contribute(args: &ContributeArgs, console: &Console) -> Result<(), Failure> {
    check_free(&args.out, args.overwrite, console)?;
    let signer = Signer::new(&args.common.sign, console)?;
    let (id, hospital) =
        (Digest(args.study.study(signer.chain()).0), signer.state(console)?.organisation);
    let (study, _, key) = StudyClient::new(&signer, id, console).keyed()?;
    let variants = variants_of(&study, &args.variants, console)?;
    let labels = Labels {
        sample: args.sample.clone(),
        status: args.status.clone(),
        case: args.case.clone(),
        control: args.control.clone(),
    };
    let absent = args.absent.map_or(Absent::Refused, |absent| match absent {
        AbsentArg::Reference => Absent::Reference,
        AbsentArg::Missing => Absent::Missing,
    });
    let counts =
        Phenotypes::read(&args.phenotypes, &labels, &job(&args.run, &Default::default(), &|_| ()))
            .inspect(|phenotypes| console.report(phenotypes.report()))
            .and_then(|phenotypes| count(&args.inputs, &variants, &phenotypes, absent))
            .map_err(|error| failed(error, console))?;
    let (cases, controls, typed) =
        (counts.cases, counts.controls, counts.alleles.iter().flatten().count());
    let people = u64::from(cases + controls);
    study.takes_counts(hospital, people, clock::now_ms()).map_err(|it| refused(&it, console))?;

    let (context, most) = (summand_context(id, hospital), 2 * (cases + controls));
    let counters = Counters::encrypt(&key.public, &counts.by_place(), most, &context, &*random()?);
    let counters = counters.map_err(Failure::unusable)?;
    let summand = batch_digest(&counters.summand().encode());
    let bytes = [MARK, &hospital.encode(), &counters.encode()].concat();
    let contribution = Contribution { people, summand, file: sha256(&bytes) };
    write_new(&args.out, &bytes, args.overwrite, false)?;
    let answer = signer.act(StudyContribute { study: id, contribution }, console)?;
    let (all, out) = (counts.alleles.len(), args.out.display());
    let said = console.say(
        format!(
            "{typed} of {all} variants of {cases} cases and {controls} controls are encrypted in \
             {out}"
        ),
        format!("{cases} 个病例、{controls} 个对照的 {typed}/{all} 个变异已加密写入 {out}"),
    );
    let figures = json!({
        "cases": cases,
        "controls": controls,
        "variants": all,
        "typed": typed,
        "absent": counts.absent,
        "sha256": contribution.file,
    });
    done(&answer, figures, &said, args.common.json, console)
}

fn finalise(args: &FinaliseArgs, console: &Console) -> Result<(), Failure> {
    let stage = Stage::new(&args.out, &args.inputs, args.overwrite).map_err(Failure::unusable)?;
    let signer = Signer::new(&SignArgs { no_wait: false, ..args.common.sign.clone() }, console)?;
    let id = Digest(args.study.study(signer.chain()).0);
    let mut client = StudyClient::new(&signer, id, console);
    let (study, _, key) = client.keyed()?;
    let variants = variants_of(&study, &args.variants, console)?;
    let organisation = signer.state(console)?.organisation;
    if organisation != study.sponsor {
        return Err(refused(&StudyRefusal::NotYours { organisation }, console));
    }
    let read = |path: &PathBuf| checked(path, (id, &study, &key), console);
    let parts: BTreeMap<_, _> = args.inputs.iter().map(read).collect::<Result<_, _>>()?;
    check_hospitals(parts.len(), true).map_err(|it| refused(&it, console))?;
    let files: BTreeMap<_, _> =
        parts.keys().map(|it| (*it, study.contributions[it].file)).collect();
    let parts: Vec<Checked> = parts.into_values().collect();
    let sum = Sum::of_checked(&parts).map_err(|error| match error {
        SumError::TooFew => Failure::Refused(
            console
                .text("no variant was typed by three hospitals", "没有任何变异经三家医院分型")
                .to_owned(),
        ),
        error => Failure::unusable(error),
    })?;
    let mut hospitals = study.granted.iter().flat_map(|terms| terms.quotas.keys());
    if let Some(&organisation) = hospitals.find(|it| !files.contains_key(it)) {
        return Err(refused(&StudyRefusal::LeftOut { organisation }, console));
    }
    if study.finalised.is_none() {
        signer.act(StudyFinalise { study: id, files }, console)?;
    }
    let secret = OneTimeSecret::from_bytes(&*random()?);
    let reader = Digest(secret.key().0);
    signer.act(StudyNameReader { study: id, reader }, console)?;

    let (study, number, key) = client.keyed()?;
    let summands = parts.iter().map(|it| it.summand().clone()).collect();
    let request = SumRequest { reader, summands }.encode();
    let open = |sealed: Vec<u8>| SumRequest::open(id, &sealed, &secret).unwrap_or_default();
    let tally = client.ask_sealed((number, &key), sum.batch(), &request, &open)?;
    let sums = sum.decrypt(&parts, &tally).map_err(Failure::unusable)?;
    let contributors = study.contributions.iter().map(|(hospital, it)| Contributor {
        hospital: hospital.to_string(),
        people: it.people,
        sha256: it.file.to_string(),
    });
    let report = Report {
        study: format!("{}/{}", study.sponsor, study.label),
        height: study.finalised.unwrap_or_default(),
        contributors: contributors.collect(),
        variants: Row::all(&variants, &sums),
    };
    let mut all = json!(report);
    let page = report.to_html(console.language());
    for (name, text) in [
        ("results.csv", report.to_csv()),
        ("results.json", format!("{all:#}")),
        ("report.html", page),
    ] {
        std::fs::write(stage.path().join(name), text).map_err(Failure::unusable)?;
    }
    stage.publish().map_err(Failure::unusable)?;
    if args.common.json {
        all["faults"] = json!(client.faults());
        return console.json(&all);
    }
    let rows = report.ranked().into_iter().take(10).map(|(row, p)| {
        let odds = row.association.and_then(|it| it.odds_ratio).map(|it| format!("{it:.2}"));
        vec![format!("{} {}", row.variant, row.name), odds.unwrap_or_default(), format!("{p:.1e}")]
    });
    let columns = [console.text("variant", "变异"), console.text("odds ratio", "比值比"), "p"];
    output::table(&columns, console, rows)?;
    console.print(format_args!(
        "{}: {}",
        console.text("report", "报告"),
        args.out.join("report.html").display()
    ))
}

/// Reads a contribution, which must be the one on the ledger, and checks its proofs.
fn checked(
    path: &Path,
    (id, study, key): (Digest, &Study, &Key),
    console: &Console,
) -> Result<(OrganisationId, Checked), Failure> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|it| it.take(LARGEST).read_to_end(&mut bytes));
    read.map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
    let parts =
        bytes.strip_prefix(MARK).and_then(|rest| <(OrganisationId, Counters)>::decode(rest).ok());
    let (organisation, counters) = parts.ok_or_else(|| {
        let what = console.text("not a file of encrypted counts", "这不是加密计数文件");
        Failure::unusable(format!("{}: {what}", path.display()))
    })?;
    let on_ledger = study.contributions.get(&organisation).filter(|it| it.file == sha256(&bytes));
    let on_ledger =
        on_ledger.ok_or_else(|| refused(&StudyRefusal::Contribution { organisation }, console))?;
    // INVARIANT: the ledger bounds the number of people.
    let checked = counters.check(
        &key.public,
        2 * on_ledger.people as u32,
        &summand_context(id, organisation),
    );
    let checked = checked.filter(|it| batch_digest(&it.summand().encode()) == on_ledger.summand);
    let false_counts = console.say(
        format!("the proofs of {organisation} are invalid; it must contribute again"),
        format!("{organisation} 的证明不成立；该院须重新提交"),
    );
    Ok((organisation, checked.ok_or_else(|| about(path, &false_counts))?))
}

fn sha256(bytes: &[u8]) -> Digest {
    Digest(Sha256::digest(bytes).into())
}

fn about(path: &Path, what: &str) -> Failure {
    Failure::Refused(format!("{}: {what}", path.display()))
}

fn failed(error: GenomicsError, console: &Console) -> Failure {
    match error {
        GenomicsError::Data(error) => error.into(),
        error => Failure::unusable(error.message(console.language())),
    }
}
