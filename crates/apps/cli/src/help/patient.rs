//! The Chinese help of patients, consents, destructions and incidents.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("consent", &[("about", "给予、缩小、撤回和列出患者授权")]),
    (
        "consent grant",
        &[
            ("about", "给予授权：允许某些用途，禁止某些用途"),
            (
                "after",
                "示例：\
                 \n  medveil consent grant --permit disease-research --recipient research --for \
                 730d --account wallet.key\
                 \n  medveil consent grant --permit health-research --deny \
                 genetic-research,ancestry-research --account wallet.key\
                 \n  medveil consent grant --provisions sentences.toml --account wallet.key\n\n\
                 没有语句允许的即不允许；禁止优先于一切允许，包括其他授权中的允许，\
                 且在撤回之前一直有效。\
                 允许某一用途即允许其所含的用途（见 docs/spec/vocabulary.md）。\n\
                 授权可随时缩小或撤回，在收录它的区块内生效。",
            ),
            ("permit", "允许的用途"),
            ("deny", "禁止的用途，优先于任何允许"),
            ("recipient", "接收方：角色或机构标识 [默认：任何机构]"),
            ("class", "数据类别 [默认：全部]"),
            (
                "commerce",
                "商业用途：excluded（不含）、included（包含）或 only（仅限）[默认：允许时不含，\
                 禁止时包含]",
            ),
            ("study", "只针对某一研究，写作 发起机构/标签；账本只得到标签值，不得到研究名称"),
            ("salt", "标签值的盐值，由患者与医院共有"),
            ("lasting", "“允许”自即日起的期限，如 730d；最长十年 [默认：365d]"),
            ("provisions", "写有授权语句的 TOML 或 JSON 文件：[[provision]] 及其全部内容"),
            ("patient", "由监护人代签时，患者的账号 [默认：签署的账户]"),
            ("form_of", "向患者出示的知情同意书；其 SHA-256 上链"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "consent import",
        &[
            ("about", "从表格或 FHIR 导入同意、拒绝和撤回记录（医院）"),
            ("after", "示例：\n  medveil consent import consents.csv --dir hospital-1"),
            ("dir", "成员文件夹"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
            ("form", "表单版本，用于未注明版本的记录"),
            ("form_of", "表单文件，其 SHA-256 用于未注明摘要的记录"),
            ("keep_broader", "范围较窄的同意与患者已有的较宽同意并存，而不取代后者"),
            ("issuer", "患者编号的编号机构 [默认：hospital]"),
            ("files", "表格，或 FHIR Consent 资源（JSON、NDJSON）"),
            ("eu_recipients", "用于 MII 同意：达到欧盟数据保护水平的成员，以逗号分隔"),
            ("confirm_collection", "用于 MII 同意：确认数据集只收录各表单允许采集的数据"),
            ("accept_loss", "恢复备份后仍有记录无法找回时继续，并在账本上声明丢失"),
        ],
    ),
    (
        "consent holds",
        &[
            ("about", "列出未能生效、导致发布暂停的拒绝和撤回记录（医院）"),
            ("after", "示例：\n  medveil consent holds --dir hospital-1"),
            ("dir", "成员文件夹"),
        ],
    ),
    (
        "consent resolve",
        &[
            ("about", "处理导致发布暂停的拒绝或撤回记录（医院）"),
            (
                "after",
                "示例：\n  medveil consent resolve 3f9a61c07d2e --record P0042 --dir hospital-1\
                 \n  medveil consent resolve --all-unknown --dismiss --dir hospital-1",
            ),
            ("dir", "成员文件夹"),
            ("holds", "`consent holds` 列出的编号"),
            ("all_conflicting", "所有记录不一致的编号"),
            ("all_unknown", "所有在各数据集中查无此患者的记录"),
            ("record", "使该记录对本院数据集中此编号的患者生效"),
            ("dismiss", "恢复发布：已核实无需再排除数据集中的任何患者"),
        ],
    ),
    (
        "consent merge",
        &[
            ("about", "注明两个编号属于同一人，使拒绝和撤回对两者均生效（医院）"),
            ("after", "示例：\n  medveil consent merge P0042 checkups:1017 --dir hospital-1"),
            ("dir", "成员文件夹"),
            ("one", "患者编号：本院编号，或 编号机构:编号"),
            ("other", "另一个编号"),
        ],
    ),
    (
        "consent split",
        &[
            ("about", "注明两个编号属于两个人，并撤销其合并（医院）"),
            ("after", "示例：\n  medveil consent split P0042 P0043 --dir hospital-1"),
            ("dir", "成员文件夹"),
            ("one", "患者编号：本院编号，或 编号机构:编号"),
            ("other", "另一个编号"),
        ],
    ),
    (
        "consent retract",
        &[
            ("about", "撤销登记在错误编号下的同意（医院）"),
            (
                "after",
                "示例：\n  medveil consent retract --record P0042 --dir hospital-1\n\n\
                 拒绝和撤回记录不受影响。患者改变主意的，请改为登记撤回。",
            ),
            ("dir", "成员文件夹"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
            ("record", "这些同意所登记在的编号"),
        ],
    ),
    (
        "consent record",
        &[
            ("about", "代录患者在表单上作出的一项决定（医院）"),
            (
                "after",
                "示例：\n  medveil consent record withdrawal --record P0042 --form v2 \
                 --form-of signed.pdf --dir hospital-1",
            ),
            ("dir", "成员文件夹"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
            ("form", "表单版本，用于未注明版本的记录"),
            ("form_of", "表单文件，其 SHA-256 用于未注明摘要的记录"),
            ("record", "患者在本院数据集中的编号"),
            ("keep_broader", "范围较窄的同意与患者已有的较宽同意并存，而不取代后者"),
            ("issuer", "患者编号的编号机构 [默认：hospital]"),
            ("decision", "consent（同意）、objection（拒绝）或 withdrawal（撤回）"),
            ("date", "表单日期 [默认：今天]"),
            ("purpose", "用途，以逗号分隔 [拒绝和撤回默认：全部]"),
            ("study", "仅限一项研究，写作 发起机构/标签"),
            ("recipient", "角色或机构，以逗号分隔 [默认：任何机构]"),
            ("class", "数据类别，以逗号分隔 [默认：全部]"),
            ("commerce", "商业用途：excluded、included 或 only"),
            ("until", "同意有效期的最后一天；拒绝没有期限 [默认：十年]"),
        ],
    ),
    (
        "consent extract",
        &[
            ("about", "为患者或审计人员导出代录的决定及其证明（医院）"),
            (
                "after",
                "示例：\n  medveil consent extract --record P0042 --dir hospital-1 \
                 --out proof.json",
            ),
            ("dir", "成员文件夹"),
            ("record", "患者在本院数据集中的编号"),
            ("seed", "改为按审计人员提供的种子抽样"),
            ("size", "抽样次数"),
            ("out", "要写入的文件，含患者编号"),
        ],
    ),
    (
        "consent verify",
        &[
            ("about", "离线核验代录决定的摘录"),
            ("after", "示例：\n  medveil consent verify proof.json --genesis genesis.toml"),
            ("file", "摘录文件"),
            ("genesis", "链的创世文件"),
            ("seed", "核对样本确由此种子抽出"),
            ("size", "抽样次数"),
            ("forms", "核对此文件夹中有每项决定的表单"),
        ],
    ),
    (
        "patient letters",
        &[
            ("about", "批量邀请患者，并生成带二维码的邀请函（医院）"),
            (
                "after",
                "示例：\n  medveil patient letters patients.csv --dir hospital-1 \
                 --wallet https://example.org/wallet --out letters.html",
            ),
            ("dir", "成员文件夹"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
            ("file", "含 `patient` 列的表格，最多 10,000 名患者"),
            ("wallet", "“我的数据”页面的地址，用于二维码"),
            ("lasting", "登记码的有效期，最长 90d"),
            ("out", "要打印的 HTML 文件，每名患者一页"),
        ],
    ),
    (
        "consent narrow",
        &[
            ("about", "缩小授权；要允许更多，请另行授权"),
            (
                "after",
                "示例：\
                 \n  medveil consent narrow \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --permit \
                 disease-research --recipient research-1 --account wallet.key\n\n\
                 未给出 --class、--for、--recipient 时，沿用该授权首个允许语句的内容。",
            ),
            ("consent", "授权标识"),
            ("permit", "允许的用途"),
            ("deny", "禁止的用途，优先于任何允许"),
            ("recipient", "接收方：角色或机构标识 [默认：任何机构]"),
            ("class", "数据类别 [默认：全部]"),
            (
                "commerce",
                "商业用途：excluded（不含）、included（包含）或 only（仅限）[默认：允许时不含，\
                 禁止时包含]",
            ),
            ("study", "只针对某一研究，写作 发起机构/标签；账本只得到标签值，不得到研究名称"),
            ("salt", "标签值的盐值，由患者与医院共有"),
            ("lasting", "“允许”自即日起的期限，如 730d；最长十年 [默认：365d]"),
            ("provisions", "写有授权语句的 TOML 或 JSON 文件：[[provision]] 及其全部内容"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "consent withdraw",
        &[
            ("about", "撤回授权，随时可撤，无需理由"),
            (
                "after",
                "示例：\
                 \n  medveil consent withdraw \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --account \
                 wallet.key\n\n\
                 在收录它的区块内生效：有关申请重新裁决，可能依据此授权的发布不再可访问。",
            ),
            ("consent", "授权标识"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "consent list",
        &[
            ("about", "列出授权：某位患者的全部授权，或最新的授权"),
            (
                "after",
                "示例：\
                 \n  medveil consent list --patient \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08\
                 \n  medveil consent list --organisation hospital-1",
            ),
            ("patient", "只列出该患者的（以其账号指明）"),
            ("organisation", "只列出该机构的"),
        ],
    ),
    (
        "consent show",
        &[
            ("about", "查看授权"),
            (
                "after",
                "示例：\
                 \n  medveil consent show \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            ("consent", "授权标识"),
        ],
    ),
    ("patient", &[("about", "建立患者账号，绑定密钥，指定监护人")]),
    (
        "patient invite",
        &[
            ("about", "为患者建立账号，并生成交给患者的登记码（医院）"),
            (
                "after",
                "示例：\
                 \n  medveil patient invite --code-out code.txt --account administrator.key\n\n\
                 登记码只在此显示一次，不会出现在账本上。持有者即可绑定密钥：只可交给患者本人。\n\
                 账号不透露患者是谁；由医院记录其归属。",
            ),
            ("lasting", "登记码的有效期，最长 90d"),
            ("guardian", "可代此患者操作者的账号，如儿童的父母"),
            ("code_out", "把登记码写入此文件（仅所有者可读），而不显示"),
            ("record", "患者在本院数据集中的编号：托管程序将账号与这些记录关联"),
            ("dir", "与 --record 同用：成员的文件夹"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "patient link",
        &[
            ("about", "将已有的患者账号关联到病历（医院）"),
            (
                "after",
                "示例：\n  medveil patient link \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --record P0042 --dir hospital-1",
            ),
            ("patient", "患者账号"),
            ("record", "患者在本院数据集中的编号"),
            ("dir", "成员的文件夹"),
        ],
    ),
    (
        "patient enrol",
        &[
            ("about", "凭登记码把密钥绑定到账号（患者）"),
            (
                "after",
                "示例：\n  medveil patient enrol --code code.txt --out wallet.key\
                 \n  medveil patient enrol --code - --out wallet.key < code.txt\n\n\
                 新密钥生成后保存在 wallet.key 中，此后由它签署授权。登记码随即失效。",
            ),
            ("code", "写有登记码的文件；- 表示标准输入"),
            ("out", "患者的密钥文件"),
            ("suite", "签名算法"),
            ("suite=ed25519", "Ed25519"),
            ("suite=sm2", "国密 SM2（含 SM3）"),
        ],
    ),
    (
        "patient reenrol",
        &[
            ("about", "为遗失密钥的患者更换密钥（先由医院申请，再由监护人或 72 小时后由医院完成）"),
            (
                "after",
                "示例：\n  medveil account new --out new-wallet.key     （患者执行，显示公钥）\
                 \n  medveil patient reenrol \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --wallet \
                 ed25519:HEX --account administrator.key\n\n\
                 先由医院申请；仍持有旧密钥者可在 72 小时内提出异议。期满后再次申请即完成；\
                 监护人申请相同更换则立即完成。",
            ),
            ("patient", "患者账号"),
            ("wallet", "新密钥的公钥，写作 ed25519:HEX、sm2:HEX 或 webauthn:HEX"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "patient object",
        &[
            ("about", "对更换本人密钥提出异议（患者）"),
            ("after", "示例：\n  medveil patient object --account wallet.key"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "patient guardians",
        &[
            ("about", "指定可代本人操作的监护人，取代此前的监护人（患者）"),
            (
                "after",
                "示例：\
                 \n  medveil patient guardians \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --account \
                 wallet.key\n\n\
                 监护人须为本院其他已绑定密钥的患者，最多四位；不给出时，无人可代为操作。",
            ),
            ("guardian", "监护人的账号"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "patient list",
        &[
            ("about", "列出患者账号，最新的在前"),
            ("after", "示例：\n  medveil patient list --organisation hospital-1"),
            ("organisation", "只列出该机构的"),
        ],
    ),
    (
        "patient show",
        &[
            ("about", "查看患者账号：所属医院、是否已绑定密钥、监护人"),
            (
                "after",
                "示例：\
                 \n  medveil patient show \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            ("patient", "患者账号"),
        ],
    ),
    ("destruction", &[("about", "下令销毁，证明已销毁")]),
    (
        "destruction order",
        &[
            ("about", "下令销毁发布或托管对象"),
            (
                "after",
                "示例：\
                 \n  medveil destruction order \
                 release/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --cause \
                 owner --account administrator.key\n\n\
                 由数据方（owner）或监管机构（authority）下令。使用期满（term-ended）、\
                 授权变化（withdrawal）或质询未通过（failed-challenge）可由任何人提出，\
                 由账本核实。",
            ),
            ("object", "对象：release/HEX 或 custody/HEX"),
            (
                "why",
                "事由：term-ended（使用期满）、withdrawal（授权撤回）、owner（数据方要求）、\
                 authority（监管要求）或 failed-challenge（质询未通过）",
            ),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "destruction attest",
        &[
            ("about", "证明本机构已销毁所持内容，并对此负责"),
            (
                "after",
                "示例：\
                 \n  medveil destruction attest \
                 release/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                 --account researcher.key\n\n先销毁，后证明：日后出现的副本另行构成违规。",
            ),
            ("object", "对象：release/HEX 或 custody/HEX"),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "destruction list",
        &[
            ("about", "列出销毁令，最新的在前"),
            ("after", "示例：\n  medveil destruction list"),
            ("organisation", "只列出该机构的"),
        ],
    ),
    (
        "destruction show",
        &[
            ("about", "查看销毁令及已证明的机构"),
            (
                "after",
                "示例：\
                 \n  medveil destruction show \
                 release/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            ("object", "对象：release/HEX 或 custody/HEX"),
        ],
    ),
    ("alert", &[("about", "列出、查看并关闭节点的预警")]),
    (
        "alert list",
        &[
            ("about", "列出预警，最新的在前"),
            ("after", "示例：\n  medveil alert list --status open"),
            (
                "status",
                "只列出此状态的：open（待处理）、acknowledged（处理中）、dismissed（已排除）、\
                 frozen（已冻结）",
            ),
        ],
    ),
    (
        "alert show",
        &[
            ("about", "查看预警及相关事件"),
            (
                "after",
                "示例：\
                 \n  medveil alert show 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f\
                 00a08",
            ),
            ("alert", "预警标识"),
        ],
    ),
    (
        "alert acknowledge",
        &[
            ("about", "确认预警，表示已有人处理"),
            (
                "after",
                "示例：\
                 \n  medveil alert acknowledge \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            ("alert", "预警标识"),
        ],
    ),
    (
        "alert close",
        &[
            ("about", "关闭未发现问题的预警"),
            (
                "after",
                "示例：\
                 \n  medveil alert close 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0\
                 f00a08 --reason '新项目启动'\n\n\
                 如确有问题：medveil governance propose freeze 对象",
            ),
            ("alert", "预警标识"),
            ("reason", "为何没有问题；仅保存在节点上，请勿填写患者信息"),
        ],
    ),
    ("incident", &[("about", "报告事件，由账本定责")]),
    (
        "incident report",
        &[
            ("about", "报告事件：发生了什么、涉及什么；由账本认定是谁的行为"),
            (
                "after",
                "示例：\
                 \n  medveil incident report \
                 access/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --cause \
                 recipient-breach --details-of evidence.pdf --account administrator.key\n\n\
                 --cause 可为：contract-fault（合同缺陷，针对合同）、release-fault（发布违规，\
                 针对发布）、recipient-breach（接收方违规，针对访问）、key-fault（密钥保管不当，\
                 针对托管对象或账户）、\n\
                 operator-act（操作人员行为，针对账户）、not-destroyed（逾期未销毁，针对发布）。\
                 责任机构及其行为由账本得出，不能自行主张。",
            ),
            ("object", "涉及的对象：种类/标识"),
            (
                "what",
                "发生了什么：contract-fault、release-fault、recipient-breach、key-fault、\
                 operator-act 或 not-destroyed",
            ),
            ("genesis", "只为此创世文件的链签署，不论节点如何声称"),
        ],
    ),
    (
        "incident list",
        &[
            ("about", "列出事件，最新的在前"),
            ("after", "示例：\n  medveil incident list"),
            ("organisation", "只列出该机构的"),
        ],
    ),
    (
        "incident show",
        &[
            ("about", "查看事件：发生了什么、责任机构、其行为的高度"),
            (
                "after",
                "示例：\
                 \n  medveil incident show \
                 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
            ),
            ("incident", "事件标识"),
        ],
    ),
];
