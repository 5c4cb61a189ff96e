//! The signer of a command: its options, and its messages in the user's language.

use std::ops::Deref;
use std::path::PathBuf;

use clap::Args;
use medveil_client::{AccountState, Client, Delay, RuleRefusal, SignerError};
use medveil_errors::message;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::{AccountId, Action, ChainId, Digest, Genesis};
use medveil_node::AccountKey;
use medveil_protocol::{Included, Record, Refused, TransactionState, Waiting, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use crate::command::consortium::evidence::genesis;
use crate::command::consortium::output::{decode, get};
use crate::node_args::NodeArgs;
use crate::node_failure::{IntoFailure as _, unusable};

/// The signer, and the chain.
#[derive(Args, Debug, Clone)]
pub struct SignArgs {
    /// The node and the signing account.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Sign only for the chain with this genesis
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
    /// Return when the node accepts the transaction, without waiting for finality
    #[arg(long)]
    pub no_wait: bool,
}

/// An account that signs transactions and submits them to a node.
pub struct Signer {
    signer: medveil_client::Signer,
    /// Whether the command waits until a transaction is final.
    wait: bool,
    /// The genesis that the user has named.
    genesis: Option<Genesis>,
}

impl Signer {
    /// Reads the key and asks the node for its chain.
    ///
    /// # Errors
    /// No key, an unusable one, or a node of another chain.
    pub fn new(args: &SignArgs, console: &Console) -> Result<Self, Failure> {
        let file = args.node.key_file().ok_or_else(|| {
            Failure::unusable(console.text(
                "no signing key: name the account's key file with --account FILE, or in \
                 MEDVEIL_ACCOUNT",
                "由谁签署？请用 --account 或环境变量 MEDVEIL_ACCOUNT 指定账户密钥文件",
            ))
        })?;
        let key = AccountKey::open(&file).map_err(|refusal| unusable(&refusal, console))?;
        let client = args.node.client()?;
        let chain = client.status().map_err(|error| error.failure(console))?.chain;
        let genesis = args.genesis.as_deref().map(genesis).transpose()?;
        if let Some(genesis) = &genesis {
            let expected = genesis.chain_id();
            if expected != chain {
                return Err(Failure::Refused(console.say(
                    format!("the node belongs to chain {chain}, but the genesis is for {expected}"),
                    format!("节点属于链 {chain}，而创世文件对应的链为 {expected}"),
                )));
            }
        }
        let account = args.node.account_id.unwrap_or_else(|| key.account(chain));
        Ok(Signer { wait: !args.no_wait, genesis, ..Signer::of(client, chain, key, account) })
    }

    /// Makes a signer for an account whose key is available.
    pub fn of(
        client: Client,
        chain: ChainId,
        key: impl Into<AccountKey>,
        account: AccountId,
    ) -> Self {
        let signer = medveil_client::Signer::new(client, chain, key, account);
        Signer { signer, wait: true, genesis: None }
    }

    /// The genesis that the user has named with `--genesis`.
    pub fn genesis(&self) -> Option<&Genesis> {
        self.genesis.as_ref()
    }

    /// Refuses to go on until the members have adopted this edition of the rules.
    pub fn require_rules(&self, needed: u64, console: &Console) -> Result<(), Failure> {
        let current: Record<Parameters> =
            get(self.client(), &paths::current_parameters(), console)?;
        if current.value.rules >= needed {
            return Ok(());
        }
        Err(Failure::refusal(message!(
            "transaction.later_rules",
            "the members must first adopt newer rules: `medveil governance propose \
             change-parameters rules={needed}`",
            "须先由成员表决采用新规则：`medveil governance propose change-parameters \
             rules={needed}`"
        )))
    }

    /// Carries out an action, and says that it is done.
    ///
    /// # Errors
    /// As [`Signer::act`].
    pub fn tell(
        &self,
        action: impl Into<Action>,
        said: &str,
        as_json: bool,
        console: &Console,
    ) -> Result<(), Failure> {
        done(&self.act(action, console)?, Value::Null, said, as_json, console)
    }

    /// The account in the state of the ledger.
    ///
    /// # Errors
    /// The ledger does not know it, or the node cannot be asked.
    pub fn state(&self, console: &Console) -> Result<AccountState, Failure> {
        self.signer.account_state().map_err(|error| error.failure(console))
    }

    /// Signs and submits an action, and waits until it is final. Returns the outcome.
    ///
    /// # Errors
    /// Not accepted, not included in time, or refused by a rule.
    pub fn act(&self, action: impl Into<Action>, console: &Console) -> Result<Receipt, Failure> {
        let answer = self.ask(action, console)?;
        match refusal(&answer, console) {
            Some(refused) => Err(refused),
            None => Ok(answer),
        }
    }

    /// Like [`Signer::act`], but a refusal by a rule is returned as an answer.
    ///
    /// # Errors
    /// Not accepted, or not included in time.
    pub fn ask(&self, action: impl Into<Action>, console: &Console) -> Result<Receipt, Failure> {
        let action: Action = action.into();
        // Older rules would refuse the envelope with a misleading reason.
        if action.extension().is_some() {
            self.require_rules(action.spec().edition(), console)?;
        }
        let tell_delay = |Delay { id, expires, height }: Delay<'_>| {
            console.note(console.say(
                format!(
                    "{id} waits; it can be included until height {expires}, the chain is at \
                     {height}"
                ),
                format!("{id} 等待入链；有效至高度 {expires}，当前高度 {height}"),
            ));
        };
        let answer = match self.wait {
            true => self.signer.submit_and_wait(action, tell_delay),
            false => self.signer.submit(action).map(|id| json!(id.parse().map(Waiting::new).ok())),
        };
        Receipt::new(answer.map_err(|error| error.failure(console))?, console)
    }
}

/// A node's answer about a submitted transaction.
pub struct Receipt {
    /// The identifier of the transaction.
    pub id: Digest,
    /// `None` while the transaction waits for a block.
    pub included: Option<Included>,
    /// The whole answer, which `--json` prints.
    pub json: Value,
}

impl Receipt {
    /// Parses the response for a waiting or a final transaction.
    pub fn new(json: Value, console: &Console) -> Result<Self, Failure> {
        let (id, included) = match decode::<TransactionState<Included>>(&json, console)? {
            TransactionState::Final(included) => (included.id, Some(included)),
            _ => (decode::<Waiting>(&json, console)?.id, None),
        };
        Ok(Self { id, included, json })
    }

    /// The height of the block that includes the transaction, once there is one.
    pub fn height(&self) -> Option<u64> {
        self.included.as_ref().map(|included| included.height)
    }

    /// Why the ledger refused the transaction, if it did.
    pub fn refused(&self) -> Option<&Refused> {
        self.included.as_ref()?.outcome.refused()
    }
}

impl Deref for Signer {
    type Target = medveil_client::Signer;

    fn deref(&self) -> &Self::Target {
        &self.signer
    }
}

/// The reason why a rule refused a final transaction, with its name and the compared values; `None`
/// if it was carried out.
pub fn refusal(answer: &Receipt, console: &Console) -> Option<Failure> {
    RuleRefusal::of(&answer.json).map(|refusal| SignerError::Refused(refusal).failure(console))
}

/// Prints the outcome of a transaction. `said` describes the action in the user's language.
pub fn done(
    answer: &Receipt,
    extra: Value,
    said: &str,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    if as_json {
        let mut all = answer.json.clone();
        if let (Some(all), Some(extra)) = (all.as_object_mut(), extra.as_object()) {
            all.extend(extra.clone());
        }
        return console.json(&all);
    }
    let id = answer.id;
    match answer.height() {
        Some(height) => console.print(console.say(
            format!("{said}; final at height {height}, transaction {id}"),
            format!("{said}；已于高度 {height} 最终确认，交易 {id}"),
        )),
        None => console.print(console.say(
            format!("{said}: waits for a block, transaction {id}"),
            format!("{said}：等待入链，交易 {id}"),
        )),
    }
}
