//! The commands that need a ledger, and the function that runs each.

use clap::Subcommand;
use medveil_commands::command::consortium::{
    account, alert, audit, budget, consent, contract, dataset, destruction, emergency, export,
    genomics, governance, incident, linkage, network, node, patient, proof, release, request,
    sandbox, settlement, study, tariff, vault, vitals,
};
use medveil_commands::console::Console;
use medveil_commands::failure::Failure;
use medveil_demo::drill;

/// The commands that need a ledger.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Run a whole consortium on this machine: five hospitals, two regulators
    #[command(after_help = "Examples:\n  medveil demo\n  medveil demo --tour --exit\
                            \n  medveil demo --dir trial --port 9000 --exit\n\n\
                            Ctrl-C stops it. The next start continues the same chain; remove DIR \
                            to begin anew.")]
    Demo(medveil_demo::consortium::DemoArgs),
    /// Make the genesis of a consortium, and a folder for each member
    Network(network::NetworkArgs),
    /// Run a member's node, ask how it is, take and restore snapshots
    Node(node::NodeCommandArgs),
    /// Make keys of accounts, open accounts on a ledger, show them
    Account(account::AccountArgs),
    /// Make patients' handles, bind wallets, name guardians
    Patient(patient::PatientArgs),
    /// Give, narrow, withdraw and list a patient's consents
    Consent(consent::ConsentArgs),
    /// Register fingerprints of datasets on a ledger, list and show them
    Dataset(dataset::DatasetArgs),
    /// Put files into custody of all members, take them out, keep them whole, destroy them
    Vault(vault::VaultArgs),
    /// Publish, countersign, freeze and show data-use contracts
    Contract(Box<contract::ContractArgs>),
    /// Ask for data under a contract, vote on requests, show what was decided
    Request(request::RequestArgs),
    /// List and show releases, and use them
    Release(release::ReleaseArgs),
    /// Show vital signs from devices live to the doctor whom the patient permitted
    Vitals(Box<vitals::VitalsArgs>),
    /// Set and show privacy budgets
    Budget(budget::BudgetArgs),
    /// Prove one fact about a patient without the record
    Proof(Box<proof::ProofArgs>),
    /// Agree on the quotas of a study, whose key the members hold together
    Study(study::StudyArgs),
    /// Give a patient the same pseudonym in all hospitals of a study
    Linkage(linkage::LinkageArgs),
    /// Have the uses of a contract charged, record what is paid in, show balances
    Tariff(tariff::TariffArgs),
    /// Settle periods, write the files for bank and payroll, show what was earned
    Settlement(settlement::SettlementArgs),
    /// Open a sandbox as a regulator, enrol organisations, watch, report and end it
    Sandbox(sandbox::SandboxArgs),
    /// Data that leave the country: the rule, the papers, the count of the year
    Export(export::ExportArgs),
    /// Test variants for association with a disease, over the encrypted counts of several hospitals
    Genomics(genomics::GenomicsArgs),
    /// Order destructions and attest them
    Destruction(destruction::DestructionArgs),
    /// Report incidents; the ledger says who is liable
    Incident(incident::IncidentArgs),
    /// Respond to a stolen key, a breached member, a leaked release or a faulty contract, and draft
    /// the notices
    #[command(after_help = "Examples:\
                            \n  medveil emergency stolen-key researcher.key --since 2d --account \
                            administrator.key\
                            \n  medveil emergency breached-member hospital-3 --account \
                            administrator.key\
                            \n  medveil emergency leaked-release \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --by \
                            recipient --dir hospital-1 --account administrator.key\
                            \n  medveil emergency faulty-contract hospital-1/diabetes-2026 \
                            --dry-run --account administrator.key\n\n\
                            This is no drill: replaced keys, a closed account and a destruction \
                            cannot be undone. Run it again to see what still waits; it repeats \
                            nothing.")]
    Emergency(Box<emergency::EmergencyArgs>),
    /// Exercise an emergency: timed, scored, and the score signed on the ledger
    Drill(drill::DrillArgs),
    /// List, show and close what a node's early warning has found
    Alert(alert::AlertArgs),
    /// Propose measures, vote, ask for seats
    Governance(governance::GovernanceArgs),
    /// Note what was done to data, read trails, write evidence files
    Audit(audit::AuditArgs),
}

impl Command {
    /// Whether the command computes many hashes.
    pub fn hashes(&self) -> bool {
        matches!(self, Command::Demo(_) | Command::Node(_) | Command::Audit(_))
    }

    /// Runs the command.
    pub fn run(&self, console: &Console) -> Result<(), Failure> {
        match self {
            Command::Demo(args) => medveil_demo::consortium::run(args, console),
            Command::Network(args) => network::run(args, console),
            Command::Node(args) => node::run(args, console),
            Command::Account(args) => account::run(args, console),
            Command::Patient(args) => patient::run(args, console),
            Command::Consent(args) => consent::run(args, console),
            Command::Dataset(args) => dataset::run(args, console),
            Command::Vault(args) => vault::run(args, console),
            Command::Contract(args) => contract::run(args, console),
            Command::Request(args) => request::run(args, console),
            Command::Release(args) => release::run(args, console),
            Command::Vitals(args) => vitals::run(args, console),
            Command::Budget(args) => budget::run(args, console),
            Command::Proof(args) => proof::run(args, console),
            Command::Study(args) => study::run(args, console),
            Command::Linkage(args) => linkage::run(args, console),
            Command::Tariff(args) => tariff::run(args, console),
            Command::Settlement(args) => settlement::run(args, console),
            Command::Sandbox(args) => sandbox::run(args, console),
            Command::Export(args) => export::run(args, console),
            Command::Genomics(args) => genomics::run(args, console),
            Command::Destruction(args) => destruction::run(args, console),
            Command::Incident(args) => incident::run(args, console),
            Command::Emergency(args) => emergency::run(args, console),
            Command::Drill(args) => drill::run(args, console),
            Command::Alert(args) => alert::run(args, console),
            Command::Governance(args) => governance::run(args, console),
            Command::Audit(args) => audit::run(args, console),
        }
    }
}
