//! Finds columns that repeat another one, such as the name beside a code.

use foldhash::HashMap;
use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_treatment::labels::family_of_kind;

use super::observe::{Observations, ObservedColumn, Role};

/// The number of records that are compared.
const SAMPLE: usize = 20_000;

/// The kinds of which a visit may have several values, each perhaps in several spellings.
pub(super) fn family(column: &ObservedColumn) -> Option<Kind> {
    family_of_kind(
        column
            .kind()
            .filter(|_| matches!(column.role, Role::Known | Role::Named | Role::Companion))?,
    )
}

/// For each observed column, the one that it repeats or describes. Named columns lead, then codes.
pub(super) fn leaders(table: &Observations) -> Vec<Option<usize>> {
    let columns = &table.columns;
    let mut order: Vec<usize> =
        (0..columns.len()).filter(|at| family(&columns[*at]).is_some()).collect();
    order.sort_by_key(|at| {
        (columns[*at].role != Role::Named, columns[*at].kind() != Some(Kind::DiagnosisCode))
    });
    let (mut leaders, mut leading) = (vec![None; columns.len()], Vec::<usize>::new());
    for at in order {
        let column = &columns[at];
        if column.role != Role::Named {
            leading.sort_by_key(|other| (other.abs_diff(at), *other));
            let mut related = leading.iter().filter(|o| family(&columns[**o]) == family(column));
            leaders[at] = related.find(|other| repeats(table, &columns[**other], column)).copied();
        }
        if leaders[at].is_none() && column.role != Role::Companion {
            leading.push(at);
        }
    }
    for (at, detail) in columns.iter().enumerate().filter(|(_, c)| c.role == Role::Detail) {
        leading.sort_by_key(|other| (other.abs_diff(at), *other));
        leaders[at] =
            leading.iter().copied().find(|code| describes(table, &columns[*code], detail));
    }
    leaders
}

fn missing(column: &ObservedColumn) -> Vec<bool> {
    column.values.iter().map(|value| is_missing(value)).collect()
}

/// Whether a column has the number of a code's column, and is hardly ever filled without it.
fn describes(table: &Observations, code: &ObservedColumn, detail: &ObservedColumn) -> bool {
    if code.roles.number() != detail.roles.number() {
        return false;
    }
    let missing = [missing(code), missing(detail)];
    // By whether the code is missing: the records, and those with a detail.
    let mut counts = [(0_u64, 0_u64); 2];
    for row in table.rows() {
        let (records, filled) = &mut counts[usize::from(missing[0][code.codes[row] as usize])];
        *records += 1;
        *filled += u64::from(!missing[1][detail.codes[row] as usize]);
    }
    let [with, without] = counts;
    10 * without.1 * with.0 < with.1 * without.0
}

/// Whether both columns are filled in the same records, and the first mostly determines the second.
fn repeats(table: &Observations, leader: &ObservedColumn, column: &ObservedColumn) -> bool {
    if leader.roles.is_sibling(&column.roles) {
        return false;
    }
    let missing = [missing(leader), missing(column)];
    let mut spellings: HashMap<u32, u32> = HashMap::default();
    let (mut filled, mut alone, mut compared, mut agreeing) = (0, 0, 0, 0);
    for row in table.rows().take(SAMPLE) {
        let (code, spelling) = (leader.codes[row], column.codes[row]);
        match (missing[0][code as usize], missing[1][spelling as usize]) {
            (true, true) => {}
            (false, false) => {
                filled += 1;
                if let Some(last) = spellings.insert(code, spelling) {
                    compared += 1;
                    agreeing += usize::from(last == spelling);
                }
            }
            _ => alone += 1,
        }
    }
    // Doctors word one code in several ways, so a name beside its code needs less evidence.
    let is_name = leader.kind() != column.kind() && leader.at.abs_diff(column.at) == 1;
    let (tenths, odds) = if is_name { (2, 1) } else { (8, 4) };
    filled > odds * alone && (is_name || compared > 0) && 10 * agreeing >= tenths * compared
}
