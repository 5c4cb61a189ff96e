//! Charges uses under the tariffs of their contracts.
//!
//! The transaction that records a use also charges it, so both happen or neither. No later step
//! collects uses, which could miss one or take one twice.

use crate::answer_rules::AnswerPlan;
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::id::{DatasetId, ObjectRef, OrganisationId, ReleaseId, RequestId};
use crate::refusal::fact;
use crate::state::book::{Book, Licence, Pool, add};
use crate::state::request::Ask;
use crate::state::tariff::Tariff;
use crate::state::{Record, State};
use crate::terms::{Price, Terms, WHOLE};

/// One use of one dataset under a grant.
pub(crate) struct Usage<'a> {
    /// The object of the event.
    pub(crate) object: ObjectRef,
    pub(crate) request: RequestId,
    pub(crate) ask: &'a Ask,
    pub(crate) payer: OrganisationId,
    pub(crate) dataset: DatasetId,
    pub(crate) owner: OrganisationId,
    /// The version of the release, by which its owner knows the patients.
    pub(crate) version: u64,
    /// The height of the grant.
    pub(crate) decided_at: u64,
}

/// PAY-4: refuses a grant whose price the recipient could not pay now.
pub(crate) fn check_funds(
    state: &State<'_>,
    ask: &Ask,
    payer: OrganisationId,
    terms: &Terms,
) -> Result<(), Halt> {
    if terms.price.fen == 0 {
        return Ok(());
    }
    state.request_keys([Tariff::head_key(&ask.contract), Book::key(&ask.contract)])?;
    let Some(tariff) = state.latest::<Tariff>(&ask.contract)? else { return Ok(()) };
    // The answer of a job is a use of each of its at most 32 datasets at once.
    let uses = AnswerPlan::in_force(state, terms)?.map_or(1, |_| ask.datasets.len() as u64);
    let fen = add(terms.price.fen, tariff.value.access_fen * uses)?;
    Ok(state.book(&ask.contract)?.check_funds(payer, fen, tariff.value.credit_fen)?)
}

impl Call<'_, '_> {
    /// PAY-3 to PAY-6: charges a use, if its contract had a tariff when it was granted.
    pub(crate) fn charge(&mut self, usage: &Usage<'_>, terms: &Terms) -> Result<(), Halt> {
        if terms.price.fen == 0 {
            return Ok(());
        }
        let (contract, payer) = (usage.ask.contract, usage.payer);
        let release = ReleaseId::derive(usage.request, usage.dataset);
        let licence_key = Licence::key(&release);
        self.state.request_keys([
            Tariff::head_key(&contract),
            Book::key(&contract),
            licence_key,
        ])?;
        let tariff = self.state.latest::<Tariff>(&contract)?.map(|tariff| tariff.value);
        let Some(tariff) = tariff.filter(|tariff| tariff.since <= usage.decided_at) else {
            return Ok(());
        };
        let licence: Option<Licence> = self.state.read(&licence_key)?;
        let once = if licence.is_some() { 0 } else { part_of_price(usage, terms.price.fen) };
        let fen = add(once, tariff.access_fen)?;
        if fen == 0 {
            return Ok(());
        }
        let mut book = self.state.book(&contract)?;
        // INVARIANT: all charges together are within the limit, so no sum below overflows.
        add(book.charged(), fen)?;
        book.check_funds(payer, fen, tariff.credit_fen)?;
        book.balances.entry(payer).or_default().charged += fen;
        let patients = split(&mut book, fen, &terms.price);

        let period = book.period.number;
        let mut licence = licence.unwrap_or_default();
        if patients > 0 {
            let part = book.period.patients.entry(usage.owner).or_default();
            part.fen += patients;
            let is_new = (licence.period, licence.version) != (period, usage.version);
            if is_new {
                part.pools += 1;
                licence = Licence { period, version: usage.version, pool: part.pools };
            }
            let key = Pool::key(&contract, period, usage.owner, licence.pool);
            let before = if is_new { None } else { self.state.read::<Pool>(&key)? };
            let fen = before.map_or(0, |pool| pool.fen) + patients;
            let pool = Pool { release, version: usage.version, dataset: usage.dataset, fen };
            self.state.write(key, pool.encode());
        }
        self.state.write(licence_key, licence.encode());
        self.state.set_book(&contract, &book);
        self.emit(
            "use.charged",
            usage.object,
            vec![
                fact("contract", contract),
                fact("period", period),
                fact("payer", payer),
                fact("fen", fen),
                fact("patients_fen", patients),
            ],
        );
        Ok(())
    }
}

/// PAY-3: a dataset's part of the price of a grant. The first datasets bear the odd fen.
fn part_of_price(usage: &Usage<'_>, price: u64) -> u64 {
    let datasets = usage.ask.datasets.len() as u64;
    let before = usage.ask.datasets.range(..usage.dataset).count() as u64;
    price / datasets + u64::from(before < price % datasets)
}

/// PAY-6: adds a use to the open period. Returns the patients' part in fen.
fn split(book: &mut Book, fen: u64, price: &Price) -> u64 {
    book.period.uses += 1;
    book.period.fen += fen;
    // Ten thousand times the limit of amounts is below 2^64.
    for (organisation, share) in &price.organisations {
        *book.period.weights.entry(*organisation).or_default() += fen * u64::from(*share);
    }
    let exact = book.carry + fen * u64::from(price.patients);
    book.carry = exact % WHOLE;
    exact / WHOLE
}
