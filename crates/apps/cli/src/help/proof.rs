//! The Chinese help of proofs.

use super::Texts;

const GENESIS: (&str, &str) = ("genesis", "只为此创世文件的链签署，不论节点如何声称");
const KEY: (&str, &str) = ("key", "医院的凭证密钥文件");
const OFFER: (&str, &str) = ("offer", "证明请求文件");
const RESULT: (&str, &str) = ("out", "存放报告和证据的文件夹");
const WALLET: (&str, &str) = ("wallet", "患者的密钥文件");

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("proof", &[("about", "证明有关一名患者的事实，而不出示病历")]),
    (
        "proof publish-key",
        &[
            ("about", "医院：发布用于签署凭证的密钥"),
            (
                "after",
                "示例：\
                 \n  medveil proof publish-key --key credentials.key --account administrator.key",
            ),
            ("key", "医院的凭证密钥文件；不存在则生成"),
            ("replace", "更换已发布的密钥，其下的凭证全部失效"),
            GENESIS,
        ],
    ),
    (
        "proof request",
        &[
            ("about", "患者：向医院申请只有本人才能使用的凭证"),
            (
                "after",
                "示例：\
                 \n  medveil proof request hospital-1 --wallet patient.key --out request.json",
            ),
            ("hospital", "保存病历的医院"),
            WALLET,
            ("out", "申请文件"),
        ],
    ),
    (
        "proof issue",
        &[
            ("about", "医院：从本院的表中签署一名患者的诊断和检验结果"),
            (
                "after",
                "示例：\
                 \n  medveil proof issue diagnoses.csv labs.csv --patient P0000017 --request \
                 request.json --key credentials.key --out credentials.json --account \
                 administrator.key\
                 \n  medveil proof issue visits.csv --measure hba1c=% --patient P0000017 --key \
                 credentials.key --out credentials.json --account administrator.key\n\n\
                 请核实申请人的身份。任何能读取凭证文件的人都能得知其中的记录。",
            ),
            ("inputs", "诊断或检验结果的表，或其所在的文件夹"),
            ("patient", "患者在表中的编号"),
            ("known_as", "提问方指称患者所用的号码，如身份证号 [默认：同 --patient]"),
            ("request", "患者的申请文件 [默认：凭证由医院自己持有]"),
            KEY,
            ("out", "凭证文件"),
            ("schema", "源数据字典，用于说明各列的含义"),
            ("subject", "本院患者编号所在的列 [默认：自动识别]"),
            ("code", "ICD-10 编码所在的列；可多次给出 [默认：自动识别]"),
            ("test", "各行检验项目所在的列；名称和代码可各给一次 [默认：自动识别]"),
            ("value", "各行结果所在的列 [默认：自动识别]"),
            ("unit", "各行单位所在的列 [默认：自动识别]"),
            ("measure", "以表头为项目名称的结果列，及其单位"),
            ("date", "各行日期所在的列 [默认：自动识别]"),
        ],
    ),
    (
        "proof revoke",
        &[
            ("about", "医院：吊销一名患者的全部凭证"),
            (
                "after",
                "示例：\
                 \n  medveil proof revoke --patient P0000017 --key credentials.key --account \
                 administrator.key",
            ),
            ("patient", "患者编号，与 `proof issue --patient` 所用的相同"),
            KEY,
            ("unlisted", "即使密钥旁的签发清单中没有该患者，也予吊销"),
            GENESIS,
        ],
    ),
    (
        "proof offer",
        &[
            ("about", "请求证明有关一名患者的事实"),
            (
                "after",
                "示例：\
                 \n  medveil proof offer --hospital hospital-1 --patient P0000017 --fact \
                 'diagnosis E10-E14' --fact 'HbA1c >= 6.5 %' --purpose health-research --out \
                 offer.json --account researcher.key\n\n\
                 所有成员都能读到问题，但不知所指何人。文件载明了患者，只能交给其本人。",
            ),
            ("hospital", "以哪家医院的记录为准"),
            ("patient", "凭证中指称该患者的号码；账本不会得到它"),
            (
                "fact",
                "一项条件，如 'diagnosis E10-E14' 或 'HbA1c >= 6.5 % since 2026-06-01'；至多四项",
            ),
            ("purpose", "提问的目的，将向患者显示"),
            ("term", "自现在起多久之内接受证明；至多 30d"),
            ("out", "交给患者的文件"),
            GENESIS,
        ],
    ),
    (
        "proof refresh",
        &[
            ("about", "把医院最新的吊销写入证明请求文件"),
            ("after", "示例：\n  medveil proof refresh offer.json --account researcher.key"),
            OFFER,
        ],
    ),
    (
        "proof make",
        &[
            ("about", "患者或医院：生成证明以答复请求；不访问节点"),
            (
                "after",
                "示例：\
                 \n  medveil proof make offer.json --credentials credentials.json --wallet \
                 patient.key --out proof.json\
                 \n  medveil proof make offer.json --credentials credentials.json --key \
                 credentials.key --out proof.json\n\n\
                 无法证明时退出码为 1。本命令不发送任何内容；得到证明的人即知答案为“是”。",
            ),
            OFFER,
            ("credentials", "患者的凭证"),
            WALLET,
            ("key", "医院的凭证密钥；用于医院签发给自己的凭证"),
            ("out", "证明文件"),
        ],
    ),
    (
        "proof verify",
        &[
            ("about", "请每个节点核验针对本机构请求的证明"),
            (
                "after",
                "示例：\
                 \n  medveil proof verify offer.json proof.json --out result --account \
                 researcher.key\n\n证明不成立时退出码为 1。",
            ),
            OFFER,
            ("proof", "证明文件"),
            RESULT,
            GENESIS,
        ],
    ),
    (
        "proof show",
        &[
            ("about", "查看请求是否已获证明，以及是否确指文件所载的患者"),
            (
                "after",
                "示例：\n  medveil proof show offer.json --out result --account researcher.key\
                 \n  medveil proof show offer.json --evidence result/offer.evidence --genesis \
                 genesis.toml\n\n未获证明，或所指患者与文件不符时，退出码为 1。",
            ),
            OFFER,
            ("evidence", "不访问节点，改为核验此证据文件"),
            ("genesis", "只采信可由此创世文件证实的内容"),
            RESULT,
        ],
    ),
    (
        "bench proof",
        &[
            ("about", "单项事实证明的大小，以及生成与核验的用时"),
            (
                "after",
                "示例：\n  medveil bench proof\n  medveil bench proof --revocations 1000\n\n\
                 单线程，不含网络与账本。",
            ),
            ("proofs", "证明的个数；报告其中位数"),
            ("revocations", "凭证签发之后被吊销的其他患者人数"),
            ("largest", "测量账本所接受的最大问题，而非糖尿病与 HbA1c"),
        ],
    ),
];
