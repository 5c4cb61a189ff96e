//! The work after an emergency is contained: who is affected, the notices and the report.

use std::path::{Path, PathBuf};

use medveil_custodian::register::patient_with_handle;
use medveil_custodian::release_patients;
use medveil_deid_core::cell::identity;
use medveil_incidents::{Case, Exposure, Impact};
use medveil_ledger::Genesis;
use medveil_node::Folder;
use medveil_response::{Inquiry, PatientList};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::papers::fail;
use super::responder::{Mode, Responder};
use crate::node_failure::unusable;

/// The result of an inquiry.
pub struct Findings {
    /// The affected releases, datasets and referrals.
    pub affected: Impact,
    /// The number of patients that the custodian has named.
    pub listed: Option<usize>,
    /// The number of notices that were drafted.
    pub drafted: usize,
    pub report: Option<PathBuf>,
    /// All files that were written.
    pub files: Vec<PathBuf>,
}

impl Responder<'_> {
    /// Finds who is affected, and writes notices and report. `member` is the folder of a node whose
    /// custodian names the patients.
    ///
    /// # Errors
    /// The node cannot be asked, its evidence is invalid, or a file cannot be written.
    pub fn follow_up(
        &self,
        case: &Case,
        genesis: &Genesis,
        member: Option<&Path>,
    ) -> Result<Findings, Failure> {
        let (papers, console) = (self.frontend.signing.papers, self.frontend.console);
        let mut inquiry = Inquiry::new(&self.frontend, genesis, console.language());
        let (focus, affected) = inquiry.find(self.incident, Some(case), self.safe_from)?;
        let mut findings =
            Findings { affected, listed: None, drafted: 0, report: None, files: Vec::new() };
        if self.frontend.signing.mode == Mode::Look {
            return Ok(findings);
        }
        let drafts = findings.affected.notices(case, self.incident, &self.steps, &inquiry.records);
        (findings.drafted, findings.files) = (drafts.len(), papers.draft(&drafts)?);
        if self.incident.is_some() || case.drill {
            inquiry.tell(focus, &findings.affected)?;
            match inquiry.dossier.prove(genesis) {
                Ok(checked) => {
                    let path =
                        papers.write(&case.file("report.html"), checked.page().as_bytes())?;
                    findings.files.push(path.clone());
                    findings.report = Some(path);
                }
                Err(fault) => console.note(console.say(
                    format!("no report was written: {}", fault.words().en),
                    format!("未生成报告：{}", fault.words().zh),
                )),
            }
        }
        if let Some(member) = member {
            let (count, list) = patients(member, &findings.affected, console)?;
            findings.listed = Some(count);
            // A drill has no need of real patients' ids.
            if self.frontend.signing.mode == Mode::Real {
                findings.files.push(papers.write(&case.file("patients.csv"), list.as_bytes())?);
            }
        }
        Ok(findings)
    }
}

/// The patients of a member who are in the affected releases and referrals: their number, and a
/// table with their ids in the hospital and their handles.
fn patients(
    member: &Path,
    affected: &Impact,
    console: &Console,
) -> Result<(usize, String), Failure> {
    let settings = Folder::new(member).settings().map_err(|refusal| unusable(&refusal, console))?;
    let folder = settings.releases.map(|releases| releases.within(member).folder);
    let folder =
        folder.filter(|folder| folder.join("custodian.sqlite").is_file()).ok_or_else(|| {
            fail(member, console.text("its node has made no releases", "该节点未生成过发布包"))
        })?;
    let mut list = PatientList::default();
    let own = affected.of_owner(settings.organisation);
    for handle in own.referred_patients() {
        let patient = patient_with_handle(&folder, handle).map_err(|error| fail(&folder, error))?;
        let missing = console.text("has no record number for", "没有此患者账号的病案号：");
        let patient =
            patient.ok_or_else(|| fail(&folder, format!("{missing} account/{handle}")))?;
        list.add_referred(identity(&patient).into_owned(), handle);
    }
    for Exposure { release, versions, .. } in own.data.releases {
        for version in versions.into_keys() {
            let patients = release_patients(&folder, release, version)
                .map_err(|error| fail(&folder, error))?;
            if patients.is_empty() {
                let missing = console.text("has no list of", "没有此发布包的名单：");
                return Err(fail(&folder, format_args!("{missing} release/{release}")));
            }
            list.add(release, patients);
        }
    }
    Ok((list.count(), list.to_csv()))
}
