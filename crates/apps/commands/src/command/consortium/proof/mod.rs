//! `medveil proof`: one fact about a patient, proven without the record.
//!
//! The hospital, the wallet and the asker each have a file here. The wallet needs no node: nobody
//! sees it ask for an offer or hand in a proof.

pub mod asker;
pub mod files;
pub mod hospital;
pub mod records;
mod report;
pub mod wallet;

use clap::{Args, Subcommand};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

/// `medveil proof`.
#[derive(Args, Debug)]
pub struct ProofArgs {
    /// The command.
    #[command(subcommand)]
    pub command: ProofCommand,
}

/// The commands of `medveil proof`.
#[derive(Subcommand, Debug)]
pub enum ProofCommand {
    /// As a hospital: publish the key with which you sign credentials
    #[command(after_help = "Example:\
                            \n  medveil proof publish-key --key credentials.key --account \
                            administrator.key")]
    PublishKey(hospital::PublishArgs),
    /// As a patient: ask a hospital for credentials that only your wallet can use
    #[command(after_help = "Example:\
                            \n  medveil proof request hospital-1 --wallet patient.key --out \
                            request.json")]
    Request(wallet::RequestArgs),
    /// As a hospital: sign a patient's diagnoses and results from your tables
    #[command(after_help = "Examples:\
                            \n  medveil proof issue diagnoses.csv labs.csv --patient P0000017 \
                            --request request.json --key credentials.key --out credentials.json \
                            --account administrator.key\
                            \n  medveil proof issue visits.csv --measure hba1c=% --patient \
                            P0000017 --key credentials.key --out credentials.json --account \
                            administrator.key\n\n\
                            Check who brings the request. The credentials file contains the \
                            records in plain text.")]
    Issue(Box<hospital::IssueArgs>),
    /// As a hospital: revoke all credentials of a patient
    #[command(after_help = "Example:\
                            \n  medveil proof revoke --patient P0000017 --key credentials.key \
                            --account administrator.key")]
    Revoke(hospital::RevokeArgs),
    /// Request a proof of a fact about a patient
    #[command(after_help = "Example:\
                            \n  medveil proof offer --hospital hospital-1 --patient P0000017 \
                            --fact 'diagnosis E10-E14' --fact 'HbA1c >= 6.5 %' --purpose \
                            health-research --out offer.json --account researcher.key\n\n\
                            All members can read the statement, but not the patient. The file \
                            names the patient: give it to the patient only.")]
    Offer(asker::OfferArgs),
    /// Add the hospital's latest revocations to the file of an offer
    #[command(after_help = "Example:\n  medveil proof refresh offer.json --account researcher.key")]
    Refresh(asker::RefreshArgs),
    /// As a patient or a hospital: create the proof for an offer, offline
    #[command(after_help = "Examples:\
                            \n  medveil proof make offer.json --credentials credentials.json \
                            --wallet patient.key --out proof.json\
                            \n  medveil proof make offer.json --credentials credentials.json --key \
                            credentials.key --out proof.json\n\n\
                            Exit code 1 when the fact cannot be proven. Nothing is sent: anybody \
                            whom you give the proof learns that the answer is yes.")]
    Make(wallet::MakeArgs),
    /// Have every node check the proof for your offer
    #[command(after_help = "Example:\
                            \n  medveil proof verify offer.json proof.json --out result \
                            --account researcher.key\n\n\
                            Exit code 1 if the proof is invalid.")]
    Verify(asker::VerifyArgs),
    /// Show whether an offer is proven and matches the patient in its file
    #[command(after_help = "Examples:\
                            \n  medveil proof show offer.json --out result --account researcher.key\
                            \n  medveil proof show offer.json --evidence result/offer.evidence \
                            --genesis genesis.toml\n\n\
                            Exit code 1 when it is not proven, or is about another patient than \
                            the file names.")]
    Show(asker::ShowArgs),
}

/// Runs the command.
pub fn run(args: &ProofArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        ProofCommand::PublishKey(args) => hospital::publish_key(args, console),
        ProofCommand::Request(args) => wallet::request(args, console),
        ProofCommand::Issue(args) => hospital::issue(args, console),
        ProofCommand::Revoke(args) => hospital::revoke(args, console),
        ProofCommand::Offer(args) => asker::offer(args, console),
        ProofCommand::Refresh(args) => asker::refresh(args, console),
        ProofCommand::Make(args) => wallet::make(args, console),
        ProofCommand::Verify(args) => asker::verify(args, console),
        ProofCommand::Show(args) => asker::show(args, console),
    }
}

/// A patient's number from the command line, as the cells of tables are compared.
fn patient_number(text: &str) -> Result<String, String> {
    let number = medveil_deid_core::cell::identity(text);
    match number.trim().is_empty() {
        true => Err("expected a patient's number".to_owned()),
        false => Ok(number.into_owned()),
    }
}
