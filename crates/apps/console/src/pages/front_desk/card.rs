//! Checks the patient's ID card before their file opens, since a mistyped number may be another
//! patient's. The clerk types what the card says, and the node tells only whether it agrees.

use axum::response::Response;
use maud::{Html, html};
use medveil_protocol::front_desk::{CardCheck, CardMatch};

use crate::{
    form::Form,
    visit::{Look, Visit},
};

/// The form that finds a patient, with what was typed.
pub(super) fn search(look: &Look, form: &Form, is_main: bool) -> Html {
    html! {
        form .filters method="post" action="/front-desk" autocomplete="off" data-private {
            label {
                (look.say("Record number", "病案号"))
                input name="record" value=(form.get("record")) required maxlength="256";
            }
            label {
                (look.say("Name on the ID", "证件上的姓名"))
                input name="name" value=(form.get("name")) maxlength="256";
            }
            label {
                (look.say("Birth date on the ID", "证件上的出生日期"))
                input type="date" name="born" value=(form.get("born"));
            }
            button .quiet[!is_main] { (look.say("Find patient", "查找患者")) }
        }
    }
}

/// The fields by which a later form names the patient whose file is open.
pub(super) fn opened(record: &str) -> Html {
    html! {
        input type="hidden" name="record" value=(record);
        input type="hidden" name="opened" value="true";
    }
}

/// Whether a file opens without a further question: something agrees and nothing differs, or the
/// records have nothing to compare.
pub(super) fn is_settled(card: CardCheck) -> bool {
    let facts = [card.name, card.birth_date];
    facts == [CardMatch::Unavailable; 2]
        || facts.contains(&CardMatch::Same) && !facts.contains(&CardMatch::Different)
}

/// The result of the check, above an open file.
pub(super) fn notice(look: &Look, card: CardCheck) -> Html {
    let is_good = is_settled(card) && [card.name, card.birth_date].contains(&CardMatch::Same);
    let text = match (card.name, card.birth_date) {
        (CardMatch::Unavailable, CardMatch::Unavailable) => look.say(
            "The records have no name or birth date to compare. Check the number twice.",
            "病历中没有可供核对的姓名或出生日期，请再次核对病案号。",
        ),
        _ if !is_good => look.say(
            "The ID has not been matched with this record number.",
            "尚未确认证件与此病案号相符。",
        ),
        (CardMatch::Same, CardMatch::Same) => {
            look.say("The name and birth date match.", "姓名和出生日期均相符。")
        }
        (CardMatch::Same, _) => look.say("The name matches.", "姓名相符。"),
        _ => look.say("The birth date matches.", "出生日期相符。"),
    };
    html! { p .notice.good[is_good] role="status" { (text) } }
}

/// The page that asks again, in place of the file.
pub(super) fn question(visit: &Visit, form: &Form, card: CardCheck) -> Response {
    let look = &**visit;
    let differs = [card.name, card.birth_date].map(|fact| fact == CardMatch::Different);
    let problem = match differs {
        [true, true] => look.say(
            "Neither the name nor the birth date belongs to this record number.",
            "姓名和出生日期均与此病案号不符。",
        ),
        [true, false] => {
            look.say("This record number has another name.", "此病案号登记的是另一个姓名。")
        }
        [false, true] => look
            .say("This record number has another birth date.", "此病案号登记的是另一个出生日期。"),
        _ if card.name == CardMatch::Unavailable => {
            look.say("Enter the birth date from the patient's ID.", "请输入患者证件上的出生日期。")
        }
        _ if card.birth_date == CardMatch::Unavailable => {
            look.say("Enter the name from the patient's ID.", "请输入患者证件上的姓名。")
        }
        _ => look.say(
            "Enter the name or the birth date from the patient's ID.",
            "请输入患者证件上的姓名或出生日期。",
        ),
    };
    let title = look.say("Is this the right patient?", "是这位患者吗？");
    visit.page(title).status(422).body(html! {
        h1 { (title) }
        p .notice role="alert" {
            strong { (problem) }
            (look.say(
                " A mistyped number may be another patient's.", "输错的病案号可能属于其他患者。"
            ))
        }
        (search(look, form, true))
        form .panel method="post" action="/front-desk" data-private {
            p { (look.say(
                "If the records are out of date, confirm the number in the hospital's own system.",
                "如病历信息已过时，请在本院业务系统中确认病案号。"
            )) }
            (opened(form.get("record")))
            button .quiet { (look.say("I have confirmed the number", "我已确认病案号无误")) }
        }
    })
}
