//! The Chinese help of `medveil omop`, and of `--mapping`.

use super::Texts;

const MAPPING: &[(&str, &str)] = &[
    ("inputs", "数据源：表、FHIR 或 HL7 文件，或其所在的文件夹"),
    ("mapping", "映射文件，或内置映射的名称"),
    ("out", "存放结果的文件夹"),
];

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("dataset add", &[("mapping", "按通用数据模型登记数据源：映射文件，或内置映射的名称")]),
    ("proof issue", &[("mapping", "按通用数据模型读取各表：映射文件，或内置映射的名称")]),
    (
        "contract publish",
        &[
            ("link", "使每名患者在本研究的各医院使用同一假名和同一日期平移量"),
            ("name_sites", "合并后的数据以医院名称而非假名标明来源"),
        ],
    ),
    ("omop", &[("about", "将数据映射为 OMOP 通用数据模型，并合并各医院的发布")]),
    (
        "omop mappings",
        &[
            ("about", "列出内置映射，或输出其中一个"),
            ("after", "示例：\n  medveil omop mappings synthea > mapping.toml"),
            ("name", "要输出的映射"),
        ],
    ),
    (
        "omop draft",
        &[
            ("about", "根据数据源的表起草映射"),
            ("after", "示例：\n  medveil omop draft extract/ --out mapping.toml"),
            ("inputs", "数据源：表或其所在的文件夹"),
            ("schema", "已确认的结构文件，同 `deid --schema` [默认：自动推断]"),
            ("out", "要写入的映射文件"),
            ("codes", "同时在此新文件夹中给出标准编码的建议，同 `omop propose`"),
        ],
    ),
    ("omop propose", MAPPING),
    (
        "omop propose",
        &[
            ("about", "为映射中尚缺的本地编码建议标准编码"),
            (
                "after",
                "示例：\n  medveil omop propose extract/ --mapping mapping.toml --out codes\n\n\
                 只有将 mappingStatus 改为 APPROVED 后，建议才会生效。",
            ),
        ],
    ),
    ("omop map", MAPPING),
    (
        "omop map",
        &[
            ("about", "应用映射，并报告其覆盖情况"),
            (
                "after",
                "示例：\n  medveil omop map extract/ --mapping mapping.toml --out mapped\n\n\
                 映射后的表仍可识别患者。",
            ),
        ],
    ),
    (
        "omop pool",
        &[
            ("about", "将多家医院的发布合并为一个 OMOP 数据集"),
            ("after", "示例：\n  medveil omop pool study --parquet --out pooled"),
            ("inputs", "`release fetch` 写入的文件夹，或各份发布的文件夹"),
            ("out", "存放合并后各表的文件夹"),
            ("parquet", "输出 Parquet 而非 CSV"),
            ("vocabulary", "OHDSI 词表文件夹，用于为编码填入概念编号"),
            ("partial", "即使有医院尚未交付也合并；摘要会列出这些医院"),
        ],
    ),
];
