//! The Chinese help of statistical queries.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("job", &[("about", "在数据所在处回答问题：统计表、回归、生存分析和模型训练")]),
    (
        "bench",
        &[(
            "name=jobs",
            "问题：在 --size / 100 行中统计队列，以其十分之一作回归，以及五家医院的一轮学习",
        )],
    ),
    (
        "job templates",
        &[
            ("about", "列出可作为起点的问题，或输出其中一个"),
            ("after", "示例：\n  medveil job templates table > question.toml"),
            ("name", "要输出的模板"),
        ],
    ),
    (
        "job check",
        &[
            ("about", "用文字说明一个问题问的是什么"),
            ("after", "示例：\n  medveil job check question.toml"),
            ("question", "问题，TOML 或 JSON 格式"),
        ],
    ),
    (
        "job joint",
        &[
            ("about", "在本机上试算跨多家医院的问题：每个 DATA 是一家医院"),
            (
                "after",
                "示例：\
                 \n  medveil job joint question.toml north/ south/ east/ --history university \
                 --key \
                 trial.key --out answer\n\n\
                 各医院像在联盟中一样交换加掩码的合计。每家医院在 --history 文件夹中有各自的记录。",
            ),
            ("question", "问题，TOML 或 JSON 格式"),
            ("data", "包含所需表的文件或文件夹"),
            ("out", "存放答复的文件夹"),
            (
                "rules",
                "披露规则：cell-key（加噪，需要 --key）、cms、essnet、datashield 或 opensafely",
            ),
            ("release", "审核后，即使存在这些疑点也放行答复，如 earlier 或 leverage"),
            (
                "max_risk",
                "最高风险，如 0.05：每个数字至少须有其倒数那么多名患者 [默认：披露规则对应的风险]",
            ),
            ("case", "要求更多患者的情形：commercial、abroad、sensitive、has-records"),
            ("told", "记录已告知该接收方内容的文件夹：两次答复不得合起来泄露某个人的信息"),
            ("key", "数据持有方的密钥文件"),
            ("budget", "该接收方在加噪答复上总共可用的 epsilon"),
        ],
    ),
    (
        "job run",
        &[
            ("about", "用手头的数据回答问题，并检查是否会泄露个人信息"),
            (
                "after",
                "示例：\
                 \n  medveil job run question.toml hospital/ --history university \
                 --key hospital.key \
                 --out answer\n\n\
                 文件夹中有 answer.json、answer.csv 和 answer.html。只交付此文件夹。",
            ),
            ("question", "问题，TOML 或 JSON 格式"),
            ("data", "包含所需表的文件或文件夹"),
            ("out", "存放答复的文件夹"),
            (
                "rules",
                "披露规则：cell-key（加噪，需要 --key）、cms、essnet、datashield 或 opensafely",
            ),
            ("release", "审核后，即使存在这些疑点也放行答复，如 earlier 或 leverage"),
            (
                "max_risk",
                "最高风险，如 0.05：每个数字至少须有其倒数那么多名患者 [默认：披露规则对应的风险]",
            ),
            ("case", "要求更多患者的情形：commercial、abroad、sensitive、has-records"),
            ("budget", "该接收方在加噪答复上总共可用的 epsilon"),
            ("told", "记录已告知该接收方内容的文件夹：两次答复不得合起来泄露某个人的信息"),
            ("key", "数据持有方的密钥文件"),
        ],
    ),
];
