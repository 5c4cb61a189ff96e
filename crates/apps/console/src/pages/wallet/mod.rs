//! "My data": who has used a patient's data, and the patient's consents.
//!
//! | file | subject |
//! |---|---|
//! | `enrolment`, `lost` | the first passkey; its replacement |
//! | `uses` | requests for this patient alone |
//! | `referrals` | codes for doctors at other hospitals; their views |
//! | `cohorts`, `presence` | releases and queries; whether they include the patient |
//! | `notices`, `earnings` | incident notices; payments |
//! | `consents`, `grants` | listing and narrowing consents; giving them |
//! | `withdrawal`, `outlook` | withdrawing a consent; the studies that this stops |
//! | `opt_out` | stopping all sharing |
//! | `recorded` | paper forms that the hospital has recorded |
//! | `choices`, `standing` | the person's decisions under all their numbers; which are in force |
//! | `guardians` | people who may act for the patient |
//! | `explained`, `phrases` | an introduction; plain-language terms |

mod choices;
mod cohorts;
mod consents;
mod earnings;
mod enrolment;
mod explained;
mod grants;
mod guardians;
mod lost;
mod notices;
mod opt_out;
mod outlook;
pub(super) mod phrases;
mod presence;
pub(super) mod recorded;
mod referrals;
pub(super) mod standing;
mod uses;
mod withdrawal;

pub(crate) use opt_out::offer_objection;

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    AccountId, Text,
    action::{PatientObject, PatientReenrol},
    state::{
        consent::Consent,
        patient::{self, Enrolment},
    },
};
use medveil_protocol::{Event, Inclusion, List, PatientConsents, Record, choices::Choices};

use self::{phrases::Names, standing::Standings};
use super::{ledger, trail};
use crate::{
    Console,
    node::Problem,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    let wallet = Router::new()
        .route("/wallet/{handle}", get(wallet))
        .route("/wallet/{handle}/object", post(object).get(back))
        .route("/wallet/{handle}/agree", post(agree).get(back));
    [
        enrolment::routes(),
        explained::routes(),
        cohorts::routes(),
        consents::routes(),
        grants::routes(),
        guardians::routes(),
        lost::routes(),
        opt_out::routes(),
        recorded::routes(),
        referrals::routes(),
        withdrawal::routes(),
    ]
    .into_iter()
    .fold(wallet, Router::merge)
}

/// A patient's record on the ledger, with their consents.
struct Patient {
    handle: AccountId,
    hospital: String,
    value: patient::Patient,
    /// The signed-in account.
    visitor: Option<AccountId>,
    /// The release versions for which the hospital can say whether they include the patient.
    inclusions: Vec<Inclusion>,
    /// Every consent, the newest first.
    consents: Vec<Given>,
    /// The person's decisions. This handle's account is the first.
    choices: Choices,
    /// Whether `choices` has the person's forms and other numbers.
    knows_forms: bool,
}

/// A consent as it is now.
struct Given {
    id: String,
    consent: Consent,
}

impl Patient {
    async fn find(visit: &Visit, handle: &str) -> Result<Self, Fault> {
        const TITLE: Text = Text { en: "Patient account not found", zh: "未找到患者账户" };
        let unknown = || visit.fault(Problem::new(404, "patient.unknown", TITLE));
        let handle: AccountId = handle.parse().map_err(|_| unknown())?;
        let found = visit
            .find::<Record<patient::Patient>>(format!("patients/{handle}"))
            .await?
            .ok_or_else(unknown)?;
        let (list, inclusions) = futures::join!(
            visit.get::<PatientConsents>(format!("patients/{handle}/consents")),
            // This may fail: a patient must be able to withdraw without the custodian.
            visit.get::<List<Inclusion>>(format!("patients/{handle}/releases")),
        );
        let list = list?.items;
        let (choices, knows_forms) = choices::load(visit, handle, &list).await?;
        let mut consents: Vec<Given> = list.into_iter().map(Given::from).collect();
        consents.sort_by_key(|given| std::cmp::Reverse(given.consent.number));
        let visitor = visit.session().await?.and_then(|session| session.account);
        Ok(Self {
            handle,
            hospital: found.value.organisation.to_string(),
            visitor,
            inclusions: inclusions.map(|list| list.items).unwrap_or_default(),
            value: found.value,
            consents,
            choices,
            knows_forms,
        })
    }

    fn is_enrolled(&self) -> bool {
        self.value.enrolment == Enrolment::Enrolled
    }

    /// The path of the patient's page.
    fn path(&self) -> String {
        format!("/wallet/{}", self.handle)
    }

    fn guardians(&self) -> Vec<AccountId> {
        self.value.guardians.iter().copied().collect()
    }

    /// The visitor, if they may sign for the patient; otherwise everyone who may.
    fn signers(&self) -> Vec<AccountId> {
        let all = [vec![self.handle], self.guardians()].concat();
        self.visitor.filter(|visitor| all.contains(visitor)).map_or(all, |visitor| vec![visitor])
    }
}

impl From<Record<Consent>> for Given {
    fn from(record: Record<Consent>) -> Self {
        Self { id: record.id, consent: record.value }
    }
}

/// Parses a handle, or the URL of a patient's page.
fn handle_of(typed: &str) -> Option<AccountId> {
    let path = typed.split(['?', '#']).next()?;
    path.rsplit('/').next()?.to_ascii_lowercase().parse().ok()
}

/// The link to the evidence of a use, which the patient can keep.
fn proof(look: &Look, resource: &str) -> Html {
    html! {
        a href={ "/evidence/" (resource) } download { (look.say("Download proof", "下载存证")) }
    }
}

async fn wallet(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let patient = match Patient::find(&visit, &handle).await {
        Err(fault) if fault.problem.status == 401 => {
            let sign_in = format!("/sign-in?next={}", crate::visit::part(&visit.address));
            return Ok(signing::leave(&visit, &sign_in));
        }
        patient => patient?,
    };
    let names = Names::of(&visit).await?;
    let look = &*visit;
    let hospital = names.say(look, &patient.hospital);
    let title = look.say("My data", "我的数据");
    if !patient.is_enrolled() {
        return Ok(visit.page(title).script("wallet.js").body(html! {
            p .kicker { (hospital) }
            h1 { (look.say("This account is not set up yet", "账户尚未开通")) }
            p { (look.say(
                "Scan the QR code from your hospital, or enter its code.",
                "请扫描医院提供的二维码，或输入登记码。"
            )) }
            p { a .button href="/wallet?new=1" { (look.say("Enter the code", "输入登记码")) } }
        }));
    }
    let (notices, referrals, uses, cohorts, earnings, log) = futures::try_join!(
        notices::section(&visit, &patient, &names),
        referrals::section(&visit, &patient, &names),
        uses::section(&visit, &patient, &names),
        cohorts::section(&visit, &patient, &names),
        earnings::section(&visit, &patient),
        visit.get::<List<Event>>(format!("events?about=account/{}&limit=50", patient.handle)),
    )?;
    let standings = Standings::new(look, &names, &patient.choices, Some(patient.path()));
    let (stopped, offer_to_stop) = opt_out::sections(look, &patient, &standings);
    Ok(visit.page(title).script("wallet.js").body(html! {
        p .kicker { (hospital) }
        h1 { (title) }
        (recovery(look, &patient))
        (choices::detachment(look, &patient))
        (notices)
        @if !patient.is_detached() { (stopped) (referrals) (cohorts) (uses) }
        (consents::section(look, &patient, &names, &standings))
        @if !patient.is_detached() {
            (offer_to_stop)
            (choices::section(look, &patient, &standings))
            (recorded::section(look, &patient, &standings))
            (grants::section(look, &patient, &names))
            (earnings)
        }
        (guardians::section(look, &patient))
        details {
            summary { (look.say("Account history", "账户操作记录")) }
            (trail::entries(look, &log.items, None))
        }
        (ledger::evidence(look, &format!("/api/v1/patients/{}/consents", patient.handle)))
        p { a href="/wallet?new=1" { (look.say("Enter another code", "输入其他登记码")) } }
    }))
}

/// The warning that somebody has asked for another key, with the means to stop it.
fn recovery(look: &Look, patient: &Patient) -> Html {
    html! {
        @if let Some(recovery) = &patient.value.recovery {
            section .panel.alarm role="alert" {
                h2 { (look.say("Did you ask for a new passkey?", "是您本人申请更换通行密钥吗？")) }
                p {
                    (look.say(
                        "Your hospital is replacing your passkey, as it would for a lost phone. If \
                         you did not ask for this, block it before ",
                        "医院正在为您更换通行密钥（通常用于手机丢失）。如非本人申请，\
                         请在此时间前阻止："
                    ))
                    (parts::time(recovery.ready_ms)) (look.say(".", "。"))
                }
                form method="post" action={ (patient.path()) "/object" } {
                    button .danger { (look.say("Block the change", "阻止更换")) }
                }
                @if !patient.value.guardians.is_empty() {
                    p { (look.say(
                        "A guardian can approve the change immediately.",
                        "监护人确认后可立即生效。"
                    )) }
                    form method="post" action={ (patient.path()) "/agree" } {
                        button .quiet {
                            (look.say("Approve as guardian", "以监护人身份确认"))
                        }
                    }
                }
            }
        }
    }
}

/// Objects to another key. Only the patient's present key can do so.
async fn object(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let look = &*visit;
    let asked = Asked {
        title: look.say("Keep my passkey", "保留原通行密钥"),
        words: html! { p { (look.say(
            "Your passkey stays valid, and the replacement is cancelled.",
            "原通行密钥继续有效，更换申请将被取消。"
        )) } },
        signers: vec![patient.handle],
        back: patient.path(),
        at_once: true,
    };
    signing::ask(&visit, PatientObject {}, asked).await
}

/// Lets a guardian agree to the key that the hospital has asked for.
async fn agree(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let wallet = patient.value.recovery.as_ref().map(|recovery| recovery.key);
    let look = &*visit;
    let asked = Asked {
        title: look.say("Approve the new passkey", "同意更换通行密钥"),
        words: html! { p { (look.say(
            "The old passkey stops working immediately. Approve only if the patient has asked you \
             in person.",
            "原通行密钥将立即失效。请向患者本人核实后再确认。"
        )) } },
        signers: patient.guardians(),
        back: patient.path(),
        at_once: false,
    };
    let wallet = wallet.ok_or_else(|| unreadable(&visit))?;
    signing::ask(&visit, PatientReenrol { patient: patient.handle, wallet }, asked).await
}

/// A reload of a page that came after a form leads back to the patient's page.
async fn back(visit: Visit, Path(handle): Path<String>) -> Response {
    signing::leave(&visit, &format!("/wallet/{}", crate::visit::part(&handle)))
}
