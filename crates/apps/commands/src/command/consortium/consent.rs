//! `medveil consent`: the permissions and denials of a patient.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use medveil_ledger::action::{ConsentGrant, ConsentNarrow, ConsentWithdraw};
use medveil_ledger::state::consent::Consent;
use medveil_ledger::state::consent::ConsentEffect;
use medveil_ledger::state::patient::Patient;
use medveil_ledger::vocabulary::provision::study_tag;
use medveil_ledger::vocabulary::{
    Commerce, DataClass, DataClasses, Effect, Provision, Provisions, Purpose, Recipients,
};
use medveil_ledger::{AccountId, ChainId, ConsentId, Digest};
use medveil_protocol::{List, Record, paths};
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Deserialize;
use serde_json::{Value, json};

use super::arguments::{
    ListArgs, ReadOnlyArgs, TransactionArgs, bounded, digest_of, parse_span, vocabulary,
};
use super::evidence;
use super::labels::Label as _;
use super::output::{self, get};
use super::references::{IdOrLabel, Recipient, recipients};
use super::register::{extract, holds, import, persons, verify};
use crate::node_failure::IntoFailure as _;
use crate::signer::{Signer, done};

/// `medveil consent`.
#[derive(Args, Debug)]
pub struct ConsentArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ConsentCommand,
}

/// The commands of `medveil consent`.
#[derive(Subcommand, Debug)]
pub enum ConsentCommand {
    /// Give a consent that permits or denies uses
    #[command(after_help = "Examples:\
                            \n  medveil consent grant --permit disease-research --recipient \
                            research --for 730d --account wallet.key\
                            \n  medveil consent grant --permit health-research --deny \
                            genetic-research,ancestry-research --account wallet.key\
                            \n  medveil consent grant --provisions sentences.toml --account \
                            wallet.key\n\n\
                            A use needs a provision that permits it, and a denial overrides the \
                            permissions of all consents. It holds until it is withdrawn. A \
                            purpose includes its narrower purposes (docs/spec/vocabulary.md). A \
                            consent can be narrowed and withdrawn at any time, with effect in the \
                            same block.")]
    Grant(Box<GrantArgs>),
    /// Narrow a consent; to permit more, give another
    #[command(after_help = "Example:\
                            \n  medveil consent narrow \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --permit disease-research --recipient research-1 --account \
                            wallet.key\n\n\
                            Without --class, --for and --recipient they stay as they are in the \
                            consent's first permission.")]
    Narrow(Box<NarrowArgs>),
    /// Withdraw a consent; no reason is needed
    #[command(after_help = "Example:\
                            \n  medveil consent withdraw \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --account wallet.key\n\n\
                            It takes effect in the same block: requests are re-evaluated, and \
                            releases that may rely on the consent are blocked.")]
    Withdraw {
        /// The consent's id
        consent: ConsentId,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Import consents, objections and withdrawals from tables or FHIR (hospital)
    #[command(after_help = "Example:\n  medveil consent import consents.csv --dir hospital-1")]
    Import(Box<import::ImportArgs>),
    /// Record one decision that a patient gave on a form (hospital)
    #[command(
        after_help = "Example:\n  medveil consent record withdrawal --record P0042 --form v2 \
                            --form-of signed.pdf --dir hospital-1"
    )]
    Record(Box<import::RecordArgs>),
    /// List the refusals that could not be applied, and so hold releases (hospital)
    #[command(after_help = "Example:\n  medveil consent holds --dir hospital-1")]
    Holds(Box<holds::HoldsArgs>),
    /// Resolve a refusal that holds releases (hospital)
    #[command(after_help = "Examples:\
                            \n  medveil consent resolve 3f9a61c07d2e --record P0042 --dir \
                            hospital-1\
                            \n  medveil consent resolve --all-unknown --dismiss --dir hospital-1")]
    Resolve(Box<holds::ResolveArgs>),
    /// State that two ids are one person's, so that refusals count for both (hospital)
    #[command(
        after_help = "Example:\n  medveil consent merge P0042 checkups:1017 --dir hospital-1"
    )]
    Merge(Box<persons::PairArgs>),
    /// State that two ids are two people's, and undo their merge (hospital)
    #[command(after_help = "Example:\n  medveil consent split P0042 P0043 --dir hospital-1")]
    Split(Box<persons::PairArgs>),
    /// Take back the consents that were recorded under a wrong number (hospital)
    #[command(
        after_help = "Example:\n  medveil consent retract --record P0042 --dir hospital-1\n\n\
                            Refusals stay. If the patient has changed their mind, record a \
                            withdrawal instead."
    )]
    Retract(Box<import::RetractArgs>),
    /// Export recorded decisions with proofs, for a patient or an auditor (hospital)
    #[command(after_help = "Example:\n  medveil consent extract --record P0042 --dir hospital-1 \
                            --out proof.json")]
    Extract(Box<extract::ExtractArgs>),
    /// Verify an extract of recorded decisions, offline
    #[command(after_help = "Example:\n  medveil consent verify proof.json --genesis genesis.toml")]
    Verify(Box<verify::VerifyArgs>),
    /// List a patient's consents, or the latest consents of all patients
    #[command(after_help = "Examples:\
                            \n  medveil consent list --patient \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08\
                            \n  medveil consent list --organisation hospital-1")]
    List {
        /// The patient's handle
        #[arg(long, value_name = "HANDLE", conflicts_with = "organisation")]
        patient: Option<AccountId>,
        /// Paging and filters.
        #[command(flatten)]
        list: ListArgs,
    },
    /// Show a consent
    #[command(after_help = "Example:\
                            \n  medveil consent show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show {
        /// The consent's id
        consent: ConsentId,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Sentences of a consent.
#[derive(Args, Debug)]
pub struct SentenceArgs {
    /// The permitted purposes
    #[arg(
        long, value_name = "PURPOSE", value_delimiter = ',',
        value_parser = vocabulary(Purpose::ALL, Purpose::name)
    )]
    pub permit: Vec<Purpose>,
    /// The denied purposes; a denial overrides any permission
    #[arg(
        long, value_name = "PURPOSE", value_delimiter = ',',
        value_parser = vocabulary(Purpose::ALL, Purpose::name)
    )]
    pub deny: Vec<Purpose>,
    /// The recipients: roles or names of organisations [default: anyone]
    #[arg(long, value_name = "WHO", value_delimiter = ',')]
    pub recipient: Vec<Recipient>,
    /// The classes of data [default: all]
    #[arg(
        long, value_name = "CLASS", value_delimiter = ',',
        value_parser = vocabulary(DataClass::ALL, DataClass::name)
    )]
    pub class: Vec<DataClass>,
    /// Commercial uses: excluded, included or only [default: excluded from what is permitted,
    /// included in what is denied]
    #[arg(long, value_name = "WHICH", value_parser = vocabulary(Commerce::ALL, Commerce::name))]
    pub commerce: Option<Commerce>,
    /// Limit it to one study, as SPONSOR/LABEL; the ledger stores only a tag
    #[arg(long, value_name = "STUDY", requires = "salt")]
    pub study: Option<IdOrLabel>,
    /// The salt of the tag, which patient and hospital share
    #[arg(long, value_name = "HEX", requires = "study")]
    pub salt: Option<Digest>,
    /// How long a permission lasts, such as 730d; at most ten years [default: 365d]
    #[arg(long = "for", value_name = "SPAN", value_parser = parse_span)]
    pub lasting: Option<u64>,
    /// Read the provisions from a TOML or JSON file with `[[provision]]` entries instead
    #[arg(
        long, value_name = "FILE",
        conflicts_with_all = [
            "permit", "deny", "recipient", "class", "commerce", "study", "lasting"
        ]
    )]
    pub provisions: Option<PathBuf>,
}

/// `medveil consent grant`.
#[derive(Args, Debug)]
pub struct GrantArgs {
    /// The content.
    #[command(flatten)]
    pub sentences: SentenceArgs,
    /// The patient for whom a guardian signs [default: the account that signs]
    #[arg(long, value_name = "HANDLE")]
    pub patient: Option<AccountId>,
    /// The form that the patient was shown; its SHA-256 goes on the ledger
    #[arg(long, value_name = "FILE")]
    pub form_of: Option<PathBuf>,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil consent narrow`.
#[derive(Args, Debug)]
pub struct NarrowArgs {
    /// The consent's id
    pub consent: ConsentId,
    /// The content from now on.
    #[command(flatten)]
    pub sentences: SentenceArgs,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// The default duration of a permission: a year, in milliseconds.
const LASTING_MS: u64 = 365 * 86_400_000;

/// A file of provisions.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    provision: Vec<Provision>,
}

impl SentenceArgs {
    /// The provisions. Missing values are taken from `before`, the consent's first permission, if
    /// there is one.
    fn provisions(
        &self,
        chain: ChainId,
        now_ms: u64,
        before: Option<&Provision>,
    ) -> Result<Provisions, Failure> {
        if let Some(file) = &self.provisions {
            return list(text_file::parse::<File>(file)?.provision, now_ms);
        }
        if self.permit.is_empty() && self.deny.is_empty() {
            return Err(Failure::unusable("a consent needs --permit, --deny or --provisions"));
        }
        let anything = Provision {
            effect: Effect::Permit,
            purposes: bounded("permit", [Purpose::NoRestriction])?,
            recipients: Recipients::anyone(),
            classes: DataClasses::new(DataClass::ALL.iter().copied()).map_err(Failure::unusable)?,
            commerce: Commerce::Excluded,
            study: None,
            from_ms: now_ms,
            until_ms: now_ms.saturating_add(LASTING_MS),
        };
        let mut base = before.cloned().unwrap_or(anything);
        if !self.recipient.is_empty() {
            base.recipients = recipients(&self.recipient)?;
        }
        if !self.class.is_empty() {
            base.classes = bounded("class", self.class.iter().copied())?;
        }
        if let Some((study, salt)) = self.study.zip(self.salt) {
            base.study = Some(study_tag(&study.study(chain), &salt));
        }
        if let Some(lasting) = self.lasting {
            base.until_ms = now_ms.saturating_add(lasting);
        }
        let mut sentences = Vec::new();
        if !self.permit.is_empty() {
            let purposes = bounded("permit", self.permit.iter().copied())?;
            let commerce = self.commerce.unwrap_or(base.commerce);
            sentences.push(Provision {
                effect: Effect::Permit,
                purposes,
                commerce,
                ..base.clone()
            });
        }
        if !self.deny.is_empty() {
            let purposes = bounded("deny", self.deny.iter().copied())?;
            let commerce = self.commerce.unwrap_or(Commerce::Included);
            sentences.push(Provision { effect: Effect::Deny, purposes, commerce, ..base });
        }
        list(sentences, now_ms)
    }
}

fn list(sentences: Vec<Provision>, now_ms: u64) -> Result<Provisions, Failure> {
    let sentences = sentences.into_iter().map(|sentence| sentence.for_signing(now_ms)).collect();
    Provisions::new(sentences).map_err(|error| Failure::unusable(format!("sentences: {error}")))
}

/// Runs the command.
pub fn run(args: &ConsentArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ConsentCommand::Grant(args) => grant(args, console),
        ConsentCommand::Narrow(args) => narrow(args, console),
        ConsentCommand::Import(args) => import::import(args, console),
        ConsentCommand::Record(args) => import::record(args, console),
        ConsentCommand::Holds(args) => holds::list(args, console),
        ConsentCommand::Resolve(args) => holds::resolve(args, console),
        ConsentCommand::Merge(args) => persons::merge(args, console),
        ConsentCommand::Split(args) => persons::split(args, console),
        ConsentCommand::Retract(args) => import::retract(args, console),
        ConsentCommand::Extract(args) => extract::extract(args, console),
        ConsentCommand::Verify(args) => verify::verify(args, console),
        ConsentCommand::Withdraw { consent, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let answer = signer.act(ConsentWithdraw { consent: *consent }, console)?;
            let said = console
                .say(format!("consent/{consent} withdrawn"), format!("已撤回 consent/{consent}"));
            done(&answer, json!({ "consent": consent }), &said, common.json, console)
        }
        ConsentCommand::List { patient, list } => {
            let columns = console.say(
                ["number", "permits", "denies", "until", "withdrawn", "organisation", "id"],
                ["序号", "允许", "禁止", "有效期至", "撤回高度", "机构", "标识"],
            );
            let to_row = |item: &Record<Consent>| row(item, console);
            let Some(patient) = patient else {
                return output::list(&paths::consents(), list, &columns, console, to_row);
            };
            // The node returns all consents of a patient at once.
            let all: List<Value> =
                get(&list.node.client()?, &paths::patient_consents(patient), console)?;
            let items = all.items.get(..list.limit).unwrap_or(&all.items);
            output::print_items(items, list.json, &columns, console, to_row)
        }
        ConsentCommand::Show { consent, read } => {
            output::fetch_and_show(&paths::consent(consent), read, console)
        }
    }
}

fn row(item: &Record<Consent>, console: &Console) -> Vec<String> {
    let value = &item.value;
    let provisions = &value.provisions;
    let purposes = |effect: Effect| {
        let of = provisions.iter().filter(|provision| provision.effect == effect);
        let names = of
            .flat_map(|provision| provision.purposes.iter())
            .map(|purpose| purpose.label(console));
        names.collect::<Vec<_>>().join(" ")
    };
    let permits = provisions.iter().filter(|provision| provision.effect == Effect::Permit);
    let until = permits.map(|provision| provision.until_ms).max();
    vec![
        value.number.to_string(),
        purposes(Effect::Permit),
        purposes(Effect::Deny),
        until.map(evidence::time).unwrap_or_default(),
        output::text(value.withdrawn),
        value.organisation.to_string(),
        item.id.clone(),
    ]
}

fn grant(args: &GrantArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let patient = args.patient.unwrap_or(signer.account());
    let now_ms = signer.client().status().map_err(|error| error.failure(console))?.time_ms;
    let provisions = args.sentences.provisions(signer.chain(), now_ms, None)?;
    let form = match &args.form_of {
        Some(file) => digest_of(file)?,
        // A consent given on the command line has no other form, so the command itself counts as
        // the signed form.
        None => Digest::of("medveil/consent-form/1", &[b"command line"]),
    };
    let record = get::<Record<Patient>>(signer.client(), &paths::patient(patient), console)?;
    let number = record.value.consents.checked_add(1).ok_or_else(|| {
        Failure::unusable(console.text("invalid response from the node", "节点的回答无法解读"))
    })?;
    let effect = ConsentEffect::of(&provisions).granted();
    if args.sentences.lasting.is_some() && !args.sentences.deny.is_empty() {
        console.note(console.text(
            "--for does not limit a denial, which holds until it is withdrawn",
            "--for 不限制拒绝的期限：拒绝在撤回之前一直有效",
        ));
    }
    let answer = signer.act(ConsentGrant { patient, number, provisions, form }, console)?;
    let consent = ConsentId::derive(signer.chain(), patient, number);
    let said = console.say(
        format!("consent/{consent}, number {number}: {}", effect.en),
        format!("consent/{consent}，第 {number} 项：{}", effect.zh),
    );
    let extra = json!({ "consent": consent, "patient": patient, "number": number });
    done(&answer, extra, &said, args.common.json, console)
}

fn narrow(args: &NarrowArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let consent = args.consent;
    let found = get::<Record<Consent>>(signer.client(), &paths::consent(consent), console)?;
    let before = found.value.provisions;
    let now_ms = signer.client().status().map_err(|error| error.failure(console))?.time_ms;
    let first = before.iter().find(|provision| provision.effect == Effect::Permit);
    let said = args.sentences.provisions(signer.chain(), now_ms, first)?;
    // A narrower consent never removes denials, so the earlier ones are kept.
    let denials = before.iter().filter(|provision| provision.effect == Effect::Deny);
    let mut all: Vec<Provision> = said.to_vec();
    if args.sentences.provisions.is_none() {
        all.extend(denials.cloned());
    }
    let provisions = list(all, now_ms)?;
    let answer = signer.act(ConsentNarrow { consent, provisions }, console)?;
    let said = console
        .say(format!("consent/{consent} narrowed"), format!("已缩小 consent/{consent} 的授权范围"));
    done(&answer, json!({ "consent": consent }), &said, args.common.json, console)
}
