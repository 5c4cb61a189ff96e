//! The document behind a report or a freeze. It stays with its author, and the ledger has its
//! digest.

use maud::{Markup, html};
use medveil_ledger::{Digest, Text};

use crate::{
    form::Form,
    node::Problem,
    visit::{Fault, Look, Visit},
};

/// The field for the document. The script `digest.js` computes the digest in the browser, and
/// sends nothing else.
pub(super) fn field(look: &Look) -> Markup {
    html! {
        input type="hidden" name="details";
        label .field {
            (look.say("The document with your reasons", "说明理由的文件"))
            input type="file" disabled required data-digest="details";
            small { (look.say(
                "It does not leave your computer. The ledger has its digest, with which you can \
                 prove later that you had it. Keep the file unchanged.",
                "文件不会离开您的电脑。账本仅记录其摘要，日后可据此证明文件的存在。请保留原文件，\
                 勿作修改。"
            )) }
        }
    }
}

/// The digest that a form has brought.
pub(super) fn read(visit: &Visit, form: &Form) -> Result<Digest, Fault> {
    const TITLE: Text =
        Text { en: "Choose the document with your reasons", zh: "请选择说明理由的文件" };
    let digest = form.get("details").parse();
    digest.map_err(|_| visit.fault(Problem::new(422, "request.malformed", TITLE)))
}
