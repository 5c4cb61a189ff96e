//! The Chinese help of the catalogue and of applications.

use super::Texts;

const DESCRIPTION: &[(&str, &str)] = &[
    ("title", "数据目录中的标题；标题和已确认各列的列名对全体成员可见"),
    ("title_zh", "中文标题"),
    ("description", "涵盖的人群及数据采集方式"),
    ("description_zh", "中文简介"),
    ("period", "涵盖的年份，如 2015..2024；仍在采集时写作 2015.."),
    ("profile", "同时公开带噪声的患者人数、常见取值和分布；不计入拒绝过任何用途的患者"),
];

const APPLICATION: &[(&str, &str)] = &[
    ("title", "课题名称；申请书仅本机构、数据持有方和委员会可见"),
    ("aim", "研究目的，以及需要这些数据的原因"),
    ("investigator", "课题负责人的姓名和联系方式"),
    ("document", "提交给委员会的附件；可重复，至多 16 个，每个不超过 8 MiB"),
];

const TARGET: &[(&str, &str)] = &[
    ("request", "申请标识；或以 OWNER/LABEL 指定合同，表示申请方最近的一项申请"),
    ("applicant", "申请机构 [默认：本机构]"),
];

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("dataset add", DESCRIPTION),
    ("dataset describe", DESCRIPTION),
    (
        "dataset describe",
        &[
            ("about", "查看或修改数据集的标题、简介、时间范围和变量"),
            (
                "after",
                "示例：\n  medveil dataset describe hospital-1/visits\n  medveil dataset describe \
                 hospital-1/visits --title 门诊记录 --dir hospital-1",
            ),
            ("dataset", "数据集：OWNER/LABEL 或其标识"),
            (
                "dir",
                "根据此文件夹中节点的数据源起草变量表；保留已有的含义和单位，更新已有的统计数字",
            ),
            ("no_profile", "删除由 --profile 公开的统计数字"),
            ("unit", "注明变量的单位，如 glucose=mmol/L；可重复"),
            ("from", "以此 TOML 文件替换说明"),
            ("out", "将说明写入新的 TOML 文件以便编辑，不发布"),
        ],
    ),
    (
        "dataset search",
        &[
            ("about", "检索全体成员的数据集"),
            ("after", "示例：\n  medveil dataset search 糖尿病 用药 --year 2020"),
            ("words", "中英文检索词，须全部出现 [默认：全部数据集]"),
            ("year", "数据集须涵盖的年份"),
        ],
    ),
    ("request submit", APPLICATION),
    ("request vote", &[("reason", "审批理由，供申请方、数据持有方和委员会查阅")]),
    ("request read", TARGET),
    (
        "request read",
        &[
            ("about", "查阅申请书、附件及审批理由"),
            ("after", "示例：\n  medveil request read hospital-1/research --applicant institute"),
            ("out", "将附件保存到此新文件夹"),
        ],
    ),
    ("request attach", TARGET),
    ("request attach", APPLICATION),
    (
        "request attach",
        &[
            ("about", "为已提交的申请补交申请书，或为已投的票补交理由"),
            (
                "after",
                "示例：\n  medveil request attach hospital-1/research --applicant institute \
                 --reason 伦理批件已过期",
            ),
            ("reason", "本机构的审批理由"),
        ],
    ),
];
