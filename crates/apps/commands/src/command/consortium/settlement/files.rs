//! A settlement as CSV. Each line has a stable reference, so that the payer can detect duplicates.

use medveil_custodian::payroll::Payroll;
use medveil_ledger::Digest;
use medveil_ledger::fen::yuan;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::state::tariff::Reward;
use medveil_steward::failure::Failure;

/// The readers of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// The clearer's bank: a line for each organisation, and one for the patients of each hospital.
    Bank,
    /// The hospital's cashier: a line for each patient.
    Payroll,
    /// An insurer or an auditor: the lines of the payroll without patients.
    Vouchers,
}

impl Form {
    /// Every form.
    pub const ALL: &[Form] = &[Form::Bank, Form::Payroll, Form::Vouchers];

    /// The name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Form::Bank => "bank",
            Form::Payroll => "payroll",
            Form::Vouchers => "vouchers",
        }
    }
}

/// A file, with the number and the sum of its lines.
pub struct Csv {
    /// The content of the file.
    pub text: String,
    /// The number of payment lines.
    pub lines: u64,
    /// Their sum, in fen.
    pub fen: u64,
}

impl Csv {
    /// Spreadsheets take the mark at the beginning for that of UTF-8.
    fn new(columns: &str) -> Self {
        Csv { text: format!("\u{feff}{columns},yuan,fen\r\n"), lines: 0, fen: 0 }
    }

    fn push(&mut self, cells: &[&str], fen: u64) {
        for cell in cells {
            // Spreadsheets skip spaces before a formula, and know its signs in full width too.
            let is_formula =
                cell.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
            let guard = if is_formula || cell.starts_with(['\t', '\r', '\n']) { "'" } else { "" };
            self.text += &format!("\"{guard}{}\",", cell.replace('"', "\"\""));
        }
        self.text += &format!("{},{fen}\r\n", yuan(fen));
        self.lines += 1;
        self.fen = self.fen.saturating_add(fen);
    }
}

/// The transfers of a settlement, as a node tells it. `name_of` gives the name of a payee.
pub fn bank(
    id: Digest,
    settlement: &Settlement,
    name_of: impl Fn(&str) -> Result<String, Failure>,
) -> Result<Csv, Failure> {
    let own = settlement.organisations.iter().map(|(payee, fen)| (payee.as_str(), "share", *fen));
    let theirs = match settlement.reward {
        Reward::Payment => "patients",
        Reward::PremiumDiscount => "vouchers",
    };
    let patients =
        settlement.patients.iter().map(|(payee, part)| (payee.as_str(), theirs, part.fen));
    let mut file = Csv::new("reference,payee,name,for");
    for (payee, purpose, fen) in own.chain(patients) {
        let reference = format!("MV{}-{}", hex::encode_upper(&id.0[..10]), file.lines + 1);
        file.push(&[&reference, payee, &name_of(payee)?, purpose], fen);
    }
    if settlement.fen != file.fen {
        return Err(Failure::unusable(
            "the amounts in the node's settlement do not add up to its total",
        ));
    }
    Ok(file)
}

/// The lines of a payroll, in the order of their references. That of the patients would say whose
/// each voucher is. A list of vouchers has another first column, so that no cashier pays it out
/// too.
pub fn patients(payroll: &Payroll, form: Form, reward: Reward) -> Csv {
    let mut lines: Vec<_> = payroll.lines.iter().collect();
    lines.sort_unstable_by_key(|(_, earning)| earning.reference);
    let columns = if form == Form::Payroll { 2 } else { 1 };
    let first = match reward {
        Reward::Payment => "reference",
        Reward::PremiumDiscount => "voucher",
    };
    let mut file = Csv::new(&[first, "patient"][..columns].join(","));
    for (patient, earning) in lines {
        file.push(&[earning.code().as_str(), patient.as_str()][..columns], earning.fen);
    }
    file
}

#[cfg(test)]
mod tests {
    use medveil_custodian::payroll::Earning;
    use serde_json::json;

    use super::*;

    #[test]
    fn no_name_and_no_id_becomes_a_formula() {
        let settlement = json!({
            "fen": 5, "organisations": { "hospital-1": 5 }, "patients": {}, "payrolls": {},
            "contract": Digest([2; 32]), "period": 1, "from_ms": 0, "until_ms": 1, "uses": 1,
            "clearer": "hospital-1", "reward": "payment",
        });
        let mut settlement: Settlement = serde_json::from_value(settlement).unwrap();
        for formula in ["=1+1", "+1", "-1", "@SUM(A1)", " =1", "\t1", "＝1", "=\",\"x"] {
            let guarded = format!(",\"'{}\",", formula.replace('"', "\"\""));
            let file = bank(Digest([1; 32]), &settlement, |_| Ok(formula.to_owned())).unwrap();
            assert!(
                file.text.ends_with(&format!("{guarded}\"share\",0.05,5\r\n")),
                "{}",
                file.text
            );
            let lines = [(formula.to_owned(), Earning { fen: 5, reference: [0xe1; 12] })].into();
            let payroll = Payroll { settlement: Digest([1; 32]), lines };
            assert!(patients(&payroll, Form::Payroll, Reward::Payment).text.contains(&guarded));
            assert!(!patients(&payroll, Form::Vouchers, Reward::Payment).text.contains('\''));
        }
        settlement.fen = 6;
        assert!(bank(Digest([1; 32]), &settlement, |_| Ok(String::new())).is_err());
    }
}
