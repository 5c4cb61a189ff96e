//! The contract's plan, applied to each reading that a doctor is shown.
//!
//! The plan gets an `Observation` that has nothing but the sign and its value. A live stream cannot
//! hide when it happens, so the time is not the plan's to change.

use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::{MasterKey, NoiseKey, Study};
use medveil_fhir::{FhirExecutor, RecordOutcome, Scratch};
use medveil_ledger::RequestId;
use serde_json::Value;

use crate::message::{self, Reading};
use crate::permit::ViewingRefusal;
use crate::sign::SIGNS;

/// A plan that is bound to a request. All viewings of the request get the same values.
pub(crate) struct BoundPlan {
    executor: FhirExecutor,
    scratch: Scratch,
    noise: NoiseKey,
}

impl BoundPlan {
    /// Binds a plan, and refuses it if it adds noise to any sign.
    pub(crate) fn new(
        plan: &Plan,
        key: [u8; 32],
        request: RequestId,
    ) -> Result<Self, ViewingRefusal> {
        let study =
            Study::new(&MasterKey::from_bytes(key), &request.to_string(), plan.head.suite, None);
        let executor = FhirExecutor::new(plan, &study).map_err(|_| ViewingRefusal::Plan {})?;
        let mut bound =
            BoundPlan { scratch: executor.scratch(), executor, noise: study.noise("vitals") };
        for sign in &SIGNS {
            bound.apply(0, &Reading { sign, hundredths: 4_000, time_ms: 0 })?;
        }
        Ok(bound)
    }

    /// The value that may be shown of the reading with this number, unless the plan withholds it.
    pub(crate) fn apply(
        &mut self,
        number: i64,
        reading: &Reading,
    ) -> Result<Option<f64>, ViewingRefusal> {
        let mut observation = reading.observation();
        observation.as_object_mut().map(|fields| fields.remove("effectiveDateTime"));
        let (record, mut out) = (self.noise.record(number as u64, [0; 32]), Vec::new());
        let bytes = observation.to_string().into_bytes();
        let outcome = self.executor.record(&bytes, &record, &mut self.scratch, &mut out);
        // No budget covers the noise of a stream without an end.
        if self.executor.diagnostics(&self.scratch).loss().is_some() {
            return Err(ViewingRefusal::Plan {});
        }
        if !matches!(outcome, Ok(RecordOutcome::Written)) {
            return Ok(None);
        }
        let released: Value = serde_json::from_slice(&out).unwrap_or_default();
        Ok(message::sign(&released).and(released["valueQuantity"]["value"].as_f64()))
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::builtin;

    use super::*;

    fn shown(plan: &Plan) -> Result<Option<f64>, ViewingRefusal> {
        let reading = Reading { sign: &SIGNS[0], hundredths: 7_240, time_ms: 0 };
        BoundPlan::new(plan, [1; 32], RequestId([2; 32]))?.apply(1, &reading)
    }

    fn with(action: &str) -> Plan {
        let text = format!(
            "[plan]\nname = \"own\"\nversion = 1\nrelease-model = \"enclave\"\n\
             unmatched = \"keep\"\n[[rule]]\n\
             match = {{ fhir = \"nodesByType('Quantity').value\" }}\naction = {action}\n"
        );
        Plan::read(text.as_bytes()).unwrap()
    }

    #[test]
    fn the_plan_of_the_contract_decides_what_is_shown() {
        assert_eq!(shown(&builtin::find("tele-consultation").unwrap().plan()), Ok(Some(72.4)));
        assert_eq!(shown(&with("{ round = { to = 5 } }")), Ok(Some(70.0)));
        assert_eq!(shown(&with("\"redact\"")), Ok(None));
        let noise = "{ laplace = { epsilon = 1.0, lower = 0.0, upper = 400.0, decimals = 1 } }";
        assert_eq!(shown(&with(noise)), Err(ViewingRefusal::Plan {}));
    }
}
