//! A command's storage client, which reports its transactions in the user's language.

use medveil_client::Submitter;
use medveil_ledger::Action;
use medveil_node::custody::CustodyClientError;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::Value;

use crate::node_failure::IntoFailure as _;
use crate::signer::Signer;

/// The custody client of a command.
pub type HttpCustodyClient<'c> = medveil_client::HttpCustodyClient<SignerWithConsole<'c>>;

/// A signer, and the console for its messages.
pub struct SignerWithConsole<'c> {
    signer: Signer,
    console: &'c Console,
}

/// Makes the custody client of an account that signs.
///
/// # Errors
/// The ledger does not know the account, or the node cannot be asked.
pub fn connect(signer: Signer, console: &Console) -> Result<HttpCustodyClient<'_>, Failure> {
    HttpCustodyClient::new(SignerWithConsole { signer, console })
        .map_err(|error| error.failure(console))
}

impl Submitter for SignerWithConsole<'_> {
    fn signer(&self) -> &medveil_client::Signer {
        &self.signer
    }

    fn carry_out(&self, action: Action) -> Result<Value, CustodyClientError> {
        self.signer.act(action, self.console).map(|receipt| receipt.json).map_err(|failure| {
            match failure {
                Failure::Refused(detail)
                | Failure::OtherVersion(detail)
                | Failure::Final(detail) => {
                    CustodyClientError::Refused { code: "ledger".into(), detail }
                }
                Failure::Unusable(what) => CustodyClientError::Unreachable(what),
                Failure::Coded(_, message) => CustodyClientError::Unreachable(message.to_string()),
            }
        })
    }
}
