//! The Chinese help of the commands that set up a member: its node, staff, sources and plans.

use super::Texts;

const GENESIS: (&str, &str) = ("genesis", "只为此创世文件的链签署，不论节点如何声称");

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    (
        "node card",
        &[
            ("about", "生成成员的密钥，以及交给发起方或推荐方的公开成员卡"),
            (
                "after",
                "示例：\n  medveil node card hospital-1 --name Riverside --role hospital --address \
                 node.hospital-1.example:7001",
            ),
            ("organisation", "账本上的机构标识：小写字母、数字和连字符"),
            ("name", "机构名称"),
            ("role", "角色：hospital、regulator、research、public-health、insurer 或 operator"),
            ("address", "其他成员连接其节点的地址，HTTP 使用下一个端口；省略则不设节点"),
            ("genesis", "联盟的创世文件（联盟已成立时）"),
            ("second_administrator", "第二名管理员的公钥，或存有该公钥的文件"),
            ("crypto_suite", "新联盟的密码套件，各创始成员须一致 [默认：international]"),
            ("crypto_suite=international", "国际算法：Ed25519、SHA-256、ChaCha20 和 AES"),
            ("crypto_suite=national", "国密算法：SM2、SM3 和 SM4"),
            ("suite", "管理员密钥的签名算法"),
            ("suite=ed25519", "Ed25519"),
            ("suite=sm2", "国密 SM2（含 SM3）"),
            ("dir", "成员文件夹，须不存在或为空 [默认：机构标识]"),
        ],
    ),
    (
        "node join",
        &[
            ("about", "在联盟成立或获准加入后，补全成员文件夹"),
            (
                "after",
                "示例：\n  medveil node join --dir hospital-1 --genesis genesis.toml \
                 --tls-certificate http.crt --tls-key http.key\n\n\
                 后加入的成员还须用 --node 指定现有成员的节点，\
                 并以文件夹中的 keys/administrator.key 签名。",
            ),
            ("dir", "`node card` 生成的文件夹"),
            ("genesis", "联盟的创世文件"),
            ("tls_certificate", "节点 API 的证书链（PEM）"),
            ("tls_key", "证书的私钥"),
            ("behind_proxy", "不启用 TLS，由反向代理为访问者加密"),
            ("member", "某成员的 HTTP 地址（其未使用共识端口的下一个端口时）"),
            ("run", "随后运行节点，同 `node run`"),
        ],
    ),
    (
        "governance propose admit",
        &[("about", "凭成员卡接纳机构（见 `medveil node card`）"), ("card", "成员卡"), GENESIS],
    ),
    (
        "account add",
        &[
            ("about", "凭同事的公钥开立账户，或修改其姓名和登录名"),
            (
                "after",
                "示例：\n  medveil account add --public-key anna.pub --name Anna --account \
                 administrator.key\n\n姓名和登录名只保存在节点上，不写入账本。",
            ),
            ("public_key", "同事的公钥，或存有该公钥的文件（`account new --public-out`）"),
            ("capacity", "staff、administrator 或 custodian [默认：staff]"),
            ("name", "姓名，同事和监管机构可见；留空则删除"),
            ("login", "单点登录所用的标识；留空则删除"),
            ("email", "接收本节点待办通知的邮箱；留空则删除"),
            GENESIS,
        ],
    ),
    (
        "account list",
        &[
            ("about", "列出机构的员工账户及姓名"),
            ("after", "示例：\n  medveil account list --account administrator.key"),
            ("organisation", "其他机构，仅限监管机构查询；姓名保存在该机构的节点上"),
        ],
    ),
    (
        "account close",
        &[
            ("about", "永久关闭同事或另一名管理员的账户"),
            ("after", "示例：\n  medveil account close Anna --account administrator.key"),
            ("holder", "持有人的姓名或登录名，或账户标识"),
            GENESIS,
        ],
    ),
    (
        "dataset add",
        &[
            ("about", "检查数据源并添加到运行中的节点，由节点登记和发布"),
            (
                "after",
                "示例：\n  medveil dataset add extract/ --label visits --dir hospital-1\n\n\
                 请以节点的系统用户运行。此命令会生成数据集密钥，之后请备份节点。",
            ),
            (
                "source",
                "文件夹、文件、数据库（odbc:..）、FHIR 服务器（fhir:..）或 PACS（dicomweb:..）",
            ),
            ("label", "数据集的公开名称：小写字母、数字和连字符"),
            ("dir", "运行中节点的文件夹"),
            ("patient", "知情同意所用患者编号所在的列 [默认：自动推断]"),
            ("schema", "源数据字典（同 `deid --schema`）；将替换 plans/schemas/LABEL.toml"),
            ("plan", "此数据集的新合同默认采用的方案：文件，或内置方案的名称"),
            ("consents", "随后登记此文件中患者的决定，同 `consent import`；可重复"),
            ("form_of", "表单文件；未提供摘要的决定使用其 SHA-256"),
            ("classes", "各列的数据类别；该文件将替换 plans/classes/LABEL.toml"),
            ("queries", "用于数据库：SQL 文件或其所在文件夹"),
            ("key", "密钥文件（该标签已用 `dataset register` 登记时）[默认：生成新密钥]"),
            ("level", "敏感级别，1 至 5 [默认：含直接标识符为 4，否则为 3]"),
            ("hashes", "叶子和树所用的杂凑算法"),
            ("hashes=international", "国际算法（SHA-256）"),
            ("hashes=national", "国密算法（SM3）"),
            ("dry_run", "只检查数据源，不添加"),
            (
                "issuer",
                "患者编号的编号机构：`hospital`（本院），或其他系统的名称。第二个数据集起必填",
            ),
            ("numbers", "另一列患者编号，如 person_source_value=hospital；可重复"),
        ],
    ),
    (
        "dataset numbers",
        &[
            ("about", "查看或注明数据集的编号机构，以及哪些决定能在其中找到患者"),
            (
                "after",
                "示例：\n  medveil dataset numbers visits --dir hospital-1\
                 \n  medveil dataset numbers omop --numbers person_source_value=hospital \
                 --dir hospital-1",
            ),
            ("label", "数据集的标签"),
            ("dir", "运行中节点的文件夹"),
            ("dry_run", "只显示效果，不作更改"),
            (
                "issuer",
                "患者编号的编号机构：`hospital`（本院），或其他系统的名称。第二个数据集起必填",
            ),
            ("numbers", "另一列患者编号，如 person_source_value=hospital；可重复"),
        ],
    ),
    (
        "contract plan",
        &[
            ("about", "显示合同的去标识化方案"),
            ("after", "示例：\n  medveil contract plan hospital-1/pooled --account steward.key"),
            ("contract", "合同：机构/标签，或其标识"),
            ("attach", "先将此方案交给本机构节点，用于发布时未附方案的合同"),
        ],
    ),
];
