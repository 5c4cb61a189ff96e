//! The privacy models that a plan requires.

use medveil_deid_core::model::{Model, ModelKind};
use medveil_deid_core::plan::Privacy;

/// The models of a plan, each with its text in the plan.
pub type RequiredModels = Vec<(String, Model)>;

/// The models of a plan. `None` if one of them cannot be read; the gate then reports it.
pub fn asked(privacy: &Privacy) -> Option<RequiredModels> {
    let mut models: RequiredModels = privacy
        .models
        .iter()
        .map(|text| Some((text.clone(), text.parse().ok()?)))
        .collect::<Option<_>>()?;
    let limit = privacy
        .max_risk
        .map(|limit| (format!("max-risk={limit}"), Model::new(ModelKind::MaxRisk(limit))));
    models.extend(limit);
    Some(models)
}
