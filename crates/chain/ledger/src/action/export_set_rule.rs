//! `export.set-rule`: a regulator puts the rule of export in force.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::export::{ExportRefusal, Regime, Thresholds};
use crate::state::key::Key;
use crate::transaction::Body;

/// Puts the rule of export in force for the whole consortium, or replaces it.
///
/// # Rules
/// > EXP-1: a regulator sets the rule, by the number of its version. Its thresholds are the law's
/// > or lower.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ExportSetRule {
    /// The number of this version, counted from 1.
    pub version: u64,
    /// The rule.
    pub regime: Regime,
}

impl Execute for ExportSetRule {
    const SPEC: ActionSpec = ActionSpec {
        number: 260,
        name: "export.set-rule",
        doc: Text {
            en: "sets the rule for data that leave the country", zh: "设定数据出境规则"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Regulator],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["EXP-1"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let numbers = |of: Thresholds| [of.contract, of.assessment, of.sensitive];
        let mut pairs = numbers(self.regime.thresholds).into_iter().zip(numbers(Thresholds::LAW));
        match pairs.find(|(persons, law)| !(1..=*law).contains(persons)) {
            Some((persons, law)) => Err(ExportRefusal::Threshold { persons, law }.into()),
            None => Ok(()),
        }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let before = call.state.latest::<Regime>(&())?.map_or(0, |before| before.version);
        if self.version != before + 1 {
            return Err(ExportRefusal::Version { expected: before + 1, got: self.version }.into());
        }
        call.state.append_version(&(), before, self.regime.clone());
        let Thresholds { contract, assessment, sensitive } = self.regime.thresholds;
        let facts = vec![
            fact("version", self.version),
            fact("contract_from", contract),
            fact("assessment_from", assessment),
            fact("sensitive_from", sensitive),
        ];
        let regulator = ObjectRef::organisation(call.caller.account.organisation);
        call.emit("export.rule-set", regulator, facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Regime::head_key(&()));
    }
}
