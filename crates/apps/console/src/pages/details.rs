//! The document behind a report or a freeze. It stays with its author, and the ledger has its
//! digest.

use maud::{Html, html};
use medveil_ledger::{Digest, Text};

use crate::{
    form::Form,
    node::Problem,
    visit::{Fault, Look, Visit},
};

/// The field for the document. The script `digest.js` computes the digest in the browser, and
/// sends nothing else.
pub(super) fn field(look: &Look) -> Html {
    html! {
        input type="hidden" name="details";
        label .field {
            (look.say("Supporting document (optional)", "佐证材料（选填）"))
            input type="file" disabled data-digest="details";
            small { (look.say(
                "The file stays on your computer, and only its digest is recorded. Keep it \
                 unchanged.",
                "文件不会上传，只有摘要上链存证。请保留原件，勿作修改。"
            )) }
        }
    }
}

/// The digest that a form has brought.
pub(super) fn read(visit: &Visit, form: &Form) -> Result<Digest, Fault> {
    const TITLE: Text = Text { en: "Select the document again", zh: "请重新选择佐证材料" };
    let digest = match form.get("details") {
        "" => Ok(none()),
        text => text.parse(),
    };
    digest.map_err(|_| visit.fault(Problem::new(422, "request.malformed", TITLE)))
}

/// The digest of an empty file, which stands for no document.
pub(super) fn none() -> Digest {
    medveil_incidents::sha256(&[])
}
