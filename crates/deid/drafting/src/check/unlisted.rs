//! Forgets what the check has found about the variables that a study does not list.

use medveil_deid_core::needs::Selection;
use medveil_schema::Schema;

use super::Inspection;
use super::outcome::ObservedJoin;

impl Inspection<'_> {
    /// They do not leave, so nobody has to answer for them.
    pub(super) fn forget_unlisted(&mut self, joins: &mut Vec<ObservedJoin>) {
        if self.plan.stated_needs().is_none() {
            return;
        }
        let schema = Schema::new(self.tables.clone());
        let listed = Selection::new(self.plan, &schema);
        self.disputes.retain(|(file, header, _)| listed.has_column(file, header));
        self.warnings.retain(|(file, _)| listed.has_table(file));
        self.questions.retain(|question| {
            let mut columns = question.content.iter().map(|(_, column)| &column.name);
            question.content.is_empty() || columns.any(|it| listed.has_column(&question.file, it))
        });
        joins.retain(|join| {
            [&join.child, &join.parent].iter().all(|it| listed.has_column(&it.file, &it.header))
        });
    }
}
