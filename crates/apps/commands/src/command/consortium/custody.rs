//! Helpers for commands that use encrypted storage.

use medveil_client::ClientError;
use medveil_ledger::{CustodyId, Slug};
use medveil_node::custody::{CustodyClient as _, CustodyClientError, CustodyError, Fetched};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::custody_client::HttpCustodyClient;
use crate::node_failure::IntoFailure as _;
use crate::signer::{SignArgs, Signer};

/// The client of the account that signs. These commands always wait until a transaction is final.
pub(super) fn custody_client<'c>(
    sign: &SignArgs,
    console: &'c Console,
) -> Result<HttpCustodyClient<'c>, Failure> {
    let sign = SignArgs { no_wait: false, ..sign.clone() };
    crate::custody_client::connect(Signer::new(&sign, console)?, console)
}

/// The object with this id, or with this label of the account's own organisation.
pub(super) fn object(text: &str, client: &HttpCustodyClient<'_>) -> Result<CustodyId, Failure> {
    if let Ok(id) = text.parse() {
        return Ok(id);
    }
    let label = Slug::new(text).map_err(|error| Failure::unusable(format!("`{text}`: {error}")))?;
    Ok(CustodyId::derive(client.chain(), client.organisation(), label))
}

/// The latest version of an object.
pub(super) fn latest(
    client: &HttpCustodyClient<'_>,
    object: CustodyId,
    console: &Console,
) -> Result<u64, Failure> {
    let found = client.registered(object, None).map_err(|error| failure(error.into(), console))?;
    found.map(|found| found.version).ok_or_else(|| failure(CustodyError::Unknown, console))
}

/// Converts an error to a failure. It is a refusal if the ledger or the members refuse, and
/// unusable if something cannot be read.
pub(super) fn failure(error: CustodyError, console: &Console) -> Failure {
    let text = match chinese(&error) {
        Some(chinese) => console.say(error.to_string(), format!("{chinese}：{error}")),
        None => error.to_string(),
    };
    match &error {
        CustodyError::Desk(CustodyClientError::Unreachable(what)) => {
            ClientError::Unreachable(what.clone()).failure(console)
        }
        CustodyError::File { .. } | CustodyError::Exists(_) | CustodyError::State { .. } => {
            Failure::Unusable(text)
        }
        _ => Failure::Refused(text),
    }
}

/// Reports members that provided no pieces or wrong ones.
pub(super) fn note(fetched: &Fetched, console: &Console) {
    for (member, fault, wrong) in &fetched.faults {
        console.note(match wrong {
            true => console.say(
                format!("{member} gave wrong pieces: {fault}"),
                format!("{member} 提供了错误的分片：{fault}"),
            ),
            false => console.say(
                format!("{member} gave no pieces: {fault}"),
                format!("{member} 未提供分片：{fault}"),
            ),
        });
    }
    for (member, reported) in &fetched.bad_partials {
        console.note(match reported {
            true => console.say(
                format!("{member} gave a bad partial key; it was reported on the ledger"),
                format!("{member} 提供了无效密钥分片，已在账本上举报"),
            ),
            false => console.say(
                format!("{member} gave a bad partial key; it could not be reported"),
                format!("{member} 提供了无效密钥分片，未能举报"),
            ),
        });
    }
}

fn chinese(error: &CustodyError) -> Option<&'static str> {
    Some(match error {
        CustodyError::NoCommittee => "托管委员会尚未成立",
        CustodyError::Unknown => "托管中没有该对象或版本",
        CustodyError::Exists(_) => "文件已存在，请换一个名称",
        CustodyError::State { .. } => "此前未完成的操作与本次不符",
        CustodyError::Changed(..) => "文件在托管过程中已更改",
        CustodyError::TooFewHolders { .. } => "接收分片的成员过少",
        CustodyError::TooFewPartials { .. } => {
            "有效密钥分片不足，申请仍有效，重新执行同一命令即可继续"
        }
        CustodyError::Recover(_) => "密钥无法恢复",
        CustodyError::Manifest(_) => "清单与账本不符",
        CustodyError::Object(_) => "对象无法恢复",
        _ => return None,
    })
}
