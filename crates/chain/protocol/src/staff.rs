//! The staff directory of a node. Names are not on the ledger.

use medveil_ledger::{AccountId, PublicKey, role::Capacity};

use crate::message::messages;

messages! {
    /// The holder of an account.
    #[derive(Default)]
    pub struct Person {
        pub name: Option<String>,
        /// The person's identifier at the organisation's OpenID Connect provider.
        pub login: Option<String>,
        /// The address to which this node sends the person's duties.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub email: Option<String>,
    }

    /// An account that is not a patient's.
    pub struct StaffAccount {
        pub account: AccountId,
        pub capacity: Capacity,
        pub keys: Vec<PublicKey>,
        /// The height at which it was closed.
        pub closed: Option<u64>,
        /// The height at which it was frozen.
        pub frozen: Option<u64>,
        /// Whether it is an administrator's, or may issue enrolment codes on behalf of one.
        #[serde(default)]
        pub may_invite: bool,
        pub person: Person,
    }
}

impl Person {
    /// Whether a name or login has 1 to 200 characters, no control characters and no outer spaces.
    pub fn is_valid_text(text: &str) -> bool {
        (1..=200).contains(&text.chars().count())
            && text.trim() == text
            && !text.contains(char::is_control)
    }

    /// Whether a text is one plain e-mail address: dot-atoms around an `@` (RFC 5322, 3.4.1).
    pub fn is_valid_email(text: &str) -> bool {
        let is_dot_atom = |part: &str, marks: &str| {
            let is_allowed = |sign: char| sign.is_ascii_alphanumeric() || marks.contains(sign);
            part.split('.').all(|atom| !atom.is_empty() && atom.chars().all(is_allowed))
        };
        text.len() <= 254
            && text.split_once('@').is_some_and(|(user, domain)| {
                is_dot_atom(user, "!#$%&'*+-/=?^_`{|}~") && is_dot_atom(domain, "-")
            })
    }
}
