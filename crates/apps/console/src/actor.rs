//! For whom a visitor acts: the account that is signed in, or the staff of an organisation that the
//! visitor has chosen.
//!
//! Where everybody may read everything, nobody needs to sign in to prepare something. The key that
//! signs it in the end says who it was. Some acts are for few accounts. Their pages ask for the
//! sign-in first, so that people learn before they sign, and not afterwards, that it is for others.
//! The ledger checks every transaction itself.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_ledger::{
    AccountId, OrganisationId, Text,
    action::action,
    role::{Authority, Capacity, Role},
    state::{account::Account, organisation::Organisation},
};
use medveil_protocol::{List, Record, Visitor};

use crate::{
    names::Names,
    node::Problem,
    signing::unreadable,
    visit::{Fault, Look, Visit, parameters, part},
};

/// An organisation, with the accounts that may sign for it.
pub(crate) struct Actor {
    pub(crate) organisation: OrganisationId,
    pub(crate) accounts: Vec<AccountId>,
    pub(crate) is_signed_in: bool,
}

/// The parameter with the organisation that a visitor has chosen.
pub(crate) const CHOSEN: &str = "as";

/// The maximum number of pages of accounts that are read for the staff among them. Patients have
/// accounts, too.
const PAGES: usize = 10;

impl Actor {
    /// For whom the visitor acts, if that is known.
    pub(crate) async fn find(visit: &Visit, chosen: &str) -> Result<Option<Self>, Fault> {
        if let Some(session) = visit.session().await? {
            return (session.roles != ["patient"])
                .then(|| Self::signed_in(visit, &session))
                .transpose();
        }
        let Ok(organisation) = chosen.parse() else { return Ok(None) };
        let Some(accounts) = staff(visit, organisation).await? else { return Ok(None) };
        Ok(Some(Self { organisation, accounts, is_signed_in: false }))
    }

    /// The signed-in visitor, if such an account may ask for the action. Otherwise the fault
    /// says who may.
    pub(crate) async fn for_action(visit: &Visit, name: &str) -> Result<Self, Fault> {
        const SIGN_IN: Text = Text { en: "Sign in first", zh: "请先登录" };
        let Some(session @ Visitor { account: Some(account), .. }) = visit.session().await? else {
            return Err(visit.fault(Problem::new(401, "access.sign_in", SIGN_IN)));
        };
        let account = visit.get::<Record<Account>>(format!("accounts/{account}")).await?;
        let actor = Self::signed_in(visit, &session)?;
        let member = visit
            .get::<Record<Organisation>>(format!("members/{}", part(actor.organisation.as_str())))
            .await?;
        let (role, capacity) = (member.value.role, account.value.capacity);
        match action(name).and_then(|spec| refusal(spec.authority, role, capacity)) {
            Some(title) => Err(refused(visit, "authority.capacity", title)),
            None => Ok(actor),
        }
    }

    /// The account of a session.
    fn signed_in(visit: &Visit, session: &Visitor) -> Result<Self, Fault> {
        let (account, organisation) =
            session.account.zip(session.organisation).ok_or_else(|| unreadable(visit))?;
        Ok(Self { organisation, accounts: vec![account], is_signed_in: true })
    }

    /// Adds the choice to the address of a page, so that the page knows it too.
    pub(crate) fn at(&self, path: &str) -> String {
        if self.is_signed_in {
            return path.to_owned();
        }
        let mark = if path.contains('?') { '&' } else { '?' };
        format!("{path}{mark}{CHOSEN}={}", part(self.organisation.as_str()))
    }

    /// The choice as a hidden field of a form.
    pub(crate) fn field(&self) -> Html {
        html! {
            @if !self.is_signed_in {
                input type="hidden" name=(CHOSEN) value=(self.organisation);
            }
        }
    }

    /// Whether this is one of the organisations in a list.
    pub(crate) fn is_among(&self, organisations: &BTreeSet<OrganisationId>) -> bool {
        organisations.contains(&self.organisation)
    }
}

/// Why an account like this may not ask for something.
fn refusal(authority: Authority, role: Role, capacity: Capacity) -> Option<Text<String>> {
    let (may, own): (Vec<Text>, Text) = if !authority.capacities.contains(&capacity) {
        let text = |it: Capacity| Text { en: it.name(), zh: it.chinese() };
        (authority.capacities.iter().copied().map(text).collect(), text(capacity))
    } else if !authority.roles.contains(&role) {
        let text = |it: Role| Text { en: it.name(), zh: it.chinese() };
        (authority.roles.iter().copied().map(text).collect(), text(role))
    } else {
        return None;
    };
    let (en, zh): (Vec<&str>, Vec<&str>) = may.iter().map(|it| (it.en, it.zh)).unzip();
    Some(Text {
        en: format!("Required role: {}. Your role: {}", en.join(", "), own.en),
        zh: format!("此操作仅限：{}。您当前的身份：{}", zh.join("、"), own.zh),
    })
}

/// The fault when something is for others.
pub(crate) fn refused(visit: &Visit, code: &str, title: Text<String>) -> Fault {
    let problem = Problem::new(403, code, Text { en: "", zh: "" });
    visit.fault(Problem { title, ..problem })
}

/// The accounts of people who act for an organisation; `None` if the visitor may not see them.
async fn staff(
    visit: &Visit,
    organisation: OrganisationId,
) -> Result<Option<Vec<AccountId>>, Fault> {
    let mut accounts = Vec::new();
    let mut cursor = String::new();
    for _ in 0..PAGES {
        let path =
            format!("accounts?organisation={}&limit=500{cursor}", part(organisation.as_str()));
        let Some(list) = visit.allowed::<List<Record<Account>>>(path).await? else {
            return Ok(None);
        };
        let acts = [Capacity::Administrator, Capacity::Staff];
        let open = list.items.iter().filter(|account| {
            let value = &account.value;
            value.closed.is_none() && acts.contains(&value.capacity)
        });
        accounts.extend(open.filter_map(|account| account.id.parse::<AccountId>().ok()));
        let Some(next) = list.next.as_deref() else { break };
        cursor = format!("&cursor={}", part(next));
    }
    Ok(Some(accounts))
}

/// Adds the choice to an address, if the address before had it.
pub(crate) fn with_choice(path: &str, before: &str) -> String {
    let before = before.parse().map(|before| parameters(&before)).unwrap_or_default();
    match before.get(CHOSEN) {
        Some(chosen) => format!("{path}?{CHOSEN}={}", part(chosen)),
        None => path.to_owned(),
    }
}

/// Says for whom the visitor acts, and lets them choose it.
pub(crate) fn choice(look: &Look, names: &Names, actor: Option<&Actor>) -> Html {
    let sign_in =
        html! { a href={ "/sign-in?next=" (part(&look.path)) } { (look.say("Sign in", "登录")) } };
    html! {
        @match actor {
            Some(actor) if actor.is_signed_in => p .note {
                (look.say("Acting for ", "您代表")) (names.of(actor.organisation.as_str()))
                (look.say(".", "。"))
            },
            _ => form .filters {
                label {
                    (look.say("Acting for", "您代表"))
                    select name=(CHOSEN) required {
                        option value="" { "–" }
                        @for (id, name) in names.all() {
                            option
                                value=(id) selected[
                                    actor.is_some_and(|it| it.organisation.as_str() == id)
                                ] { (name) }
                        }
                    }
                }
                button .quiet { (look.say("Choose", "选择")) }
                span .note { (look.say("or ", "或")) (sign_in) }
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_choice_goes_along() {
        assert_eq!(
            with_choice("/requests/1", "/contracts/2/apply?x=1&as=a%26b"),
            "/requests/1?as=a%26b"
        );
        assert_eq!(with_choice("/requests/1", "/contracts/2/apply?x=1"), "/requests/1");
    }

    #[test]
    fn who_may_not_is_told_who_may() {
        let vote = action("governance.vote").unwrap().authority;
        assert!(refusal(vote, Role::Regulator, Capacity::Administrator).is_none());
        let told = refusal(vote, Role::Hospital, Capacity::Staff).unwrap();
        assert!(told.en.contains("administrator") && told.zh.contains("管理员"), "{told:?}");
    }
}
