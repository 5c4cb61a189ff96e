//! The Chinese help of studies, linkage and genomics.

use super::Texts;

const STUDY: (&str, &str) = ("study", "研究：发起机构/标签，或其标识");
const GENESIS: (&str, &str) = ("genesis", "只为此创世文件的链签署，不论节点如何声称");

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("study", &[("about", "商定一项研究的配额；其密钥由成员共同持有")]),
    (
        "study propose",
        &[
            ("about", "提出本机构的研究，或其新条款"),
            (
                "after",
                "示例：\
                 \n  medveil study propose diabetes --quota hospital-1=40000 --quota \
                 hospital-2=90000 --account administrator.key\n\n\
                 每名患者的假名需一次求值，`linkage make` 需两次。每次求值都可用来查找一个人，\
                 因此只申请所需的数量。",
            ),
            ("label", "研究的标签：a-z、0-9 和连字符；标签是公开的"),
            ("quota", "一家医院及其合计最多可申请的求值次数；每家医院给出一次"),
            ("variants", "用于基因关联分析：变异清单，格式同 VCF。此时配额为人数"),
            ("term", "密钥自现在起可使用多久"),
            ("approve", "同时代表本院批准这些条款"),
            GENESIS,
        ],
    ),
    (
        "study approve",
        &[
            ("about", "代表本医院批准所提条款"),
            (
                "after",
                "示例：\
                 \n  medveil study approve hospital-1/diabetes --revision 1 --account \
                 administrator.key",
            ),
            STUDY,
            ("revision", "已用 `study show` 读过的条款版本号"),
            GENESIS,
        ],
    ),
    (
        "study reshare",
        &[
            ("about", "向成员重新分发同一密钥的份额，使被盗的份额失效"),
            (
                "after",
                "示例：\n  medveil study reshare hospital-1/diabetes --account administrator.key",
            ),
            STUDY,
            GENESIS,
        ],
    ),
    (
        "study close",
        &[
            ("about", "永久关闭研究：成员随即销毁其密钥"),
            (
                "after",
                "示例：\n  medveil study close hospital-1/diabetes --account administrator.key",
            ),
            STUDY,
            GENESIS,
        ],
    ),
    (
        "study list",
        &[("about", "列出已批准且未关闭的研究"), ("after", "示例：\n  medveil study list")],
    ),
    (
        "study show",
        &[
            ("about", "显示研究的配额、用量及密钥持有者"),
            ("after", "示例：\n  medveil study show hospital-1/diabetes"),
            STUDY,
        ],
    ),
    (
        "deid",
        &[("genesis", "用于要求联盟假名的方案：按此创世文件核验研究的密钥，不论节点如何声称")],
    ),
    ("linkage", &[("about", "使同一患者在一项研究的各家医院得到同一假名")]),
    (
        "linkage make",
        &[
            ("about", "向成员取得本院患者在该研究中的假名；成员看不到任何患者"),
            (
                "after",
                "示例：\
                 \n  medveil linkage make hospital-1/diabetes patients.csv --plan plan.toml --key \
                 hospital.key --out links.csv --account administrator.key\
                 \n  medveil deid extract/ --plan plan.toml --key hospital.key --study \
                 hospital-1/diabetes --out release\n\n\
                 方案须以 `pseudonymize = { linkage = \"consortium\" }` 处理患者编号。\
                 对同一个表再次执行不扣除配额。",
            ),
            STUDY,
            ("input", "列有该研究患者的表"),
            ("plan", "发布所用的方案"),
            ("key", "医院的密钥文件；代码写入其旁的对照表"),
            ("out", "关联文件，交给汇总各院发布的一方"),
            ("subject", "本院患者编号所在的列 [默认：自动识别]"),
            ("id", "居民身份证号所在的列 [默认：自动识别]"),
            ("name", "患者姓名所在的列 [默认：自动识别]"),
            ("born", "出生日期所在的列 [默认：自动识别]"),
            ("dry_run", "只说明将读取哪些列、需要多少次求值"),
            GENESIS,
        ],
    ),
    (
        "linkage match",
        &[
            ("about", "把各医院的关联文件合并为个人，并给出匹配率"),
            ("after", "示例：\n  medveil linkage match links/ --out persons.csv"),
            ("inputs", "各医院的关联文件，或存放这些文件的文件夹"),
            ("out", "写入每个假名所属个人的文件 [默认：只给出匹配率]"),
        ],
    ),
    ("genomics", &[("about", "基于多家医院的加密计数，检验变异与疾病的关联")]),
    (
        "genomics contribute",
        &[
            ("about", "统计本院病例与对照的等位基因，加密后交给发起机构"),
            (
                "after",
                "示例：\
                 \n  medveil genomics contribute research-1/t2d cohort.vcf.gz --variants \
                 variants.vcf --phenotypes status.csv --out hospital-1.counts --account \
                 administrator.key",
            ),
            STUDY,
            ("inputs", "含本院样本的 VCF 文件，可经 gzip 或 bgzip 压缩"),
            ("variants", "研究的变异清单"),
            ("phenotypes", "说明哪些样本是病例、哪些是对照的表"),
            ("sample", "该表中样本所在的列 [默认：`样本` 列，或第一列]"),
            ("status", "该表中状态所在的列 [默认：`状态` 列，或第二列]"),
            ("case", "病例的状态值 [默认：病例 或 case]"),
            ("control", "对照的状态值 [默认：对照 或 control]"),
            ("absent", "所有 VCF 都没有某个变异时的含义 [默认：视为错误]"),
            ("absent=reference", "所有人都是参考型"),
            ("absent=missing", "未分型；发起机构和成员会知道这一点"),
            ("out", "加密计数文件，交给发起机构"),
            GENESIS,
        ],
    ),
    (
        "genomics finalise",
        &[
            ("about", "核验各医院的计数，请成员解密其合计，并写出报告"),
            (
                "after",
                "示例：\
                 \n  medveil genomics finalise research-1/t2d hospital-*.counts --variants \
                 variants.vcf --out result --account administrator.key\n\n\
                 一项研究只能定案一次：此后不能再增减医院。",
            ),
            STUDY,
            ("inputs", "该研究全部医院的文件"),
            ("variants", "研究的变异清单"),
            ("out", "存放结果和报告的文件夹"),
            GENESIS,
        ],
    ),
    (
        "bench linkage",
        &[
            ("about", "成员与医院计算研究假名的速度；七个成员中一个停机、一个作假"),
            ("after", "示例：\n  medveil bench linkage\n\n全部在一个进程中进行，不含网络与账本。"),
            ("patients", "患者人数；每人需两次求值"),
        ],
    ),
];
