//! The Chinese help of jobs in a consortium.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    (
        "job submit",
        &[
            ("about", "向合同中的各医院提问；记录留在院内"),
            (
                "after",
                "示例：\
                 \n  medveil job submit question.toml --contract hospital-1/joint --ethics-of \
                 approval.pdf --account researcher.key\n\n\
                 问题将保存在账本上，所有成员都能读到。委员会用 `medveil request vote` 审批；\
                 `medveil request cancel` 可撤销任务。",
            ),
            ("question", "问题，TOML 或 JSON 格式"),
            ("contract", "合同：机构/标签 或其标识"),
            ("dataset", "数据集，写作 机构/标签 或标识 [默认：合同所列]"),
            ("purpose", "用途 [默认：合同所列]"),
            ("class", "数据类别 [默认：合同所列]"),
            ("commercial", "用于商业用途"),
            ("undertake", "承诺遵守的条件 [默认：合同中只能由申请方遵守的条件]"),
            ("ethics_of", "伦理委员会的批准文件；其 SHA-256 上链"),
            ("abroad", "用于境外时的安全评估文件；其 SHA-256 上链"),
            ("secret", "保存一次性密钥的文件，结果只能用它打开 [默认：job-ID.secret]"),
            ("console", "在此节点的控制台中查看结果，无需密钥文件；该节点因此能够解密结果"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "job list",
        &[
            ("about", "列出联盟的联合计算任务，最新的在前"),
            ("after", "示例：\n  medveil job list --organisation research-1"),
            ("organisation", "只列出该机构的"),
        ],
    ),
    (
        "job show",
        &[
            ("about", "显示任务：所问内容、适用规则和进度"),
            (
                "after",
                "示例：\
                 \n  medveil job show 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00\
                 a08",
            ),
            ("job", "任务标识"),
        ],
    ),
    (
        "job fetch",
        &[
            ("about", "取得任务的结果，连同报告和证据"),
            (
                "after",
                "示例：\
                 \n  medveil job fetch 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f0\
                 0a08 --out answer --wait 10m --account researcher.key\n\n\
                 文件夹中有 answer.json、answer.csv、answer.html、check.json、\
                 digests.json 和 job.evidence。",
            ),
            ("job", "任务标识"),
            ("out", "存放结果的文件夹"),
            ("secret", "`job submit` 写出的文件 [默认：job-ID.secret]"),
            ("wait", "等待任务结束的时长，如 10m"),
        ],
    ),
    (
        "job review",
        &[
            ("about", "审核被披露控制暂扣的结果，决定放行或拒绝"),
            ("after", "示例：\n  medveil job review list --account steward.key"),
        ],
    ),
    (
        "job review list",
        &[
            ("about", "列出待审核的结果，以及选中患者过少的问题"),
            ("after", "示例：\n  medveil job review list --account steward.key"),
        ],
    ),
    (
        "job review show",
        &[
            ("about", "显示待审核的结果及暂扣原因；须连接本院的节点"),
            (
                "after",
                "示例：\n  medveil job review show \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --account steward.key",
            ),
            ("job", "任务标识"),
        ],
    ),
    (
        "job review release",
        &[
            ("about", "代表本院同意放行；须任务中所有医院都同意"),
            (
                "after",
                "示例：\n  medveil job review release \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --account steward.key",
            ),
            ("job", "任务标识"),
            ("review", "`job review show` 给出的审核标识；若结果此后已重新计算则报错"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "job review refuse",
        &[
            ("about", "拒绝放行，任务随即结束"),
            (
                "after",
                "示例：\n  medveil job review refuse \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --account steward.key",
            ),
            ("job", "任务标识"),
            ("review", "`job review show` 给出的审核标识；若结果此后已重新计算则报错"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
];
