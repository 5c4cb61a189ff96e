//! The key of a new or recovered account. `public_files.js` reads its public half from a file, or
//! generates a pair in the browser. No secret reaches the node.

use maud::{Html, html};
use medveil_ledger::{PublicKey, Text};

use crate::{
    form::Form,
    node::Problem,
    visit::{Fault, Look, Visit},
};

/// The field, for a form with `data-new-key`.
pub(super) fn field(look: &Look) -> Html {
    html! {
        input type="hidden" name="key";
        label .field {
            (look.say("The holder's public key file (optional)", "持有人的公钥文件（选填）"))
            input type="file" disabled data-public-file="key";
            small { (look.say(
                "Without one, your browser generates an Ed25519 key file and downloads it.",
                "如不提供，浏览器将生成一份 Ed25519 密钥文件并下载。"
            )) }
        }
        p .wrong role="alert" {}
    }
}

pub(super) fn read(visit: &Visit, form: &Form) -> Result<PublicKey, Fault> {
    const TITLE: Text =
        Text { en: "This is not a public key file", zh: "所选文件不是公钥文件" };
    let key = form.get("key").parse().ok().filter(PublicKey::check);
    key.ok_or_else(|| visit.fault(Problem::new(422, "request.malformed", TITLE)))
}

/// The name under which the script saves a generated key.
pub(super) fn file_name(key: &PublicKey) -> String {
    format!("medveil-{:.8}.key", hex::encode(key.bytes()))
}

pub(super) fn reminder(look: &Look, key: &PublicKey) -> Html {
    html! {
        p .notice {
            (look.say("If you generated the key, check that ", "如果密钥由浏览器生成，请先确认 "))
            code { (file_name(key)) }
            (look.say(
                " was saved. Give it to its holder securely, and keep no other copy.",
                " 已保存，再通过安全途径交给持有人，不要另留副本。"
            ))
        }
    }
}
