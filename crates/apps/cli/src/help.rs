//! The Chinese help of the commands that `medveil` adds to the steward's. Each submodule has a
//! group of commands that need a node.

#[cfg(feature = "node")]
mod care;
#[cfg(feature = "node")]
mod catalogue;
#[cfg(feature = "node")]
mod certificate;
#[cfg(feature = "node")]
mod client;
#[cfg(feature = "node")]
mod consortium_job;
#[cfg(feature = "node")]
mod contract;
#[cfg(feature = "node")]
mod emergency;
#[cfg(feature = "node")]
mod job;
#[cfg(feature = "node")]
mod membership;
#[cfg(feature = "node")]
mod node;
#[cfg(feature = "node")]
mod omop;
#[cfg(feature = "node")]
mod outbreaks;
#[cfg(feature = "node")]
mod pacs;
#[cfg(feature = "node")]
mod patient;
#[cfg(feature = "node")]
mod payments;
#[cfg(feature = "node")]
mod project;
#[cfg(feature = "node")]
mod proof;
#[cfg(feature = "node")]
mod script;
#[cfg(feature = "node")]
mod study;
#[cfg(feature = "node")]
mod vault;
#[cfg(feature = "node")]
mod vitals;

#[cfg(test)]
mod tests;

#[cfg(feature = "node")]
use medveil_steward::help::SHARED;
use medveil_steward::help::{ChineseHelp, Texts};

/// The Chinese help of the whole program.
pub const CHINESE: ChineseHelp = ChineseHelp(&[&[TEXTS], OF_THE_LEDGER]);

/// The texts of commands that exist only in a build with a node.
#[cfg(feature = "node")]
const OF_THE_LEDGER: &[&[Texts]] = &[
    care::TEXTS,
    catalogue::TEXTS,
    certificate::TEXTS,
    client::TEXTS,
    consortium_job::TEXTS,
    contract::TEXTS,
    emergency::TEXTS,
    job::TEXTS,
    omop::TEXTS,
    outbreaks::TEXTS,
    pacs::TEXTS,
    patient::TEXTS,
    payments::TEXTS,
    project::TEXTS,
    script::TEXTS,
    proof::TEXTS,
    membership::TEXTS,
    node::TEXTS,
    study::TEXTS,
    vault::TEXTS,
    vitals::TEXTS,
];
#[cfg(not(feature = "node"))]
const OF_THE_LEDGER: &[&[Texts]] = &[];

/// The texts that every build has.
const TEXTS: &[Texts] = &[
    (
        "",
        &[
            ("about", "对医疗数据去标识化，并通过联盟链安全共享"),
            (
                "long",
                "对医疗数据去标识化，并通过联盟链安全共享。\n\n\
                 在各机构：按方案对表格（CSV、工作簿、Parquet、数据库）、FHIR、HL7 v2、\
                 DICOM 和病历文本去标识化，度量剩余的重标识风险，并出具任何人都能核验的回执。\n\
                 在机构之间：医院与监管机构共同运行账本，患者在其上授权，合同自动裁决申请，\
                 每次使用都有记录并可向第三方证明。",
            ),
        ],
    ),
    (
        "bench",
        &[
            ("about", "在本机上运行性能测试"),
            ("after", "示例：\n  medveil bench csv"),
            ("name", "测试项目"),
            ("name=csv", "用含各类处理方法的方案处理合成就诊表（deid）"),
            ("name=fhir", "按安全港方案处理 FHIR NDJSON（deid）"),
            ("name=hl7", "按安全港方案处理 HL7 v2 消息（deid）"),
            ("name=dicom", "按安全港方案处理 DICOM 图像（deid）"),
            ("name=scan", "识别合成就诊表（scan）"),
            ("name=synth", "生成 5 万名患者（synth）"),
            ("name=anonymize", "在隐私模型下寻找一张大表的最优泛化方案（anonymize）"),
            ("name=utility", "各方案在不同规模下保留的诊断、年龄、患者和回归结果"),
            (
                "name=privacy",
                "以各内置方案发布合成医院的数据，看接收方能找到多少人、数据还剩多少用处",
            ),
            (
                "name=text",
                "测量在带标注的文书中能找到多少标识信息：以 --corpus 指定自有文书，\
                 否则使用合成文书",
            ),
            (
                "corpus",
                "与 text 合用：带标注的文书，JSON Lines 格式（见 \
                 docs/guides/notes-accuracy.md）[默认：合成文书]",
            ),
            ("caution", "与 text 合用：对存疑词语的谨慎程度，0 至 100"),
            ("language_model", "与 text 合用：同时使用语言模型 bert-base-chinese"),
            ("size", "生成数据的大小"),
            ("recall", "与 scan 合用：测量能识别多少公开数据模型中的列，而不是速度"),
            (
                "patients",
                "所用医院的患者人数 [默认：privacy 5,000，utility 1,000 和 33,000，text 3,000]",
            ),
            (
                "plan",
                "与 privacy 或 utility 合用：以此方案（文件或内置方案）代替全部内置方案，可重复",
            ),
            ("dir", "存放生成数据的文件夹，测试后删除 [默认：系统临时文件夹]"),
        ],
    ),
];
