//! The people of the demo.

use medveil_ledger::Text;

use crate::consortium::MEMBERS;

/// Somebody whom a visitor can play.
pub(super) struct Person {
    pub(super) id: &'static str,
    /// The member whose node they use.
    pub(super) node: &'static str,
    /// Their key file, within the demo's folder.
    pub(super) key: String,
    pub(super) name: Text,
    /// What they do. The other members' administrators have no description.
    pub(super) about: Option<Text>,
}

/// The people for whom the demo generates a key.
pub(super) const NEWCOMERS: [&str; 6] =
    ["researcher", "steward", "committee", "front-desk", "doctor", "institute-2"];

/// The hospital at which most of the demo takes place.
pub(super) const HOSPITAL: &str = "hospital-1";

pub(super) fn all() -> Vec<Person> {
    let person = |id, node, (en, zh), about: Option<_>| Person {
        id,
        node,
        key: if id == "patient" || NEWCOMERS.contains(&id) {
            format!("people/{id}.key")
        } else {
            format!("{node}/keys/administrator.key")
        },
        name: Text { en, zh },
        about: about.map(|(en, zh)| Text { en, zh }),
    };
    let mut all =
        Vec::from(ROLES.map(|(id, node, name, about)| person(id, node, name, Some(about))));
    for (member, name, _) in MEMBERS {
        if all.iter().all(|person| person.node != member || NEWCOMERS.contains(&person.id)) {
            let (zh, en) = name.split_once(' ').unwrap_or((name, name));
            all.push(person(member, member, (en, zh), None));
        }
    }
    let institute = ("Haibin Institute of Public Health", "海滨公共卫生研究院");
    all.push(person("institute-2", HOSPITAL, institute, None));
    all
}

type Bilingual = (&'static str, &'static str);

/// Id, node, name and description.
const ROLES: [(&str, &str, Bilingual, Bilingual); 8] = [
    (
        "researcher",
        HOSPITAL,
        ("Researcher", "研究者"),
        ("Find data, apply, download and cite.", "查找、申请、下载和引用数据。"),
    ),
    (
        "steward",
        HOSPITAL,
        ("Data steward", "数据管理员"),
        ("Offer data under a contract.", "订立合同，对外提供数据。"),
    ),
    (
        "committee",
        HOSPITAL,
        ("Committee member", "审批委员"),
        ("Read applications and decide.", "审阅申请，作出决定。"),
    ),
    (
        "front-desk",
        HOSPITAL,
        ("Receptionist", "服务台人员"),
        ("Invite patients and record consent forms.", "邀请患者，登记纸质同意书。"),
    ),
    (
        "patient",
        HOSPITAL,
        ("Patient", "患者"),
        ("See who used your data, and manage consent.", "查看使用记录，管理授权。"),
    ),
    (
        "doctor",
        "hospital-2",
        ("Doctor", "接诊医生"),
        ("Read the history of a referred person.", "调阅转诊而来的病历。"),
    ),
    (
        "regulator",
        "regulator-1",
        ("Regulator", "监管人员"),
        ("Follow up alerts and incidents.", "处置预警和安全事件。"),
    ),
    (
        "operator",
        HOSPITAL,
        ("Operator", "运维人员"),
        ("Run a node; manage staff and members.", "维护节点，管理员工和成员。"),
    ),
];
