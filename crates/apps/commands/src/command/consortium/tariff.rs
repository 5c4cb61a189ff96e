//! `medveil tariff`: billing terms and deposits.

use clap::{Args, Subcommand};
use medveil_ledger::action::{PaymentRecord, TariffSet};
use medveil_ledger::fen::{MAX_FEN, yuan};
use medveil_ledger::state::book::Direction;
use medveil_ledger::state::tariff::{Reward, Tariff};
use medveil_ledger::{Digest, OrganisationId};
use medveil_protocol::{Record, TariffRecord, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, parse_span, vocabulary};
use super::output::{self, decode, get};
use super::references::IdOrLabel;
use crate::signer::Signer;

/// `medveil tariff`.
#[derive(Args, Debug)]
pub struct TariffArgs {
    /// The command.
    #[command(subcommand)]
    pub command: TariffCommand,
}

/// The commands of `medveil tariff`.
#[derive(Subcommand, Debug)]
pub enum TariffCommand {
    /// Enable billing for a contract that has a price
    #[command(after_help = "Example:\
                            \n  medveil tariff set hospital-1/licence --clearer operator-1 \
                            --access 0.50 --account administrator.key\n\n\
                            Only the credit can be changed later.")]
    Set {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The organisation whose bank account receives and pays the money
        #[arg(long, value_name = "NAME")]
        clearer: OrganisationId,
        /// The price per access, in addition to the price of the grant
        #[arg(long, default_value = "0", value_name = "YUAN", value_parser = parse_yuan)]
        access: u64,
        /// Each recipient's credit limit
        #[arg(long, default_value = "0", value_name = "YUAN", value_parser = parse_yuan)]
        credit: u64,
        /// The reward of patients: payment or premium-discount
        #[arg(
            long, value_name = "FORM", default_value = "payment",
            value_parser = vocabulary(Reward::ALL, Reward::name)
        )]
        reward: Reward,
        /// The minimum billing period
        #[arg(long, value_name = "SPAN", default_value = "28d", value_parser = parse_span)]
        period: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Change the recipients' credit limit
    #[command(after_help = "Example:\
                            \n  medveil tariff credit hospital-1/licence 20000 --account \
                            administrator.key")]
    Credit {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The credit limit
        #[arg(value_name = "YUAN", value_parser = parse_yuan)]
        credit: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// Record a recipient's deposit or refund (clearing member)
    #[command(after_help = "Example:\
                            \n  medveil tariff receive hospital-1/licence 10050.00 --payer \
                            insurer-1 --reference 20260301-0417 --account administrator.key")]
    Receive {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The amount
        #[arg(value_name = "YUAN", value_parser = parse_yuan)]
        amount: u64,
        /// The recipient that paid
        #[arg(long, value_name = "NAME")]
        payer: OrganisationId,
        /// The bank's payment reference, which must be unique; its SHA-256 goes on the ledger
        #[arg(long, value_name = "TEXT")]
        reference: String,
        /// Record a refund instead of a deposit
        #[arg(long = "refund")]
        back: bool,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List tariffs, the newest first
    #[command(after_help = "Example:\n  medveil tariff list")]
    List(ListArgs),
    /// Show a tariff with its balances and its open period
    #[command(after_help = "Example:\n  medveil tariff show hospital-1/licence")]
    Show {
        /// The contract: OWNER/LABEL or its id
        contract: IdOrLabel,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &TariffArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        TariffCommand::Set { contract, clearer, access, credit, reward, period, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let action = TariffSet {
                contract: contract.contract(signer.chain()),
                clearer: *clearer,
                access_fen: *access,
                credit_fen: *credit,
                reward: *reward,
                period_ms: *period,
            };
            let said = console.text("uses of new grants are charged", "此后批准的申请将按使用计费");
            signer.tell(action, said, common.json, console)
        }
        TariffCommand::Credit { contract, credit, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let contract = contract.contract(signer.chain());
            let found = get::<TariffRecord>(signer.client(), &paths::tariff(contract), console)?;
            let Tariff { clearer, access_fen, reward, period_ms, .. } = found.value;
            let action =
                TariffSet { contract, clearer, access_fen, credit_fen: *credit, reward, period_ms };
            signer.tell(
                action,
                console.text("the credit is set", "信用额度已设定"),
                common.json,
                console,
            )
        }
        TariffCommand::Receive { contract, amount, payer, reference, back, common } => {
            let reference = digest_of_reference(reference)?;
            let signer = Signer::new(&common.sign, console)?;
            let direction = if *back { Direction::Back } else { Direction::In };
            let contract = contract.contract(signer.chain());
            let action =
                PaymentRecord { contract, payer: *payer, direction, fen: *amount, reference };
            signer.tell(
                action,
                console.text("the transfer is recorded", "转账已登记"),
                common.json,
                console,
            )
        }
        TariffCommand::List(args) => output::list(
            &paths::tariffs(),
            args,
            &console.say(
                ["contract", "clearer", "access", "credit"],
                ["合同", "清算机构", "单次访问价格", "信用额度"],
            ),
            console,
            |item: &Record<Tariff>| {
                let value = &item.value;
                let [access, credit] = [value.access_fen, value.credit_fen].map(yuan);
                vec![item.id.clone(), value.clearer.to_string(), access, credit]
            },
        ),
        TariffCommand::Show { contract, read } => {
            let client = read.node.client()?;
            let contract = contract.contract(output::chain(&client, console)?);
            let found = get(&client, &paths::tariff(contract), console)?;
            if read.json { console.json(&found) } else { show(&found, console) }
        }
    }
}

fn show(tariff: &Value, console: &Console) -> Result<(), Failure> {
    output::show(tariff, console)?;
    let book = decode::<TariffRecord>(tariff, console)?.extra.book.book;
    let period = &book.period;
    let columns =
        console.say(["open period", "uses", "yuan"], ["当前结算期", "使用次数", "金额（元）"]);
    let row = vec![period.number.to_string(), period.uses.to_string(), yuan(period.fen)];
    output::table(&columns, console, std::iter::once(row))?;
    let columns = console.say(["recipient", "paid in", "charged"], ["接收方", "已入账", "已计费"]);
    let balances = book.balances.iter();
    let rows =
        balances.map(|(payer, it)| vec![payer.to_string(), yuan(it.paid_in), yuan(it.charged)]);
    output::table(&columns, console, rows)
}

/// The digest of a bank's reference. Blanks around it and the case of its letters do not count, so
/// that a transfer is recognised when it is typed again.
pub fn digest_of_reference(reference: &str) -> Result<Digest, Failure> {
    match reference.trim() {
        "" => Err(Failure::unusable("--reference: expected the bank's reference")),
        text => Ok(Digest(Sha256::digest(text.to_ascii_uppercase()).into())),
    }
}

/// Parses yuan exactly to fen.
fn parse_yuan(text: &str) -> Result<u64, String> {
    let (whole, part) = text.split_once('.').unwrap_or((text, "0"));
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_amount = digits(whole) && digits(part) && part.len() <= 2;
    let fen = format!("{whole}{part:0<2}").parse().ok().filter(|fen| is_amount && *fen <= MAX_FEN);
    fen.ok_or_else(|| format!("expected yuan such as 12.50, at most {}", yuan(MAX_FEN)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yuan_are_read_to_the_fen_or_refused() {
        assert_eq!(["0", "12.5", "0.07"].map(parse_yuan), [Ok(0), Ok(1250), Ok(7)]);
        for bad in ["", ".5", "1.", "1.234", "-1", "+1", "1e3", "1,000", "10000000000000.01"] {
            assert!(parse_yuan(bad).is_err(), "{bad}");
        }
    }
}
