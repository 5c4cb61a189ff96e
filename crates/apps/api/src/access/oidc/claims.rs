//! Reads a person's login and groups from the claims of an ID token or of the UserInfo endpoint.

use medveil_node::oidc::OidcSettings;
use serde_json::{Map, Value};

use super::Error;

/// The person for whom the provider vouches.
pub(super) struct Identity {
    pub(super) login: Login,
    pub(super) groups: Vec<String>,
}

/// The value of the claim that the staff directory knows a person by.
pub(super) struct Login {
    pub(super) text: String,
    /// Providers keep the capitals with which an address was typed, but do not tell them apart.
    ignores_case: bool,
}

/// Verified claims.
pub(super) struct Claims(pub(super) Map<String, Value>);

impl Login {
    /// Whether this is the login of an account.
    pub(super) fn matches(&self, login: &str) -> bool {
        self.text == login || self.ignores_case && self.text.eq_ignore_ascii_case(login)
    }
}

impl Claims {
    /// Whether the login and the groups are among them. In the code flow, a provider may give
    /// either at its UserInfo endpoint instead (OpenID Connect Core 1.0, section 5.4).
    pub(super) fn suffice(&self, settings: &OidcSettings) -> bool {
        self.get(login_claim(settings)).is_some()
            && (self.get(groups_claim(settings)).is_some() || self.has_too_many_groups())
    }

    /// Adds the claims of the UserInfo endpoint that the token lacks.
    pub(super) fn complete(&mut self, mut more: Map<String, Value>) -> Result<(), Error> {
        // Section 5.3.2: otherwise the access token may have been swapped.
        if more.get("sub") != self.0.get("sub") {
            return Err(Error::rejected("UserInfo describes another person than the ID token"));
        }
        // An address and its verification must come from the same source.
        if self.0.get("email").is_some_and(|email| more.get("email") != Some(email)) {
            more.remove("email_verified");
        } else if !self.0.contains_key("email") {
            self.0.retain(|name, _| !VERIFIED.contains(&name.as_str()));
        }
        for (name, value) in more {
            self.0.entry(name).or_insert(value);
        }
        Ok(())
    }

    pub(super) fn identity(&self, settings: &OidcSettings) -> Result<Identity, Error> {
        let name = login_claim(settings);
        let login = self.get(name).and_then(Value::as_str);
        let text = login.ok_or_else(|| Error::Rejected(format!("no claim `{name}`")))?.to_owned();
        let is_true = |name| self.get(name).is_some_and(|value| *value == true || value == "true");
        if name == "email" && !VERIFIED.into_iter().any(is_true) {
            return Err(Error::rejected(
                "the email address is not verified; with Entra ID, add the optional claim \
                 `xms_edov`, or set `login-claim` to `oid`",
            ));
        }
        let groups = match self.get(groups_claim(settings)) {
            Some(Value::Array(groups)) => groups.as_slice(),
            Some(group) => std::slice::from_ref(group),
            None if self.has_too_many_groups() => {
                return Err(Error::rejected(
                    "the person has too many groups for a token; with Entra ID, send only the \
                     groups assigned to the application, or use app roles",
                ));
            }
            None => &[],
        };
        let groups = groups.iter().filter_map(Value::as_str).map(str::to_owned).collect();
        let ignores_case = ["email", "upn"].contains(&name);
        Ok(Identity { login: Login { text, ignores_case }, groups })
    }

    /// A claim by its name, or by a path such as `realm_access.roles`. Names that are URLs have
    /// dots too, so the whole name is tried first.
    fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name).or_else(|| {
            let mut steps = name.split('.');
            let first = self.0.get(steps.next()?)?;
            steps.try_fold(first, |value, step| value.get(step))
        })
    }

    /// Above 200 groups, Entra ID refers to its Graph API instead of listing them.
    fn has_too_many_groups(&self) -> bool {
        self.get("_claim_names.groups").is_some() || self.get("hasgroups").is_some()
    }
}

fn login_claim(settings: &OidcSettings) -> &str {
    settings.login_claim.as_deref().unwrap_or("sub")
}

fn groups_claim(settings: &OidcSettings) -> &str {
    settings.groups_claim.as_deref().unwrap_or("groups")
}

/// The standard's claim that an address is verified, and Entra ID's.
const VERIFIED: [&str; 2] = ["email_verified", "xms_edov"];

#[cfg(test)]
mod tests {
    use serde::Deserialize as _;
    use serde_json::json;

    use super::*;

    fn identity(login: &str, groups: &str, token: Value, more: Value) -> Result<Identity, Error> {
        let settings = OidcSettings::deserialize(json!({
            "issuer": "https://login.example", "node-url": "https://node.example",
            "client-id": "medveil", "login-claim": login, "groups-claim": groups, "groups": {},
        }));
        let (settings, mut claims) = (settings.unwrap(), Claims(Map::deserialize(token).unwrap()));
        if !claims.suffice(&settings) {
            claims.complete(Map::deserialize(more).unwrap())?;
        }
        claims.identity(&settings)
    }

    #[test]
    fn groups_come_from_a_nested_claim_or_from_user_info_about_the_same_person() {
        let roles = json!({ "sub": "a", "realm_access": { "roles": ["data"] } });
        let groups =
            |token, more| Some(identity("sub", "realm_access.roles", token, more).ok()?.groups);
        assert_eq!(groups(roles.clone(), json!({})).unwrap(), ["data"]);
        assert_eq!(groups(json!({ "sub": "a" }), roles.clone()).unwrap(), ["data"]);
        assert_eq!(groups(json!({ "sub": "b" }), roles), None);
    }

    #[test]
    fn an_address_counts_in_any_case_but_only_if_it_is_verified() {
        let token = |name: &str| json!({ "sub": "a", "email": "Anna@example.org", name: true });
        let other = json!({ "sub": "a", "email": "ben@example.org", "email_verified": true });
        let login = |name| identity("email", "groups", token(name), other.clone());
        for name in VERIFIED {
            assert!(login(name).is_ok_and(|found| found.login.matches("anna@example.org")));
        }
        assert!(login("unrelated").is_err());
        let subject = identity("sub", "groups", token("unrelated"), other.clone());
        assert!(subject.is_ok_and(|found| !found.login.matches("A")));
    }

    #[test]
    fn a_token_with_too_many_groups_is_refused_with_its_cause() {
        let token = json!({ "sub": "a", "_claim_names": { "groups": "src1" } });
        let refusal = identity("sub", "groups", token, json!({})).err().unwrap();
        assert!(refusal.to_string().contains("too many groups"));
    }
}
