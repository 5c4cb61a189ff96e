//! The schemas of tariffs, settlements and earnings.

use medveil_ledger::state::tariff::Reward;

use crate::openapi::schema::{
    Named, count, digest, flag, list, map, name, names, nullable, object, text, time_ms,
};

/// Tariffs, settlements and earnings. Amounts are fen.
pub(super) fn payments() -> Named {
    let patients = || map(object([("fen", count()), ("pools", count())]));
    let tariff = object([
        ("clearer", name()),
        ("access_fen", count()),
        ("credit_fen", count()),
        ("reward", names!(Reward)),
        ("period_ms", count()),
        ("since", count()),
    ]);
    let period = object([
        ("number", count()),
        ("from_ms", time_ms()),
        ("uses", count()),
        ("fen", count()),
        ("patients", patients()),
    ]);
    let book = object([
        ("balances", map(object([("paid_in", count()), ("charged", count())]))),
        ("period", period),
        ("paid_out", count()),
        ("payable", count()),
    ]);
    let settlement = object([
        ("contract", digest()),
        ("period", count()),
        ("from_ms", time_ms()),
        ("until_ms", time_ms()),
        ("clearer", name()),
        ("reward", names!(Reward)),
        ("uses", count()),
        ("fen", count()),
        ("organisations", map(count())),
        ("patients", patients()),
        ("payrolls", map(digest())),
        ("paid", nullable(digest())),
    ]);
    let earning = object([
        ("settlement", digest()),
        ("contract", digest()),
        ("period", count()),
        ("until_ms", time_ms()),
        ("reward", names!(Reward)),
        ("paid", flag()),
        ("fen", count()),
        ("reference", text()),
    ]);
    let earnings = object([
        ("known", flag()),
        ("fen", count()),
        ("items", list(earning)),
        ("next", nullable(text())),
    ]);
    vec![("Tariff", tariff), ("Book", book), ("Settlement", settlement), ("Earnings", earnings)]
}
