//! Signs and submits transactions.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use medveil_ledger::{AccountId, Action, Body, ChainId, Digest, Genesis, PublicKey, Signature};
use medveil_node::{AccountKey, Refusal};
use serde_json::{Value, json};

use crate::client::{AccountState, Client, ClientError, NodeArgs};
use crate::command::consortium::evidence::genesis;
use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::node_refusal::unusable;
use crate::session::{Identity, Key};

/// The number of heights after which a transaction expires.
const EXPIRES: u64 = 100;

/// The time that one request waits for a transaction to be final.
const WAIT: Duration = Duration::from_secs(20);

/// The number of attempts with a new nonce, when another transaction of the account came first.
const ATTEMPTS: usize = 5;

/// The signer, and the chain.
#[derive(Args, Debug, Clone)]
pub struct SignArgs {
    /// The node that is asked, and the account that signs.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Sign for the chain of this genesis only, whatever the node says
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
    /// Return when the node has taken the transaction, not when it is final
    #[arg(long)]
    pub no_wait: bool,
}

/// An account that signs transactions and submits them to a node.
pub struct Signer {
    client: Client,
    key: AccountKey,
    chain: ChainId,
    account: AccountId,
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
                "who signs? Name the account's key file with --account FILE, or in MEDVEIL_ACCOUNT",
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
                return Err(Failure::Refused(match console.lang() {
                    Lang::En => {
                        format!("the node is of the chain {chain}, the genesis begins {expected}")
                    }
                    Lang::Zh => format!("节点属于链 {chain}，而创世文件对应的链为 {expected}"),
                }));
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
        let key = key.into();
        let identity = Identity { key: Key::Open(key.clone()), account: Some(account) };
        let client = client.signing_in(Some(identity));
        Signer { client, key, chain, account, wait: true, genesis: None }
    }

    /// The account that signs.
    pub fn account(&self) -> AccountId {
        self.account
    }

    /// The client of the node.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The genesis that the user has named with `--genesis`.
    pub fn genesis(&self) -> Option<&Genesis> {
        self.genesis.as_ref()
    }

    /// The public key of the account.
    pub fn public_key(&self) -> PublicKey {
        self.key.public()
    }

    /// Signs a digest that does not belong to a transaction.
    ///
    /// # Errors
    /// A token that refuses to sign.
    pub fn sign_digest(&self, digest: Digest) -> Result<Signature, Refusal> {
        self.key.sign_digest(digest)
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

    /// The chain of the transactions.
    pub fn chain(&self) -> ChainId {
        self.chain
    }

    /// The account in the state of the ledger.
    ///
    /// # Errors
    /// The ledger does not know it, or the node cannot be asked.
    pub fn state(&self, console: &Console) -> Result<AccountState, Failure> {
        self.client.account(self.account).map_err(|error| {
            if error.is_not_found() {
                return Failure::Refused(match console.lang() {
                    Lang::En => {
                        format!("the ledger has no account/{}, whose key this is", self.account)
                    }
                    Lang::Zh => format!("账本上没有此密钥对应的账户 account/{}", self.account),
                });
            }
            error.failure(console)
        })
    }

    /// Signs and submits an action, and waits until it is final. Returns the outcome.
    ///
    /// # Errors
    /// Not accepted, not included in time, or refused by a rule.
    pub fn act(&self, action: impl Into<Action>, console: &Console) -> Result<Value, Failure> {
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
    pub fn ask(&self, action: impl Into<Action>, console: &Console) -> Result<Value, Failure> {
        let action = action.into();
        for _ in 0..ATTEMPTS {
            let nonce = self.state(console)?.nonce;
            let height = self.client.status().map_err(|error| error.failure(console))?.height;
            let body = Body {
                chain: self.chain,
                account: self.account,
                signer: self.key.public(),
                nonce,
                expires: height + EXPIRES,
                action: action.clone(),
            };
            let transaction = self.key.sign(body).map_err(|refusal| unusable(&refusal, console))?;
            let (id, bytes) = (transaction.digest().to_string(), transaction.encode());
            let wait = if self.wait { WAIT } else { Duration::ZERO };
            match self.client.submit(&bytes, wait) {
                Ok(answer) => return self.outcome(&id, answer, height + EXPIRES, console),
                // Another transaction of the account came first. With the next nonce, this is a new
                // transaction.
                Err(error)
                    if matches!(
                        error.code(),
                        Some("transaction.nonce_used" | "mempool.nonce_taken")
                    ) =>
                {
                    std::thread::sleep(Duration::from_millis(300));
                }
                Err(ClientError::Problem(problem)) if problem.status == 429 => {
                    std::thread::sleep(Duration::from_secs(1));
                }
                // The node may have accepted it before the connection broke. Signing is
                // deterministic, so the transaction has only one id.
                Err(ClientError::Unreachable(what)) => {
                    return match self.client.transaction(&id, WAIT) {
                        Ok(answer) => self.outcome(&id, answer, height + EXPIRES, console),
                        Err(_) => Err(ClientError::Unreachable(what).failure(console)),
                    };
                }
                Err(error) => return Err(error.failure(console)),
            }
        }
        Err(Failure::Refused(
            console
                .text(
                    "other transactions of the account were always faster; try again",
                    "该账户的其他交易总是先行入链，请重试",
                )
                .to_owned(),
        ))
    }

    /// Waits until an accepted transaction is final, and reads its outcome.
    fn outcome(
        &self,
        id: &str,
        mut answer: Value,
        expires: u64,
        console: &Console,
    ) -> Result<Value, Failure> {
        if !self.wait {
            return Ok(json!({ "id": id, "status": "waiting" }));
        }
        let start = Instant::now();
        while answer["outcome"].is_null() {
            let height = self.client.status().map_err(|error| error.failure(console))?.indexed;
            answer = match self.client.transaction(id, WAIT) {
                Ok(answer) => answer,
                Err(error) if error.is_not_found() && height <= expires => {
                    std::thread::sleep(Duration::from_millis(300));
                    continue;
                }
                Err(error) if error.is_not_found() => {
                    return Err(Failure::Refused(match console.lang() {
                        Lang::En => {
                            format!("no block up to height {expires} included the transaction {id}")
                        }
                        Lang::Zh => format!("至高度 {expires} 仍没有区块收录交易 {id}"),
                    }));
                }
                Err(error) => return Err(error.failure(console)),
            };
            if answer["outcome"].is_null() && start.elapsed() > WAIT {
                console.note(match console.lang() {
                    Lang::En => format!(
                        "{id} waits; it can be included until height {expires}, the chain is at {height}"
                    ),
                    Lang::Zh => format!("{id} 等待入链；有效至高度 {expires}，当前高度 {height}"),
                });
            }
        }
        Ok(answer)
    }
}

/// The reason why a rule refused a final transaction, with its name and the compared values; `None`
/// if it was carried out.
pub fn refusal(answer: &Value, console: &Console) -> Option<Failure> {
    let refused = &answer["outcome"]["refused"];
    if refused.is_null() {
        return None;
    }
    let name = refused["name"].as_str().unwrap_or("?");
    let facts = match refused["facts"].as_object() {
        Some(facts) => {
            let value =
                |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            facts
                .iter()
                .map(|(name, of)| format!("{name} {}", value(of)))
                .collect::<Vec<_>>()
                .join(", ")
        }
        None => String::new(),
    };
    let (height, id) = (&answer["height"], answer["id"].as_str().unwrap_or("?"));
    Some(Failure::Refused(match (console.lang(), refused["title_zh"].as_str()) {
        (Lang::Zh, Some(title)) => {
            format!("被规则拒绝：{title}（{name}：{facts}）；已记录于高度 {height}，交易 {id}")
        }
        _ => format!(
            "refused by a rule: {name} ({facts}); recorded at height {height}, transaction {id}"
        ),
    }))
}

/// Prints the outcome of a transaction. `said` describes the action in the user's language.
pub fn done(
    answer: &Value,
    extra: Value,
    said: &str,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    if as_json {
        let mut all = answer.clone();
        if let (Some(all), Some(extra)) = (all.as_object_mut(), extra.as_object()) {
            all.extend(extra.clone());
        }
        return console.json(&all);
    }
    let id = answer["id"].as_str().unwrap_or("?");
    match answer["height"].as_u64() {
        Some(height) => console.print(match console.lang() {
            Lang::En => format!("{said}; final at height {height}, transaction {id}"),
            Lang::Zh => format!("{said}；已于高度 {height} 最终确认，交易 {id}"),
        }),
        None => console.print(match console.lang() {
            Lang::En => format!("{said}: waits for a block, transaction {id}"),
            Lang::Zh => format!("{said}：等待入链，交易 {id}"),
        }),
    }
}
