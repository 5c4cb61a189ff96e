//! The downloads of a case: draft notices, the patient list, the report and the statements.

use axum::{extract::Path, http::HeaderMap, response::Response};
use maud::{Html, html};
use medveil_incidents::{Addressee, Impact, Notice, Remedy};
use medveil_protocol::CaseRevision;
use medveil_response::PatientList;

use super::{
    Stored,
    plan::{Depth, Findings, Plan},
};
use crate::{
    pages::{evidence::file, not_found},
    parts,
    visit::{Fault, Look, Visit},
};

const REPORT: &str = "report.html";
const PATIENTS: &str = "patients.csv";

impl Stored {
    fn download(&self, name: &str) -> String {
        format!("{}/file?name={name}", self.path())
    }

    /// Every revision, with the name of its file.
    fn revisions(&self) -> impl Iterator<Item = (String, &CaseRevision)> {
        let all = self.file.earlier.iter().chain([&self.file.latest]);
        all.map(|revision| (format!("case-{}.json", revision.number), revision))
    }
}

pub(super) fn notices(look: &Look, stored: &Stored, plan: &Plan, findings: &Findings) -> Html {
    let columns = [
        (look.say("Draft", "通知草稿"), false),
        (look.say("Concerns", "涉及机构"), false),
        (look.say("Download", "下载"), false),
    ];
    let mut owners = findings.affected.owners();
    owners.insert(stored.case.organisation);
    let row = |notice: &Notice| {
        let stem = notice.file.strip_suffix(".zh.txt")?;
        let owner = owners.iter().find(|owner| match notice.addressee {
            Addressee::Owner => stem.ends_with(&format!("-to-member-{owner}")),
            _ => stem.rsplit_once("-to-").is_some_and(|(sender, _)| sender == owner.as_str()),
        });
        let title = match notice.addressee {
            Addressee::Patients => look.say("Letter to patients", "患者告知书"),
            Addressee::Regulator => look.say("Notice to the authorities", "致主管部门的报告"),
            Addressee::Owner => look.say("Notice to the data owner", "致数据方的通报"),
        };
        let links = html! {
            a href=(stored.download(&notice.file)) { (look.say("Chinese", "中文版")) } " · "
            a href=(stored.download(&format!("{stem}.en.txt"))) { (look.say("English", "英文版")) }
        };
        Some(vec![html! { (title) }, parts::optional_link("organisation", owner), links])
    };
    let is_owner = findings.affected.of_owner(stored.case.organisation).has_patient_list();
    html! {
        (parts::table(look, columns[0].0, &columns, findings.notices.iter().filter_map(row)))
        p .note { (look.say(
            "Medveil does not send these drafts. Complete them and send them yourself.",
            "系统不会代为发送，请补全草稿后自行送达。"
        )) }
        @if is_owner && is_done(plan, Remedy::Notify) {
            p { a .button.quiet href=(stored.download(PATIENTS)) {
                (look.say("Download the patient list", "下载患者名单"))
            } }
            p .note { (look.say(
                "It contains hospital patient ids. Patients without a handle need the letter.",
                "名单含院内患者编号，请妥善保管。handle 列为空的患者须另行书面告知。"
            )) }
        } @else if findings.affected.has_patient_list() {
            p .note { (look.say(
                "Only the hospital knows who the patients are. Its administrator can download the \
                 list after notifying them.",
                "患者身份只有医院掌握。医院管理员通知患者后，即可下载名单。"
            )) }
        }
    }
}

pub(super) fn report(look: &Look, stored: &Stored, plan: &Plan) -> Html {
    let statements = html! {
        p .links {
            @for (name, _) in stored.revisions() { a href=(stored.download(&name)) { (name) } }
        }
        p { code { "medveil verify " (REPORT) " --genesis genesis.toml" } }
    };
    html! {
        @if is_done(plan, Remedy::NoteCase) {
            p { (look.say(
                "It has the timeline, the signers and the evidence, and can be verified offline.",
                "报告包含时间线、签署人和全部证据，可离线核验。"
            )) }
            p { a .button href=(stored.download(REPORT)) {
                (look.say("Download the report", "下载报告"))
            } }
        } @else {
            p { (look.say("Record the statement first (part 1).", "请先完成第一部分的上链存证。")) }
        }
        (parts::technical(look, statements))
    }
}

/// Whether the incident is open and no step of this kind remains.
fn is_done(plan: &Plan, remedy: Remedy) -> bool {
    plan.incident.is_some()
        && plan.steps.iter().all(|step| step.remedy != remedy || step.progress.is_done())
}

pub(super) async fn download(
    visit: Visit,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Fault> {
    let stored = Stored::find(&visit, &id).await?;
    let name = visit.parameter("name").unwrap_or_default();
    if let Some((_, revision)) = stored.revisions().find(|(known, _)| known == name) {
        return Ok(file(revision.statement.clone().into_bytes(), "application/json", name));
    }
    let depth = if name == REPORT { Depth::Report } else { Depth::Findings };
    let Findings { affected, notices, report } =
        stored.plan(&visit, &headers, depth).await?.findings?;
    let content = match (name, notices.into_iter().find(|notice| notice.file == name)) {
        (REPORT, _) => report,
        (PATIENTS, _) => patients(&visit, affected.of_owner(stored.case.organisation)).await?,
        (_, Some(notice)) => notice.text,
        _ => return Ok(not_found(visit.clone()).await),
    };
    Ok(file(content.into_bytes(), "application/octet-stream", name))
}

async fn patients(visit: &Visit, affected: Impact) -> Result<String, Fault> {
    let mut list = PatientList::default();
    for handle in affected.referred_patients() {
        list.add_referred(visit.get(format!("patients/{handle}/record-number")).await?, handle);
    }
    for exposure in affected.data.releases {
        for version in exposure.versions.into_keys() {
            let path = format!("releases/{}/patients?version={version}", exposure.release);
            list.add(exposure.release, visit.get(path).await?);
        }
    }
    Ok(format!("\u{feff}{}", list.to_csv()))
}
