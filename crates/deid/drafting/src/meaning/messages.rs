//! Tells the steward what the risk counts, and the ways out if it is too high.

use medveil_deid_core::action::Change;
use medveil_deid_core::needs::Selection;
use medveil_deid_core::plan::Plan;
use medveil_intake::name_list::list;
use medveil_intake::source::Source;
use medveil_recoding::LocalRecoding;
use medveil_report::Warning;
use medveil_schema::meaning::{LARGEST_GROUP, SurveyConflict};
use medveil_schema::{Column, Schema, table_name};
use medveil_words::{Words, words};

/// Why linked patients have different date shifts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum UnsharedShift {
    TooLarge,
    DeliveredApart,
    Consortium,
    NoGroup,
}

/// The columns of a release whose meaning adds to its risk.
pub struct TellingColumns<'a> {
    pub plan: &'a Plan,
    pub schema: &'a Schema,
    pub recoding: Option<&'a LocalRecoding>,
    /// Tables are named as in these sources. Their names may identify, so a release has none.
    pub sources: &'a [Source],
}

impl TellingColumns<'_> {
    pub fn warnings(&self) -> Vec<Warning> {
        let numbers = self.names(|own, _| own.is_derived() && !own.is_date());
        let numbers = numbers.map(|Words { en, zh }| words!(
            "{en}: a patient's age can be computed from these values and other results, also \
             above 89. The stated risk counts the age as released",
            "{zh}：结合其他结果可反推出患者的年龄，89 岁以上者也不例外；所列风险已按年龄公开计算"
        ));
        let dates = self.names(|own, change| own.is_derived() && change == Change::Shifted);
        let dates = dates.map(|Words { en, zh }| {
            words!(
                "{en}: some dates follow from the day of birth. Here alone, the risk relies on \
                 the date shift, as far as this release keeps it secret; whoever learns a shift \
                 knows that patient's day of birth",
                "{zh}：部分日期由出生日期决定。\
                 仅就这一点而言，风险按本次发布能隐藏平移量的程度计算；\
                 接收方一旦得知平移量，即可算出该患者确切的出生日期"
            )
        });
        let overruled = self.names(|own, _| own.is_derived() && own.is_overruled());
        let overruled = overruled.map(|Words { en, zh }| words!(
            "{en}: released on the steward's reason, even if the age or birth that it gives back \
             takes the risk above the plan's limit",
            "{zh}：依数据管理员填写的理由发布，即使由此反推出的年龄或出生日期使风险超出方案上限"
        ));
        let states = self.states().map(|Words { en, zh }| {
            words!(
                "{en}: a changing state is not recoded, so k does not cover it, and neither do \
                 the figures for classes. The share of patients found counts its present value, \
                 but not when it changed",
                "{zh}：属于会变化的状态，不做重编码，不在 k 的保证范围内，也未计入等价类指标；\
                 可被找到的患者比例已计入其当前取值，但未计入其变化的时间"
            )
        });
        let emptied = self.select(&|own, _, is_emptied| is_emptied && own.groups_patients());
        let emptied = emptied.map(|Words { en, zh }| {
            words!(
                "{en}: emptied, because the ages and sexes of a whole group would single its \
                 members out; on the study's list of variables it stays, with coarser demographics",
                "{zh}：已清空，因为全组成员的年龄和性别组合足以识别其成员；\
                 将其列入变量清单即可保留，但人口学信息会更粗"
            )
        });
        let scores =
            self.select(&|own, _, is_emptied| is_emptied && own.is_derived() && !own.is_date());
        let scores = scores.map(|Words { en, zh }| {
            words!(
                "{en}: emptied, because a patient's age could be computed from it and other \
                 results. The recipient can estimate it from the released age. To keep it, \
                 release more patients, or accept the risk with `medveil review INPUT --schema \
                 DICTIONARY --by NAME --overrule TABLE.COLUMN=REASON`",
                "{zh}：已清空，因为结合其他结果可由其反推出患者的年龄；\
                 接收方可用发布的年龄自行估算。如需保留，请增加患者数，或用 `medveil review 输入 \
                 --schema 源数据字典 --by 姓名 --overrule 表名.列名=理由` 接受该风险"
            )
        });
        let all = [
            (DERIVED, scores),
            ("patient-groups", emptied),
            ("patient-groups", self.cost_of_groups()),
            (DERIVED, numbers),
            (DERIVED, dates),
            (Warning::OVERRULED, overruled),
            ("changing-states", states),
        ];
        all.into_iter().filter_map(|(code, words)| Some(Warning { code, words: words? })).collect()
    }

    /// What a steward can do about these columns, if the risk is above the limit.
    pub fn ways_out(&self) -> Vec<Words> {
        let derived = self.names(|own, _| own.is_derived()).map(|Words { en, zh }| words!(
            "that risk counts the age or birth that can be computed from {en}, which no recoding \
             hides. In `medveil review`, leave it out with `--set TABLE.COLUMN=remove`, or accept \
             and state the higher risk with `--overrule TABLE.COLUMN=REASON`",
            "该风险计入了可由 {zh} 反推出的年龄或出生日期，重编码无法将其隐藏。\
             可在 `medveil review` 中用 `--set 表.列=remove` 不发布该列，\
             或用 `--overrule 表.列=理由` 接受并如实列出较高的风险"
        ));
        let states = self.states().map(|Words { en, zh }| words!(
            "that risk counts {en}, which is not recoded because it changes. In `medveil review`, \
             answer `fixed` to recode and freeze it, or `remove`",
            "该风险计入了 {zh}，其取值会变化，因而未做重编码。\
             可在 `medveil review` 中回答 `fixed`（重编码并固定）或 `remove`（不发布）"
        ));
        let groups = self.names(|own, _| own.groups_patients()).map(|Words { en, zh }| {
            words!(
                "that risk counts the demographics of the patients whom {en} links. In `medveil \
             review`, answer `remove` to leave the link out",
                "该风险计入了经 {zh} 关联的其他患者的人口学信息。\
             可在 `medveil review` 中回答 `remove`，不发布该关联"
            )
        });
        [derived, states, groups].into_iter().flatten().collect()
    }

    /// Names the links that stay while other columns are emptied. A join is never given up.
    fn cost_of_groups(&self) -> Option<Words> {
        let Words { en, zh } = self.names(|own, _| own.groups_patients())?;
        let Words { en: lost, zh: lost_zh } =
            self.select(&|own, _, is_emptied| is_emptied && !own.groups_patients())?;
        Some(words!(
            "{en}: links patients, so the risk counts the demographics of all who are linked. To \
             meet the limit, {lost} had to go. Leaving the link out may keep them: answer `remove` \
             for it in `medveil review`",
            "{zh}：该列将患者相互关联，风险因此计入了所有关联患者的人口学信息；\
             为满足上限，已删除 {lost_zh}。不发布该关联或可保留这些列：\
             请在 `medveil review` 中对其回答 `remove`"
        ))
    }

    fn states(&self) -> Option<Words> {
        self.names(|own, _| own.is_changing_state())
            .filter(|_| LocalRecoding::passes_states(self.plan))
    }

    /// The released columns that pass a test; `None` if there are none.
    fn names(&self, test: fn(&Column, Change) -> bool) -> Option<Words> {
        self.select(&|column, change, is_emptied| !is_emptied && test(column, change))
    }

    /// The same among all that the rules release. The test is told whether recoding has emptied it.
    fn select(&self, test: &dyn Fn(&Column, Change, bool) -> bool) -> Option<Words> {
        let plan = self.plan;
        let listed = Selection::new(plan, self.schema);
        let mut names = Vec::new();
        for table in self.schema.tables() {
            for (at, column) in table.columns.iter().enumerate() {
                let rule = plan.rule_in_table(&table.file, &column.name, column.kind);
                let change =
                    rule.map_or(Change::Kept, |rule| plan.rules[rule].action.method().change);
                let is_emptied =
                    self.recoding.is_some_and(|local| local.leaves_out(&table.file, at));
                if test(column, change, is_emptied)
                    && !column.remove
                    && listed.has_column(&table.file, &column.name)
                    && !matches!(change, Change::Removed | Change::Noised)
                {
                    let source = self.sources.iter().find(|source| source.name == table.file);
                    let file = source.map_or(table.file.as_str(), Source::input_name);
                    names.push(format!("{}.{}", table_name(file), column.name));
                }
            }
        }
        (!names.is_empty()).then(|| list(&names, 6))
    }
}

pub(super) fn conflict(conflict: &SurveyConflict) -> Warning {
    use SurveyConflict::{Derived, Item, Row};
    let (Row(name) | Derived(name) | Item(name, _)) = conflict;
    let name = name.escape_debug();
    match conflict {
        Row(_) => Warning {
            code: "row-unit",
            words: words!(
                "{name} was confirmed with one row for each patient or visit, but now repeats \
                 some, and was measured so; remove duplicates, or use `medveil review INPUT \
                 --schema DICTIONARY --by NAME --row TABLE=detail`",
                "{name} 已确认为每名患者或每次就诊一行，但本次导出有重复，已按实际情况评估；\
                 请删除重复行，或用 `medveil review 输入 --schema 源数据字典 --by 姓名 --row \
                 表名=detail` 更正"
            ),
        },
        Item(_, item) => {
            let item = item.escape_debug();
            Warning {
                code: DERIVED,
                words: words!(
                    "in {name}, it is the item `{item}` that gives back the age. To treat it \
                     alone, give it an entry with `medveil review INPUT --schema DICTIONARY --by \
                     NAME --where TABLE.NAME=PLACE`, and answer `not-derived` for the column",
                    "{name} 中可反推年龄的是项目 `{item}`。如需单独处理，请用 `medveil review \
                     输入 --schema 源数据字典 --by 姓名 --where 表名.名称=位置` 为其建立条目，\
                     并将该列回答为 `not-derived`"
                ),
            }
        }
        Derived(_) => Warning {
            code: DERIVED,
            words: words!(
                "{name} is answered as `not-derived`, yet it predicts the age or birth in this \
             export; the stated risk does not count that",
                "{name} 已回答为 `not-derived`，但在本次导出中可由其推出年龄或出生日期；\
             所列风险未计入这一点"
            ),
        },
    }
}

pub(super) fn unshared_shift(cause: UnsharedShift, column: &str) -> Warning {
    let Words { en, zh } = match cause {
        UnsharedShift::TooLarge => words!(
            "a group has more than {LARGEST_GROUP} patients, and one known date would reveal the \
             shift of all. Look for a placeholder among its values, or answer `not-group`",
            "有的组超过 {LARGEST_GROUP} 名患者，若共用平移量，已知一个日期即可还原全组的日期。\
             请检查该列是否含占位值，或回答 `not-group`"
        ),
        UnsharedShift::DeliveredApart => words!(
            "they were delivered before they were linked, and keep their shifts",
            "这些患者在建立关联之前已经交付，仍沿用各自的平移量"
        ),
        UnsharedShift::Consortium => words!(
            "under this plan, each patient has one shift in all hospitals",
            "本方案要求同一患者在各医院的平移量一致"
        ),
        UnsharedShift::NoGroup => words!(
            "the dictionary does not make them a group, and the risk for demographics does not \
             count the link. Answer `group` in `medveil review`",
            "源数据字典未将其列为一组，人口学信息的风险也未计入该关联。\
             请在 `medveil review` 中回答 `group`"
        ),
    };
    let column = column.escape_debug();
    let words = words!(
        "{column} links patients whose dates move apart: {en}",
        "经 {column} 关联的患者，日期平移量并不相同：{zh}"
    );
    Warning { code: "patient-groups", words }
}

pub const DERIVED: &str = "derived-columns";
