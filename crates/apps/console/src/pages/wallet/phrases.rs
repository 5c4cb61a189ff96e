//! Purposes, classes of data, recipients and consents in the words of patients.
//!
//! The ledger's own words are for agreements between organisations. These here are for everybody.

use std::collections::BTreeMap;

use chrono::{DateTime, Local, Utc};
use medveil_ledger::{
    OrganisationId,
    role::Role,
    state::organisation::Organisation,
    vocabulary::{Commerce, DataClass, DataClasses, Effect, Provision, Purpose, Recipients},
};
use medveil_protocol::{List, Record};

use crate::visit::{Fault, Language, Look, Visit};

/// The names of organisations, by their ids.
pub(crate) struct Names(BTreeMap<String, (String, String)>);

impl Names {
    pub(crate) async fn of(visit: &Visit) -> Result<Self, Fault> {
        let members = visit.get::<List<Record<Organisation>>>("members?limit=500").await?;
        let name = |member: &Record<Organisation>| {
            let value = &member.value;
            (member.id.clone(), (value.name.to_string(), value.role.to_string()))
        };
        Ok(Self(members.items.iter().map(name).collect()))
    }

    /// The name of an organisation in the language of the page, or its id.
    pub(crate) fn say<'a>(&'a self, look: &Look, id: &'a str) -> &'a str {
        self.0.get(id).map_or(id, |(name, _)| in_language(look.language, name))
    }

    /// The id and role of each organisation.
    pub(super) fn members(&self) -> Vec<(OrganisationId, Role)> {
        let members = self.0.iter().filter_map(|(id, (_, role))| {
            Some((id.parse().ok()?, *Role::ALL.iter().find(|known| known.name() == role)?))
        });
        members.collect()
    }

    /// The organisations of a role: ids and names.
    pub(crate) fn of_role<'a>(
        &'a self,
        look: &Look,
        role: Role,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let language = look.language;
        let of_role = self.0.iter().filter(move |(_, (_, of))| of == role.name());
        of_role.map(move |(id, (name, _))| (id.as_str(), in_language(language, name)))
    }
}

/// The part of a name in one language. Many organisations are registered with a Chinese name, a
/// space and an English one. Any other name is left as it is.
fn in_language(language: Language, name: &str) -> &str {
    let Some((zh, en)) = name.split_once(' ') else { return name };
    let is_both = !zh.is_empty() && !zh.chars().any(|letter| letter.is_ascii()) && en.is_ascii();
    if is_both { language.say(en, zh) } else { name }
}

/// A purpose, as it follows "for" in a sentence.
pub(super) fn purpose(look: &Look, purpose: Purpose) -> &'static str {
    let en = match purpose {
        Purpose::NoRestriction => "any purpose",
        Purpose::GeneralResearch => "research of any kind",
        Purpose::HealthResearch => "health research",
        Purpose::DiseaseResearch => "research on specific diseases",
        Purpose::GeneticResearch => "genetic research",
        Purpose::DrugDevelopment => "drug development",
        Purpose::AncestryResearch => "ancestry research",
        Purpose::PopulationResearch => "population research",
        Purpose::MethodDevelopment => "the development of methods and software",
        Purpose::ResearchControl => "comparison with other patients in research",
        Purpose::ClinicalTrial => "a clinical trial",
        Purpose::RealWorldStudy => "studies of everyday treatment",
        Purpose::ModelTraining => "training AI models",
        Purpose::ClinicalCare => "my treatment",
        Purpose::TeleConsultation => "remote consultations",
        Purpose::Referral => "my treatment at another hospital",
        Purpose::TeleMonitoring => "remote monitoring",
        Purpose::EmergencyCare => "emergency care",
        Purpose::PublicHealth => "public health",
        Purpose::InfectiousDiseaseReport => "reports of infectious diseases",
        Purpose::HealthSurveillance => "health statistics",
        Purpose::PublicHealthEmergency => "emergencies such as epidemics",
        Purpose::Pharmacovigilance => "drug safety monitoring",
        Purpose::Insurance => "insurance",
        Purpose::BasicInsurance => "basic health insurance",
        Purpose::Underwriting => "the decision whether to insure me",
        Purpose::Claims => "the handling of insurance claims",
        Purpose::Actuarial => "insurance pricing",
        Purpose::Operations => "hospital management",
        Purpose::QualityControl => "quality control",
        Purpose::MedicalEducation => "medical education",
        Purpose::Oversight => "regulatory oversight",
    };
    let zh = if purpose == Purpose::NoRestriction { "任何用途" } else { purpose.chinese() };
    look.say(en, zh)
}

/// A class of data, as it follows "my" in a sentence.
pub(crate) fn class(look: &Look, class: DataClass) -> &'static str {
    let en = match class {
        DataClass::Demographics => "sex, age and district",
        DataClass::Encounters => "visits",
        DataClass::Conditions => "diagnoses",
        DataClass::Observations => "test results",
        DataClass::VitalSigns => "vital signs",
        DataClass::Medications => "medicines",
        DataClass::Procedures => "operations and treatments",
        DataClass::Imaging => "X-rays and other images",
        DataClass::Pathology => "pathology results",
        DataClass::Genomics => "genetic data",
        DataClass::Notes => "doctors' notes",
        DataClass::Claims => "bills",
        DataClass::Restricted => "highly sensitive records",
    };
    look.say(en, class.chinese())
}

/// Whether a class is left unticked until the patient chooses it.
pub(crate) fn is_sensitive(class: DataClass) -> bool {
    matches!(class, DataClass::Genomics | DataClass::Restricted)
}

/// Organisations of a role.
pub(super) fn role(look: &Look, role: Role) -> &'static str {
    let en = match role {
        Role::Hospital => "hospitals",
        Role::Regulator => "regulators",
        Role::Research => "research institutes",
        Role::PublicHealth => "public health offices",
        Role::Insurer => "insurers",
        Role::Operator => "IT operators",
    };
    look.say(en, role.chinese())
}

/// A permission or a denial as a sentence. It is also what a patient signs, so it contains all of
/// the provision.
pub(super) fn sentence(look: &Look, names: &Names, provision: &Provision) -> String {
    let Provision { effect, purposes, recipients, classes, commerce, study, .. } = provision;
    let anyone = *recipients == Recipients::anyone();
    let who = who(look, names, recipients);
    let purposes = join(look, purposes.iter().map(|it| purpose(look, *it)));
    let what = what(look, *effect, classes);
    // A refusal never expires, whatever end it states.
    let until_ms = if *effect == Effect::Deny { u64::MAX } else { provision.until_ms };
    let until = match until_ms {
        u64::MAX => "further notice".to_owned(),
        until_ms => day(until_ms),
    };
    match look.language {
        Language::En => {
            let who = match (effect, anyone) {
                (Effect::Permit, true) => "Any member organisation may use".to_owned(),
                (Effect::Permit, false) => format!("{} may use", capital(&who)),
                (Effect::Deny, true) => "No member organisation may use".to_owned(),
                (Effect::Deny, false) => format!("{} must not use", capital(&who)),
            };
            let profit = match (effect, commerce) {
                (_, Commerce::Only) => " (commercial use)",
                (_, Commerce::Excluded) => " (non-commercial use)",
                (Effect::Permit, Commerce::Included) => " (including commercial use)",
                (Effect::Deny, Commerce::Included) => "",
            };
            let study = if study.is_some() { ", in one specific study" } else { "" };
            format!("{who} {what} for {purposes}{profit}{study}, until {until}.")
        }
        Language::Zh => {
            let who = if anyone { "任何成员机构" } else { &who };
            let is_open = until_ms == u64::MAX;
            let term = if is_open { "长期有效".to_owned() } else { format!("{until} 到期") };
            let may = if *effect == Effect::Permit { "可以" } else { "不得" };
            let profit = match (effect, commerce) {
                (_, Commerce::Only) => "（商业用途）",
                (_, Commerce::Excluded) => "（非商业用途）",
                (Effect::Permit, Commerce::Included) => "（含商业用途）",
                (Effect::Deny, Commerce::Included) => "",
            };
            let study = if study.is_some() { "，仅限某一项研究" } else { "" };
            format!("{who}{may}将我的{what}用于{purposes}{profit}{study}，{term}。")
        }
    }
}

/// The classes of a provision in one phrase. A nearly complete permission lists its exceptions. A
/// denial never does, since they would sound like a permission.
fn what(look: &Look, effect: Effect, classes: &DataClasses) -> String {
    let missing = DataClass::ALL.iter().filter(|class| !classes.contains(*class));
    let missing: Vec<&str> = missing.map(|it| class(look, *it)).collect();
    match (look.language, missing.len()) {
        // "Nobody may use all my data" would leave a part to everybody.
        (Language::En, 0) if effect == Effect::Deny => "any of my data".to_owned(),
        (Language::Zh, 0) if effect == Effect::Deny => "任何数据".to_owned(),
        (Language::En, 0) => "all my data".to_owned(),
        (Language::Zh, 0) => "全部数据".to_owned(),
        (Language::En, 1..=4) if effect == Effect::Permit => {
            format!("all my data except {}", join(look, missing))
        }
        (Language::Zh, 1..=4) if effect == Effect::Permit => {
            format!("全部数据（{}除外）", join(look, missing))
        }
        (Language::En, _) => {
            format!("my {}", join(look, classes.iter().map(|it| class(look, *it))))
        }
        (Language::Zh, _) => join(look, classes.iter().map(|it| class(look, *it))),
    }
}

/// The recipients of a provision in one phrase.
fn who(look: &Look, names: &Names, of: &Recipients) -> String {
    let all = recipients(look, names, of);
    join(look, all.iter().map(|(_, name)| name.as_str()))
}

/// A text with a capital at its beginning.
pub(super) fn capital(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next();
    first.into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// The recipients of a provision: the names of roles and organisations on the ledger, and for
/// people.
pub(super) fn recipients(look: &Look, names: &Names, of: &Recipients) -> Vec<(String, String)> {
    let roles = of.roles().iter().map(|known| (known.to_string(), role(look, *known).to_owned()));
    let organisations = of
        .organisations()
        .iter()
        .map(|id| (id.to_string(), names.say(look, id.as_str()).to_owned()));
    roles.chain(organisations).collect()
}

/// The day of a time in milliseconds since 1970.
fn day(ms: u64) -> String {
    let at = i64::try_from(ms).ok().and_then(DateTime::<Utc>::from_timestamp_millis);
    at.map_or_else(String::new, |at| at.with_timezone(&Local).format("%Y-%m-%d").to_string())
}

/// Several things in a sentence.
pub(crate) fn join<'a>(look: &Look, things: impl IntoIterator<Item = &'a str>) -> String {
    let things: Vec<&str> = things.into_iter().collect();
    match (things.split_last(), look.language) {
        (None, _) => String::new(),
        (Some((last, [])), _) => (*last).to_owned(),
        (Some((last, others)), language) => {
            let others = others.join(language.say(", ", "、"));
            format!("{others}{}{last}", language.say(" and ", "和"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_in_two_languages_is_shown_in_one() {
        let both = "临海市中医院 Linhai Hospital of Chinese Medicine";
        assert_eq!(in_language(Language::Zh, both), "临海市中医院");
        assert_eq!(in_language(Language::En, both), "Linhai Hospital of Chinese Medicine");
        for name in ["Hospital One", "临海市中医院", "B2 医院 Hospital", ""] {
            assert_eq!(in_language(Language::En, name), name);
        }
    }
}
