//! The Chinese help of networks and nodes.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    (
        "demo",
        &[
            ("about", "在本机运行一个完整的联盟：五家医院、两家监管机构"),
            (
                "after",
                "示例：\n  medveil demo\n  medveil demo --study --exit\
                 \n  medveil demo --tour --exit\
                 \n  medveil demo --dir trial --port 9000 --exit\n\n\
                 按 Ctrl-C 停止。下次启动将继续同一条链；删除 DIR 即可重新开始。",
            ),
            ("dir", "联盟所在文件夹；首次启动时创建"),
            (
                "patients",
                "每家医院的合成患者人数，首次启动时生成 [默认：300，使用 --tour 时为 2000]",
            ),
            (
                "tour",
                "先对一家医院的数据表去标识化，再逐步演示数据集在联盟中的流转。\
                 未指定 --dir 时，再次演示会使用带编号的新文件夹",
            ),
            ("study", "用一两屏的篇幅演示一项研究：授权、申请、交付、撤回"),
            ("crypto_suite", "联盟的密码套件，首次启动时选定 [默认：international]"),
            ("crypto_suite=international", "国际算法：Ed25519、SHA-256、ChaCha20 和 AES"),
            ("crypto_suite=national", "国密算法：SM2、SM3 和 SM4"),
            ("port", "各节点依次使用 127.0.0.1 的此端口及其后六个端口提供 HTTP 服务"),
            ("exit", "展示完毕即停止"),
            ("json", "以一个 JSON 对象代替表格输出"),
        ],
    ),
    ("network", &[("about", "生成联盟的创世文件，以及每个成员的文件夹")]),
    (
        "network new",
        &[
            ("about", "生成联盟的创世文件，以及每个成员的文件夹"),
            (
                "after",
                "示例：
  medveil network new --members members.toml --out consortium

members.toml：
  chain = \"harbour-health\"
  relying-party = { id = \"wallet.example.cn\", origins = [\"https://wallet.example.cn\"] }
  cards = [\"hospital-1/card.toml\", \"hospital-2/card.toml\"]    # 来自 `medveil node card`

也可不用成员卡，在名单中逐一描述成员，由本命令生成其文件夹：
  [[member]]
  organisation = \"hospital-1\"
  name = \"第一医院\"
  role = \"hospital\"                 # hospital、regulator、research、public-health、insurer、\
  operator
  address = \"10.0.0.1:7001\"         # 其他成员连接其节点的地址；不写则没有验证者席位
  http = \"10.0.0.1:8080\"            # 人员及其他成员节点访问其 API 的地址
  tls = { certificate = \"keys/http.crt\", key = \"keys/http.key\" }    # 或 behind-proxy = true

自行生成密钥的成员（`medveil node key`、`medveil account new`）以 node-key、\
custodian-key = \"ed25519:HEX\" 和 administrator-key = \"ed25519:HEX\" 或 \"sm2:HEX\" 给出公钥；\
suite = \"sm2\" 为管理员生成 SM2 密钥。\
crypto-suite = \"national\" 表示创建使用 SM2、SM3 和 SM4 的链。thresholds、parameters、\
epoch-length 与 time-ms 的写法同创世文件；issuers = [\"PEM\"] 接纳 SM2 密钥的证书签发机构。",
            ),
            ("members", "成员清单（TOML），或用 - 表示标准输入"),
            ("out", "写入此文件夹，须尚不存在"),
        ],
    ),
    ("node", &[("about", "运行成员节点，查看其状态，生成和恢复快照")]),
    (
        "node run",
        &[
            ("about", "运行成员节点，直到被要求停止"),
            (
                "after",
                "示例：\n  medveil node run --dir consortium/hospital-1\n\n\
                 收到 Ctrl-C 或 SIGTERM 后，待全部内容写入磁盘即停止；再次收到则立即停止。",
            ),
            ("dir", "成员的文件夹"),
            ("http", "在此地址提供 HTTP 服务，而不用 node.toml 中的地址"),
            ("stop_with_parent", "标准输入结束时停止：供启动多个节点的进程使用，以免遗留节点"),
        ],
    ),
    (
        "node status",
        &[
            ("about", "查看节点状态：所在链、高度、可联系到的成员"),
            (
                "after",
                "示例：\n  medveil node status\
                 \n  medveil node status --dir consortium/hospital-1\n\n\
                 节点当前不可依赖时，退出码为 1。",
            ),
            ("dir", "通过节点自身的套接字，查看在此文件夹上运行的节点"),
        ],
    ),
    (
        "node can-stop",
        &[
            ("about", "停止节点前，确认其余验证者的票数足以出块"),
            (
                "after",
                "示例：\n  medveil node can-stop --dir hospital-1\n\n\
                 若停止本节点后无法出块，退出码为 1。",
            ),
            ("dir", "成员的文件夹"),
        ],
    ),
    (
        "node snapshot",
        &[
            ("about", "把运行中节点的状态写入文件，供另一节点以此开始"),
            (
                "after",
                "示例：\
                 \n  medveil node snapshot --dir consortium/hospital-1 --out monday.snapshot\n\n\
                 文件含账本内容，不含密钥。以此开始的节点会依据创世文件核验全部内容。",
            ),
            ("dir", "成员的文件夹"),
            ("out", "写入此文件，须尚不存在"),
        ],
    ),
    (
        "node backup",
        &[
            ("about", "在节点运行时备份其密钥、设置、方案、私有数据和链"),
            (
                "after",
                "示例：\n  medveil node backup --dir hospital-1 --out monday.backup\n\n\
                 备份以 `node recovery-key` 生成的密钥加密。",
            ),
            ("dir", "成员的文件夹"),
            ("out", "写入此文件夹，须尚不存在"),
        ],
    ),
    (
        "node recovery-key",
        &[
            ("about", "生成用于打开此后备份的恢复密钥，须保存在节点之外"),
            (
                "after",
                "示例：\n  medveil node recovery-key --dir hospital-1 --out recovery.key\n\n\
                 节点只在 keys/recovery.pub 中保存其公钥。此前的密钥仍然有效，\
                 删去其中相应的行即可停用。",
            ),
            ("dir", "成员的文件夹"),
            ("out", "写入此密钥文件，须在成员的文件夹之外且尚不存在"),
        ],
    ),
    (
        "node restore",
        &[
            ("about", "从备份重建节点，或让尚无数据的节点从快照开始"),
            (
                "after",
                "示例：\
                 \n  medveil node restore --from monday.backup --recovery-key recovery.key --dir \
                 hospital-1\
                 \n  medveil node restore --from monday.snapshot --dir consortium/hospital-1\
                 \n  medveil node run --dir consortium/hospital-1\n\n\
                 丢失数据的验证者到下一纪元才恢复投票，以免重复投票。若 keys/node.starts 也已丢失，\
                 请改用新密钥（`governance rotate-validator`）。",
            ),
            ("from", "备份或快照"),
            ("recovery_key", "能打开此备份的密钥文件"),
            ("snapshot", "与备份同用：改从此快照恢复链"),
            ("dir", "成员的文件夹"),
        ],
    ),
    (
        "node key",
        &[
            ("about", "生成节点密钥，并输出用于成员清单的公钥"),
            ("after", "示例：\n  medveil node key --out keys/node.key"),
            ("out", "写入此密钥文件，须尚不存在"),
        ],
    ),
];
