//! The changes that a measure makes: each thing as it is, and as it would be.

use maud::{Markup, html};
use medveil_ledger::{
    Measure, ObjectKind, ObjectRef, OrganisationId,
    measure::{Cause, Grounds},
    passkeys::PasskeyOrigins,
    state::{
        account::{Account, KeySet},
        certificate::Certificate,
        freeze::Freeze,
        issuer::Issuer,
        organisation::Organisation,
        parameters::{Parameter, Parameters},
        validators::{SeatClaim, ValidatorSet},
    },
    x509::{CertificateDer, X509},
};
use medveil_protocol::Record;

use crate::{
    names::{Names, in_language},
    parts, records,
    visit::{Fault, Look, Visit},
    words,
};

/// One thing that a measure changes.
pub(super) struct Change {
    what: String,
    before: Markup,
    after: Markup,
}

/// The title of a measure: `Freeze Linhai First People's Hospital`.
pub(super) fn title(look: &Look, names: &Names, measure: &Measure) -> String {
    let member = |id: &dyn std::fmt::Display| names.of(&id.to_string()).to_owned();
    let (en, zh, of) = match measure {
        Measure::AdmitOrganisation(it) => {
            ("Admit ", "接纳", in_language(look, it.name.as_str()).to_owned())
        }
        Measure::SuspendOrganisation(it) => ("Suspend ", "暂停", member(&it.organisation)),
        Measure::ReinstateOrganisation(it) => ("Reinstate ", "恢复", member(&it.organisation)),
        Measure::RemoveOrganisation(it) => ("Remove ", "移除", member(&it.organisation)),
        Measure::SeatValidator(it) => ("Give a vote to ", "授予席位：", member(&it.organisation)),
        Measure::UnseatValidator(it) => {
            ("Take the vote from ", "取消席位：", member(&it.organisation))
        }
        Measure::ChangeParameters(it) => {
            let names: Vec<&str> = it.changes.keys().map(|parameter| parameter.name()).collect();
            ("Change ", "更改参数：", names.join(", "))
        }
        Measure::Freeze(it) => ("Freeze ", "冻结", thing(look, names, it.object)),
        Measure::Unfreeze(it) => {
            ("End the freeze of ", "解除冻结：", thing(look, names, it.object))
        }
        Measure::ResetAccount(it) => {
            let account = ObjectRef::account(it.account);
            ("Give other keys to ", "重置密钥：", thing(look, names, account))
        }
        Measure::AdmitIssuer(it) => {
            ("Admit the certification authority ", "接纳证书签发机构：", issuer(&it.certificate))
        }
        Measure::RemoveIssuer(it) => {
            ("Remove the certification authority ", "移除证书签发机构：", short(&it.issuer))
        }
        Measure::RevokeCertificate(it) => {
            ("Revoke the certificate ", "吊销证书：", short(&it.certificate))
        }
        Measure::ChangeOrigins(_) => {
            ("Change where passkeys work", "更改可使用通行密钥的来源", String::new())
        }
    };
    format!("{}{of}", look.say(en, zh))
}

/// An object, for people: the name of an organisation, or its kind and the beginning of its id.
pub(super) fn thing(look: &Look, names: &Names, object: ObjectRef) -> String {
    let name = object.to_string();
    let id = name.split_once('/').map_or("", |(_, id)| id);
    let kind = match object.kind {
        ObjectKind::Organisation => return names.of(id).to_owned(),
        ObjectKind::Account => look.say("account", "账户"),
        ObjectKind::Dataset => look.say("dataset", "数据集"),
        _ => look.say("contract", "合同"),
    };
    format!("{kind} {}", short(&id))
}

/// The beginning of a digest.
fn short(id: &dyn std::fmt::Display) -> String {
    format!("{}…", id.to_string().chars().take(10).collect::<String>())
}

/// The name of a certification authority.
fn issuer(certificate: &CertificateDer) -> String {
    let certificate = X509::read(certificate.as_ref()).ok();
    certificate.and_then(|it| it.common_name).unwrap_or_default()
}

/// Changes as a table, the old value beside the new one.
pub(super) fn table(look: &Look, changes: Vec<Change>) -> Markup {
    let columns = [
        (look.say("What", "内容"), false),
        (look.say("Before", "变更前"), false),
        (look.say("After", "变更后"), false),
    ];
    let rows = changes
        .into_iter()
        .map(|it| vec![html! { (it.what) }, it.before, html! { strong { (it.after) } }]);
    parts::table(look, look.say("What changes", "变更内容"), &columns, rows)
}

/// The changes that a measure makes. For a decided one, `at` is the height before the decision.
pub(super) async fn of(
    visit: &Visit,
    names: &Names,
    measure: &Measure,
    at: Option<u64>,
) -> Result<Vec<Change>, Fault> {
    let look: &Look = visit;
    let at = at.map_or_else(String::new, |height| format!("?at={height}"));
    let state = |word: &str| html! { (word) };
    let active = || state(look.say("takes part", "正常参与"));
    let member = |id: &dyn std::fmt::Display| {
        let id = id.to_string();
        format!("{} ({id})", names.of(&id))
    };
    let one = |what: String, before: Markup, after: Markup| vec![Change { what, before, after }];
    Ok(match measure {
        Measure::AdmitOrganisation(admit) => {
            let none = || html! { "–" };
            let role = words::role(look, admit.role.name());
            vec![
                Change {
                    what: look.say("Member", "成员").to_owned(),
                    before: none(),
                    after: html! { bdi { (admit.name) } " (" (admit.organisation) "), " (role) },
                },
                Change {
                    what: look.say("Keys of its administrators", "管理员密钥").to_owned(),
                    before: none(),
                    after: html! { @for key in &admit.administrators { code { (key) } " " } },
                },
                Change {
                    what: look.say("Vote", "表决权").to_owned(),
                    before: none(),
                    after: seat(look, admit.seat.as_ref()),
                },
            ]
        }
        Measure::SuspendOrganisation(it) => one(
            member(&it.organisation),
            active(),
            state(look.say("suspended: takes no part and has no vote", "暂停：不参与，无表决权")),
        ),
        Measure::ReinstateOrganisation(it) => one(
            member(&it.organisation),
            state(look.say("suspended", "已暂停")),
            html! { (active()) "; " (seat(look, it.seat.as_ref())) },
        ),
        Measure::RemoveOrganisation(it) => {
            one(member(&it.organisation), active(), state(look.say("removed for ever", "永久移除")))
        }
        Measure::SeatValidator(it) => {
            let now =
                visit.allowed::<Record<ValidatorSet>>(format!("validators/current{at}")).await?;
            let now = address(now.as_ref(), it.organisation);
            one(member(&it.organisation), now, seat(look, Some(&it.seat)))
        }
        Measure::UnseatValidator(it) => {
            let now =
                visit.allowed::<Record<ValidatorSet>>(format!("validators/current{at}")).await?;
            let now = address(now.as_ref(), it.organisation);
            one(member(&it.organisation), now, seat(look, None))
        }
        Measure::ChangeParameters(it) => {
            let now =
                visit.allowed::<Record<Parameters>>(format!("parameters/current{at}")).await?;
            let now = |parameter| now.as_ref().map(|now| now.value.get(parameter));
            let change = |(parameter, value): (&Parameter, &u64)| Change {
                what: meaning(look, *parameter),
                before: html! { (parts::optional_number(now(*parameter))) },
                after: html! { (parts::number(*value)) },
            };
            it.changes.iter().map(change).collect()
        }
        Measure::Freeze(it) => {
            let (free, frozen) = frozen_or_not(look, it.object.kind);
            one(thing(look, names, it.object), state(free), state(frozen))
        }
        Measure::Unfreeze(it) => {
            let (free, frozen) = frozen_or_not(look, it.object.kind);
            one(thing(look, names, it.object), state(frozen), state(free))
        }
        Measure::ResetAccount(it) => {
            let now =
                visit.allowed::<Record<Account>>(format!("accounts/{}{at}", it.account)).await?;
            let keys = now.map(|now| keys_of(&now.value.keys)).unwrap_or_default();
            one(format!("account/{}", it.account), keys, keys_of(&it.keys))
        }
        Measure::AdmitIssuer(it) => one(
            issuer(&it.certificate),
            state(look.say("not admitted", "未接纳")),
            state(look.say("may certify members' keys", "可为成员密钥签发证书")),
        ),
        Measure::RemoveIssuer(it) => {
            let now = visit.allowed::<Record<Issuer>>(format!("issuers/{}{at}", it.issuer)).await?;
            one(
                parts::text(now.map(|now| now.value.name)),
                state(look.say("may certify members' keys", "可为成员密钥签发证书")),
                state(look.say("removed", "已移除")),
            )
        }
        Measure::RevokeCertificate(it) => {
            let now = visit
                .allowed::<Record<Certificate>>(format!("certificates/{}{at}", it.certificate))
                .await?;
            let owner = parts::text(now.map(|now| now.value.organisation));
            one(
                format!("{} {}", look.say("Certificate of", "证书："), names.of(&owner)),
                state(look.say("valid", "有效")),
                state(look.say("revoked", "已吊销")),
            )
        }
        Measure::ChangeOrigins(it) => {
            // Only the present ones are known.
            let now = match at.is_empty() {
                true => records::latest::<PasskeyOrigins>(visit, &()).await?.unwrap_or_default(),
                false => PasskeyOrigins::default(),
            };
            let list = |origins: Vec<String>| match origins.is_empty() {
                true => html! { "–" },
                false => html! { @for origin in &origins { code { (origin) } " " } },
            };
            one(
                look.say("Further places where passkeys work", "可使用通行密钥的其他来源")
                    .to_owned(),
                list(now.origins.iter().map(ToString::to_string).collect()),
                list(it.origins.iter().map(ToString::to_string).collect()),
            )
        }
    })
}

/// The description of a parameter.
pub(super) fn meaning(look: &Look, parameter: Parameter) -> String {
    let zh = match parameter {
        Parameter::MaxTransactionBytes => "单笔交易的最大字节数",
        Parameter::MaxBlockBytes => "单个区块的最大字节数（交易、回执和事件）",
        Parameter::MaxBlockTransactions => "单个区块的最大交易数",
        Parameter::ExpiryWindow => "交易有效期上限（区块数）",
        Parameter::ProposalLifetime => "议案可表决的区块数",
        Parameter::MinValidators => "验证者的最少数量",
        Parameter::IdleIntervalMs => "空闲时的出块间隔（毫秒）",
        Parameter::MinIntervalMs => "最短出块间隔（毫秒）",
        Parameter::RequireCertificates => "机构的 SM2 密钥是否须有证书（1 是，0 否）",
        Parameter::RsaPasskeys => "是否允许 RSA 通行密钥（1 是，0 否）",
        Parameter::Rules => "规则的版次：1 为 Medveil 0.1 的规则，2 增加了更多操作",
    };
    look.say(parameter.doc(), zh).trim_end_matches('.').to_owned()
}

/// The vote of a member, with the node that casts it.
fn seat(look: &Look, seat: Option<&SeatClaim>) -> Markup {
    html! {
        @match seat {
            Some(seat) => {
                (look.say("votes, with the node at ", "有表决权，节点地址："))
                code { (seat.address) }
            }
            None => (look.say("no vote", "无表决权")),
        }
    }
}

/// The address of a member's validator.
fn address(validators: Option<&Record<ValidatorSet>>, organisation: OrganisationId) -> Markup {
    let seats = validators.map_or(&[][..], |found| &found.value.validators);
    let seat = seats.iter().find(|seat| seat.organisation == organisation);
    html! { @match seat { Some(seat) => code { (seat.address) }, None => "–" } }
}

fn keys_of(keys: &KeySet) -> Markup {
    html! {
        @for (key, used) in keys.iter() {
            div { code { (key) } " " small { (used) } }
        }
    }
}

/// Describes an object's rights while it is not frozen, and while it is (GOV-9).
pub(super) fn frozen_or_not(look: &Look, kind: ObjectKind) -> (&str, &str) {
    match kind {
        ObjectKind::Account => (
            look.say("acts as usual", "正常操作"),
            look.say("frozen: can do nothing but vote", "冻结：仅可参与表决"),
        ),
        ObjectKind::Organisation => (
            look.say("acts as usual", "正常操作"),
            look.say(
                "frozen: its accounts can do nothing but vote; its patients go on as before",
                "冻结：其账户仅可参与表决；其患者不受影响",
            ),
        ),
        ObjectKind::Dataset => (
            look.say("in use", "正常使用"),
            look.say(
                "frozen: no new versions; nothing of it is granted, released or used",
                "冻结：不接受新版本；不得批准、发布或使用",
            ),
        ),
        _ => (
            look.say("in force", "有效"),
            look.say(
                "frozen: nothing under it is granted, released or used",
                "冻结：不得据此批准、发布或使用数据",
            ),
        ),
    }
}

/// The reason that a measure gives, if it has one.
pub(super) fn grounds(measure: &Measure) -> Option<&Grounds> {
    match measure {
        Measure::SuspendOrganisation(it) => Some(&it.grounds),
        Measure::RemoveOrganisation(it) => Some(&it.grounds),
        Measure::UnseatValidator(it) => Some(&it.grounds),
        Measure::Freeze(it) => Some(&it.grounds),
        Measure::ResetAccount(it) => Some(&it.grounds),
        Measure::RemoveIssuer(it) => Some(&it.grounds),
        Measure::RevokeCertificate(it) => Some(&it.grounds),
        Measure::AdmitOrganisation(_)
        | Measure::ReinstateOrganisation(_)
        | Measure::SeatValidator(_)
        | Measure::ChangeParameters(_)
        | Measure::Unfreeze(_)
        | Measure::AdmitIssuer(_)
        | Measure::ChangeOrigins(_) => None,
    }
}

/// A reason, for people.
pub(super) fn cause(look: &Look, cause: Cause) -> &str {
    let en = match cause {
        Cause::Request => "the organisation asks for it",
        Cause::Breach => "a rule was broken",
        Cause::Compromise => "keys or machines are in the wrong hands",
        Cause::Leak => "data have leaked, or may leak",
        Cause::Unavailable => "the node fails too often",
        Cause::Order => "an authority orders it",
    };
    look.say(en, cause.chinese())
}

/// Whether something is frozen now.
pub(super) async fn is_frozen(visit: &Visit, object: ObjectRef) -> Result<bool, Fault> {
    let name = object.to_string();
    let id = name.split_once('/').map_or("", |(_, id)| id);
    let since = match object.kind {
        ObjectKind::Account => {
            visit.get::<Record<Account>>(format!("accounts/{id}")).await?.value.frozen
        }
        ObjectKind::Organisation => {
            visit.get::<Record<Organisation>>(format!("members/{id}")).await?.value.frozen
        }
        // Other objects have a separate freeze record.
        _ => records::latest::<Freeze>(visit, &object).await?.and_then(|record| record.since),
    };
    Ok(since.is_some())
}
