//! Explains local recoding to the readers of a release.

use medveil_deid_core::kind::Text;
use medveil_deid_core::search::{Searched, SearchedColumn};
use medveil_words::Words;

/// The description of a table that was recoded class by class.
#[derive(Clone, Copy, Debug)]
pub struct LocalRecoding<'a>(&'a Searched);

impl<'a> LocalRecoding<'a> {
    /// What an analyst must know about such a table.
    pub const CAVEAT: Text = Text {
        en: "Local recoding puts similar patients into classes and generalises each class \
             separately, so a column can mix exact and coarser values. A coarser value is a wider \
             category, or the middle of a band that contains the true value. Bands can overlap. A \
             frozen label does not follow later corrections of the source. Rare values are \
             generalised first, so their counts are too low. A suppressed cell is an asterisk or \
             empty, so an empty cell need not have been missing in the source. Where visits are \
             recoded, further diagnoses and procedures may be omitted, so comorbidities are \
             undercounted.",
        zh: "局部重编码将相似的患者归入等价类并逐类泛化，因此同一列中可能既有精确值也有较粗的值。\
             较粗的值是更宽的类别，或真实值所在区间的中点；区间可能重叠。\
             已冻结的取值不随原始数据此后的更正而改变。罕见值最先被泛化，其计数会偏低。\
             被抑制的单元格写作星号或留空，因此空单元格不一定表示原始数据缺失。\
             就诊经过重编码时，其他诊断和手术可能被省略，合并症计数会偏低。",
    };

    /// `None` if the search generalised whole columns.
    pub fn new(search: &'a Searched) -> Option<Self> {
        (search.metric == "local").then_some(LocalRecoding(search))
    }

    /// What happened to a column; `None` if no cell changed.
    pub fn treatment(self, column: &str) -> Option<Text> {
        self.changed().find(|changed| changed.column == column).map(method)
    }

    /// The changed columns, grouped by what happened to them; `None` if there are none.
    pub(super) fn summary(self) -> Option<Words> {
        let mut groups: Vec<(Text, Vec<&str>)> = Vec::new();
        for column in self.changed() {
            match groups.iter_mut().find(|(text, _)| *text == method(column)) {
                Some((_, names)) => names.push(&column.column),
                None => groups.push((method(column), vec![&column.column])),
            }
        }
        let describe = |(text, names): &(Text, Vec<&str>)| {
            (
                format!("{} ({})", names.join(", "), text.en),
                format!("{}（{}）", names.join("、"), text.zh),
            )
        };
        let (mut en, mut zh): (Vec<_>, Vec<_>) = groups.iter().map(describe).unzip();
        if self.0.suppressed > 0 {
            en.push("further entries omitted where their number would identify a visit".to_owned());
            zh.push("条目个数足以识别就诊时，省略多出的条目".to_owned());
        }
        (!groups.is_empty()).then(|| Words {
            en: format!("recoded class by class: {}", en.join("; ")),
            zh: format!("已按等价类局部重编码：{}", zh.join("；")),
        })
    }

    fn changed(self) -> impl Iterator<Item = &'a SearchedColumn> {
        self.0.columns.iter().filter(|column| column.level > 0)
    }
}

fn method(column: &SearchedColumn) -> Text {
    match column.hierarchy.as_str() {
        "band" => {
            Text::new("the middle of a band that contains the true value", "取真实值所在区间的中点")
        }
        "first-age-band" => Text::new(
            "age at the patient's first record in every row, as the middle of a band",
            "各行均为患者首条记录时的年龄，取所在区间的中点",
        ),
        "age-band-then-years" => Text::new(
            "the middle of a band at the patient's first record, plus the whole years since",
            "首条记录取所在区间的中点，其后加上经过的整年数",
        ),
        "range" => Text::new(
            "bands merged where needed, so they can overlap",
            "按需合并区间，区间可能重叠",
        ),
        "first-age-range" => Text::new(
            "age at the patient's first record in every row, bands merged where needed, so they \
             can overlap",
            "各行均为患者首条记录时的年龄，按需合并区间，区间可能重叠",
        ),
        "stay" => Text::new(
            "admission plus the class's common length of stay",
            "入院日期加类内统一的住院天数",
        ),
        "dates-removed" => Text::new(
            "removed: too few patients to hide these dates",
            "已删除：患者太少，无法隐藏这些日期",
        ),
        "left-out" => Text::new(
            "removed: it would let too many patients be found",
            "已删除：否则可被找出的患者过多",
        ),
        "unlinked" => Text::new(
            "removed: a public release links no records",
            "已删除：公开发布的记录之间不作关联",
        ),
        "moved-with-stays" => Text::new(
            "moved with the recoded stays, so that the days between stays are exact; within a \
             stay, scaled to its new length or, if that is hidden, empty or set to its first day",
            "随重编码后的住院天数移动，各次住院之间的间隔不变；住院期间的日期按新的天数缩放，\
             天数被隐藏时则留空或记为入院当天",
        ),
        "renumbered" => Text::new(
            "the first stays; the others are renumbered, common codes first",
            "首位不变，其余按编码的常见程度重新编号",
        ),
        "detail" => Text::new("empty where its code is omitted", "对应编码被省略时留空"),
        "follows-stay" => {
            Text::new("follows the recoded length of stay", "随重编码后的住院天数调整")
        }
        "follows" => Text::new("shown only where its code is", "仅在对应编码保留时显示"),
        _ => Text::new(
            "generalised or suppressed where needed, as * or empty",
            "按需泛化或抑制，抑制后为 * 或空值",
        ),
    }
}
