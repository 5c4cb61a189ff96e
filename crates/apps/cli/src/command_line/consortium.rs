//! The commands that need a ledger, and the function that runs each.

use clap::Subcommand;
use medveil_commands::command::consortium::{
    account, alert, audit, budget, care, consent, contract, dataset, destruction, emergency,
    export, genomics, governance, incident, linkage, network, node, patient, project, proof,
    release, request, sandbox, script, settlement, study, tariff, vault, vitals,
};
use medveil_demo::drill;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

/// The commands that need a ledger.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Run a whole consortium on this machine: five hospitals, two regulators
    #[command(after_help = "Examples:\
                            \n  medveil demo\
                            \n  medveil demo --study --exit\
                            \n  medveil demo --tour --exit\
                            \n  medveil demo --dir trial --port 9000 --exit\n\n\
                            Ctrl-C stops it. The next start continues the same chain; remove DIR \
                            to start over.")]
    Demo(medveil_demo::consortium::DemoCommand),
    /// Found a consortium: create its genesis file
    Network(network::NetworkArgs),
    /// Set up, run, inspect, back up and restore a node
    Node(node::NodeCommandArgs),
    /// Manage staff accounts, keys and certificates
    Account(account::AccountArgs),
    /// Invite and enrol patients, and manage their guardians
    Patient(patient::PatientArgs),
    /// Record, import, withdraw and list patient consents
    Consent(consent::ConsentArgs),
    /// Register, describe and search datasets
    Dataset(dataset::DatasetArgs),
    /// Manage files in encrypted distributed storage
    Vault(vault::VaultArgs),
    /// Publish, countersign, freeze and show data-use contracts
    Contract(Box<contract::ContractArgs>),
    /// Apply for data, and review applications
    Request(request::RequestArgs),
    /// Manage a granted study's team, term and deliveries
    Project(project::ProjectArgs),
    /// Run R or Python at the host of a project, and review its outputs
    #[command(subcommand)]
    Script(script::ScriptCommand),
    /// List, inspect and download releases
    Release(release::ReleaseArgs),
    /// Refer a patient, and read a referred patient's records
    Care(care::CareArgs),
    /// Stream live vital signs to a doctor, with the patient's consent
    Vitals(Box<vitals::VitalsArgs>),
    /// Set and show differential-privacy budgets
    Budget(budget::BudgetArgs),
    /// Prove a fact about a patient in zero knowledge
    Proof(Box<proof::ProofArgs>),
    /// Manage multi-centre studies, their quotas and threshold keys
    Study(study::StudyArgs),
    /// Give a patient the same pseudonym in all hospitals of a study
    Linkage(linkage::LinkageArgs),
    /// Set up billing for a contract, record deposits and show balances
    Tariff(tariff::TariffArgs),
    /// Settle billing periods, and export bank and payroll files
    Settlement(settlement::SettlementArgs),
    /// Manage regulatory sandboxes
    Sandbox(sandbox::SandboxArgs),
    /// Manage cross-border transfers: rules, filings and yearly totals
    Export(export::ExportArgs),
    /// Run a genomic association study on homomorphically encrypted counts
    Genomics(genomics::GenomicsArgs),
    /// Order and attest the destruction of data
    Destruction(destruction::DestructionArgs),
    /// Report incidents and show who is liable
    Incident(incident::IncidentArgs),
    /// Contain a leak, breach or stolen key, and draft the notices
    #[command(after_help = "Examples:\
                            \n  medveil emergency stolen-key researcher.key --since 2d --account \
                            administrator.key\
                            \n  medveil emergency breached-member hospital-3 --account \
                            administrator.key\
                            \n  medveil emergency leaked-release \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --by recipient --dir hospital-1 --account administrator.key\
                            \n  medveil emergency faulty-contract hospital-1/diabetes-2026 \
                            --dry-run --account administrator.key\n\n\
                            This is not a drill: replaced keys, a closed account and a \
                            destruction cannot be undone. Run it again to see the pending steps; \
                            completed ones are not repeated.")]
    Emergency(Box<emergency::EmergencyArgs>),
    /// Run a timed, scored emergency drill
    Drill(drill::DrillArgs),
    /// List, show and close misuse alerts
    Alert(alert::AlertArgs),
    /// Propose and vote on changes to the consortium
    Governance(governance::GovernanceArgs),
    /// Read the audit log, audit releases and export evidence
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
            Command::Demo(args) => args.run(console),
            Command::Network(args) => network::run(args, console),
            Command::Node(args) => node::run(args, console),
            Command::Account(args) => account::run(args, console),
            Command::Patient(args) => patient::run(args, console),
            Command::Consent(args) => consent::run(args, console),
            Command::Dataset(args) => dataset::run(args, console),
            Command::Vault(args) => vault::run(args, console),
            Command::Contract(args) => contract::run(args, console),
            Command::Request(args) => request::run(args, console),
            Command::Project(args) => project::run(args, console),
            Command::Script(step) => script::run(step, console),
            Command::Release(args) => release::run(args, console),
            Command::Care(args) => care::run(args, console),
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
