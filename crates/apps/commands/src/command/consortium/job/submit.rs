//! `medveil job submit`.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_genomics::AssociationQuestion;
use medveil_identifiers::find_spans;
use medveil_identifiers::kind::Class;
use medveil_jobs::Query;
use medveil_ledger::action::JobSubmit;
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::job::MAX_QUESTION;
use medveil_ledger::state::request::Ask;
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{Digest, RequestId};
use medveil_protocol::{AnswerKey, AnswerKeyRequest, Record, build, paths};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vault::committee::OneTimeSecret;
use serde_json::json;

use super::super::arguments::TransactionArgs;
use super::super::audit_challenge::erase;
use super::super::output::get;
use super::super::references::IdOrLabel;
use super::super::request::{UseArgs, status};
use super::super::secret_file;
use super::SECRET;
use super::question::AnyQuestion;
use crate::command::consortium::labels;
use crate::command::consortium::request::decision;
use crate::node_failure::IntoFailure as _;
use crate::signer::{Receipt, Signer, done};

/// `medveil job submit`.
#[derive(Args, Debug)]
pub struct SubmitJobArgs {
    /// The query, in TOML or JSON
    pub question: PathBuf,
    /// The contract: OWNER/LABEL or its id
    #[arg(long)]
    pub contract: IdOrLabel,
    /// The use.
    #[command(flatten)]
    pub used: UseArgs,
    /// The file for the one-time key that decrypts the answer [default: job-ID.secret]
    #[arg(long, value_name = "FILE")]
    pub secret: Option<PathBuf>,
    /// Read the answer in this node's console, without a secret file; the node can then decrypt it
    #[arg(long, conflicts_with = "secret")]
    pub console: bool,
    /// The account that signs.
    #[command(flatten)]
    pub common: TransactionArgs,
}

/// A job on the ledger.
pub struct Submitted {
    /// The job.
    pub id: RequestId,
    /// The file with the one-time secret.
    pub secret: PathBuf,
    /// The outcome of the transaction.
    pub answer: Receipt,
}

pub(super) fn run(args: &SubmitJobArgs, console: &Console) -> Result<(), Failure> {
    let question = AnyQuestion::read(&args.question)?;
    let signer = Signer::new(&args.common.sign, console)?;
    let ask = args.used.ask(&signer, args.contract, console)?;
    if args.console {
        return submit_for_console(&signer, ask, &question, args.common.json, console);
    }
    let (file, here) = (args.secret.as_deref(), Path::new(""));
    let Submitted { id, secret, answer } = match &question {
        AnyQuestion::Tables(query) => submit(&signer, ask, query, file, here, console)?,
        AnyQuestion::Association(it) => submit_association(&signer, ask, it, file, here, console)?,
    };
    let (status, file) = (status(decision(&signer, id).as_ref()), secret.display());
    let state = labels::REQUEST.label(status, console);
    let said = console.say(
        format!("job/{id}: its request is {state}; {file} alone opens the answer"),
        format!("job/{id}：申请状态为{state}；结果只能用 {file} 打开，请妥善保管"),
    );
    let extra = json!({ "job": id, "status": status, "secret": secret });
    done(&answer, extra, &said, args.common.json, console)
}

/// Submits a question for a use. The secret is written first: to `file`, or to a file in `folder`
/// with the name of the job.
///
/// # Errors
/// The question is not fit for the ledger, the secret cannot be written, or the ledger refuses.
pub fn submit(
    signer: &Signer,
    ask: Ask,
    query: &Query,
    file: Option<&Path>,
    folder: &Path,
    console: &Console,
) -> Result<Submitted, Failure> {
    let (epsilon, question) = check(&ask, query, console)?;
    submit_text(signer, Ask { epsilon, ..ask }, question, file, folder, console)
}

/// Returns the epsilon and the text of a query that may be submitted.
fn check(ask: &Ask, query: &Query, console: &Console) -> Result<(u64, String), Failure> {
    let epsilon = query.question.spend().map_or(0, |(epsilon, _)| epsilon);
    if query.question.has_common_baseline() && ask.datasets.len() > 1 {
        return Err(Failure::unusable(console.text(
            "add baseline = \"hospital\": with a common baseline, the combiner could work out \
             values of single patients",
            "请加上 baseline = \"hospital\"：若使用共同的基线，汇总方可能推算出单个患者的取值",
        )));
    }
    let question = public_text(query, console)?;
    Ok((epsilon, question))
}

fn submit_for_console(
    signer: &Signer,
    ask: Ask,
    question: &AnyQuestion,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let AnyQuestion::Tables(query) = question else {
        let text =
            console.text("--console does not support associations", "--console 不支持关联分析");
        return Err(Failure::unusable(text));
    };
    let (epsilon, question) = check(&ask, query, console)?;
    let ask = Ask { epsilon, query: JobSubmit::query(&question), ..ask };
    let request = build!(AnswerKeyRequest { ask: ask.clone() });
    let key = signer.client().post_as::<AnswerKey>(&paths::answer_keys(), &request);
    let reader = key.map_err(|error| error.failure(console))?.reader;
    let receipt = signer.act(JobSubmit { ask, question, reader }, console)?;
    let id = RequestId(receipt.id.0);
    let extra = json!({ "job": id, "status": status(decision(signer, id).as_ref()) });
    let place =
        console.text("follow it in the console, under Queries", "请在控制台的“统计查询”中查看");
    done(&receipt, extra, &format!("job/{id}: {place}"), as_json, console)
}

/// Like [`submit`], for a genomic association.
///
/// # Errors
/// Those of [`submit`], and a use without the class `genomics` or with fewer than three hospitals.
pub fn submit_association(
    signer: &Signer,
    ask: Ask,
    question: &AssociationQuestion,
    file: Option<&Path>,
    folder: &Path,
    console: &Console,
) -> Result<Submitted, Failure> {
    if !ask.classes.contains(&DataClass::Genomics) || ask.datasets.len() < medveil_quorum::FEWEST {
        return Err(Failure::Refused(console.text(
            "an association needs the class `genomics` in contract and request, and the datasets \
             of at least three hospitals",
            "关联分析要求合同和申请均包含 `genomics` 类别，且至少涉及三家医院的数据集",
        ).to_owned()));
    }
    let epsilon = question.cases.spend().map_or(0, |(epsilon, _)| epsilon);
    let contract: Record<Contract> = get(signer.client(), &paths::contract(ask.contract), console)?;
    if epsilon == 0
        && let Some(AnswerPlan::CellKey(_)) = AnswerPlan::parse(contract.value.terms.plan)
    {
        let message = console.text(
            "under `cell-key`, an association needs `privacy = { epsilon = ... }`",
            "在 `cell-key` 规则下，关联分析须设置 `privacy = { epsilon = ... }`",
        );
        return Err(Failure::Refused(message.to_owned()));
    }
    // The position of a variant may look like the number of a person.
    let text = checked_text(question.to_json(), &question.wording(), console)?;
    submit_text(signer, Ask { epsilon, ..ask }, text, file, folder, console)
}

fn submit_text(
    signer: &Signer,
    ask: Ask,
    question: String,
    file: Option<&Path>,
    folder: &Path,
    console: &Console,
) -> Result<Submitted, Failure> {
    let ask = Ask { query: JobSubmit::query(&question), ..ask };
    let secret = OneTimeSecret::from_bytes(&*random()?);
    let reader = Digest(secret.key().0);
    // The job has no name yet, so the file is first named after the key.
    let unnamed = || folder.join(format!("job-of-{}.secret", &reader.to_string()[..16]));
    let path = file.map_or_else(unnamed, Path::to_owned);
    secret_file::write(&path, SECRET, &secret)?;
    let answer = match signer.act(JobSubmit { ask, question, reader }, console) {
        Err(refused @ Failure::Refused(_)) => return erase(&path).and(Err(refused)),
        // The job may still become final, and then the secret is needed.
        answer => answer?,
    };
    let id = RequestId(answer.id.0);
    let secret = file.map_or_else(|| secret_of(folder, id), Path::to_owned);
    std::fs::rename(&path, &secret)
        .map_err(|error| Failure::unusable(format!("{}: {error}", secret.display())))?;
    Ok(Submitted { id, secret, answer })
}

/// The default file of a job's secret.
pub(super) fn secret_of(folder: &Path, id: RequestId) -> PathBuf {
    folder.join(format!("job-{id}.secret"))
}

/// The question as the ledger keeps it forever. It must not identify a person.
fn public_text(query: &Query, console: &Console) -> Result<String, Failure> {
    let text = query.to_json();
    checked_text(text.clone(), &text, console)
}

/// The text, if it fits the ledger and its `wording` identifies nobody.
fn checked_text(text: String, wording: &str, console: &Console) -> Result<String, Failure> {
    if text.len() > MAX_QUESTION {
        let bytes = text.len();
        return Err(Failure::unusable(console.text(
            &format!("the query has {bytes} bytes, and the limit is {MAX_QUESTION}"),
            &format!("问题有 {bytes} 字节，账本最多接受 {MAX_QUESTION} 字节"),
        )));
    }
    let found = find_spans(wording).find(|span| span.kind.class() == Class::DirectIdentifier);
    match found.map(|span| span.kind.name()) {
        None => Ok(text),
        Some(kind) => Err(Failure::Refused(
            console
                .text(
                    &format!(
                        "the query contains a `{kind}`, which would stay on the ledger \
                              permanently"
                    ),
                    &format!("问题中含有 `{kind}`，而问题将永久保存在账本上"),
                )
                .to_owned(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_that_names_a_person_does_not_reach_the_ledger() {
        let console = Console::new(Some(medveil_steward::console::Lang::En));
        for (name, template) in medveil_jobs::TEMPLATES {
            let question = Query::parse(template).unwrap();
            let text = public_text(&question, &console).unwrap_or_else(|e| panic!("{name}: {e}"));
            assert_eq!(JobSubmit::query(&text).0, question.digest());
        }
        let text = "kind = 'table'\ntitle = 't'\nfrom = 'visits'\n\
            where = [{ column = 'note', is = '13812345678' }]";
        let said = public_text(&Query::parse(text).unwrap(), &console).unwrap_err().to_string();
        assert!(said.contains("`phone`") && !said.contains("138"), "{said}");
    }
}
