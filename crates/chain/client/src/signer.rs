//! Signs and submits transactions.

use std::time::{Duration, Instant};

use medveil_ledger::{AccountId, Action, Body, ChainId, Digest, PublicKey, Signature};
use medveil_protocol::{AccountKey, Included, Refusal};
use serde_json::Value;

use crate::client::{AccountState, Client};
use crate::error::{ClientError, decode};
use crate::session::{Identity, Key};

/// The number of heights after which a transaction expires.
const EXPIRES: u64 = 100;

/// The time that one request waits for a transaction to be final.
const WAIT: Duration = Duration::from_secs(20);

/// The number of attempts with a new nonce, when another transaction of the account came first.
const ATTEMPTS: usize = 5;

/// An account that signs transactions and submits them to a node.
pub struct Signer {
    client: Client,
    key: AccountKey,
    chain: ChainId,
    account: AccountId,
}

/// The reasons why an action was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum SignerError {
    /// The key does not sign, or a request to the node failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The ledger does not know the account.
    #[error("this key's account/{0} does not exist on the ledger")]
    UnknownAccount(AccountId),
    /// In every attempt another transaction took the nonce, or the node had too many requests.
    #[error("repeated nonce conflicts with other transactions of this account; try again")]
    NonceTaken,
    /// No block included the transaction in time, and none will.
    #[error("no block up to height {expires} included the transaction {id}")]
    Expired {
        /// The id of the transaction.
        id: String,
        /// The last height at which it could be included.
        expires: u64,
    },
    /// The transaction is final, and a rule refused it.
    #[error(transparent)]
    Refused(RuleRefusal),
}

/// The reason why a rule refused a final transaction.
#[derive(Clone, Debug, thiserror::Error)]
#[error("refused by a rule: {name} ({facts}); recorded at height {height}, transaction {id}")]
pub struct RuleRefusal {
    /// The reason's name, as in `docs/spec/refusals.md`.
    pub name: String,
    /// The compared values, each after its name.
    pub facts: String,
    /// The height of the block that records the refusal.
    pub height: u64,
    /// The id of the transaction.
    pub id: String,
    /// The reason in Chinese.
    pub chinese: Option<String>,
}

/// A transaction that waits unusually long for a block.
#[derive(Clone, Copy, Debug)]
pub struct Delay<'a> {
    /// The id of the transaction.
    pub id: &'a str,
    /// The last height at which it can be included.
    pub expires: u64,
    /// The height of the chain.
    pub height: u64,
}

/// A transaction that the node has accepted.
struct Accepted {
    id: String,
    expires: u64,
    answer: Value,
}

impl Signer {
    /// Asks the node for its chain, and makes the signer of the key's account on it.
    ///
    /// # Errors
    /// The node cannot be asked.
    pub fn connect(client: Client, key: impl Into<AccountKey>) -> Result<Self, ClientError> {
        let (key, chain) = (key.into(), client.status()?.chain);
        let account = key.account(chain);
        Ok(Signer::new(client, chain, key, account))
    }

    /// Makes a signer for a known chain and account. The client signs in with the same key.
    pub fn new(
        client: Client,
        chain: ChainId,
        key: impl Into<AccountKey>,
        account: AccountId,
    ) -> Self {
        let key = key.into();
        let identity = Identity { key: Key::Open(key.clone()), account: Some(account) };
        Signer { client: client.signing_in(Some(identity)), key, chain, account }
    }

    /// The account that signs.
    pub fn account(&self) -> AccountId {
        self.account
    }

    /// The client of the node.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The chain of the transactions.
    pub fn chain(&self) -> ChainId {
        self.chain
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

    /// The account in the state of the ledger.
    ///
    /// # Errors
    /// The ledger does not know it, or the node cannot be asked.
    pub fn account_state(&self) -> Result<AccountState, SignerError> {
        self.client.account(self.account).map_err(|error| match error.is_not_found() {
            true => SignerError::UnknownAccount(self.account),
            false => error.into(),
        })
    }

    /// Signs and submits an action, and waits until it is final. Returns the node's answer, with
    /// `id`, `height` and `outcome`.
    ///
    /// # Errors
    /// Not accepted, not included in time, or refused by a rule.
    pub fn execute(&self, action: impl Into<Action>) -> Result<Value, SignerError> {
        let answer = self.submit_and_wait(action, |_| ())?;
        match RuleRefusal::of(&answer) {
            Some(refusal) => Err(SignerError::Refused(refusal)),
            None => Ok(answer),
        }
    }

    /// Like [`Signer::execute`], with a typed result.
    ///
    /// # Errors
    /// As [`Signer::execute`].
    pub fn apply(&self, action: impl Into<Action>) -> Result<Included, SignerError> {
        Ok(decode(self.execute(action)?)?)
    }

    /// Signs and submits an action. Returns the transaction's id when the node has accepted it.
    ///
    /// # Errors
    /// Not accepted.
    pub fn submit(&self, action: impl Into<Action>) -> Result<String, SignerError> {
        Ok(self.send(&action.into(), Duration::ZERO)?.id)
    }

    /// Like [`Signer::execute`], but a refusal by a rule is returned as an answer: see
    /// [`RuleRefusal::of`]. `on_delay` is called now and then if no block comes.
    ///
    /// # Errors
    /// Not accepted, or not included in time.
    pub fn submit_and_wait(
        &self,
        action: impl Into<Action>,
        mut on_delay: impl FnMut(Delay<'_>),
    ) -> Result<Value, SignerError> {
        let Accepted { id, expires, mut answer } = self.send(&action.into(), WAIT)?;
        let start = Instant::now();
        while answer["outcome"].is_null() {
            let height = self.client.status()?.indexed;
            answer = match self.client.transaction(&id, WAIT) {
                Ok(answer) => answer,
                Err(error) if error.is_not_found() && height <= expires => {
                    std::thread::sleep(Duration::from_millis(300));
                    continue;
                }
                Err(error) if error.is_not_found() => {
                    return Err(SignerError::Expired { id, expires });
                }
                Err(error) => return Err(error.into()),
            };
            if answer["outcome"].is_null() && start.elapsed() > WAIT {
                on_delay(Delay { id: &id, expires, height });
            }
        }
        Ok(answer)
    }

    /// Signs and sends an action until the node accepts it. The node answers after at most `wait`.
    fn send(&self, action: &Action, wait: Duration) -> Result<Accepted, SignerError> {
        for _ in 0..ATTEMPTS {
            let nonce = self.account_state()?.nonce;
            let expires = self.client.status()?.height + EXPIRES;
            let body = Body {
                chain: self.chain,
                account: self.account,
                signer: self.key.public(),
                nonce,
                expires,
                action: action.clone(),
            };
            let transaction =
                self.key.sign(body).map_err(|refusal| ClientError::Key(Box::new(refusal)))?;
            let (id, bytes) = (transaction.digest().to_string(), transaction.encode());
            match self.client.submit(&bytes, wait) {
                Ok(answer) => return Ok(Accepted { id, expires, answer }),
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
                Err(error @ ClientError::Unreachable(_)) => {
                    let answer = self.client.transaction(&id, WAIT).map_err(|_| error)?;
                    return Ok(Accepted { id, expires, answer });
                }
                Err(error) => return Err(error.into()),
            }
        }
        Err(SignerError::NonceTaken)
    }
}

impl RuleRefusal {
    /// The refusal in a node's answer about a transaction; `None` if it has none.
    pub fn of(answer: &Value) -> Option<Self> {
        let refused = &answer["outcome"]["refused"];
        if refused.is_null() {
            return None;
        }
        let fact = |(name, value): (&String, &Value)| match value.as_str() {
            Some(text) => format!("{name} {text}"),
            None => format!("{name} {value}"),
        };
        let facts: Vec<_> = refused["facts"].as_object().into_iter().flatten().map(fact).collect();
        Some(RuleRefusal {
            name: refused["name"].as_str().unwrap_or("?").to_owned(),
            facts: facts.join(", "),
            height: answer["height"].as_u64().unwrap_or(0),
            id: answer["id"].as_str().unwrap_or("?").to_owned(),
            chinese: refused["title_zh"].as_str().map(str::to_owned),
        })
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::action::AuditNotarise;
    use medveil_ledger::state::trail::{Reason, Step};
    use medveil_ledger::{ObjectRef, SigningKey};

    use super::*;
    use crate::test_node::answers;

    const OK: &str = "200 OK";
    const ACCOUNT: &str = r#"{"id":"","version":1,"versions":1,"height":0,"nonce":3,"value":{"organisation":"hospital-1","capacity":"staff","keys":{"ed25519:ea4a6c63e29c520abef5507b132ec5f9954776aebebe7b92421eea691446d22c":"master"}}}"#;
    const STATUS: &str = r#"{"chain":"c","chain_id":"0202020202020202020202020202020202020202020202020202020202020202","key":"","validator":true,"tip":{"height":7,"time_ms":1,"epoch":0,"digest":""},"validators":[],"peers":[],"mempool":{"transactions":0,"bytes":0,"accounts":0},"version":"","genesis_digest":"","indexed":7,"indexed_since":0}"#;
    const LATER: &str = r#"{"chain":"c","chain_id":"0202020202020202020202020202020202020202020202020202020202020202","key":"","validator":true,"tip":null,"validators":[],"peers":[],"mempool":{"transactions":0,"bytes":0,"accounts":0},"version":"","genesis_digest":"","indexed":108,"indexed_since":0}"#;

    fn execute(url: &str) -> Result<Value, SignerError> {
        let (key, account) = (SigningKey::ed25519([7; 32]), AccountId([1; 32]));
        let signer = Signer::new(Client::new(url).unwrap(), ChainId([2; 32]), key, account);
        let (object, details) = (ObjectRef::account(account), Digest([3; 32]));
        signer.execute(AuditNotarise { object, step: Step::Result, reason: Reason::Audit, details })
    }

    #[test]
    fn a_taken_nonce_is_followed_by_another_attempt() {
        let (url, _) = answers(&[
            (OK, "", ACCOUNT),
            (OK, "", STATUS),
            ("409 Conflict", "", r#"{"code":"transaction.nonce_used"}"#),
            (OK, "", ACCOUNT),
            (OK, "", STATUS),
            (OK, "", r#"{"height":8,"outcome":"applied"}"#),
        ]);
        assert_eq!(execute(&url).unwrap()["height"], 8);
    }

    #[test]
    fn a_refusal_by_a_rule_is_an_error_with_its_facts() {
        const REFUSED: &str = r#"{"id":"ab","height":8,"outcome":{"refused":{"name":"x.y","facts":{"at":5,"by":"me"}}}}"#;
        let (url, _) = answers(&[(OK, "", ACCOUNT), (OK, "", STATUS), (OK, "", REFUSED)]);
        assert_eq!(
            execute(&url).unwrap_err().to_string(),
            "refused by a rule: x.y (at 5, by me); recorded at height 8, transaction ab"
        );
    }

    #[test]
    fn a_transaction_that_no_block_includes_expires() {
        let (url, _) = answers(&[
            (OK, "", ACCOUNT),
            (OK, "", STATUS),
            ("202 Accepted", "", "{}"),
            (OK, "", LATER),
            ("404 Not Found", "", "{}"),
        ]);
        assert!(matches!(execute(&url), Err(SignerError::Expired { expires: 107, .. })));
    }

    #[test]
    fn an_account_that_the_ledger_lacks_is_named() {
        let (url, _) = answers(&[("404 Not Found", "", "{}")]);
        assert!(matches!(execute(&url), Err(SignerError::UnknownAccount(id)) if id.0 == [1; 32]));
    }
}
