//! A hospital's approval of a study: alone, with its proposal, or with its contract.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::action::StudyApprove;
use medveil_ledger::state::study::StudyTerms;
use medveil_ledger::terms::Terms;
use medveil_ledger::{Digest, OrganisationId};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::output;
use super::study_client::record;
use crate::signer::{Receipt, Signer};

type Quotas = BTreeMap<OrganisationId, u64>;

/// Approves a revision, and says whose approvals are missing.
pub(super) fn approve(
    study: Digest,
    revision: u64,
    signer: &Signer,
    console: &Console,
) -> Result<(Receipt, String), Failure> {
    let answer = signer.act(StudyApprove { study, revision }, console)?;
    // The approval stands even if the study cannot be read, or has moved on meanwhile.
    let now = answer.height().and_then(|_| record(signer.client(), study, console).ok());
    let now = now.filter(|now| now.revision == revision);
    let terms =
        now.and_then(|now| now.proposed.or(now.granted.map(|terms| (terms, BTreeSet::new()))));
    let said = match terms {
        Some((terms, awaiting)) => approvals(terms.quotas.len(), &awaiting, console),
        None => console.text("your hospital approves the terms", "本院同意该条款").to_owned(),
    };
    Ok((answer, said))
}

/// Approves the terms that the signer has just proposed, unless a colleague has replaced them.
pub(super) fn approve_proposal(
    study: Digest,
    terms: &StudyTerms,
    signer: &Signer,
    console: &Console,
) -> Result<(Receipt, String), Failure> {
    let now = record(signer.client(), study, console)?;
    if now.proposed.is_none_or(|(proposed, _)| proposed != *terms) {
        return Err(other_terms(console));
    }
    approve(study, now.revision, signer, console)
}

/// Approves a contract's study if it has exactly the stated quotas. Repeating this signs nothing.
pub(super) fn approve_with_contract(
    contract: &Terms,
    stated: &[(OrganisationId, u64)],
    signer: &Signer,
    console: &Console,
) -> Result<(), Failure> {
    let stated = quotas(stated, "--approve-quota", console)?;
    let Some(id) = contract.study.map(|study| Digest(study.0)) else {
        let text = console.text("the contract names no study", "该合同未指定研究");
        return Err(Failure::Refused(text.to_owned()));
    };
    let study = record(signer.client(), id, console)?;
    let latest = study.proposed.or(study.granted.map(|terms| (terms, BTreeSet::new())));
    let latest = latest.filter(|(terms, _)| is_as_stated(terms, &stated, contract.term.until_ms));
    let (terms, awaiting) = latest.ok_or_else(|| other_terms(console))?;

    // The ledger explains why a hospital without a quota cannot approve.
    let own = signer.state(console)?.organisation;
    let said = if awaiting.contains(&own) || !terms.quotas.contains_key(&own) {
        approve(id, study.revision, signer, console)?.1
    } else {
        approvals(terms.quotas.len(), &awaiting, console)
    };
    console.note(format_args!("{}/{}: {said}", study.sponsor, study.label));
    Ok(())
}

/// Collects the values of an option, which may name each hospital once.
pub(super) fn quotas(
    named: &[(OrganisationId, u64)],
    option: &str,
    console: &Console,
) -> Result<Quotas, Failure> {
    let quotas: Quotas = named.iter().copied().collect();
    if quotas.len() < named.len() {
        let twice = console.text("names a hospital twice", "重复指定了同一医院");
        return Err(Failure::unusable(format!("{option} {twice}")));
    }
    Ok(quotas)
}

pub(super) fn parse_quota(text: &str) -> Result<(OrganisationId, u64), String> {
    let read =
        |(name, count): (&str, &str)| Some((OrganisationId::new(name).ok()?, count.parse().ok()?));
    let quota = text.split_once('=').and_then(read);
    quota.ok_or_else(|| "expected a hospital and a number, such as hospital-1=40000".to_owned())
}

/// Whether the terms hold nothing beyond the quotas and the contract that the signer knows.
fn is_as_stated(terms: &StudyTerms, stated: &Quotas, contract_until_ms: u64) -> bool {
    terms.quotas == *stated && terms.variants.is_none() && terms.until_ms <= contract_until_ms
}

fn other_terms(console: &Console) -> Failure {
    let text = console.text(
        "not approved: the study has other quotas, another kind or a later end; read it with \
         `study show`, and use `study approve`",
        "未批准：该研究的配额或类型不符，或结束时间更晚；请用 `study show` 查看，\
         再用 `study approve` 批准",
    );
    Failure::Refused(text.to_owned())
}

/// Says how many of the `needed` hospitals have approved, and which have not.
fn approvals(needed: usize, awaiting: &BTreeSet<OrganisationId>, console: &Console) -> String {
    let (missing, names) = (awaiting.len(), output::join(awaiting, ", "));
    let given = needed.saturating_sub(missing);
    if missing == 0 {
        return console.say(
            format!("{given} of {needed} approvals, so the terms are approved"),
            format!("已有 {given}/{needed} 家医院批准，条款生效"),
        );
    }
    console.say(
        format!("{given} of {needed} approvals, {missing} more needed ({names})"),
        format!("已有 {given}/{needed} 家医院批准，还需 {missing} 家（{names}）"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_countersignature_approves_nothing_that_its_signer_has_not_stated() {
        let list = |text: &str| text.split(',').map(|it| parse_quota(it).unwrap()).collect();
        let stated: Quotas = list("north=5,south=7");
        let terms = StudyTerms { quotas: stated.clone(), until_ms: 100, variants: None };
        assert!(is_as_stated(&terms, &stated, 100));
        assert!(!is_as_stated(&terms, &stated, 99));
        assert!(!is_as_stated(&terms, &list("north=5"), 100));
        assert!(!is_as_stated(&terms, &list("north=5,south=6"), 100));
        let genomic = StudyTerms { variants: Some(Digest([1; 32])), ..terms };
        assert!(!is_as_stated(&genomic, &stated, 100));
    }

    #[test]
    fn terms_are_called_approved_only_after_the_last_approval() {
        let console = Console::new(Some(medveil_steward::console::Lang::En));
        let awaiting =
            BTreeSet::from(["south", "east"].map(|name| OrganisationId::new(name).unwrap()));
        assert_eq!(
            approvals(3, &awaiting, &console),
            "1 of 3 approvals, 2 more needed (east, south)"
        );
        assert_eq!(
            approvals(3, &BTreeSet::new(), &console),
            "3 of 3 approvals, so the terms are approved"
        );
    }
}
