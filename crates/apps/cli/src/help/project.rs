//! The Chinese help of projects.

use super::Texts;

const PROJECT: (&str, &str) =
    ("project", "项目的申请标识，或您唯一获批申请所属的合同（机构/标签）");
const GENESIS: (&str, &str) = ("genesis", "只为此创世文件的链签署，不论节点如何声称");

pub(super) const TEXTS: &[Texts] = &[
    ("project", &[("about", "管理已获批研究的项目组、期限和交付")]),
    (
        "project show",
        &[
            ("about", "显示项目的成员、期限、定期交付、最近一次交付和待确认的删除"),
            (
                "after",
                "示例：\n  medveil project show \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            PROJECT,
        ],
    ),
    (
        "project order",
        &[
            ("about", "申请交付最新数据"),
            (
                "after",
                "示例：\n  medveil project order hospital-1/research --account researcher.key",
            ),
            PROJECT,
            GENESIS,
        ],
    ),
    (
        "project schedule",
        &[
            ("about", "设定或取消定期交付"),
            (
                "after",
                "示例：\n  medveil project schedule hospital-1/research --every 30d \
                 --account researcher.key",
            ),
            ("every", "交付间隔，如 30d；至少 1d"),
            ("stop", "取消定期交付"),
            PROJECT,
            GENESIS,
        ],
    ),
    (
        "project team",
        &[
            ("about", "添加或移除项目组成员"),
            (
                "after",
                "示例：\n  medveil project team hospital-1/research --add \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --account researcher.key",
            ),
            ("add", "加入项目组的账户标识"),
            ("remove", "退出项目组的账户标识"),
            PROJECT,
            GENESIS,
        ],
    ),
    (
        "project renew",
        &[
            ("about", "在到期前申请续期，或代表委员会审批续期"),
            (
                "after",
                "示例：\n  medveil project renew hospital-1/research --account researcher.key",
            ),
            ("approve", "以合同审批委员会成员的身份批准待批的续期"),
            ("refuse", "以合同审批委员会成员的身份驳回待批的续期"),
            PROJECT,
            GENESIS,
        ],
    ),
    (
        "project deletions",
        &[
            ("about", "列出须删除的患者；无法获取交付时也可使用"),
            (
                "after",
                "示例：\n  medveil project deletions hospital-1/research \
                 --account researcher.key\n\n请连接本机构或该医院的节点。",
            ),
            ("release", "发布或申请的标识，或您唯一获批申请所属的合同（机构/标签）"),
            GENESIS,
        ],
    ),
    (
        "project attest",
        &[
            ("about", "确认已从所有副本中删除撤回的患者；本机构对此声明负责"),
            (
                "after",
                "示例：\n  medveil project attest hospital-1/research --delivery 3 \
                 --account researcher.key",
            ),
            ("release", "发布或申请的标识，或您唯一获批申请所属的合同（机构/标签）"),
            ("delivery", "已处理的最近一次交付的序号 [默认：本机构从各医院获取的最近一次交付]"),
            GENESIS,
        ],
    ),
];
