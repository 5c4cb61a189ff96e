//! The benchmarks that need a ledger, and the function that runs each.

use clap::Subcommand;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::{ledger, linkage, proof, release, settlement, vault, vitals};

/// Benchmarks of a whole network.
#[derive(Subcommand, Debug)]
pub enum BenchNetwork {
    /// A network of node processes on this machine, under load or faults
    #[command(after_help = "Examples:\n  medveil bench ledger\
                            \n  medveil bench ledger --nodes 7 --seconds 60\
                            \n  medveil bench ledger --suite sm2\
                            \n  medveil bench ledger --scenario crash\n\n\
                            Transactions are signed before; every node checks every signature; all \
                            goes through the nodes' HTTP API.")]
    Ledger(ledger::LedgerArgs),
    /// Seven nodes under a mixed load, while one after the other is killed, cut off, slowed, or has
    /// a full disk
    #[command(after_help = "Examples:\n  medveil bench soak\
                            \n  medveil bench soak --minutes 600 --seed 7\n\n\
                            Exit code 1 when something that was acknowledged is lost, the chain \
                            forks, or a member does not come back by itself.")]
    Soak(ledger::soak::SoakArgs),
    /// Uses charged and settled, with payroll and files; one thread, the state in memory
    #[command(after_help = "Examples:\n  medveil bench settlement\
                            \n  medveil bench settlement --uses 100000 --patients 5000\n\n\
                            Exit code 1 when a sum is off by a fen.")]
    Settlement(settlement::SettlementBenchArgs),
    /// Objects in the stores of seven members, the committee's key, and its release by seven node
    /// processes
    #[command(after_help = "Examples:\
                            \n  medveil bench vault\
                            \n  medveil bench vault --only stores --size 3GB\
                            \n  medveil bench vault --only network --requests 100\n\n\
                            Stores are folders on disk, read and written with the code that \
                            nodes use; the part `stores` runs on one thread. Key generation \
                            takes some minutes while a member is down.")]
    Vault(vault::VaultArgs),
    /// Threshold pseudonyms for record linkage, with one of seven members down and one malicious
    #[command(after_help = "Example:\n  medveil bench linkage\n\n\
                            All is done in one process, without network and ledger.")]
    Linkage(linkage::LinkageBenchArgs),
    /// From a request to the first decrypted byte of its release, on seven node processes
    #[command(after_help = "Examples:\
                            \n  medveil bench release\
                            \n  medveil bench release --patients 50000\n\n\
                            The owner's custodian makes the release, custody keeps it, the \
                            requester takes it out with a quorum's partial keys; each step is \
                            timed.")]
    Release(release::ReleaseBenchArgs),
    /// The size of the proof of a fact, and the time to make and to verify it
    #[command(after_help = "Examples:\n  medveil bench proof\
                            \n  medveil bench proof --revocations 1000\n\n\
                            One thread, without network and ledger.")]
    Proof(proof::ProofBenchArgs),
    /// From a device's message to the doctor's chart, and from a withdrawal to its end, on four
    /// node processes
    #[command(after_help = "Examples:\n  medveil bench vitals\
                            \n  medveil bench vitals --rate 1000 --seconds 10\n\n\
                            Exit code 1 when a reading is lost, is shown after the withdrawal, or \
                            is not in custody afterwards.")]
    Vitals(vitals::BenchArgs),
}

impl BenchNetwork {
    /// Runs the benchmark.
    pub fn run(&self, console: &Console) -> Result<(), Failure> {
        match self {
            BenchNetwork::Ledger(args) => ledger::run(args, console),
            BenchNetwork::Soak(args) => ledger::soak::run(args, console),
            BenchNetwork::Settlement(args) => settlement::run(args, console),
            BenchNetwork::Vault(args) => vault::run(args, console),
            BenchNetwork::Linkage(args) => linkage::run(args, console),
            BenchNetwork::Release(args) => release::run(args, console),
            BenchNetwork::Proof(args) => proof::run(args, console),
            BenchNetwork::Vitals(args) => vitals::run(args, console),
        }
    }
}
