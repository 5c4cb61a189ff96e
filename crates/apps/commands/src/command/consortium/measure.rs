//! Reads the measures that `medveil governance propose` names.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_ledger::measure::{
    AdmitIssuer, AdmitOrganisation, Cause, ChangeParameters, Freeze, Grounds,
    ReinstateOrganisation, RemoveIssuer, RemoveOrganisation, ResetAccount, RevokeCertificate,
    SeatValidator, SuspendOrganisation, Unfreeze, UnseatValidator,
};
use medveil_ledger::role::{KeyUse, Role};
use medveil_ledger::state::account::KeySet;
use medveil_ledger::state::organisation::OrganisationName;
use medveil_ledger::state::parameters::Parameter;
use medveil_ledger::{
    AccountId, CertificateId, Digest, IssuerId, Measure, ObjectRef, OrganisationId, PublicKey,
};
use medveil_node::Card;
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::arguments::{DetailsArgs, TransactionArgs, vocabulary};
use super::seat_claim::read_claim;
use crate::node_failure::refused;

/// Measures on the command line.
#[derive(Subcommand, Debug)]
pub enum MeasureCommand {
    /// Propose the action in a JSON or TOML file, such as {"type": "unfreeze", "object":
    /// "dataset/HEX"}
    File {
        /// The file
        file: PathBuf,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Admit an organisation from its card (`medveil node card`)
    Admit {
        /// The card
        card: PathBuf,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Admit an organisation with its administrators, and a validator if it has one
    AdmitOrganisation {
        /// The name on the ledger
        organisation: OrganisationId,
        /// The display name
        #[arg(long, value_parser = parse_name)]
        name: OrganisationName,
        /// Its role: hospital, regulator, research, public-health, insurer or operator
        #[arg(long, value_parser = vocabulary(Role::ALL, Role::name))]
        role: Role,
        /// Its administrators' initial keys, as ed25519:HEX, sm2:HEX or webauthn:HEX
        #[arg(long, required = true, num_args = 1.., value_name = "KEY")]
        administrator: Vec<PublicKey>,
        /// Its validator claim, if it runs a validator (`medveil governance claim`)
        #[arg(long, value_name = "FILE")]
        claim: Option<PathBuf>,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Suspend an organisation until it is reinstated
    SuspendOrganisation {
        /// The organisation
        organisation: OrganisationId,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Reinstate a suspended organisation
    ReinstateOrganisation {
        /// The organisation
        organisation: OrganisationId,
        /// Its validator claim, to restore its validator
        #[arg(long, value_name = "FILE")]
        claim: Option<PathBuf>,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Remove an organisation permanently
    RemoveOrganisation {
        /// The organisation
        organisation: OrganisationId,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Add or replace an organisation's validator
    SeatValidator {
        /// The organisation
        organisation: OrganisationId,
        /// Its validator claim (`medveil governance claim`)
        #[arg(long, value_name = "FILE")]
        claim: PathBuf,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Remove an organisation's validator
    UnseatValidator {
        /// The organisation
        organisation: OrganisationId,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Change parameters
    ChangeParameters {
        /// New values, such as expiry-window=2000
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = parse_change)]
        change: Vec<(Parameter, u64)>,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Freeze an organisation, an account or a dataset
    Freeze {
        /// The object: KIND/ID
        object: ObjectRef,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Lift a freeze
    Unfreeze {
        /// The object: KIND/ID
        object: ObjectRef,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Replace an account's lost or stolen keys
    ResetAccount {
        /// The account's id
        subject: AccountId,
        /// The new master keys
        #[arg(long, required = true, num_args = 1.., value_name = "KEY")]
        master: Vec<PublicKey>,
        /// The new everyday keys
        #[arg(long, num_args = 1.., value_name = "KEY")]
        everyday: Vec<PublicKey>,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Trust a certificate authority for SM2 keys
    AdmitIssuer {
        /// Its certificate, PEM or DER
        certificate: PathBuf,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Stop trusting a certificate authority, which invalidates its certificates
    RemoveIssuer {
        /// The SHA-256 fingerprint of its certificate
        issuer: IssuerId,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Revoke any member's certificate
    RevokeCertificate {
        /// The certificate's id
        certificate: CertificateId,
        /// Its SHA-256 fingerprint, in case it is replaced during the vote
        #[arg(long, value_name = "HEX")]
        fingerprint: Digest,
        /// The grounds.
        #[command(flatten)]
        grounds: GroundsArgs,
        /// The arguments of every proposal.
        #[command(flatten)]
        common: TransactionArgs,
    },
}

/// The grounds for taking something away.
#[derive(Args, Debug, Clone)]
pub struct GroundsArgs {
    /// The cause: request, breach, compromise, leak, unavailable or order
    #[arg(long, value_parser = vocabulary(Cause::ALL, Cause::name))]
    pub cause: Cause,
    /// The grounds that the voters are given.
    #[command(flatten)]
    pub details: DetailsArgs,
}

impl GroundsArgs {
    fn grounds(&self) -> Result<Grounds, Failure> {
        Ok(Grounds { cause: self.cause, details: self.details.digest()? })
    }
}

pub(super) fn parse_name(text: &str) -> Result<OrganisationName, String> {
    OrganisationName::new(text).map_err(|error| error.to_string())
}

fn parse_change(text: &str) -> Result<(Parameter, u64), String> {
    let names = || Parameter::ALL.iter().map(|known| known.name()).collect::<Vec<_>>().join(", ");
    let (name, value) =
        text.split_once('=').ok_or("a change is NAME=VALUE, such as expiry-window=2000")?;
    let parameter = Parameter::ALL.iter().find(|known| known.name() == name);
    let parameter = *parameter
        .ok_or_else(|| format!("there is no parameter `{name}`; there are {}", names()))?;
    Ok((parameter, value.parse().map_err(|_| format!("`{value}` is no number"))?))
}

/// Reads the measure from the command line.
pub(super) fn measure<'a>(
    command: &'a MeasureCommand,
    console: &Console,
) -> Result<(Measure, &'a TransactionArgs), Failure> {
    let claimed = |file: &Option<PathBuf>| file.as_deref().map(read_claim).transpose();
    Ok(match command {
        MeasureCommand::File { file, common } => (text_file::parse::<Measure>(file)?, common),
        MeasureCommand::Admit { card, common } => (admission(card, console)?.into(), common),
        MeasureCommand::AdmitOrganisation {
            organisation,
            name,
            role,
            administrator,
            claim,
            common,
        } => {
            let administrators: BTreeSet<PublicKey> = administrator.iter().copied().collect();
            let measure = AdmitOrganisation {
                organisation: *organisation,
                name: name.clone(),
                role: *role,
                administrators,
                seat: claimed(claim)?,
            };
            (measure.into(), common)
        }
        MeasureCommand::SuspendOrganisation { organisation, grounds, common } => {
            let grounds = grounds.grounds()?;
            (SuspendOrganisation { organisation: *organisation, grounds }.into(), common)
        }
        MeasureCommand::ReinstateOrganisation { organisation, claim, common } => {
            let seat = claimed(claim)?;
            (ReinstateOrganisation { organisation: *organisation, seat }.into(), common)
        }
        MeasureCommand::RemoveOrganisation { organisation, grounds, common } => {
            let grounds = grounds.grounds()?;
            (RemoveOrganisation { organisation: *organisation, grounds }.into(), common)
        }
        MeasureCommand::SeatValidator { organisation, claim, common } => {
            let seat = read_claim(claim)?;
            (SeatValidator { organisation: *organisation, seat }.into(), common)
        }
        MeasureCommand::UnseatValidator { organisation, grounds, common } => {
            let grounds = grounds.grounds()?;
            (UnseatValidator { organisation: *organisation, grounds }.into(), common)
        }
        MeasureCommand::ChangeParameters { change, common } => {
            let changes: BTreeMap<Parameter, u64> = change.iter().copied().collect();
            (ChangeParameters { changes }.into(), common)
        }
        MeasureCommand::Freeze { object, grounds, common } => {
            (Freeze { object: *object, grounds: grounds.grounds()? }.into(), common)
        }
        MeasureCommand::Unfreeze { object, common } => {
            (Unfreeze { object: *object }.into(), common)
        }
        MeasureCommand::ResetAccount { subject, master, everyday, grounds, common } => {
            let everyday = everyday.iter().map(|key| (*key, KeyUse::Everyday));
            let keys = everyday.chain(master.iter().map(|key| (*key, KeyUse::Master))).collect();
            let keys = KeySet::new(keys).map_err(Failure::unusable)?;
            (ResetAccount { account: *subject, keys, grounds: grounds.grounds()? }.into(), common)
        }
        MeasureCommand::AdmitIssuer { certificate, common } => {
            let (certificate, _) = super::certificate::read(certificate, console)?;
            (AdmitIssuer { certificate }.into(), common)
        }
        MeasureCommand::RemoveIssuer { issuer, grounds, common } => {
            (RemoveIssuer { issuer: *issuer, grounds: grounds.grounds()? }.into(), common)
        }
        MeasureCommand::RevokeCertificate { certificate, fingerprint, grounds, common } => {
            let (certificate, fingerprint) = (*certificate, *fingerprint);
            let grounds = grounds.grounds()?;
            (RevokeCertificate { certificate, fingerprint, grounds }.into(), common)
        }
    })
}

fn admission(path: &Path, console: &Console) -> Result<AdmitOrganisation, Failure> {
    let card = Card::read(path).map_err(|refusal| refused(&refusal, console))?;
    let Some(measure) = card.admission() else {
        return Err(Failure::unusable(console.text(
            "this is a founder's card; a later member makes its card with --genesis",
            "这是创始成员的成员卡；后加入的成员须用 --genesis 生成成员卡",
        )));
    };
    console.note(format_args!("{}  {}", card.fingerprint(), card.organisation));
    Ok(measure)
}
