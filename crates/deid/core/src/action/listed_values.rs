//! Refuses rules that spell out identifiers, because receipts and reports quote the plan.

use medveil_detect::hidden_identifier;

use crate::action::Site;
use crate::identity::mention::is_placeholder;
use crate::kind::{Class, Kind};
use crate::parameter::ParameterError;

/// Checks the raw values that an action's settings list.
pub(crate) fn check<'a>(
    site: &Site<'_>,
    values: impl Iterator<Item = &'a str>,
) -> Result<(), ParameterError> {
    let is_fhir_identifier = ["Patient.id", "Resource.id", "Patient.name", "subject.reference"]
        .iter()
        .any(|path| site.label.contains(path))
        || site.label.to_ascii_lowercase().contains("identifier") && site.label.ends_with(".value");
    let is_about_it = [".system", ".use", ".code"].iter().any(|end| site.label.ends_with(end));
    let identifies = |value: &str| match site.kind {
        // Wards, devices and towns have these kinds, too.
        Some(Kind::UniqueId) => value.bytes().filter(u8::is_ascii_digit).count() >= 6,
        Some(Kind::DeviceId | Kind::Url | Kind::Address) => false,
        Some(kind) => kind.class() == Class::DirectIdentifier,
        None => {
            is_fhir_identifier && !is_about_it
                || value.starts_with("Patient/")
                || hidden_identifier(value) == Some(Kind::CnResidentId)
        }
    };
    if !site.study.publishes_plan()
        || !values.filter(|value| !is_placeholder(value)).any(identifies)
    {
        return Ok(());
    }
    Err(invalid_parameter!(
        "the rule lists identifiers, and the receipt would publish them; use the action `lookup` \
         with a table in --patients FILE",
        "该规则列出了标识符，回执会将其公开；请改用 `lookup` 方法，并以 --patients FILE 提供对照表"
    ))
}
