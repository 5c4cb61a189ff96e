//! Compares each kept column with the protected ones, on the sampled rows.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use medveil_deid_core::kind::{Class, Kind};
use medveil_schema::Role;
use medveil_words::{Text, Words, words};

use super::common_days::CommonDays;
use super::concern::ColumnConcern;
use super::disclosure::{ColumnDisclosure, ColumnRelation, KeptColumn, ProtectedColumn};
use super::durations::StartDates;
use super::sample::ColumnSample;
use super::screening::LabelIndex;
use super::treatment::{ActionBasis, class, is_clinical, is_impersonal};
use super::{ColumnId, Inspection};

/// Bounds the comparisons in a very wide table. The columns with the most values come first.
const MAX_PROTECTED: usize = 256;

impl<'a> Inspection<'a> {
    /// The key of the table that has one row for each patient or visit of this one. Two such tables
    /// join in either direction, so a child serves if there is no parent.
    pub(super) fn partner(
        &self,
        table: usize,
        parents: &BTreeMap<ColumnId, ColumnId>,
    ) -> Option<ColumnId> {
        let across = |(own, other): (&ColumnId, &ColumnId)| {
            let is_usable = other.0 != table && self.sample(*other).values.is_unique;
            (own.0 == table && self.is_link(*own) && is_usable).then_some(*other)
        };
        parents.iter().find_map(across).or_else(|| {
            let children = parents.iter().filter_map(|(child, parent)| across((parent, child)));
            let children = children.filter(|child| self.is_link(*child));
            children.max_by_key(|child| self.protected_columns(child.0).len())
        })
    }

    /// Compares each kept column with the protected ones of its row, and of the row that `parent`
    /// finds for it in the table of patients or visits.
    pub(super) fn check_copies(
        &mut self,
        table: usize,
        parent: Option<ColumnId>,
        common: &CommonDays,
    ) {
        let samples = self.samples(table);
        let owners = self.owners(table).map(|(at, names_patients)| (&samples[at], names_patients));
        let own = self.protected_columns(table).into_iter().map(|at| (at, self.sample(at)));
        let joined =
            parent.zip(owners).map(|(parent, (link, _))| self.joined_samples(link, parent));
        let joined = joined.iter().flatten().map(|(place, sample)| (*place, sample));
        let sources: Vec<_> =
            own.chain(joined).map(|(at, sample)| (at, sample, self.column(at).clone())).collect();
        let protected: Vec<_> = sources
            .iter()
            .map(|(at, sample, column)| {
                (
                    *at,
                    ProtectedColumn::new((sample, column), self.treatment(*at), owners, self.study),
                )
            })
            .collect();
        let starts = StartDates::new(&sources, owners.map(|(owners, _)| owners), &common.places);
        let is_secret: Vec<bool> =
            sources.iter().map(|(at, ..)| self.is_secret_date(*at)).collect();
        let labels = LabelIndex::new(sources.iter().map(|(_, sample, _)| *sample));
        let suspects = self.suspects(table, common, &starts);
        for place in self.varied_columns(table).collect::<Vec<_>>() {
            let (treatment, own) = (self.treatment(place), self.sample(place));
            let is_shown_age =
                || protected.iter().any(|(at, it)| *at == place && it.is_shown_age());
            let is_shown = treatment.is_kept() || is_shown_age();
            let is_answered = self.is_reviewed(place) && !self.is_confirmed(place);
            if protected.is_empty() || !is_shown || is_answered {
                continue;
            }
            let kept = KeptColumn::new(own, treatment.basis);
            let others = protected.iter().zip(labels.shared_with(own));
            let found = (others.filter(|_| treatment.is_kept())).filter_map(|(of, shared)| {
                Some((of, self.disclosure(place, &kept, &of.1, shared)?))
            });
            // A survivor's follow-up determines the day of entry, which counts as known anyway.
            let found = found.filter(|((source, _), found)| {
                found.relation != ColumnRelation::Determines || self.is_secret_date(*source)
            });
            let is_age = self.column(place).kind == Some(Kind::Age);
            let may_begin = |at: usize| {
                is_secret[at] && (!is_age || sources[at].2.kind == Some(Kind::BirthDate))
            };
            let is_suspect = suspects.is_some_and(|names| names.contains(&self.column(place).name));
            let by_duration = starts.disclosed_by(own, is_suspect, may_begin);
            let by_duration = by_duration.map(|(at, found)| (&protected[at], found));
            if let Some(((source, of), found)) =
                found.chain(by_duration).min_by_key(|(_, it)| (!it.is_firm, it.relation))
            {
                let evidence = match source.0 == place.0 {
                    true => describe(&found, &self.column(*source).name.escape_debug().to_string()),
                    false => describe(&found, &self.name(*source)),
                };
                if !self.is_confirmed(place) {
                    self.protect(place, (*source, of.sample), &found, evidence);
                } else if found.is_firm && treatment.basis != ActionBasis::Name {
                    self.dispute(place, evidence);
                } else if found.relation == ColumnRelation::NamesSex {
                    self.warn_of_named_sex(place, &evidence);
                }
            }
        }
        self.check_births(table, &protected);
    }

    fn disclosure(
        &self,
        place: ColumnId,
        kept: &KeptColumn<'_>,
        protected: &ProtectedColumn<'_>,
        shared_labels: usize,
    ) -> Option<ColumnDisclosure> {
        let found = protected.disclosed_by(kept, shared_labels);
        let is_finer = self.sample(place).labels.len() > protected.sample.labels.len();
        if (is_finer || found.is_none())
            && let Some(named) = protected.sex_named_by(kept)
        {
            // The measured risk counts the words that a person has chosen to release.
            let is_firm = !self.is_confirmed(place) && !is_clinical(self.column(place));
            return Some(ColumnDisclosure { is_firm, ..named });
        }
        let found = found.or_else(|| protected.abbreviated_by(kept));
        let mut found = found.or_else(|| protected.respelt_by(kept))?;
        // A diagnosis may go with an age, or pregnancy with a sex, and still says more.
        let says_more = found.relation == ColumnRelation::Determines
            || found.relation == ColumnRelation::Relabels
                && is_finer
                && protected.is_only_recoded();
        let is_vouched_for = self.is_confirmed(place) || is_clinical(self.column(place));
        found.is_firm &= !(is_vouched_for && says_more);
        Some(found)
    }

    fn warn_of_named_sex(&mut self, place: ColumnId, Words { en, zh }: &Words) {
        let words = words!(
            "{en}, also where the sex is hidden; to protect it too, answer `demographic` or \
             `remove` in `medveil review`",
            "{zh}，性别被隐去的患者也不例外；如需一并保护，请在 `medveil review` 中回答 \
             `demographic` 或 `remove`"
        );
        self.warn(place, crate::meaning::messages::DERIVED, &words);
    }

    fn check_births(&mut self, table: usize, protected: &[(ColumnId, ProtectedColumn<'_>)]) {
        let several_births = protected.iter().find(|(at, column)| {
            self.column(*at).kind == Some(Kind::BirthDate) && column.varies_within_patients()
        });
        if let Some(((at, _), (births, _))) = self.owners(table).zip(several_births) {
            let evidence = words!(
                "has several birth dates for one number, so different people may get one \
                 pseudonym; if each site counts from 1, export a number that includes the site",
                "同一编号对应多个出生日期，不同的人可能得到同一假名；若各院区分别编号，\
                 请导出含院区的编号"
            );
            if self.column(*births).roles.contains(&Role::OwnBirth) {
                self.dispute((table, at), evidence.clone());
            }
            self.ask((table, at), ColumnConcern::BrokenJoin, evidence, Vec::new());
        }
    }

    fn varied_columns(&self, table: usize) -> impl Iterator<Item = ColumnId> {
        (0..self.samples(table).len()).map(move |column| (table, column)).filter(move |place| {
            self.sample(*place).labels.len() > 1
                && !self.column(*place).follows_host()
                && !is_impersonal(&self.tables[table], self.column(*place))
        })
    }

    /// Cleaned text is mostly released, and a column that no rule asks for is no secret.
    fn protected_columns(&self, table: usize) -> Vec<ColumnId> {
        let is_protected = |place: &ColumnId| {
            let how = self.treatment(*place);
            !how.is_kept() && how.action.map_or(how.is_modelled, |action| !action.is_heuristic())
        };
        let mut places: Vec<ColumnId> = self.varied_columns(table).filter(is_protected).collect();
        if places.len() > MAX_PROTECTED {
            let filled = |place: &ColumnId| self.sample(*place).rows.iter().flatten().count();
            places.sort_by_cached_key(|place| Reverse(filled(place)));
            places.truncate(MAX_PROTECTED);
        }
        places
    }

    /// The protected columns of the parent's table, in the rows of the table that has `link`.
    fn joined_samples(
        &self,
        link: &ColumnSample,
        parent: ColumnId,
    ) -> Vec<(ColumnId, ColumnSample)> {
        let rows = link.rows_in(self.sample(parent));
        let others = self.protected_columns(parent.0).into_iter().filter(|place| *place != parent);
        others.map(|place| (place, self.sample(place).rearranged(&rows))).collect()
    }

    /// The column that best tells whose each row is, and whether it names the patients.
    pub(super) fn owners(&self, table: usize) -> Option<(usize, bool)> {
        let (model, samples) = (&self.tables[table], self.samples(table));
        if let Some(at) = model.link().and_then(|link| model.position(&link.name)) {
            return Some((at, model.through.is_none()));
        }
        let identifies = |at: &usize| class(&model.columns[*at]) == Some(Class::DirectIdentifier);
        let at = (0..samples.len()).filter(identifies).max_by_key(|at| samples[*at].labels.len());
        at.map(|at| (at, false))
    }
}

fn describe(found: &ColumnDisclosure, source: &str) -> Words {
    let Text { en, zh } = match found.relation {
        ColumnRelation::Copies => Text::new("repeats", "重复了"),
        ColumnRelation::Converts(_) => Text::new("gives, in another unit,", "以另一单位重复了"),
        ColumnRelation::Contains => Text::new("contains", "包含"),
        ColumnRelation::IsPart => Text::new("holds a part of", "含有部分"),
        ColumnRelation::Abbreviates => Text::new("abbreviates", "缩写了"),
        ColumnRelation::IsLinear => Text::new("can be converted into", "可换算出"),
        ColumnRelation::Relabels => Text::new("is another coding of", "以另一种编码重复了"),
        ColumnRelation::NamesSex => {
            Text::new("has words for relatives or titles that tell", "可由其中的称谓推出")
        }
        ColumnRelation::Determines => Text::new("determines", "可推出"),
        ColumnRelation::EndsOnCommonDay => Text::new(
            "ends on one day for many patients, which gives away",
            "结束于同一天，知道这一天即可推算出",
        ),
        ColumnRelation::SpansDates => {
            return words!(
                "is measured from or to days that many patients share; a recipient who knows such \
                 a day can compute the protected column `{source}`",
                "起于或止于多名患者相同的日期；接收方知道这样的日期，\
                 即可推算出受保护的列“{source}”"
            );
        }
        ColumnRelation::MayEndOnCommonDay => {
            return words!(
                "is new; if it is a duration to a day that many patients shared in an earlier \
                 release, it gives away the protected column `{source}`",
                "为新增列；若它是止于此前发布中多名患者相同日期的时长，\
                 即可推算出受保护的列“{source}”"
            );
        }
        ColumnRelation::Groups => Text::new("groups the values of", "分组表示了"),
    };
    let percent = found.support.agreeing * 100 / found.support.compared.max(1);
    words!(
        "{en} the protected column `{source}` in {percent} % of the compared rows",
        "在 {percent}% 的比对行中{zh}受保护的列“{source}”"
    )
}
