//! The Chinese help of `medveil enclave`.

use crate::help::{SHARED, Texts};

const OUT: (&str, &str) = ("out", "新文件夹");
const RUN: (&str, &str) = ("run", "运行编号");

pub(crate) const TEXTS: &[Texts] = &[
    (SHARED, &[("hosted_study", "研究的文件夹")]),
    ("enclave", &[("about", "托管研究：在院内运行 R 或 Python 脚本，只放行经审核的结果")]),
    (
        "enclave create",
        &[
            ("about", "创建研究的文件夹，并在其旁边生成密钥"),
            ("name", "研究名称"),
            ("purpose", "获批的研究目的；审核人据此判断结果"),
        ],
    ),
    (
        "enclave load",
        &[
            ("about", "载入去除直接标识符的精确数据表，替换研究现有的数据"),
            ("inputs", "导出的数据表：文件或文件夹"),
            ("schema", "源数据字典，须经 `medveil review --plan STUDY/plan.toml` 确认"),
            ("needs", "研究的变量清单 [默认：全部变量]"),
            ("epsilon", "模拟表的隐私预算；取值越大，能显示的少见类别越多"),
            ("time_zone", "医院所在的时区，如 Asia/Shanghai；脚本读到的时间均按该时区表示"),
            ("recipient_name", "结果的接收方；如其另有发布或答复，请指定。研究会记住该名称"),
            ("key", "密钥文件，该接收方的台账保存在其旁边"),
        ],
    ),
    (
        "enclave invite",
        &[
            ("about", "为研究者或审核人生成新的访问码"),
            ("researcher", "研究者姓名"),
            ("reviewer", "审核人姓名"),
        ],
    ),
    ("enclave revoke", &[("about", "撤销某人的访问权限"), ("name", "姓名")]),
    #[cfg(feature = "desk")]
    (
        "enclave serve",
        &[
            ("about", "提供提交和审核页面，并运行排队的脚本"),
            ("port", "127.0.0.1 上的端口；0 表示任一空闲端口"),
        ],
    ),
    ("enclave kit", &[("about", "写出模拟表、示例脚本和软件包清单"), OUT]),
    (
        "enclave submit",
        &[
            ("about", "在模拟表上试运行脚本，通过后排队等待在真实数据上运行"),
            ("files", "R 或 Python 脚本及其所需的文件"),
            ("title", "脚本计算的内容"),
            ("code", "存有研究者访问码的文件"),
        ],
    ),
    ("enclave cancel", &[("about", "取消一次运行"), RUN, ("code", "存有作者访问码的文件")]),
    (
        "enclave check",
        &[
            ("about", "测试沙箱，并在其中逐一加载已安装的软件包"),
            ("folder", "含 sandbox.toml 的文件夹 [默认：使用默认设置]"),
        ],
    ),
    ("enclave run", &[("about", "运行排队的脚本，结果留待审核")]),
    ("enclave status", &[("about", "列出运行记录")]),
    (
        "enclave review",
        &[
            ("about", "查看某次运行的待审结果，或作出决定"),
            RUN,
            ("code", "存有审核人访问码的文件"),
            ("approve", "批准这些结果文件，以逗号分隔"),
            ("refuse", "拒绝全部结果；研究者会看到理由"),
        ],
    ),
    ("enclave fetch", &[("about", "写出已放行的结果及其报告和证据"), RUN, OUT]),
    (
        "enclave verify",
        &[
            ("about", "离线核验结果或销毁证明"),
            ("folder", "evidence.json 所在的文件夹"),
            ("host", "托管方公钥，见模拟表随附的 README.txt"),
        ],
    ),
    (
        "enclave withdraw",
        &[
            ("about", "删除撤回同意者的记录，并中止尚未放行的结果"),
            ("list", "每行一名患者的文件，可用其任一编号"),
            ("show", "以 CSV 输出撤回清单每一行对应的患者；含患者信息，不得外传"),
        ],
    ),
    ("enclave destroy", &[("about", "结束研究：永久删除其数据，并出具销毁证明"), OUT]),
];
