//! The evidence behind each column's model, and the choices that a steward should confirm.

use std::collections::BTreeMap;

use medveil_identifiers::kind::Kind;
use medveil_words::Text;

use crate::model::{Column, Schema};

/// Why a column has its model. It holds no patient data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assessment {
    /// The table's file.
    pub file: String,
    /// The model that was chosen.
    pub column: Column,
    /// What is least certain about it.
    pub topic: Topic,
    /// From 0 to 100. It ranks columns, and is no probability.
    pub confidence: u8,
    /// The next best model, ready for a schema file.
    pub runner_up: Option<Column>,
    /// For a key: the files and names of the columns that include its values, the best first.
    pub parents: Vec<(String, String)>,
    /// The evidence for the choice, then that for the runner-up.
    pub evidence: Vec<Clue>,
    /// The positive evidence that it identifies, if that falls short of proof.
    pub sign: Option<Clue>,
}

/// A choice on thin evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Doubt {
    /// The column to ask about.
    pub assessment: Assessment,
    /// The files and names of further columns that the same answer settles: its numbered siblings,
    /// and its namesakes in other tables.
    pub also: Vec<(String, String)>,
}

/// What a doubt is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// What the column holds.
    #[default]
    Kind,
    /// Which column it references.
    Key,
    /// Whether each of its values stands for one patient.
    Patient,
}

macro_rules! clues {
    ($($name:ident, $points:literal, $en:literal, $zh:literal;)*) => {
        /// One piece of evidence.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Clue {
            $(#[doc = $en] $name,)*
        }

        impl Clue {
            /// The clue in words.
            pub const fn text(self) -> Text {
                match self { $(Clue::$name => Text { en: $en, zh: $zh },)* }
            }

            /// Its weight. The weights of a reading's clues are added up.
            pub const fn points(self) -> i16 {
                match self { $(Clue::$name => $points,)* }
            }
        }
    };
}

clues! {
    Declared, 100, "the schema file says so", "结构文件如此声明";
    Standard, 100, "the table follows a known standard", "该表符合已知标准";
    Dictionary, 100, "the data dictionary says so", "数据字典如此声明";
    Constraint, 100, "the database declares it as a key", "数据库将其声明为键";
    Label, 5, "the source's label describes it", "数据源的变量标签有说明";
    Header, 50, "the header names this kind", "列名表明此种类";
    HeaderHint, 35, "part of the header suggests this kind", "列名的一部分提示此种类";
    Form, 90, "the values have the form of this kind", "取值具有此种类的格式";
    LikelyForm, 60, "the values resemble this kind", "取值与此种类相似";
    Possible, 20, "the values could be of this kind", "取值可能属于此种类";
    Fit, 25, "the values fit", "取值与之相符";
    Misfit, -40, "the values do not fit the header", "取值与列名不符";
    Sibling, 80, "its numbered siblings have this kind", "同组的编号列属于此种类";
    Derived, 90, "it follows from other columns of the table", "可由同表其他列推出";
    Neighbours, 10, "the other columns of the table suggest it", "同表其他列提示此种类";
    OneAge, 75, "the rows with one value have one age", "取值相同的行年龄也相同";
    Rare, 50, "few patients share a value", "很少有患者取值相同";
    Prose, 55, "the values are sentences", "取值为成句的文字";
    Shared, 10, "many patients share each value", "每个取值为多名患者共有";
    Unrecognised, 40, "nothing marks it as identifying", "未发现可识别个人的迹象";
    Opaque, 0, "the header says nothing", "列名不含可用信息";
    Lacking, 10, "no other column has this kind", "没有其他列属于此种类";
    Included, 80, "another key includes its values", "其取值包含在另一个键中";
    CodeList, 90, "it belongs to a code list", "它属于字典表";
    Unreferenced, 0, "it looks like a foreign key, but references no table",
        "它像外键，但未关联到任何表";
    SeveralParents, 0, "several tables include its values", "多个表都包含其取值";
    SeveralBirths, 0, "one number has several birth dates", "同一编号对应多个出生日期";
    SeveralSites, 0, "one number has different birth dates or sexes at different sites",
        "同一编号在不同院区对应不同的出生日期或性别";
    RunningNumbers, 0, "the rows come from several sites, and each may count its patients from 1",
        "记录来自多个院区，各院区可能分别从 1 开始编号";
    NoPatient, 0, "its table leads to no patient", "该表未关联到患者";
    UnknownCodes, 0, "its values look like codes of no known system", "取值像是未知体系的编码";
    UnknownWords, 0, "its words are in no vocabulary", "取值不在任何词表中";
    Unconfirmed, 0, "the values do not confirm it", "取值未能印证此判断";
    Unjoined, 0, "it joins no table", "它未关联任何表";
    Typed, 0, "typed text may name people", "录入的文字可能提及个人";
    Screened, 0, "it has typed text, of which only cells without a finding are kept",
        "取值为录入的文字，仅保留未检出标识符的单元格";
    UnknownItems, 0, "no column says what its values are", "没有列说明其取值的含义";
    Precaution, 60, "part of its header suggests this meaning, and the values fit",
        "列名的一部分提示此含义，且取值相符";
    OtherNotation, 0, "its header names a personal detail, but the notation is unknown",
        "列名表明是个人信息，但取值的写法无法识别";
    Serial, 0, "its values never recur, like serial numbers",
        "取值互不重复，像是编号";
    AreaCodes, 0, "it stands among personal details, and has the form of postcodes or area codes",
        "与个人信息同表，且取值形似邮政编码或地区代码";
    DayNumbers, 0, "it names an event, and its numbers may count days from a fixed date",
        "列名表示某一事件，取值可能是自某个固定日期起的天数";
    OwnValues, 0, "it tells patients apart: hardly any two share a value",
        "它能区分患者：几乎没有两名患者取值相同";
    GroupsRows, 0, "its table has no patient, and the rows with one value may be one patient's; \
        if so, name it with `--patient TABLE=COLUMN`",
        "该表未指定患者，而取值相同的行可能属于同一患者；若是，请用 `--patient 表=列` 指定";
    DateLike, 0, "its values may be dates, or follow from dates", "取值可能是日期，或由日期推出";
    PlaceLike, 0, "nothing rules out that its values name places", "无法排除其取值是地名或地区代码";
    ProperNames, 0, "its values look like names of people or places", "取值像是人名或地名";
}

impl Assessment {
    /// A column is doubtful below this confidence.
    pub const CONFIDENT: u8 = 75;

    /// The kind of the runner-up; `None` if that is study content, or there is none.
    pub fn runner_up_kind(&self) -> Option<Kind> {
        self.runner_up.as_ref()?.kind
    }
}

impl Schema {
    /// The assessment of each column. Only a schema that was just inferred by evidence has any.
    pub fn assessments(&self) -> &[Assessment] {
        &self.assessments
    }

    /// Keeps the assessments of the schema that this one corrects.
    #[must_use]
    pub fn with_assessments(mut self, inferred: &Schema) -> Schema {
        self.assessments.clone_from(&inferred.assessments);
        self
    }

    /// The doubtful columns and keys, the most doubtful first. A declared column is never doubtful.
    pub fn doubts(&self) -> Vec<Doubt> {
        let is_doubtful = |column: &&Assessment| column.confidence < Assessment::CONFIDENT;
        let mut doubtful: Vec<&Assessment> = self.assessments.iter().filter(is_doubtful).collect();
        doubtful.sort_by_key(|column| column.confidence);
        let (mut doubts, mut positions) = (Vec::<Doubt>::new(), BTreeMap::new());
        for assessment in doubtful {
            let Assessment { file, column, topic, .. } = assessment;
            let family = crate::header::family(&column.name);
            let name = family.unwrap_or_else(|| column.name.to_lowercase());
            // A key that is called `id` means something else in each table.
            let scope = (name.chars().count() <= 4 && name.is_ascii()).then_some(file);
            let answer = (*topic, column.kind, assessment.runner_up_kind(), &assessment.parents);
            let position = *positions.entry((name, scope, answer)).or_insert(doubts.len());
            match doubts.get_mut(position) {
                Some(doubt) => doubt.also.push((file.clone(), column.name.clone())),
                None => doubts.push(Doubt { assessment: assessment.clone(), also: Vec::new() }),
            }
        }
        doubts
    }
}
