//! The changes that a measure makes: each thing as it is, and as it would be.

use maud::{Html, html};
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
    parts, records, titles,
    visit::{Fault, Look, Visit},
    words,
};

/// One thing that a measure changes.
pub(super) struct Change {
    what: String,
    before: Html,
    after: Html,
}

/// The title of a measure, such as `Freeze dataset “Outpatient visits”`.
pub(super) fn title(look: &Look, measure: &Measure) -> Html {
    let member = |id: &OrganisationId| parts::name("organisation", id);
    let text = |text: &str| html! { bdi { (text) } };
    let (verb, of) = match measure {
        Measure::AdmitOrganisation(it) => {
            (look.say("Admit ", "接纳"), text(in_language(look, it.name.as_str())))
        }
        Measure::SuspendOrganisation(it) => {
            (look.say("Suspend ", "暂停"), member(&it.organisation))
        }
        Measure::ReinstateOrganisation(it) => {
            (look.say("Reinstate ", "恢复"), member(&it.organisation))
        }
        Measure::RemoveOrganisation(it) => (look.say("Remove ", "移除"), member(&it.organisation)),
        Measure::SeatValidator(it) => {
            (look.say("Give a seat to ", "授予席位："), member(&it.organisation))
        }
        Measure::UnseatValidator(it) => {
            (look.say("Unseat ", "取消席位："), member(&it.organisation))
        }
        Measure::ChangeParameters(it) => {
            let names: Vec<&str> = it.changes.keys().map(|it| parameter_name(look, *it)).collect();
            (look.say("Change: ", "调整参数："), text(&names.join(look.say(", ", "、"))))
        }
        Measure::Freeze(it) => (look.say("Freeze ", "冻结"), thing(look, it.object)),
        Measure::Unfreeze(it) => (look.say("Unfreeze ", "解冻"), thing(look, it.object)),
        Measure::ResetAccount(it) => {
            (look.say("Reset the keys of ", "重置密钥："), parts::name("account", &it.account))
        }
        Measure::AdmitIssuer(it) => {
            (look.say("Trust the CA ", "接纳证书签发机构："), text(&issuer(&it.certificate)))
        }
        Measure::RemoveIssuer(it) => {
            (look.say("Remove the CA ", "移除证书签发机构："), parts::id(&it.issuer.to_string()))
        }
        Measure::RevokeCertificate(it) => {
            (look.say("Revoke certificate ", "吊销证书："), parts::id(&it.certificate.to_string()))
        }
        Measure::ChangeOrigins(_) => {
            (look.say("Change the passkey sites", "调整通行密钥的适用网址"), html! {})
        }
    };
    html! { (verb) (of) }
}

/// The kind and title of an object, without a link.
pub(super) fn thing(look: &Look, object: ObjectRef) -> Html {
    let name = object.to_string();
    let (kind, id) = name.split_once('/').unwrap_or_default();
    html! {
        @match words::object_kind(look, kind) {
            Some(noun) => {
                (noun.to_lowercase()) (look.say(" “", "“")) (parts::name(kind, &id)) "”"
            }
            None => (parts::name(kind, &id)),
        }
    }
}

/// The name of a certification authority.
fn issuer(certificate: &CertificateDer) -> String {
    let certificate = X509::read(certificate.as_ref()).ok();
    certificate.and_then(|it| it.common_name).unwrap_or_default()
}

/// Changes as a table, the old value beside the new one.
pub(super) fn table(look: &Look, changes: Vec<Change>) -> Html {
    let columns = [
        (look.say("Item", "项目"), false),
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
    let active = || state(look.say("active", "正常"));
    let member = |id: &dyn std::fmt::Display| {
        let id = id.to_string();
        format!("{} ({id})", names.of(&id))
    };
    let one = |what: String, before: Html, after: Html| vec![Change { what, before, after }];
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
                    what: look.say("Administrators", "管理员人数").to_owned(),
                    before: none(),
                    after: html! {
                        (admit.administrators.len())
                        (parts::technical(look, html! {
                            @for key in &admit.administrators { code .name { (key) } " " }
                        }))
                    },
                },
                Change {
                    what: look.say("Voting seat", "表决席位").to_owned(),
                    before: none(),
                    after: seat(look, admit.seat.as_ref()),
                },
            ]
        }
        Measure::SuspendOrganisation(it) => one(
            member(&it.organisation),
            active(),
            state(look.say("suspended, without a vote", "暂停成员资格及表决权")),
        ),
        Measure::ReinstateOrganisation(it) => one(
            member(&it.organisation),
            state(look.say("suspended", "已暂停")),
            html! { (active()) "; " (seat(look, it.seat.as_ref())) },
        ),
        Measure::RemoveOrganisation(it) => one(
            member(&it.organisation),
            active(),
            state(look.say("permanently removed", "永久移除")),
        ),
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
                what: parameter_name(look, *parameter).to_owned(),
                before: now(*parameter)
                    .map(|now| parameter_value(look, *parameter, now))
                    .unwrap_or_default(),
                after: parameter_value(look, *parameter, *value),
            };
            it.changes.iter().map(change).collect()
        }
        Measure::Freeze(it) => {
            let (free, frozen) = frozen_or_not(look, it.object.kind);
            one(titles::of(visit, &it.object.to_string()).await, state(free), state(frozen))
        }
        Measure::Unfreeze(it) => {
            let (free, frozen) = frozen_or_not(look, it.object.kind);
            one(titles::of(visit, &it.object.to_string()).await, state(frozen), state(free))
        }
        Measure::ResetAccount(it) => {
            let now =
                visit.allowed::<Record<Account>>(format!("accounts/{}{at}", it.account)).await?;
            let keys = now.map(|now| keys_of(&now.value.keys)).unwrap_or_default();
            one(
                titles::of(visit, &format!("account/{}", it.account)).await,
                keys,
                keys_of(&it.keys),
            )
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
                look.say("Additional passkey sites", "通行密钥的其他适用网址").to_owned(),
                list(now.origins.iter().map(ToString::to_string).collect()),
                list(it.origins.iter().map(ToString::to_string).collect()),
            )
        }
    })
}

pub(super) fn parameter_name(look: &Look, parameter: Parameter) -> &'static str {
    match parameter {
        Parameter::MaxTransactionBytes => look.say("Maximum transaction size", "单笔交易大小上限"),
        Parameter::MaxBlockBytes => look.say("Maximum block size", "区块大小上限"),
        Parameter::MaxBlockTransactions => {
            look.say("Maximum transactions per block", "单个区块交易数上限")
        }
        Parameter::ExpiryWindow => look.say("Transaction validity", "交易有效期"),
        Parameter::ProposalLifetime => {
            look.say("Voting period before rules 5", "表决期限（第 5 版规则之前）")
        }
        Parameter::MinValidators => look.say("Minimum number of validators", "验证节点数下限"),
        Parameter::IdleIntervalMs => look.say("Block interval when idle", "空闲时出块间隔"),
        Parameter::MinIntervalMs => look.say("Minimum block interval", "最短出块间隔"),
        Parameter::RequireCertificates => {
            look.say("SM2 keys need certificates", "SM2 密钥须有证书")
        }
        Parameter::RsaPasskeys => look.say("RSA passkeys allowed", "允许 RSA 通行密钥"),
        Parameter::Rules => look.say("Rules edition", "规则版本"),
    }
}

/// A parameter's value with its unit.
pub(super) fn parameter_value(look: &Look, parameter: Parameter, value: u64) -> Html {
    let unit = match parameter {
        Parameter::RequireCertificates | Parameter::RsaPasskeys => {
            let answer = if value == 0 { look.say("no", "否") } else { look.say("yes", "是") };
            return html! { (answer) };
        }
        Parameter::MaxTransactionBytes | Parameter::MaxBlockBytes => look.say(" bytes", " 字节"),
        Parameter::ExpiryWindow | Parameter::ProposalLifetime => look.say(" blocks", " 个区块"),
        Parameter::IdleIntervalMs | Parameter::MinIntervalMs => look.say(" ms", " 毫秒"),
        Parameter::MaxBlockTransactions | Parameter::MinValidators | Parameter::Rules => "",
    };
    html! { (parts::number(value)) (unit) }
}

/// The vote of a member, with the node that casts it.
fn seat(look: &Look, seat: Option<&SeatClaim>) -> Html {
    html! {
        @match seat {
            Some(seat) => {
                (look.say("yes, with the node at ", "有，节点地址："))
                code { (seat.address) }
            }
            None => (look.say("none", "无")),
        }
    }
}

/// The address of a member's validator.
fn address(validators: Option<&Record<ValidatorSet>>, organisation: OrganisationId) -> Html {
    let seats = validators.map_or(&[][..], |found| &found.value.validators);
    let seat = seats.iter().find(|seat| seat.organisation == organisation);
    html! { @match seat { Some(seat) => code { (seat.address) }, None => "–" } }
}

fn keys_of(keys: &KeySet) -> Html {
    html! {
        @for (key, used) in keys.iter() {
            div { code .name { (key) } " " small { (used) } }
        }
    }
}

/// Describes an object's rights while it is not frozen, and while it is (GOV-9).
pub(super) fn frozen_or_not(look: &Look, kind: ObjectKind) -> (&str, &str) {
    match kind {
        ObjectKind::Account => (
            look.say("active", "正常"),
            look.say("frozen, and can only vote", "冻结，仅可参与表决"),
        ),
        ObjectKind::Organisation => (
            look.say("active", "正常"),
            look.say(
                "frozen, and its staff can only vote; patients are unaffected",
                "冻结，其员工仅可参与表决，患者不受影响",
            ),
        ),
        ObjectKind::Dataset => (
            look.say("in use", "正常使用"),
            look.say(
                "frozen, with no new versions, approvals or downloads",
                "冻结，暂停更新、审批和下载",
            ),
        ),
        _ => (
            look.say("in force", "有效"),
            look.say(
                "frozen, with no approvals or downloads under it",
                "冻结，暂停该合同下的审批和下载",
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
        Cause::Request => "requested by the organisation",
        Cause::Breach => "breach of the rules",
        Cause::Compromise => "compromised keys or systems",
        Cause::Leak => "actual or suspected data leak",
        Cause::Unavailable => "unreliable node",
        Cause::Order => "ordered by an authority",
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
