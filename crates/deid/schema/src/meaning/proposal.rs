//! Drafts states and groups of patients from headers and keys.

use medveil_identifiers::kind::{Class, Kind};

use crate::header::compact;
use crate::model::{Column, Schema};
use crate::relations::Stability;
use crate::roles::Role;
use crate::value_type::ValueType;

impl Schema {
    /// Proposes the changing states and the group keys among entries that nobody has answered.
    #[must_use]
    pub fn with_proposed_meanings(mut self) -> Schema {
        for table in self.tables.iter_mut().filter(|table| !table.reference) {
            let Some(link) = table.link().map(|link| link.name.clone()) else { continue };
            let relatives: Vec<usize> = table.relatives().collect();
            for (at, column) in table.columns.iter_mut().enumerate() {
                if column.is_confirmed() || column.remove || column.name == link {
                    continue;
                }
                if relatives.contains(&at) || numbers_families(column) {
                    column.roles.insert(Role::Group);
                } else if is_vital_status(column) {
                    column.stability.get_or_insert(Stability::Changing);
                }
            }
        }
        self
    }
}

fn numbers_families(column: &Column) -> bool {
    let name = compact(&column.name);
    let mut endings = FAMILIES.split(' ').filter_map(|word| name.strip_prefix(word));
    column.kind.map(Kind::class) == Some(Class::DirectIdentifier)
        && endings.any(|ending| NUMBERS.split(' ').any(|word| word == ending))
}

fn is_vital_status(column: &Column) -> bool {
    let name = compact(&column.name);
    matches!(column.kind, None | Some(Kind::Measure))
        && column.value_type != ValueType::Narrative
        && VITAL_STATUS.split(' ').any(|word| name.contains(word))
}

const FAMILIES: &str = "household hh family fam pedigree couple twin mother subscriber \
                        家庭 家庭档案 家系 户 母亲";
const NUMBERS: &str = "id no nr num number key code 号 编号 编码";
const VITAL_STATUS: &str = "vitalstat survivalstat osstatus alive dead deceased died deathflag \
                            deathind expire 是否死亡 死亡标志 生存状 存活";
