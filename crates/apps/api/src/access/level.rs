//! The roles of visitors, and the levels of endpoints.

use medveil_ledger::{Text, role};

macro_rules! roles {
    ($($(#[doc = $doc:literal])+ $variant:ident = $bit:literal, $name:literal, $zh:literal;)*) => {
        /// A role on the ledger that gives a right to read.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u8)]
        pub enum Role { $($(#[doc = $doc])+ $variant = $bit,)* }

        impl Role {
            /// Every role.
            pub const ALL: &[Role] = &[$(Role::$variant),*];

            /// Its name.
            pub const fn name(self) -> &'static str {
                match self { $(Role::$variant => $name),* }
            }

            /// Its name in Chinese.
            pub const fn chinese(self) -> &'static str {
                match self { $(Role::$variant => $zh),* }
            }
        }
    };
}

roles! {
    /// A patient, or a guardian of one.
    Patient = 1, "patient", "患者";
    /// Looks after data: an account of a hospital.
    Steward = 2, "steward", "数据管理员";
    /// Decides on requests: an account of an organisation that sits on a contract's data access
    /// committee. It has this role beside another one.
    Committee = 32, "committee", "数据访问委员会成员";
    /// Asks for data: an account of a research institute, a public-health office or an insurer.
    Researcher = 4, "researcher", "研究人员";
    /// Supervises: an account of a regulator.
    Regulator = 8, "regulator", "监管人员";
    /// Runs a node or manages accounts: an administrator, or the node itself.
    Operator = 16, "operator", "运维人员";
}

/// A set of roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Roles(u8);

impl Roles {
    pub(crate) const ALL: Self = Self(u8::MAX);

    /// The roles of an account.
    pub(crate) fn of(capacity: role::Capacity, organisation: role::Role) -> Self {
        use role::{Capacity, Role as Kind};
        let by_organisation = match organisation {
            Kind::Hospital => Role::Steward,
            Kind::Regulator => Role::Regulator,
            Kind::Research | Kind::PublicHealth | Kind::Insurer => Role::Researcher,
            Kind::Operator => Role::Operator,
        } as u8;
        Self(match capacity {
            Capacity::Patient => Role::Patient as u8,
            Capacity::Staff => by_organisation,
            // Only members with a node of their own see what its operators see.
            Capacity::Administrator | Capacity::Custodian => match organisation {
                Kind::Hospital | Kind::Regulator | Kind::Operator => {
                    by_organisation | Role::Operator as u8
                }
                Kind::Research | Kind::PublicHealth | Kind::Insurer => by_organisation,
            },
        })
    }

    /// The same roles, and that of a committee's member.
    pub(crate) const fn with_committee(self) -> Self {
        Self(self.0 | Role::Committee as u8)
    }

    /// The roles for which `keep` holds.
    pub(crate) fn filter(self, keep: impl Fn(Role) -> bool) -> Self {
        Self(self.iter().filter(|role| keep(*role)).fold(0, |bits, role| bits | role as u8))
    }

    pub(crate) const fn has(self, role: Role) -> bool {
        self.0 & role as u8 != 0
    }

    /// The roles in it.
    pub(crate) fn iter(self) -> impl Iterator<Item = Role> {
        Role::ALL.iter().copied().filter(move |role| self.has(*role))
    }
}

macro_rules! levels {
    ($($(#[doc = $doc:literal])+ $variant:ident [$($role:ident)*] $en:literal $zh:literal;)*) => {
        /// The visitors who may call an endpoint.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Level { $($(#[doc = $doc])+ $variant,)* }

        impl Level {
            /// Every level.
            pub const ALL: &[Level] = &[$(Level::$variant),*];

            /// The roles that may read everything there.
            pub fn roles(self) -> impl Iterator<Item = Role> {
                let roles: &[Role] = match self { $(Level::$variant => &[$(Role::$role),*]),* };
                roles.iter().copied()
            }

            /// A description of these visitors.
            pub const fn doc(self) -> Text {
                match self { $(Level::$variant => Text { en: $en, zh: $zh }),* }
            }
        }
    };
}

levels! {
    /// Anybody.
    Public [Patient Steward Committee Researcher Regulator Operator] "anybody" "任何人";
    /// Every account.
    Account [Patient Steward Committee Researcher Regulator Operator] "every account" "所有账户";
    /// Accounts of members.
    Member [Steward Committee Researcher Regulator Operator] "members" "成员机构";
    /// Accounts of members. Patients see what concerns their data.
    Concerned [Steward Committee Researcher Regulator Operator]
        "members; patients what concerns them" "成员机构；患者仅限与本人有关的内容";
    /// Those who supervise or look after data. All others see what is about themselves.
    Own [Steward Regulator Operator] "stewards, regulators, operators; others for themselves"
        "数据管理员、监管与运维人员；其他账户仅限本人";
    /// Those who supervise or look after data.
    Supervisor [Steward Regulator Operator]
        "stewards, regulators, operators" "数据管理员、监管与运维人员";
    /// Those who supervise, or run the node.
    Watch [Regulator Operator]
        "regulators, operators of the node's member" "监管人员及节点所属成员的运维人员";
    /// Whoever has signed the request itself.
    Signed [Patient Steward Committee Researcher Regulator Operator]
        "who signs the request" "请求签名者";
}

impl Level {
    /// Whether no session is needed.
    pub const fn is_public(self) -> bool {
        matches!(self, Level::Public | Level::Signed)
    }

    /// Whether those who may not read everything may read what is their own.
    pub const fn admits_own(self) -> bool {
        matches!(self, Level::Own)
    }

    /// Whether one of the roles may read everything there.
    pub(crate) fn admits(self, roles: Roles) -> bool {
        self.roles().any(|role| roles.has(role))
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::role::{Capacity, Role as Kind};

    use super::*;

    #[test]
    fn patients_of_every_organisation_are_patients_only() {
        for organisation in Kind::ALL {
            let roles = Roles::of(Capacity::Patient, *organisation);
            assert_eq!(roles.iter().collect::<Vec<_>>(), [Role::Patient]);
        }
    }

    #[test]
    fn researchers_do_not_see_patients() {
        for capacity in [Capacity::Administrator, Capacity::Staff, Capacity::Custodian] {
            let roles = Roles::of(capacity, Kind::Research);
            assert!(!Level::Supervisor.admits(roles) && !Level::Own.admits(roles));
            assert!(Level::Member.admits(roles));
        }
    }
}
