//! `audit.challenge`: an auditor challenges random rows of a release.

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::{MontgomeryPoint, Scalar};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ChallengeId, Digest, ObjectRef, ReleaseId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::challenge::{ANSWER_HEIGHTS, Challenge, ChallengeRefusal, MAX_ROWS};
use crate::state::dataset::Dataset;
use crate::state::key::Key;
use crate::state::opening_quota::QUOTA_RULES;
use crate::state::release::Release;
use crate::state::{Missing, Record, State, Versioned};
use crate::transaction::Body;

/// Requires the owner to open rows of a release's source for the auditor only. The transaction's
/// digest selects the rows, after the release was final.
///
/// # Rules
/// > CHA-1: a regulator or an organisation of the contract's committee challenges the latest
/// > version of a release; 1 to 10,000 rows follow from the transaction's digest, and are opened to
/// > the one-time key that it names.
/// >
/// > CHA-5: from rules 5, a challenge is reduced to its share of the dataset's yearly quota, and is
/// > refused if nothing is left.
///
/// See `docs/spec/accountability.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct AuditChallenge {
    /// The release.
    pub release: ReleaseId,
    /// The version of the release.
    pub version: u64,
    /// The number of rows.
    pub rows: u32,
    /// The auditor's one-time key (X25519) for this challenge. The openings are sealed to it, so
    /// nobody else can read them.
    pub reader: Digest,
}

impl Execute for AuditChallenge {
    const SPEC: ActionSpec = ActionSpec {
        number: 110,
        name: "audit.challenge",
        doc: Text { en: "challenges rows of a release", zh: "对发布抽样质询" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["CHA-1", "CHA-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let (rows, max) = (self.rows, MAX_ROWS);
        if rows == 0 || rows > max {
            return Err(ChallengeRefusal::Rows { rows, max }.into());
        }
        // With an invalid key the owner could not seal an answer, and would be liable for the
        // missing answer.
        let point = MontgomeryPoint(self.reader.0) * Scalar::from(8_u8);
        if point.0 == [0; 32] { Err(ChallengeRefusal::Reader {}.into()) } else { Ok(()) }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let release = call.state.release(&self.release)?;
        let (version, latest) = (self.version, release.version);
        if version != latest {
            return Err(ChallengeRefusal::Version { version, latest }.into());
        }
        let organisation = call.caller.account.organisation;
        if call.caller.role != Role::Regulator {
            let request = call.state.request(&release.value.request)?.value;
            let contract = call.state.contract(&request.ask.contract)?.value;
            // HST-3: a seat on the committee must not open records to the team.
            let is_barred = request.organisation == organisation
                && call.hosting(&request.ask.contract)?.is_some();
            if is_barred || !contract.terms.approvals.committee.contains(&organisation) {
                return Err(ChallengeRefusal::NotAuditor { organisation }.into());
            }
        }

        let (mut rows, mut quota_facts) = (self.rows, Vec::new());
        if call.parameters.rules >= QUOTA_RULES {
            let records = source_records(call.state, &release.value)?;
            let dataset = release.value.dataset;
            let allotted = call.state.allot_draws(dataset, records, call.caller.role, rows)?;
            quota_facts = vec![fact("asked", rows), fact("left", allotted.left)];
            rows = allotted.draws;
        }

        let id = ChallengeId(call.transaction.0);
        let due = call.height().saturating_add(ANSWER_HEIGHTS);
        let challenge = Challenge {
            release: self.release,
            version,
            owner: release.value.organisation,
            auditor: call.caller.id,
            organisation,
            rows,
            reader: self.reader,
            seed: call.transaction,
            due,
            answer: None,
            verdict: None,
        };
        call.state.create(&id, challenge);
        let mut facts = vec![
            fact("release", self.release),
            fact("version", version),
            fact("owner", release.value.organisation),
            fact("rows", rows),
            fact("due", due),
        ];
        facts.extend(quota_facts);
        call.emit("audit.challenged", ObjectRef::challenge(id), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Release::head_key(&self.release));
    }
}

/// The number of records in the version of the dataset that a release was made of.
fn source_records(state: &State<'_>, release: &Release) -> Result<u64, Missing> {
    let (dataset, version) = (&release.dataset, release.figures.dataset_version);
    let source = match state.latest::<Dataset>(dataset)? {
        Some(latest) if latest.version == version => Some(latest),
        _ => state.read::<Versioned<Dataset>>(&Dataset::version_key(dataset, version))?,
    };
    Ok(source.map_or(0, |source| source.value.fingerprint.count))
}
