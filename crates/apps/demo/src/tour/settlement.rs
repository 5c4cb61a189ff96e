//! The study's uses were charged on credit. The institute pays, the period is settled, and each
//! hospital divides its patients' part by itself.

use std::time::Duration;

use medveil_ledger::action::{PaymentRecord, SettlementClose, SettlementPay, TariffSet};
use medveil_ledger::fen::yuan;
use medveil_ledger::state::book::Direction;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::state::tariff::Reward;
use medveil_ledger::terms::Price;
use medveil_ledger::{ContractId, Digest};
use medveil_protocol::{Earnings, Record};
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, Step, Tour, height, organisation};

/// The hospital that also runs the platform.
const CLEARER: &str = HOSPITALS[0];

/// 50,000 yuan: 6 % for each hospital, 10 % more for the platform, and 60 % for the patients.
pub(super) fn price() -> Price {
    let share = |name| (organisation(name), if name == CLEARER { 1_600 } else { 600 });
    Price { fen: 5_000_000, organisations: HOSPITALS.map(share).into(), patients: 6_000 }
}

/// The tariff of the study.
pub(super) fn tariff(contract: ContractId) -> TariffSet {
    let (clearer, reward) = (organisation(CLEARER), Reward::Payment);
    TariffSet { contract, clearer, access_fen: 1_000, credit_fen: 20_000_000, reward, period_ms: 0 }
}

pub(super) fn paid(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let (contract, period) = (tour.study.expect("the contract was published in a step before"), 1);
    let (clearer, id) = (tour.administrator(CLEARER)?, Settlement::id(contract, period));
    tour.act(&clearer, SettlementClose { contract, period })?;
    let second = tour.administrator(HOSPITALS[1])?;
    tour.must_refuse(&second, SettlementClose { contract, period }, "settlement.twice")?;
    let settled = tour.wait("the payrolls", Duration::from_secs(60), || {
        let found =
            tour.get::<Record<Settlement>>(CLEARER, &format!("/api/v1/settlements/{id}"))?;
        let has_all =
            HOSPITALS.iter().all(|name| found.value.payrolls.contains_key(&organisation(name)));
        Ok(has_all.then_some(found.value))
    })?;
    let (uses, fen) = (settled.uses, settled.fen);
    let expected = price().fen + uses * tariff(contract).access_fen;
    tour.must(fen == expected, "the sum is not that of the uses", "结算金额与使用不符")?;
    let (payer, reference) = (organisation(INSTITUTE), Digest([1; 32]));
    tour.act(
        &clearer,
        PaymentRecord { contract, payer, direction: Direction::In, fen, reference },
    )?;
    let paid =
        tour.act(&clearer, SettlementPay { contract, period, reference: Digest([2; 32]) })?;
    // Not everybody with a wallet has consented to this study.
    let mut earned = None;
    for wallet in &tour.wallets[&organisation(CLEARER)] {
        let found =
            tour.get::<Earnings>(CLEARER, &format!("/api/v1/patients/{}/earnings", wallet.handle))?;
        earned = (found.fen > 0).then_some((wallet.handle, found.fen));
        if earned.is_some() {
            break;
        }
    }
    let nobody =
        || Failure::Refused(tour.say("no patient has earned".into(), "没有患者获得收益".into()));
    let (patient, own) = earned.ok_or_else(nobody)?;
    let (sum, share, url) = (yuan(fen), yuan(own), tour.url(CLEARER)?);
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "the grant and {uses} accesses cost `{INSTITUTE}` ¥ {sum}: 60 % for patients, \
                     30 % for hospitals, 10 % for the platform; a second settlement was refused: \
                     settlement.twice"
                ),
                format!(
                    "授权及 {uses} 次访问共向 `{INSTITUTE}` 计费 ¥ {sum}：患者 60 %，医院 30 %，\
                     平台 10 %；重复结算被拒绝：settlement.twice"
                ),
            ),
            tour.say(
                format!(
                    "each hospital divided its patients' part off the ledger; one patient sees ¥ \
                     {share} at {url}/wallet/{patient}"
                ),
                format!(
                    "各医院在链下分配患者分成；一名患者可在 {url}/wallet/{patient} 看到 ¥ {share}"
                ),
            ),
        ],
        decided: tour
            .say("the contract's shares and its tariff".into(), "合同约定的分成与计费标准".into()),
        height: height(&paid),
        check: format!(
            "medveil settlement show {contract} {period} --node {}",
            tour.url("regulator-1")?
        ),
        facts: json!({ "settlement": id, "uses": uses, "fen": fen, "patient_fen": own }),
    })
}
