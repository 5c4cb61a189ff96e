//! The Chinese help of emergencies, their reports, and drills.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    (
        "emergency",
        &[
            ("about", "处置密钥被盗、成员遭入侵、发布泄露或合同缺陷，并起草通知"),
            (
                "after",
                "示例：\
                 \n  medveil emergency stolen-key researcher.key --since 2d --account \
                 administrator.key\
                 \n  medveil emergency breached-member hospital-3 --account administrator.key\
                 \n  medveil emergency leaked-release \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --by recipient \
                 --dir hospital-1 --account administrator.key\
                 \n  medveil emergency faulty-contract hospital-1/diabetes-2026 --dry-run \
                 --account administrator.key\n\n\
                 这不是演练：更换密钥、关闭账户和销毁均无法撤销。再次运行可查看尚待办理的事项，\
                 不会重复已完成的步骤。",
            ),
            (
                "emergency",
                "发生了什么：stolen-key（密钥被盗）、breached-member（成员遭入侵）、\
                 leaked-release（发布泄露）或 faulty-contract（合同缺陷）",
            ),
            (
                "object",
                "涉及的账户（标识或其密钥文件的副本）、成员、\
                 发布（标识，或配合 --dir 的泄露文件）或合同",
            ),
            (
                "by",
                "泄露时：哪一方的副本外泄，owner（数据方）或 recipient（接收方）；\
                 账本将认定其为责任机构",
            ),
            ("keep", "泄露时：保留该发布作为证据，冻结其合同而不销毁"),
            ("notify", "通过“我的数据”通知本院受影响的患者；不可撤回"),
            (
                "discovered",
                "发现时间，如 2026-03-10T08:00:00+08:00，或距今多久，如 90m [默认：现在]",
            ),
            ("since", "最早可能的开始时间 [默认：不明，全部历史均计入]"),
            ("description", "情况说明，写入通知和报告；账本上只有其摘要"),
            ("contact", "患者和主管部门联系本机构的方式"),
            ("law", "适用的法律：cn、cn-critical（关键信息基础设施）、eu、us [默认：cn]"),
            ("dir", "本机构节点的文件夹：其托管程序知道受影响的患者是谁"),
            ("out", "存放本事件材料的文件夹 [默认：种类-对象]"),
            ("dry_run", "只说明将做什么、谁受影响；不签署，也不写入"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "incident export",
        &[
            ("about", "生成事件报告：事实、时间线、签署者，内含可离线核验的证据"),
            (
                "after",
                "示例：\
                 \n  medveil incident export \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --out report.html\
                 \n  medveil verify report.html --genesis genesis.toml",
            ),
            ("incident", "事件标识"),
            ("out", "报告，一个 HTML 页面"),
            ("case", "`medveil emergency` 写入的文件夹：报告将包含其中的陈述及通知时限"),
            ("genesis", "依此创世文件核验节点的证据 [默认：节点自己的创世文件]"),
        ],
    ),
    ("drill", &[("about", "应急演练：计时、评分，并将成绩签署上链")]),
    (
        "drill run",
        &[
            ("about", "在本机的独立联盟上演练，或在真实联盟上进行带标记的演练"),
            (
                "after",
                "示例：\n  medveil drill run stolen-key\
                 \n  medveil drill run ours.toml --on hospital-3 --account administrator.key\n\n\
                 使用 --on 时不会冻结、更换或立案：唯一的交易是写入本次演练专属记录的存证。\
                 不足 100 分时退出码为 1。",
            ),
            (
                "file",
                "演练文件，或现成的演练：stolen-key、breached-member、\
                 leaked-release 或 faulty-contract",
            ),
            ("on", "在真实联盟上，以此账户、成员、发布或合同为对象演练"),
            ("dir", "与 --on 同用：本机构节点的文件夹，用于统计其托管程序能列出的患者人数"),
            ("out", "存放通知、报告和成绩的新文件夹 [默认：DRILL-种类-时间]"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "drill show",
        &[
            ("about", "输出现成演练的文件"),
            ("after", "示例：\n  medveil drill show breached-member > ours.toml"),
            ("emergency", "stolen-key、breached-member、leaked-release 或 faulty-contract"),
        ],
    ),
];
