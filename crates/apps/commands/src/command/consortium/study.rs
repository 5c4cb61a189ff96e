//! `medveil study`: threshold study keys and the hospitals' quotas.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::action::{StudyClose, StudyPropose, StudyReshare};
use medveil_ledger::state::study::{StudyTerms, study_id};
use medveil_ledger::{Digest, OrganisationId, Slug};
use medveil_node::clock;
use medveil_protocol::{List, Study, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::arguments::{ReadOnlyArgs, TransactionArgs, parse_span};
use super::evidence::time;
use super::output::{self, decode, get};
use super::references::IdOrLabel;
use super::study_approval::{self, approve_proposal, parse_quota};
use super::study_client::record;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, done};

/// `medveil study`.
#[derive(Args, Debug)]
pub struct StudyArgs {
    /// The command.
    #[command(subcommand)]
    pub command: StudyCommand,
}

/// The commands of `medveil study`.
#[derive(Subcommand, Debug)]
pub enum StudyCommand {
    /// Propose or revise a study
    #[command(after_help = "Example:\
                            \n  medveil study propose diabetes --quota hospital-1=40000 --quota \
                            hospital-2=90000 --account administrator.key\n\n\
                            A pseudonym takes one evaluation a patient, and `linkage make` takes \
                            two. Each evaluation can look one person up, so ask for no more than \
                            is needed.")]
    Propose {
        /// The study's label: a-z, 0-9 and hyphens; it is public
        label: Slug,
        /// A hospital and its maximum number of evaluations; repeat for each hospital
        #[arg(long, required = true, value_name = "HOSPITAL=N", value_parser = parse_quota)]
        #[arg(value_delimiter = ',')]
        quota: Vec<(OrganisationId, u64)>,
        /// For a genomic association: the variants, as in a VCF. A quota is then a number of people
        #[arg(long, value_name = "FILE")]
        variants: Option<PathBuf>,
        /// The validity period of the study's key
        #[arg(long, value_name = "SPAN", default_value = "365d", value_parser = parse_span)]
        term: u64,
        /// Also approve these terms for your own hospital
        #[arg(long, conflicts_with_all = ["no_wait", "variants"])]
        approve: bool,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Approve the proposed terms for your hospital
    #[command(after_help = "Example:\
                            \n  medveil study approve hospital-1/diabetes --revision 1 --account \
                            administrator.key")]
    Approve {
        /// The study: SPONSOR/LABEL or its id
        study: IdOrLabel,
        /// The revision that you have read with `study show`
        #[arg(long, value_name = "N")]
        revision: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Refresh the members' key shares, which invalidates stolen shares
    #[command(after_help = "Example:\
                            \n  medveil study reshare hospital-1/diabetes --account \
                            administrator.key")]
    Reshare {
        /// The study: SPONSOR/LABEL or its id
        study: IdOrLabel,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Close a study permanently; the members erase its key
    #[command(after_help = "Example:\
                            \n  medveil study close hospital-1/diabetes --account \
                            administrator.key")]
    Close {
        /// The study: SPONSOR/LABEL or its id
        study: IdOrLabel,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List active studies
    #[command(after_help = "Example:\n  medveil study list")]
    List {
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Show a study's quotas, usage and key holders
    #[command(after_help = "Example:\n  medveil study show hospital-1/diabetes")]
    Show {
        /// The study: SPONSOR/LABEL or its id
        study: IdOrLabel,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &StudyArgs, console: &Console) -> Result<(), Failure> {
    let signing = |study: &IdOrLabel, common: &TransactionArgs| {
        let signer = Signer::new(&common.sign, console)?;
        let id = Digest(study.study(signer.chain()).0);
        Ok::<_, Failure>((signer, id))
    };
    let say = |en, zh| console.text(en, zh).to_owned();
    let (answer, study, common, said) = match &args.command {
        StudyCommand::Propose { label, quota, variants, term, approve, common } => {
            let quotas = study_approval::quotas(quota, "--quota", console)?;
            let signer = Signer::new(&common.sign, console)?;
            let study = study_id(signer.chain(), signer.state(console)?.organisation, *label);
            let variants = variants.as_ref().map(|path| super::genomics::variants(path, console));
            let variants = variants.transpose()?.map(|(_, digest)| digest);
            let terms =
                StudyTerms { quotas, until_ms: clock::now_ms().saturating_add(*term), variants };
            let answer =
                signer.act(StudyPropose { label: *label, terms: terms.clone() }, console)?;
            let en = "the terms wait for the approval of each hospital";
            let waiting = say(en, "条款已提出，等待各医院批准");
            let (answer, said) = if *approve {
                approve_proposal(study, &terms, &signer, console)
                    .inspect_err(|_| console.note(&waiting))?
            } else {
                (answer, waiting)
            };
            (answer, study, common, said)
        }
        StudyCommand::Approve { study, revision, common } => {
            let (signer, study) = signing(study, common)?;
            let (answer, said) = study_approval::approve(study, *revision, &signer, console)?;
            (answer, study, common, said)
        }
        StudyCommand::Reshare { study, common } => {
            let (signer, study) = signing(study, common)?;
            let ceremony = record(signer.client(), study, console)?.ceremonies + 1;
            let answer = signer.act(StudyReshare { study, ceremony }, console)?;
            (answer, study, common, say("the members share the key again", "成员开始重新分发密钥"))
        }
        StudyCommand::Close { study, common } => {
            let (signer, study) = signing(study, common)?;
            let answer = signer.act(StudyClose { study }, console)?;
            (answer, study, common, say("the study is closed", "研究已关闭"))
        }
        StudyCommand::List { read } => {
            let found = get::<Value>(&read.node.client()?, &paths::studies(), console)?;
            if read.json {
                return console.json(&found);
            }
            let studies: List<Study> = decode(&found, console)?;
            let rows = studies.items.iter().map(|study| vec![name(study), key(study, console)]);
            let columns = [console.text("study", "研究"), console.text("key", "密钥")];
            return output::table(&columns, console, rows);
        }
        StudyCommand::Show { study, read } => {
            let client = read.node.client()?;
            let chain = client.status().map_err(|error| error.failure(console))?.chain;
            let found = get(&client, &paths::study(study.study(chain)), console)?;
            return if read.json {
                console.json(&found)
            } else {
                show(&decode(&found, console)?, console)
            };
        }
    };
    done(&answer, json!({ "study": study }), &said, common.json, console)
}

fn show(study: &Study, console: &Console) -> Result<(), Failure> {
    console.print(format_args!("{}: {}", name(study), key(study, console)))?;
    for (part, terms) in [("granted", &study.granted), ("proposed", &study.proposed)] {
        let Some(terms) = terms else { continue };
        let until = time(terms.until_ms);
        let (revision, awaiting) = (&study.revision, output::join(&study.awaiting, ", "));
        console.print(match part {
            "granted" => console
                .say(format!("granted until {until}:"), format!("已批准，有效期至 {until}：")),
            _ => console.say(
                format!("revision {revision}, until {until}, waits for {awaiting}:"),
                format!("第 {revision} 版，有效期至 {until}，等待 {awaiting} 批准："),
            ),
        })?;
        if let Some(variants) = terms.variants {
            let what = console.text(
                "genomic association; quotas are people; variants",
                "基因关联分析；配额为人数；变异清单",
            );
            console.print(format_args!("{what} {variants}"))?;
        }
        let rows = terms.quotas.iter().map(|(hospital, quota)| {
            let spent = study.spent.get(hospital).copied().unwrap_or(0);
            vec![hospital.to_string(), quota.to_string(), spent.to_string()]
        });
        let columns = console.say(["hospital", "quota", "used"], ["医院", "配额", "已用"]);
        output::table(&columns, console, rows)?;
    }
    Ok(())
}

fn name(study: &Study) -> String {
    format!("{}/{}", study.sponsor, study.label)
}

/// Describes the holders of a study's key, and the gaps in its last ceremony.
fn key(study: &Study, console: &Console) -> String {
    if study.closed.is_some() {
        return console.text("closed", "已关闭").to_owned();
    }
    let key = study.key.as_ref().map(|key| (key.threshold, output::join(&key.holders, ", ")));
    let mut parts = vec![match key {
        None => console.text("no key yet", "尚无密钥").to_owned(),
        Some((threshold, holders)) => console.say(
            format!("any {threshold} of {holders}"),
            format!("{holders} 中任意 {threshold} 个成员"),
        ),
    }];
    let Some(ceremony) = &study.ceremony else { return parts.concat() };
    if ceremony.phase == "failed" {
        parts.push(
            console.text("the last key generation failed", "最近一次密钥分发失败").to_owned(),
        );
    }
    for (members, en, zh) in [
        (&ceremony.awaited, "key generation is waiting for", "密钥分发正等待"),
        (&ceremony.guilty, "invalid shares came from", "错误份额来自"),
    ] {
        let members = output::join(members, ", ");
        if !members.is_empty() {
            parts.push(format!("{} {members}", console.text(en, zh)));
        }
    }
    parts.join("; ")
}
