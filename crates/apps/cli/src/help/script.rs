//! The Chinese help of hosted contracts and their scripts.

use super::{SHARED, Texts};

const OUT: (&str, &str) = ("out", "新文件夹");
const RUN: (&str, &str) = ("run", "运行编号");

pub(super) const TEXTS: &[Texts] = &[
    (SHARED, &[("hosted_project", "项目的申请标识，或您在其下只有一个项目的合同（机构/标签）")]),
    (
        "contract publish",
        &[("hosted", "精确数据只交给本机构的运行程序，研究者提交脚本；须先运行 `contract host`")],
    ),
    (
        "contract host",
        &[
            ("about", "指定托管合同的运行账户和审核人；须在发布前指定，之后可更改"),
            ("label", "本机构合同的标签"),
            ("runner", "`script serve` 使用的员工账户：账户标识，或其公钥文件"),
            ("reviewers", "至少两名审核人的账户，写法同上"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    ("script", &[("about", "在项目的托管方运行 R 或 Python 脚本，并审核其结果")]),
    ("script kit", &[("about", "写出模拟表、示例脚本和软件包清单"), OUT]),
    (
        "script submit",
        &[
            ("about", "在模拟表上试运行脚本，通过后排队等待在真实数据上运行"),
            ("files", "R 或 Python 脚本及其所需的文件"),
            ("title", "脚本计算的内容"),
        ],
    ),
    ("script cancel", &[("about", "取消一次运行"), RUN]),
    ("script list", &[("about", "列出运行记录")]),
    (
        "script review",
        &[
            ("about", "查看某次运行的待审结果，或作出决定"),
            RUN,
            ("approve", "签署批准这些结果文件，以逗号分隔"),
            ("refuse", "拒绝全部结果；研究者会看到理由"),
        ],
    ),
    ("script fetch", &[("about", "写出已放行的结果及其报告和证据"), RUN, OUT]),
    (
        "script verify",
        &[
            ("about", "离线核验结果及审核人的签名"),
            ("folder", "evidence.json 所在的文件夹"),
            ("genesis", "联盟链的创世文件"),
        ],
    ),
    (
        "script serve",
        &[
            ("about", "启动托管方的运行程序：获取各项目的数据并运行其脚本"),
            ("folder", "存放加密的研究及其密钥的文件夹"),
            ("time_zone", "各医院所在的时区，如 Asia/Shanghai；脚本读到的时间均按该时区表示"),
            ("epsilon", "模拟表的隐私预算；取值越大，能显示的少见类别越多"),
            ("load", "只载入该项目的数据；供运行程序自行调用"),
        ],
    ),
];
