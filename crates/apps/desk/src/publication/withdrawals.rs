//! Hands a study's withdrawals to the node. Its copy of the export has these patients' records, and
//! its contracts know nothing of the study.

use std::{collections::BTreeSet, ffi::OsString, path::Path, sync::Arc};

use maud::{Html, html};
use medveil_errors::{Message, message, phrase};
use medveil_persons::register::{Finding, Status};
use medveil_run::StudyHistory;
use medveil_scratch::Storage;
use medveil_web::Look;
use sha2::{Digest as _, Sha256};

use crate::{
    Visitor,
    draft::Draft,
    failure::FailurePage,
    form::Fields,
    plan::trial::csv_line,
    run::Run,
    sample::words,
    tools::{Failed, Tools},
    withdrawals::{self, CONFIRMATION},
    work::Work,
};

/// The numbers of the patients who have withdrawn from a study.
#[derive(Default)]
pub(super) struct Refusals {
    study: String,
    numbers: BTreeSet<String>,
}

impl Refusals {
    /// Waits for the run that [`look_up`] has started.
    ///
    /// # Errors
    /// It has failed, as when a line is open, or the form does not confirm whom it has found.
    pub(super) async fn of(run: Option<Arc<Run>>, fields: &Fields) -> Result<Self, Failed> {
        let Some(run) = run else { return Ok(Self::default()) };
        run.job.finished().await?;
        if !run.is_delivered() {
            run.lookup().check(fields.get(CONFIRMATION))?;
        }
        Ok(Self::new(run.draft.study(), run.lookup().findings()))
    }

    fn new(study: String, findings: &[Finding]) -> Self {
        let withdrawn = findings.iter().filter(|finding| finding.status == Status::Withdrawn);
        let patients = withdrawn.flat_map(|finding| &finding.patients);
        // A patient whom only a pseudonym describes has no record in this export.
        let numbers = patients.map(|patient| patient.number.clone());
        Self { study, numbers: numbers.filter(|number| !number.is_empty()).collect() }
    }

    /// Stops the registration of a bare fingerprint, whose data would reach a node without them.
    pub(super) fn require_none(&self) -> Result<(), Failed> {
        if self.numbers.is_empty() {
            return Ok(());
        }
        Err(Failed::coded(message!(
            "study.withdrawn",
            "patients have withdrawn from this study, and a fingerprint cannot tell the node; \
             publish from a desk that is started with --dir",
            "本研究有患者已撤回同意，仅登记数据指纹无法告知节点；请用 --dir 启动工作台后再登记"
        )))
    }

    /// Records them at the node that `options` name. Returns why its releases wait, if they do.
    pub(super) async fn record(
        &self,
        tools: &dyn Tools,
        folder: &Path,
        options: Vec<OsString>,
    ) -> Result<Option<Message>, Failed> {
        if self.numbers.is_empty() {
            return Ok(None);
        }
        let (file, today) = (folder.join("withdrawals.csv"), chrono::Local::now().date_naive());
        Storage::Temporary.write(&file, self.table(&today.to_string()).as_bytes())?;

        let arguments = [words(&["consent", "import"]), options, vec![file.into()]].concat();
        match tools.run(folder, arguments).await {
            Ok(_) => Ok(None),
            // The node turns a refusal that it cannot match or post into a hold.
            Err(failed) if failed.is_refusal() => Ok(Some(failed.message)),
            Err(failed) => Err(Failed::coded(phrase!(
                "the node lacks the study's withdrawals, so offer no contract before you have \
                 published again: {}",
                "节点尚未记录本研究的撤回，重新登记之前请勿订立合同：{}",
                failed.message
            ))),
        }
    }

    /// The input of `consent import`.
    fn table(&self, date: &str) -> String {
        // There is no scan of a form, so the digest names the study that has the evidence.
        let digest = hex::encode(Sha256::digest(&self.study));
        let mut table = "patient,decision,purpose,date,form,digest\n".to_owned();
        for number in &self.numbers {
            let cells = [number.as_str(), "withdrawal", PURPOSES, date, FORM, digest.as_str()];
            table.push_str(&csv_line(cells.into_iter()));
        }
        table
    }
}

/// The run that looks the study's withdrawals up in the export; `None` if it has none.
pub(super) async fn look_up(
    visitor: &Visitor,
    work: &Work,
) -> Result<Option<Arc<Run>>, FailurePage> {
    visitor.desk.gather_withdrawals(work);
    let stop = |failed| visitor.failure(failed, Some(work));
    if !has_withdrawals(&work.draft().1).map_err(stop)? {
        return Ok(None);
    }
    let no_purpose = message!(
        "study.withdrawn",
        "choose the purpose first, so that the withdrawals can be looked up",
        "请先选择用途，才能查找撤回的患者"
    );
    let run = visitor.run(work).await?;
    run.map(Some).ok_or_else(|| stop(Failed::coded(no_purpose)))
}

/// The part of the form that says what becomes of them, and asks to confirm the new ones.
pub(super) fn section(look: &Look, work: &Work, run: &Run) -> Html {
    html! {
        @if run.lookup().is_held() {
            (withdrawals::held_notice(look, work))
        } @else {
            p .note { (look.say(
                "The node records the study's withdrawals as refusals of every use but the \
                 patients' own care. Record later ones at the front desk too.",
                "本研究的撤回将在节点登记为拒绝本人诊疗以外的一切用途。\
                 此后的撤回须在服务台另行登记。"
            )) }
            (withdrawals::confirmation(look, work, run))
        }
    }
}

fn has_withdrawals(draft: &Draft) -> Result<bool, Failed> {
    if !draft.withdrawn.is_empty() {
        return Ok(true);
    }
    if !draft.key.exists() || draft.study().is_empty() {
        return Ok(false);
    }
    let recorded = StudyHistory::withdrawals(&draft.key, &draft.study()).map_err(Failed::coded)?;
    Ok(recorded.iter().any(|finding| finding.status != Status::Consents))
}

/// Every branch of the ledger's purposes, except the patient's own care.
const PURPOSES: &str = "general-research,public-health,insurance,operations,oversight";
const FORM: &str = "study-withdrawal";

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use medveil_persons::register::Patient;

    use super::*;
    use crate::tools::Running;

    /// Keeps the table that it is asked to import, and exits with its code.
    struct Node(Mutex<String>, i32);

    impl Tools for Node {
        fn run(&self, _: &Path, arguments: Vec<OsString>) -> Running {
            assert_eq!(arguments[..3], ["consent", "import", "--issuer=ward"]);
            let table = medveil_scratch::read(Path::new(&arguments[3])).unwrap();
            *self.0.lock().unwrap() = String::from_utf8(table).unwrap();
            let failed = Failed { code: Some(self.1), ..Failed::stopped() };
            Box::pin(std::future::ready(if self.1 == 0 { Ok(String::new()) } else { Err(failed) }))
        }
    }

    fn refusals() -> Refusals {
        let finding = |status: Status, numbers: &[&str]| Finding {
            position: None,
            text: "943 476 5919".into(),
            status,
            is_new: false,
            found_by: "nhs_number".into(),
            patients: Vec::from_iter(
                numbers
                    .iter()
                    .map(|number| Patient { number: (*number).into(), ..Patient::default() }),
            ),
            doubtful: Vec::new(),
        };
        let findings = [
            finding(Status::Withdrawn, &["P1007", "", "T204"]),
            finding(Status::Consents, &["P1008"]),
        ];
        Refusals::new("heart".into(), &findings)
    }

    #[tokio::test]
    async fn the_node_records_each_number_of_a_withdrawn_patient() {
        let (folder, node) = (tempfile::tempdir().unwrap(), Node(Mutex::default(), 0));
        let (refusals, options) = (refusals(), words(&["--issuer=ward"]));
        assert!(refusals.record(&node, folder.path(), options).await.unwrap().is_none());

        let table = node.0.into_inner().unwrap();
        let rows = table.lines().skip(1).map(|row| row.split_once(",withdrawal,").unwrap().0);
        assert_eq!(Vec::from_iter(rows), ["P1007", "T204"]);
        let stored = std::fs::read(folder.path().join("withdrawals.csv")).unwrap();
        assert!(!String::from_utf8_lossy(&stored).contains("P1007"));
    }

    #[tokio::test]
    async fn a_publication_fails_unless_the_node_records_or_holds_the_withdrawals() {
        for (code, expected) in [(1, Some(true)), (2, None)] {
            let (folder, node) = (tempfile::tempdir().unwrap(), Node(Mutex::default(), code));
            let (refusals, options) = (refusals(), words(&["--issuer=ward"]));
            let outcome = refusals.record(&node, folder.path(), options).await;
            assert_eq!(outcome.ok().map(|hold| hold.is_some()), expected);
        }
    }

    #[test]
    fn no_bare_fingerprint_is_registered_for_a_study_with_withdrawals() {
        assert!(refusals().require_none().is_err());
        assert!(Refusals::default().require_none().is_ok());
    }
}
