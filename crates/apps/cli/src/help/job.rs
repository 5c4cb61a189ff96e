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
        "job approve",
        &[
            ("about", "由另一人对照接收方已获得的全部内容，审核精确答复"),
            ("after", "示例：\n  medveil job approve answer --key hospital.key --by 林医生"),
            ("answer", "答复所在的文件夹"),
            ("key", "生成该答复所用的密钥文件 [默认：你自己的密钥]"),
            ("by", "你的姓名；不填则只显示接收方已获得的内容"),
        ],
    ),
    (
        "job joint",
        &[
            ("about", "在本机上试算跨多家医院的问题：每个 DATA 是一家医院"),
            (
                "after",
                "示例：\
                 \n  medveil job joint question.toml north/ south/ east/ --recipient-name \
                 university --key trial.key --out answer\n\n\
                 各医院像在联盟中一样交换加掩码的合计。",
            ),
            ("question", "问题，TOML 或 JSON 格式"),
            ("data", "包含所需表的文件或文件夹"),
            ("out", "存放答复的文件夹"),
            (
                "rules",
                "披露规则：cell-key 加噪；cms、essnet、datashield 和 opensafely 给出精确答复，\
                 须由另一人批准",
            ),
            ("release", "审核后，即使存在这些疑点也放行答复，如 earlier 或 leverage"),
            (
                "max_risk",
                "最高风险，如 0.05：每个数字至少须有其倒数那么多名患者 [默认：披露规则对应的风险]",
            ),
            ("case", "要求更多患者的情形：commercial、abroad、sensitive、has-records"),
            ("recipient_name", "答复的接收方；答复会与该接收方已获得的全部内容对照"),
            ("history", "存有此前答复记录的文件夹，将被导入台账；其名称即代表接收方"),
            ("key", "数据持有方的密钥文件，台账保存在其旁边 [默认：你自己的密钥]"),
            ("by", "你的姓名，用于精确答复的审核 [默认：登录名]"),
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
                 \n  medveil job run question.toml hospital/ --recipient-name university \
                 --key hospital.key \
                 --out answer\n\n\
                 文件夹中有 answer.json、answer.csv 和 answer.html。只交付此文件夹。",
            ),
            ("question", "问题，TOML 或 JSON 格式"),
            ("data", "包含所需表的文件或文件夹"),
            ("out", "存放答复的文件夹"),
            (
                "rules",
                "披露规则：cell-key 加噪；cms、essnet、datashield 和 opensafely 给出精确答复，\
                 须由另一人批准",
            ),
            ("release", "审核后，即使存在这些疑点也放行答复，如 earlier 或 leverage"),
            (
                "max_risk",
                "最高风险，如 0.05：每个数字至少须有其倒数那么多名患者 [默认：披露规则对应的风险]",
            ),
            ("case", "要求更多患者的情形：commercial、abroad、sensitive、has-records"),
            ("budget", "该接收方在加噪答复上总共可用的 epsilon"),
            ("recipient_name", "答复的接收方；答复会与该接收方已获得的全部内容对照"),
            ("history", "存有此前答复记录的文件夹，将被导入台账；其名称即代表接收方"),
            ("key", "数据持有方的密钥文件，台账保存在其旁边 [默认：你自己的密钥]"),
            ("by", "你的姓名，用于精确答复的审核 [默认：登录名]"),
        ],
    ),
];
