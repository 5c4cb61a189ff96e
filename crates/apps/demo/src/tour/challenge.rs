//! An auditor draws rows of a release, and applies the contract's plan to them again.

use std::path::PathBuf;
use std::time::Duration;

use medveil_commands::command::consortium::audit_challenge::{Challenged, challenge};
use medveil_commands::command::consortium::audit_check::{
    Check, Checked, Openings, check, report_lines, soundness,
};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::{ChallengeId, ReleaseId};
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, Step, Tour, height, organisation};

/// The organisation that audits.
pub(super) const AUDITOR: &str = "regulator-1";

/// The number of rows that are asked for on each side. The dataset's quota may allow fewer.
const ROWS: u32 = 300;

/// The time limit for an owner's answer.
const ANSWERED: Duration = Duration::from_secs(300);

impl Tour<'_> {
    /// Challenges a release of a hospital. The secret is in the auditor's folder.
    pub(super) fn challenge(&self, release: ReleaseId, rows: u32) -> Result<Challenged, Failure> {
        let folder = self.audits();
        std::fs::create_dir_all(&folder).map_err(Failure::unusable)?;
        challenge(&self.administrator(AUDITOR)?, release, rows, None, &folder, self.console)
    }

    /// Checks the openings from the owner's node, and posts the verdict.
    pub(super) fn judged(&self, owner: &str, challenged: &Challenged) -> Result<Checked, Failure> {
        let plan = Check {
            secret: challenged.secret.clone(),
            openings: Openings::Node(self.client(owner)?),
            timeout: ANSWERED,
            out: self.audits().join(format!("challenge-{}.json", challenged.id)),
            posts: true,
        };
        check(&self.administrator(AUDITOR)?, challenged.id, &plan, self.console)
    }

    /// The folder with the auditor's secrets and reports.
    pub(super) fn audits(&self) -> PathBuf {
        self.folder.join(AUDITOR).join("audits")
    }

    /// The result of a challenge, line by line.
    pub(super) fn report_lines(&self, id: ChallengeId, checked: &Checked) -> Vec<String> {
        report_lines(id, checked, self.console)
            .into_iter()
            .map(|line| line.trim().to_owned())
            .collect()
    }
}

/// The number of draws that were checked on each side.
pub(super) fn drawn(checked: &Checked) -> u32 {
    checked.judgement.as_ref().map_or(0, |found| found.soundness.rows)
}

pub(super) fn passed(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let owner = HOSPITALS[0];
    let release = tour.releases[&organisation(owner)];
    let challenged = tour.challenge(release, ROWS)?;
    let id = challenged.id;
    let checked = tour.judged(owner, &challenged)?;
    tour.must(
        checked.verdict == Verdict::Passed,
        &tour.report_lines(id, &checked).join("; "),
        &tour.report_lines(id, &checked).join("；"),
    )?;
    tour.must(
        !challenged.secret.exists(),
        "the one-time secret is still there after the verdict",
        "结论作出后一次性私钥仍在",
    )?;
    tour.proofs.push(format!("challenge/{id}"));
    let rows = drawn(&checked);
    let mut said = vec![tour.say(
        format!(
            "{AUDITOR} drew {rows} rows of {owner}'s release and as many of its source, after it \
             was posted; {owner}'s custodian opened them to {AUDITOR} alone"
        ),
        format!(
            "{AUDITOR} 在发布登记之后抽取 {owner} 发布及来源各 {rows} 条；\
             {owner} 的托管程序仅向 {AUDITOR} 开启"
        ),
    )];
    said.extend(tour.report_lines(id, &checked));
    Ok(Step {
        said,
        decided: tour.say(
            format!("{AUDITOR}, by checking records against the contract's plan"),
            format!("{AUDITOR}，依合同方案核对记录"),
        ),
        height: checked.posted.as_ref().map_or(0, height),
        check: format!("medveil audit trail release/{release} --node {}", tour.url("regulator-2")?),
        facts: json!({
            "challenge": id, "release": release, "verdict": checked.verdict,
            "soundness": checked.judgement.as_ref().map(soundness), "judgement": checked.judgement,
        }),
    })
}
