//! The named reasons why a custodian does not fulfil a grant. They contain no value of the data.

use medveil_ledger::{DatasetId, Digest};
use medveil_report::counted;

use crate::confirmed_schema::DISPUTED;
use crate::selection::refusal::NEEDS;

/// Begins a fault of [`Reason::PlanRefused`] that has its own code.
pub(crate) const NEEDED_COLUMN_LOST: &str = "a needed column would be lost";

/// Begins another such fault.
pub(crate) const ASSUMES_TOO_LITTLE: &str = "the plan assumes less knowledge than the contract";

/// The reason why nothing was released. The digest of its name is noted on the ledger, with the
/// request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    /// No plan with this digest was found.
    #[error("there is no plan of the digest `{plan}` in the folder of plans")]
    PlanUnknown {
        /// The contract's plan.
        plan: Digest,
    },
    /// The plan needs files that its digest does not cover.
    #[error("the plan names hierarchy files, which its digest does not cover")]
    PlanFiles,
    /// The plan failed on the records.
    #[error("the plan failed: {fault}")]
    PlanFailed {
        /// The fault and its place, without a value.
        fault: String,
    },
    /// The release does not meet the plan's privacy requirements.
    #[error("the release does not meet what the plan asks: {fault}")]
    PlanRefused {
        /// The requirement that is not met.
        fault: String,
    },
    /// The list of known people in the settings is missing, empty or no text.
    #[error("the list of known people, `{file}`, cannot be used: {fault}")]
    KnownList {
        file: String,
        /// The fault, without an entry.
        fault: String,
    },
    /// The source differs from the registered version.
    #[error("`{file}` was changed after it was registered")]
    SourceChanged { file: String },
    /// The source cannot be read.
    #[error("the source cannot be read: {fault}")]
    Source {
        /// The fault and its place, without a value.
        fault: String,
    },
    /// The data contradict the dataset's source dictionary.
    #[error("the data contradict the dictionary `{dictionary}`: {fault}")]
    Disputed {
        /// The dictionary's file.
        dictionary: String,
        /// The columns, the evidence and the remedy, without a value.
        fault: String,
    },
    /// The source changed while its files were read.
    #[error("`{file}` was changed or removed while the source was copied")]
    SourceUnsteady { file: String },
    /// The store denies access.
    #[error("{place} refuses the access keys: {fault}")]
    StoreDenied {
        /// The store.
        place: String,
        fault: String,
    },
    /// The store does not answer correctly.
    #[error("{place} cannot be reached: {fault}")]
    StoreUnreachable {
        /// The store.
        place: String,
        fault: String,
    },
    /// The dataset is not in the settings.
    #[error("the dataset `{dataset}` is not in the settings")]
    DatasetUnknown { dataset: DatasetId },
    /// The hospital does not know the patient of the handle, or has recorded their refusal.
    #[error("no record belongs to the request's handle, or the patient has refused on a form")]
    HandleUnknown,
    /// There are too few patients.
    #[error("{}, at least {least} are required", counted(patients, "patient", "patients"))]
    CohortSmall {
        /// The number of possible patients.
        patients: u64,
        /// The contract's smallest cohort.
        least: u64,
    },
    /// A comparison with an earlier release would reveal a few patients.
    #[error(
        "{} from an earlier release to the recipient, 0 or at least {least} are required",
        counted(difference, "patient differs", "patients differ")
    )]
    Differencing {
        /// The smallest difference.
        difference: u64,
        /// The contract's smallest cohort.
        least: u64,
    },
    /// The labels of another project of the recipient cannot be kept.
    #[error(
        "together with another project of the recipient, the release would single out patients"
    )]
    OtherProject,
    /// The recipient could subtract the records from an exact answer.
    #[error("the cohort differs by only a few patients from an exact answer to the recipient")]
    ExactAnswer,
    /// No record remains.
    #[error("the plan leaves no record")]
    Empty,
    /// The risk is too high.
    #[error("a risk of {risk_ppm} parts per million, at most {max_risk_ppm} are allowed")]
    Risk {
        /// The measured risk.
        risk_ppm: u32,
        /// The limit in the contract.
        max_risk_ppm: u32,
    },
    /// The privacy loss is higher than the grant.
    #[error("the plan costs {spent} millionths of epsilon, {granted} were granted")]
    Epsilon {
        /// The loss according to the plan.
        spent: u64,
        /// The loss that was granted.
        granted: u64,
    },
    /// The ledger does not accept it at present, or lost data must be recovered first.
    #[error("it waits until this is resolved: {name}")]
    Held {
        /// The name of the refusal.
        name: String,
    },
    /// The ledger refused it, or a rule of the custodian that has no variant here.
    #[error("it was refused: {name}")]
    Ledger {
        /// The name of the refusal.
        name: String,
    },
    /// The grant has ended, or there never was one.
    #[error("the request is `{status}`")]
    NotGranted {
        /// The status of the request.
        status: &'static str,
    },
    /// The release to open has been destroyed.
    #[error("the release has been destroyed")]
    Destroyed,
    /// A restore has lost a state of the consent register, which has grown past it since.
    #[error("batch {batch} of the consent register is lost, and no import can bring it back")]
    DecisionsLost {
        /// The number of the batch.
        batch: u64,
    },
    /// The plan asks for pseudonyms of the consortium, which this release cannot have.
    #[error("the patients cannot be linked: {fault}")]
    LinkageUnfit {
        /// The obstacle.
        fault: String,
    },
    /// The study, its quota or its members do not give those pseudonyms at present.
    #[error("the patients cannot be linked yet: {fault}")]
    LinkageWaits {
        /// The obstacle.
        fault: String,
    },
}

impl Reason {
    /// The name for programs.
    pub const fn name(&self) -> &'static str {
        match self {
            Reason::PlanUnknown { .. } => "custodian.plan_unknown",
            Reason::PlanFiles => "custodian.plan_files",
            Reason::PlanFailed { .. } => "custodian.plan_failed",
            Reason::PlanRefused { .. } => "custodian.plan_refused",
            Reason::KnownList { .. } => "custodian.known_list",
            Reason::SourceChanged { .. } => "custodian.source_changed",
            Reason::Source { .. } => "custodian.source",
            Reason::Disputed { .. } => DISPUTED,
            Reason::SourceUnsteady { .. } => "custodian.source_unsteady",
            Reason::StoreDenied { .. } => "custodian.store_denied",
            Reason::StoreUnreachable { .. } => "custodian.store_unreachable",
            Reason::DatasetUnknown { .. } => "custodian.dataset_unknown",
            Reason::HandleUnknown => "custodian.handle_unknown",
            Reason::CohortSmall { .. } => "custodian.cohort_small",
            Reason::Differencing { .. } => "custodian.differencing",
            Reason::OtherProject => "custodian.other_project",
            Reason::ExactAnswer => "custodian.exact_answer",
            Reason::Empty => "custodian.empty",
            Reason::Risk { .. } => "custodian.risk",
            Reason::Epsilon { .. } => "custodian.epsilon",
            Reason::Held { .. } => "custodian.held",
            Reason::Ledger { .. } => "custodian.ledger",
            Reason::NotGranted { .. } => "custodian.not_granted",
            Reason::Destroyed => "custodian.destroyed",
            Reason::DecisionsLost { .. } => "custodian.decisions_lost",
            Reason::LinkageUnfit { .. } => "custodian.linkage_unfit",
            Reason::LinkageWaits { .. } => "custodian.linkage_waits",
        }
    }

    /// The most specific name, which the audit log records.
    pub(crate) fn code(&self) -> &str {
        match self {
            Reason::Held { name } if name.starts_with("custodian.") => name,
            Reason::Ledger { name } if name.starts_with("custodian.selection_") => name,
            Reason::PlanRefused { fault } if fault.starts_with(NEEDED_COLUMN_LOST) => {
                "custodian.needed_column"
            }
            Reason::PlanRefused { fault } if fault.starts_with(ASSUMES_TOO_LITTLE) => {
                "custodian.plan_knowledge"
            }
            Reason::PlanRefused { fault } if fault.starts_with(NEEDS.1.en) => NEEDS.0,
            _ => self.name(),
        }
    }

    /// Whether the reason may end by itself or after an action of the operator. Then the job waits
    /// and does not end.
    pub const fn may_pass(&self) -> bool {
        matches!(
            self,
            Reason::PlanUnknown { .. }
                | Reason::KnownList { .. }
                | Reason::SourceChanged { .. }
                | Reason::Source { .. }
                | Reason::Disputed { .. }
                | Reason::SourceUnsteady { .. }
                | Reason::StoreDenied { .. }
                | Reason::StoreUnreachable { .. }
                | Reason::DatasetUnknown { .. }
                | Reason::CohortSmall { .. }
                | Reason::Held { .. }
                | Reason::LinkageWaits { .. }
        )
    }
}
