//! The asker's side: the offer, the check of its proof by the nodes, and the result.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use medveil_client::Client;
use medveil_evidence::{Answer, Question, Subject};
use medveil_facts::{Condition, MAX_CONDITIONS};
use medveil_ledger::action::{ProofOffer, ProofVerify};
use medveil_ledger::bounded::{BoundedList, OpaqueBytes};
use medveil_ledger::id::BoundedText;
use medveil_ledger::state::offer::{Offer, OfferTerms};
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::{Digest, Genesis, OrganisationId};
use medveil_node::clock;
use medveil_protocol::{Record, paths};
use medveil_steward::command::{random, write_new};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::super::arguments::{TransactionArgs, parse_span, vocabulary};
use super::super::evidence;
use super::super::linkage::check_free;
use super::super::output::get;
use super::files::{OfferFile, Paper as _};
use super::hospital::whole_key;
use super::{patient_number, report};
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, SignArgs, Signer, done, refusal};

/// The files of a result.
const EVIDENCE: &str = "offer.evidence";
const REPORT: &str = "report.html";

/// How often a proof is handed in while blocks have checked all that they may.
const ATTEMPTS: usize = 10;

/// `medveil proof offer`.
#[derive(Args, Debug)]
pub struct OfferArgs {
    /// The hospital that issued the credentials
    #[arg(long, value_name = "NAME")]
    pub hospital: OrganisationId,
    /// The patient's identifier in the credentials; it is not stored on the ledger
    #[arg(long, value_name = "NUMBER", value_parser = patient_number)]
    pub patient: String,
    /// A condition, such as 'diagnosis E10-E14' or 'HbA1c >= 6.5 % since 2026-06-01'; up to four
    #[arg(long, required = true, value_name = "CONDITION", value_parser = Condition::parse)]
    pub fact: Vec<Condition>,
    /// The reason for asking, which the patient is shown
    #[arg(long, value_name = "PURPOSE", value_parser = vocabulary(Purpose::ALL, Purpose::name))]
    pub purpose: Purpose,
    /// How long the offer accepts a proof; at most 30d
    #[arg(long, value_name = "SPAN", default_value = "1d", value_parser = parse_span)]
    pub term: u64,
    /// The file for the patient
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil proof refresh`.
#[derive(Args, Debug)]
pub struct RefreshArgs {
    /// The offer file
    pub offer: PathBuf,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// `medveil proof verify`.
#[derive(Args, Debug)]
pub struct VerifyArgs {
    /// The offer file
    pub offer: PathBuf,
    /// The proof file
    pub proof: PathBuf,
    /// A folder for the report and the evidence
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// `medveil proof show`.
#[derive(Args, Debug)]
pub struct ShowArgs {
    /// The offer file
    pub offer: PathBuf,
    /// Verify this evidence file offline instead
    #[arg(long, value_name = "FILE", requires = "genesis")]
    pub evidence: Option<PathBuf>,
    /// Trust only what is proven from this genesis
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
    /// A folder for the report and the evidence
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// A question to put on the ledger.
#[derive(Clone, Copy)]
pub struct Ask<'a> {
    /// The hospital whose records count.
    pub hospital: OrganisationId,
    /// The patient's number.
    pub patient: &'a str,
    /// The conditions.
    pub facts: &'a [Condition],
    /// The reason for asking.
    pub purpose: Purpose,
    /// The time for which a proof is taken.
    pub term_ms: u64,
}

impl Ask<'_> {
    /// Makes the offer. Returns the outcome of its transaction, and the file for the patient.
    pub fn offer(
        &self,
        signer: &Signer,
        console: &Console,
    ) -> Result<(Receipt, OfferFile), Failure> {
        let texts = self.facts.iter().map(|fact| BoundedText::new(fact.to_string()));
        let texts = texts.collect::<Result<_, _>>().map_err(Failure::unusable)?;
        let question = BoundedList::new(texts).map_err(|_| {
            let en = format!("--fact: at most {MAX_CONDITIONS} conditions are allowed");
            Failure::Unusable(console.say(en, format!("--fact：至多 {MAX_CONDITIONS} 项条件")))
        })?;
        let (Ask { hospital, purpose, patient, .. }, salt) = (*self, Digest(*random()?));
        let (key_version, key) = whole_key(signer.client(), hospital, console)?;
        let subject = medveil_facts::Subject::new(patient, &salt.0).commitment();
        let subject = OpaqueBytes::new(subject.into()).map_err(Failure::unusable)?;
        let until_ms = clock::now_ms().saturating_add(self.term_ms);
        let terms = OfferTerms { hospital, purpose, question, subject, until_ms };
        let offer = Offer {
            asker: signer.state(console)?.organisation,
            terms: terms.clone(),
            proven: None,
        };
        let answer = signer.act(ProofOffer { terms }, console)?;
        let (chain, id) = (signer.chain(), answer.id);
        let patient = patient.to_owned();
        Ok((answer, OfferFile { chain, id, offer, patient, salt, key_version, key }))
    }
}

/// Hands in a proof. Returns the outcome of its transaction, and whether the nodes accepted it.
pub fn hand_in(
    signer: &Signer,
    proof: &ProofVerify,
    console: &Console,
) -> Result<(Receipt, bool), Failure> {
    let is_refused =
        |answer: &Receipt, name: &str| answer.refused().is_some_and(|refused| refused.name == name);
    let mut answer = signer.ask(proof.clone(), console)?;
    for _ in 1..ATTEMPTS {
        if !is_refused(&answer, "proof.busy") {
            break;
        }
        std::thread::sleep(Duration::from_millis(300));
        answer = signer.ask(proof.clone(), console)?;
    }
    if is_refused(&answer, "proof.outdated") {
        console.note(console.text(
            "the hospital has revoked credentials meanwhile: run `medveil proof refresh`, and ask \
             for a new proof",
            "医院在此期间吊销过凭证：请执行 `medveil proof refresh`，再请对方重新生成证明",
        ));
    }
    if let Some(refused) = refusal(&answer, console) {
        return Err(refused);
    }
    signer.client().saw(answer.height().unwrap_or(0));
    let found = get::<Record<Offer>>(signer.client(), &paths::offer(proof.offer), console)?;
    let is_accepted = found.value.proven.is_some_and(|proven| proven.transaction == answer.id);
    Ok((answer, is_accepted))
}

/// An offer as the ledger has it, which is about the patient that its file names.
pub struct Outcome {
    pub offer: Offer,
    /// The height of its latest version.
    pub height: u64,
    evidence: Vec<u8>,
}

impl Outcome {
    /// Asks a node. With a genesis, the node is not trusted.
    pub fn fetch(
        client: &Client,
        file: &OfferFile,
        genesis: Option<&Genesis>,
        console: &Console,
    ) -> Result<Self, Failure> {
        let path = paths::offer(file.id);
        // The evidence is asked for last, so that it is never older than the value.
        let found: Record<Offer> = get(client, &path, console)?;
        let evidence = client.get_evidence(&path).map_err(|error| error.failure(console))?;
        if let Some(genesis) = genesis {
            return Outcome::read(evidence, file, genesis, console);
        }
        Outcome { offer: found.value, height: found.height, evidence }.about(file, console)
    }

    fn read(
        evidence: Vec<u8>,
        file: &OfferFile,
        genesis: &Genesis,
        console: &Console,
    ) -> Result<Self, Failure> {
        let reading = medveil_evidence::read(&evidence, genesis)
            .map_err(|error| Failure::Refused(evidence::error_text(&error, console)))?;
        if let Some(Answer::Version(found)) =
            reading.answer(&Question::Latest(Subject::Offer(file.id)))
            && let medveil_evidence::Value::Offer(offer) = &found.value
        {
            return Outcome { offer: (**offer).clone(), height: found.from, evidence }
                .about(file, console);
        }
        let said = console.text("the evidence does not show this offer", "该证据未示明此证明请求");
        Err(Failure::Refused(said.to_owned()))
    }

    fn about(self, file: &OfferFile, console: &Console) -> Result<Self, Failure> {
        if self.offer.terms.subject.as_ref() == file.subject().commitment() {
            return Ok(self);
        }
        let said = console.text(
            "the offer on the ledger is about another patient than the file names",
            "账本上的证明请求所指的患者与文件不符",
        );
        Err(Failure::Refused(said.to_owned()))
    }

    /// Writes the report and the evidence into a folder.
    pub fn write(
        &self,
        file: &OfferFile,
        out: &Path,
        overwrite: bool,
        console: &Console,
    ) -> Result<(), Failure> {
        std::fs::create_dir_all(out)
            .map_err(|error| Failure::unusable(format!("{}: {error}", out.display())))?;
        write_new(&out.join(EVIDENCE), &self.evidence, overwrite, false)?;
        let page = report::page(file, &self.offer, self.height, console.language());
        write_new(&out.join(REPORT), page.as_bytes(), overwrite, false)
    }

    /// Writes and prints the result. Fails if the offer is not proven.
    fn tell(
        &self,
        file: &OfferFile,
        (out, overwrite): (Option<&Path>, bool),
        as_json: bool,
        console: &Console,
    ) -> Result<(), Failure> {
        let (Outcome { offer, height, .. }, id) = (self, file.id);
        let out = out.filter(|_| offer.proven.is_some());
        out.map_or(Ok(()), |out| self.write(file, out, overwrite, console))?;
        if as_json {
            let holds = offer.proven.is_some();
            console.json(&json!(
                { "holds": holds, "offer": id, "height": height, "value": offer, "out": out }
            ))?;
        } else {
            console.print(report::asked(offer, console).unwrap_or_default())?;
        }
        let Some(proven) = &offer.proven else {
            let said =
                console.text("not proven; this does not mean no", "未获证明；这并不表示答案为“否”");
            return Err(Failure::Refused(said.to_owned()));
        };
        if as_json {
            return Ok(());
        }
        let transaction = proven.transaction;
        console.print(console.say(
            format!("yes: proven at height {height}, transaction {transaction}"),
            format!("是：已于高度 {height} 获得证明，交易 {transaction}"),
        ))?;
        out.map_or(Ok(()), |out| console.print(out.join(REPORT).display()))
    }
}

pub(super) fn offer(args: &OfferArgs, console: &Console) -> Result<(), Failure> {
    check_free(&args.out, args.overwrite, console)?;
    let signer = Signer::new(&args.common.sign, console)?;
    let OfferArgs { hospital, purpose, term: term_ms, .. } = *args;
    let ask = Ask { hospital, patient: &args.patient, facts: &args.fact, purpose, term_ms };
    let (answer, file) = ask.offer(&signer, console)?;
    file.write(&args.out, args.overwrite)?;
    let out = args.out.display();
    let said = console.say(
        format!("give {out} to the patient, and keep a copy"),
        format!("请将 {out} 交给患者，并自留一份"),
    );
    done(&answer, json!({ "offer": file.id, "out": args.out }), &said, args.common.json, console)
}

pub(super) fn refresh(args: &RefreshArgs, console: &Console) -> Result<(), Failure> {
    let file = OfferFile::read(&args.offer, console)?;
    let (key_version, key) = whole_key(&args.node.client()?, file.offer.terms.hospital, console)?;
    let revocations = key.revoked.len();
    OfferFile { key_version, key, ..file }.write(&args.offer, true)?;
    if args.json {
        return console.json(&json!({ "key_version": key_version, "revocations": revocations }));
    }
    let name = args.offer.display();
    console.print(console.say(
        format!(
            "{name} has version {key_version} of the hospital's key; give it to the patient again"
        ),
        format!("{name} 已更新至医院密钥的第 {key_version} 版；请重新交给患者"),
    ))
}

pub(super) fn verify(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
    check_folder(args.out.as_deref(), args.overwrite, console)?;
    let (file, proof) =
        (OfferFile::read(&args.offer, console)?, ProofVerify::read(&args.proof, console)?);
    if proof.offer != file.id {
        let said =
            console.text("the proof was made for another offer", "该证明是为其他证明请求生成的");
        return Err(Failure::Refused(said.to_owned()));
    }
    let genesis = args.common.sign.genesis.as_deref().map(evidence::genesis).transpose()?;
    let signer = Signer::new(&SignArgs { no_wait: false, ..args.common.sign.clone() }, console)?;
    let (answer, is_accepted) = hand_in(&signer, &proof, console)?;
    if !is_accepted {
        let (height, id) = (answer.height().unwrap_or(0), answer.id);
        if args.common.json {
            console.json(&json!({ "holds": false, "offer": file.id, "height": height }))?;
        }
        return Err(Failure::Refused(console.say(
            format!(
                "the proof is invalid (proof.rejected); recorded at height {height}, transaction \
                 {id}"
            ),
            format!("证明不成立（proof.rejected）；已记录于高度 {height}，交易 {id}"),
        )));
    }
    let outcome = Outcome::fetch(signer.client(), &file, genesis.as_ref(), console)?;
    outcome.tell(&file, (args.out.as_deref(), args.overwrite), args.common.json, console)
}

pub(super) fn show(args: &ShowArgs, console: &Console) -> Result<(), Failure> {
    check_folder(args.out.as_deref(), args.overwrite, console)?;
    let file = OfferFile::read(&args.offer, console)?;
    let genesis = args.genesis.as_deref().map(evidence::genesis).transpose()?;
    let outcome = match (&args.evidence, &genesis) {
        (Some(path), Some(genesis)) => {
            let bytes = evidence::evidence_in(path)?.ok_or_else(|| {
                let said = console.text("no evidence file", "不是证据文件");
                Failure::unusable(format!("{}: {said}", path.display()))
            })?;
            Outcome::read(bytes, &file, genesis, console)?
        }
        _ => Outcome::fetch(&args.node.client()?, &file, genesis.as_ref(), console)?,
    };
    outcome.tell(&file, (args.out.as_deref(), args.overwrite), args.json, console)
}

fn check_folder(out: Option<&Path>, overwrite: bool, console: &Console) -> Result<(), Failure> {
    let files = out.into_iter().flat_map(|out| [out.join(EVIDENCE), out.join(REPORT)]);
    files.into_iter().try_for_each(|path| check_free(&path, overwrite, console))
}
