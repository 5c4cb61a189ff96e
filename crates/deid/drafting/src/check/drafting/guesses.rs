//! Questions about columns whose treatment does not fit their values.

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Privacy;
use medveil_report::Warning;
use medveil_schema::dates;
use medveil_words::{Text, words};

use crate::check::concern::ColumnConcern;
use crate::check::outcome::ObservedJoin;
use crate::check::question::Answer;
use crate::check::sample::number;
use crate::check::treatment::{ActionBasis, is_impersonal};
use crate::check::{ColumnId, DoubtSubject, Inspection};

impl Inspection<'_> {
    pub(in crate::check) fn name_guesses(&mut self, table: usize) {
        let guessed = (0..self.samples(table).len()).filter(|at| self.is_guess((table, *at)));
        let (pseudonymised, emptied): (Vec<_>, Vec<_>) =
            guessed.partition(|at| self.treatment((table, *at)).change.is_token());
        for (columns, Text { en, zh }) in [
            (emptied, Text::new("emptied", "清空")),
            (pseudonymised, Text::new("pseudonymised", "替换为假名")),
        ] {
            let name = |at: &usize| self.column((table, *at)).name.escape_debug().to_string();
            let names: Vec<String> = columns.iter().map(name).collect();
            let (list, list_zh) = (names.join(", "), names.join("、"));
            let words = words!("{en} by inference: {list}", "经推断后{zh}：{list_zh}");
            let warning =
                (self.tables[table].file.clone(), Warning { code: Warning::GUESSED, words });
            self.warnings.extend((!names.is_empty()).then_some(warning));
        }
    }

    /// Whether only inference says that a column must be emptied or pseudonymised.
    fn is_guess(&self, place: ColumnId) -> bool {
        let treatment = self.treatment(place);
        (treatment.change == Change::Removed || treatment.change.is_token())
            && matches!(treatment.basis, ActionBasis::Kind(_))
            && self.declared(place).is_none()
            && self.sample(place).distinct > 0
    }

    pub(in crate::check) fn check_guesses(&mut self, joins: &[ObservedJoin]) {
        let sides = joins.iter().flat_map(|join| [&join.child, &join.parent]);
        let joined: std::collections::BTreeSet<_> =
            sides.map(|side| (&side.file, side.column)).collect();
        for place in self.places().collect::<Vec<_>>() {
            let table = &self.tables[place.0];
            if !self.is_guess(place) || table.standard.is_some() || self.is_link(place) {
                continue;
            }
            if self.treatment(place).change == Change::Removed {
                self.check_emptied(place);
            } else if !joined.contains(&(&table.file, place.1)) {
                self.check_pseudonymised(place);
            }
        }
    }

    /// Names, telephones and the like are neither small numbers nor dates.
    fn check_emptied(&mut self, place: ColumnId) {
        let identifies = |kind: &Kind| kind.class() == Class::DirectIdentifier;
        let kind = self.column(place).kind.filter(identifies).filter(|kind| *kind != Kind::Address);
        let (Some(kind), sample) = (kind, self.sample(place)) else { return };
        let is_small = |text: &str| number(text).is_some_and(|number| number.abs() < 10_000.0);
        let (Text { en, zh }, proposed) = if sample.percent(is_small) >= 90 {
            (Text::new("small numbers", "较小的数字"), self.keeping(place))
        } else if sample.percent(|text| dates::day(text).is_some()) >= 90 {
            (Text::new("dates", "日期"), self.with_kind(place, Kind::EventDate))
        } else {
            return;
        };
        let title = kind.title().zh;
        let evidence = words!(
            "is emptied as `{kind}`, but its values are {en}",
            "按“{title}”清空，但其取值是{zh}"
        );
        self.ask(place, ColumnConcern::Loss, evidence, vec![proposed]);
    }

    /// Short codes with letters are more often diagnoses or procedures than serial numbers.
    fn check_pseudonymised(&mut self, place: ColumnId) {
        let is_code = |text: &str| text.len() <= 6 && text.starts_with(char::is_alphabetic);
        if self.sample(place).percent(is_code) >= 90 && place.1 > 0 {
            let evidence = words!(
                "gets pseudonyms, but joins nothing, and its values look like short codes",
                "将替换为假名，但不关联任何列，且取值像是简短的编码"
            );
            self.ask(place, ColumnConcern::Pseudonymised, evidence, vec![self.confirming(place)]);
        }
    }

    /// A privacy model without quasi-identifiers measures nothing. Asks about the likeliest ones.
    pub(in crate::check) fn check_measurability(&mut self) {
        const ASKED: usize = 8;
        let is_required = self.plan.privacy.as_ref().is_some_and(Privacy::asks);
        if !is_required || self.places().any(|place| self.treatment(place).is_modelled) {
            return;
        }
        let may_be_known = |place: &ColumnId| {
            let sample = self.sample(*place);
            self.treatment(*place).is_kept()
                && !is_impersonal(&self.tables[place.0], self.column(*place))
                && self.column(*place).kind.is_none()
                && (2..=120).contains(&sample.labels.len())
                && !sample.values.hashes.is_empty()
        };
        for place in self.places().filter(may_be_known).take(ASKED).collect::<Vec<_>>() {
            let evidence = words!(
                "may be known to a recipient: no quasi-identifier was found, so the plan's \
                 privacy model measures nothing",
                "可能为接收方所知：未发现准标识符，方案的隐私模型无从度量"
            );
            let kinds = [Kind::Age, Kind::Sex, Kind::Ethnicity, Kind::MaritalStatus];
            let answers: Vec<Answer> = [self.keeping(place)]
                .into_iter()
                .chain(kinds.map(|kind| self.with_kind(place, kind)))
                .collect();
            if self.ask(place, ColumnConcern::PossibleLeak, evidence, answers).is_some() {
                self.demoted.insert(place, DoubtSubject::Other);
            }
        }
    }

    /// Asks about the kept numbers that the sampled rows miss. Nothing shows that they are no copy.
    pub(in crate::check) fn name_uncompared(&mut self) {
        const NEEDED: usize = 12;
        let is_uncompared = |place: &ColumnId| {
            let (sample, column) = (self.sample(*place), self.column(*place));
            sample.distinct >= NEEDED as u64
                && sample.rows.iter().flatten().count() < NEEDED
                && sample.examples().all(|text| number(text).is_some())
                && self.treatment(*place).is_kept()
                && !is_impersonal(&self.tables[place.0], column)
        };
        for place in self.places().filter(is_uncompared).collect::<Vec<_>>() {
            let evidence = words!(
                "is filled in too few rows to be compared with the other columns",
                "有值的行太少，无法与其他列比对"
            );
            self.ask(place, ColumnConcern::Uncompared, evidence, Vec::new());
        }
    }
}
