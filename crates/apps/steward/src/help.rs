//! The Chinese help of the steward's commands, arguments and values.
//!
//! The English help is on the arguments themselves, where clap reads it. Tests of `medveil` check
//! that every item has a text, and every text an item.

/// A program's Chinese help: that of the steward's commands, and these groups of tables.
#[derive(Clone, Copy)]
pub struct ChineseHelp(pub &'static [&'static [&'static [Texts]]]);

impl ChineseHelp {
    /// The text of an item of a command.
    pub fn text(self, path: &str, item: &str) -> Option<&'static str> {
        self.find(path, item).map(|(_, text)| text)
    }

    /// The text of an item, with the path where it was found: its command's, or [`SHARED`].
    pub fn find(self, path: &str, item: &str) -> Option<(&'static str, &'static str)> {
        [path, SHARED].into_iter().find_map(|wanted| {
            self.texts().filter(|(command, _)| *command == wanted).find_map(|(command, items)| {
                items.iter().find(|(name, _)| *name == item).map(|(_, text)| (*command, *text))
            })
        })
    }

    /// Every command with its texts.
    pub fn texts(self) -> impl Iterator<Item = &'static Texts> {
        let own = TEXTS.iter().chain(crate::command::enclave::help::TEXTS);
        own.chain(self.0.iter().copied().flatten().copied().flatten())
    }
}

/// The path of a command, with the texts of its items.
pub type Texts = (&'static str, &'static [(&'static str, &'static str)]);

/// The path that stands for every command.
pub const SHARED: &str = "*";

/// The texts of all commands. An item is `about`, `long` (which `--help` shows instead of `about`),
/// `after`, the id of an argument, or `id=value` for one of its values. The path of the root is
/// empty.
const TEXTS: &[Texts] = &[
    (
        SHARED,
        &[
            ("lang", "提示信息的语言 [默认：随系统区域设置]"),
            ("lang=zh", "中文"),
            ("lang=en", "英文"),
            ("help", "显示帮助（-h 为简要，--help 为详细）"),
            ("version", "显示版本"),
            ("json", "以一个 JSON 对象输出结果"),
            ("overwrite", "覆盖已有文件"),
            ("key", "密钥文件"),
            ("threads", "工作线程数 [默认：全部处理器核心]"),
            (
                "memory",
                "处理中的数据最多占用的内存，如 200MB。`auto` 为 128MB，\
                 另可用至多四分之一的本机内存暂存数据，以免写入磁盘",
            ),
            ("max_record", "单条记录的最大长度"),
            (
                "encoding",
                "CSV 文件的编码，如 gb18030、big5、shift_jis、windows-1252、utf-16 [默认：\
                 自动识别]",
            ),
            ("delimiter", r"CSV 文件的分隔符，如 ';' 或 '\t' [默认：自动识别]"),
            ("no_header", "CSV 文件没有标题行；各列依次称为 column1、column2……"),
            ("header", "CSV 文件有标题行，即使其中的列名看似数据"),
            ("skip_rows", "CSV 文件标题行之上的行数，如大标题 [默认：自动识别]"),
            (
                "query",
                "向 INPUT 所指数据库（odbc:DSN=..）提出的查询：SQL 文件，或存放此类文件的文件夹，\
                 每个文件得到一个表",
            ),
            ("time_zone", "以 UTC 存储的 Parquet 时间戳所属的时区，如 Asia/Shanghai"),
            (
                "input_formats",
                "全部文件或匹配文件的格式，如 '*.txt=text'：csv、parquet、fhir-json、fhir-ndjson、\
                 hl7、dicom、text、auto（按内容识别）或 skip（跳过）[默认：自动识别]",
            ),
            ("table", "该数据库中的一个表，全部读取"),
            (
                "save_extract",
                "把数据库或 PACS 给出的数据（患者数据）保存在此文件夹，以便日后验证发布包",
            ),
            ("date_order", "03/04/2024 这类日期的读法 [默认：依同列其他日期判断]"),
            ("date_order=day-first", "4 月 3 日"),
            ("date_order=month-first", "3 月 4 日"),
            ("date_order=year-first", "两位数年份在前：03/04/05 为 2003 年 4 月 5 日"),
        ],
    ),
    (
        "",
        &[(
            "after",
            "示例，从零开始到一份经过核验的发布包：
  medveil synth --patients 1000 --seed 1 --out hospital
  medveil review hospital/visits.csv --schema dictionary.toml
  medveil key new --out hospital.key
  medveil deid hospital/visits.csv --schema dictionary.toml --key hospital.key
  medveil verify release/receipt.json

退出码：0 完成；1 被拒绝或核验不通过；2 用法有误或输入无法读取；3 须由其他版本判定。",
        )],
    ),
    ("help", &[("about", "显示帮助，或某个命令的帮助")]),
    (
        "scan",
        &[
            ("about", "识别数据中有什么，并起草方案"),
            (
                "after",
                "示例：\n  medveil scan extract.csv --write-plan draft.toml\
                 \n  medveil scan extract.csv --write-hierarchies hierarchies",
            ),
            (
                "inputs",
                "文件或文件夹；`-` 或 --stdin 表示标准输入；odbc:DSN=.. 表示数据库；\
                 dicomweb:URL 或 dimse:AE_TITLE@HOST:PORT 表示 PACS",
            ),
            ("write_plan", "把方案草案写入此文件"),
            ("write_schema", "写出推断的结构文件，核对后交给 `deid --schema`"),
            ("schema", "结构文件；未写明的部分自动推断"),
            ("write_hierarchies", "为每个准标识符写出泛化层次文件（ARX 格式）；其中含有数据中的值"),
            ("quasi_identifiers", "为哪些列写出泛化层次 [默认：识别为准标识符的列]"),
            ("full", "用全部规则检查每一个值，而不是抽样"),
            ("evidence", "逐个文件列出每一列，以及其种类的置信度和依据"),
        ],
    ),
    (
        "review",
        &[
            ("about", "确认数据中的各表与各列，并记入源数据字典"),
            (
                "after",
                "示例：
  medveil review extract/ --plan research-cohort --schema dictionary.toml
  medveil review extract/ --plan research-cohort --write-sheet columns.xlsx
  medveil review extract/ --plan research-cohort --schema dictionary.toml \\
      --by Lin --set visits.yrs=age --confirm all

在终端中，第一种用法会逐行提问。输出中含有患者数据。",
            ),
            (
                "inputs",
                "研究文件，或文件与文件夹；`-` 或 --stdin 表示标准输入；odbc:DSN=.. 表示数据库",
            ),
            ("plan", "发布所用的方案：方案文件，或内置方案的名称 [默认：research-cohort]"),
            ("verbose", "列出每一列及其取值，不限篇幅"),
            ("schema", "保存回答的源数据字典；不存在则新建，否则改写"),
            ("needs", "研究的变量清单及各变量的精度；只需确认其中的变量"),
            ("by", "确认人的姓名；记入源数据字典"),
            (
                "layout",
                "指定某表的读取方式或名称，如 visits.header=yes。可设置：name、header、skip-rows、\
                 range、delimiter、encoding、totals、sheet、hidden-rows、hidden-columns、\
                 hidden-text",
            ),
            ("places", "说明变量的位置或写法，如 visits.seen=date(year, month, day)"),
            ("patient", "确认某表及其患者：列名、through:列名、each-row 或 nobody"),
            ("join", "使 表.列 关联到另一列；`nothing` 表示不关联"),
            ("row", "说明某表的一行代表什么：patient（患者）、visit（就诊）或 detail（明细）"),
            ("traits", "指明个人特征所在的列；特征为 birth、age、sex、home 或 ethnicity"),
            ("set", "按所给选项确认 表.列，如 age 或 remove；`unanswered` 指其余可能识别个人的列"),
            ("confirm", "按建议确认：表、表.列、`tables`、`bulk` 或 `all`；不含可能识别个人的列"),
            ("accept_loss", "接受这个无法读取的文件缺失；文件变化后须重新确认"),
            ("overrule", "不采纳核查意见，仍发布 表.列；理由会写入报告"),
            ("write_sheet", "将确认表写入新的 .xlsx 或 .csv 文件，示例值已遮盖"),
            ("codes", "说明某列各代码的临床含义，如 1:final,9:cancelled"),
            ("belongs_to", "指定某列指向的报告、医嘱或字典表中的列；nothing 表示没有"),
            ("preview", "不显示确认表，改为预览医生将看到的一名患者的记录"),
            ("with_values", "在该文件中写入真实的示例值；文件因此属于患者数据"),
            ("read_sheet", "采用确认表中所作的修改，并逐项列出"),
            (
                "answer",
                "只答复 --json 中的问题而不确认：表.列=回答；省略回答即采用建议，all 指整组",
            ),
            ("key", "发布所用的密钥文件；指定后，也列出本研究此前的发布引出的问题"),
            ("study", "研究编号 [默认：方案名称]"),
            ("earlier", "此前发布的文件夹，与 `deid` 的同名选项相同"),
            ("subject", "标识患者的列，可写作 表.列 [默认：按方案，否则自动推断]"),
        ],
    ),
    (
        "deid",
        &[
            ("require_confirmed", "拒绝生成草稿：各表及所有要发布的列均须已确认"),
            ("require_reviewed", "仍有关于列的问题待确认时拒绝发布（见 `medveil review`）"),
            ("needs", "研究的变量清单及患者的入选条件；只发布其中的变量和患者"),
            (
                "need",
                "研究必需的列名或类别（最后才泛化），或 age=10y 等设置；\
                 note-files 表示保留文书文件",
            ),
            ("dry_run", "试算本研究及其备选做法，并排显示；不写文件，也不记为交付"),
            (
                "compare",
                "与 --dry-run 合用：同时试算这些改动，如 age=10y,calendar=month 或 plan=名称",
            ),
            ("about", "按方案对文件或文件夹去标识化"),
            (
                "after",
                "示例：\
                 \n  medveil deid extract/ --plan research-cohort --key hospital.key --study \
                 dm-2026 --out release\n\n\
                 PLAN 是方案文件，或内置方案的名称（见 `medveil plan list`）。",
            ),
            (
                "inputs",
                "研究文件，或文件与文件夹；`-` 或 --stdin 表示标准输入；odbc:DSN=.. 表示数据库；\
                 dicomweb:URL 或 dimse:AE_TITLE@HOST:PORT 表示 PACS",
            ),
            ("plan", "方案文件，或内置方案的名称 [默认：research-cohort]"),
            (
                "out",
                "写入此文件夹 [默认：`release`；草稿为 `draft`；使用研究文件时为 研究编号-序号]",
            ),
            ("verbose", "同时列出各变量的损失、各项实测风险和 GB/T 42460 级别"),
            ("into", "同时把发布的表写入数据库（不接受草稿）：odbc:DSN=.."),
            ("by_patient", "按发布后的患者编号，将图像写为 患者/检查/序列/实例.dcm"),
            ("stdout", "同时把发布的数据写到标准输出（仅限单个文件，草稿除外）"),
            ("key", "密钥文件 [默认：临时密钥，用后即弃]"),
            ("study", "研究编号：假名与日期平移仅在同一研究内一致 [默认：方案名称]"),
            ("subject", "标识患者的列，可写作 表.列 [默认：按方案，否则自动推断]"),
            ("schema", "由 `medveil review` 确认的源数据字典；未指定时，生成的是草稿"),
            ("seed", "64 位十六进制数，用以改变噪声 [默认：由密钥与研究得出]"),
            ("earlier", "此前向同一接收方发布的文件夹（须用同一密钥生成）：一并检查，并沿用其选择"),
            ("exports", "导出范围；仅 complete 会将缺失的患者列入删除清单 [默认：沿用研究记录]"),
            ("exports=complete", "全量：包含研究的全部患者"),
            ("exports=increments", "增量：只含新增的记录"),
            ("withdrawn", "须排除并通知接收方删除的患者：每行一名，可用其任一编号或假名"),
            ("recipient_name", "接收方名称，写入报告 [默认：沿用研究记录]"),
            ("purpose", "数据用途，写入报告 [默认：沿用研究记录]"),
            ("trial", "供工作台预览使用：将本次运行的选择写入此文件，而不写入研究记录"),
            ("known", "需在自由文本中查找的姓名、号码与地址清单，每行一个：员工"),
            ("patients", "患者对照表（CSV）：供 `lookup` 使用的受试者编号，或此前导出的对照表"),
            ("crosswalk", "将患者标识符及其假名写入此 CSV 文件，交可信第三方保管"),
            ("explain", "将对自由文本的每项判定的位置、类别、识别层与理由写入此文件"),
            ("quote", "与 --explain 合用：同时写出原文词语，此时该文件可识别患者"),
            (
                "recipient",
                "用于 GB/T 42460 定级的接收方情况，如 controls=high,motive=low,prevalence=0.001 \
                 [默认：最不利情形]",
            ),
            (
                "workload",
                "度量某项分析的损失并写入数据管理员报告：target=列、associations、\
                 regression=因变量~A+B、survival=时间:事件=取值:分组；可给出多个",
            ),
            ("image_decisions", "从图像审核页 OUT.images.steward.html 保存的决定"),
            ("refused_report", "因风险而被拒绝发布时，报告写入何处"),
            (
                "steward_report",
                "含原始数据精确指标、仅供数据管理员的报告写入何处 [默认：OUT.steward.html]",
            ),
        ],
    ),
    (
        "anonymize",
        &[
            ("about", "在隐私模型下寻找信息损失最小的泛化方案"),
            (
                "after",
                "示例：
  medveil anonymize visits.csv --quasi-identifiers sex,age,district --model k=5 --out release.csv
  medveil anonymize staff.csv --hierarchies hierarchies/ --quasi-identifiers sex,age,race \
  --sensitive occupation \\
      --model k=5 --model distinct-l=3 --suppression 0.02 --explain --out release.csv

MODEL 可为：k、k-map、max-risk、average-risk、population-uniques、delta-presence、distinct-l、\
entropy-l、
recursive-cl、t、ordered-t、hierarchical-t、beta-likeness、enhanced-beta-likeness、\
delta-disclosure，
后接 `=` 与参数；`diagnosis:t=0.2` 只针对一个敏感列。
METRIC 可为：loss、loss-geometric、precision、entropy、discernibility、average-class-size。
没有泛化层次文件的列会自动起草。被抑制的记录保留其行，其准标识符写为 `*`。",
            ),
            ("input", "表格文件：CSV、工作簿或 Parquet；`-` 或 --stdin 表示标准输入"),
            (
                "hierarchies",
                "泛化层次文件所在文件夹，文件名为 NAME_hierarchy_COLUMN.csv 或 COLUMN.csv（见 \
                 `medveil scan --write-hierarchies`）",
            ),
            ("quasi_identifiers", "准标识符：攻击者可能已经知道的列"),
            ("sensitive", "敏感属性：攻击者想要得知的列"),
            ("drop", "不发布的列"),
            ("keep", "看似标识符或人口学信息、但仍原样发布的列"),
            ("subject", "标识患者的列：每个等价类须有足够多的患者 [默认：按内容识别]"),
            ("model", "每个等价类必须满足的隐私模型，如 k=5；可给出多个"),
            ("suppression", "最多可抑制的记录比例"),
            ("metric", "要使之最小的信息损失度量"),
            ("weight", "某个准标识符的损失所占权重，如 age=2；默认为 1"),
            ("local", "局部泛化：每条记录只泛化到其等价类所需的程度，而不是每列统一到一个级别"),
            (
                "population_table",
                "总体的表（输入是其一部分），准标识符相同；用于 k-map 与 delta-presence",
            ),
            ("deadline", "搜索至多这么多秒，给出已找到的最好方案及其与最优值的最大差距"),
            ("explain", "说明此方案为何胜出，以及每个准标识符的代价"),
            ("frontier", "说明其他 k 与抑制上限的代价"),
            (
                "workload",
                "度量某项分析的损失，如 target=列、associations、regression=因变量~A+B、\
                 survival=时间:事件=取值:分组；可给出多个",
            ),
            ("out", "写入的文件，格式与输入相同；`-` 表示标准输出"),
            (
                "report",
                "另写一份报告：中英文 HTML 单页；若给出 --explain 与 --frontier，则一并写入",
            ),
        ],
    ),
    (
        "assess",
        &[
            ("about", "按表格的现状度量重标识风险"),
            (
                "after",
                "示例：\
                 \n  medveil assess release/visits.csv --quasi-identifiers sex,age,\
                 district --sensitive diagnosis\
                 \n  medveil assess release/visits.csv --quasi-identifiers sex,age,\
                 district --population 1200000",
            ),
            ("input", "表格文件；`-` 或 --stdin 表示标准输入"),
            ("quasi_identifiers", "准标识符：攻击者可能已经知道的列；据此划分等价类"),
            ("sensitive", "敏感属性：攻击者想要得知的列"),
            ("subject", "标识患者的列 [默认：按内容识别]"),
            ("release_model", "发布模型（共享类型）：谁会看到此表"),
            ("release_model=public", "完全公开共享：任何人"),
            ("release_model=controlled", "受控公开共享：签约的特定接收方"),
            ("release_model=enclave", "领地公开共享：接收方须将数据限制在受保护的环境内"),
            ("population", "总体人数（记录是该总体的随机样本）：据此估计总体中的唯一者"),
            ("sampling_fraction", "同上，以记录占总体的比例给出"),
            ("population_table", "总体的表，列名与取值写法须与此表相同：在其中直接计数，不作估计"),
        ],
    ),
    ("plan", &[("about", "列出、查看、检查和导入方案")]),
    ("plan list", &[("about", "列出内置方案")]),
    (
        "plan show",
        &[
            ("about", "输出一个内置方案"),
            ("after", "示例：\n  medveil plan show hipaa-safe-harbor > mine.toml"),
            ("name", "方案名称"),
            ("json", "输出规范的 JSON 形式"),
        ],
    ),
    (
        "plan check",
        &[
            ("about", "检查方案文件"),
            ("after", "示例：\n  medveil plan check mine.toml"),
            ("file", "方案文件"),
        ],
    ),
    (
        "plan import",
        &[
            ("about", "把其他工具的配置转换为方案"),
            (
                "after",
                "示例：\n  medveil plan import --from microsoft configuration.json > plan.toml",
            ),
            ("from", "来源工具"),
            ("from=microsoft", "微软 FHIR 匿名化工具（Tools for Health Data Anonymization）"),
            ("file", "该工具的配置文件"),
        ],
    ),
    ("plan schema", &[("about", "输出方案的 JSON Schema")]),
    (
        "plan actions",
        &[("about", "说明规则可用的各种处理方法"), ("name", "只说明这一种 [默认：全部]")],
    ),
    (
        "deliveries",
        &[
            ("about", "列出各项研究的历次交付，以及接收方须删除的患者"),
            (
                "after",
                "示例：\n  medveil deliveries --key hospital.key\
                 \n  medveil deliveries --key hospital.key --study heart --deletions 2 \
                 > delete.csv",
            ),
            ("key", "密钥文件；研究记录保存在其旁边"),
            ("study", "只列出这项研究 [默认：该密钥下的全部研究]"),
            ("deletions", "以 CSV 输出接收方在这一次交付时须删除的假名"),
            ("withdrawals", "以 CSV 输出撤回清单每一行对应的患者；含患者信息，不得外传"),
        ],
    ),
    (
        "recipients",
        &[
            ("about", "显示各接收方已获得的数据及其合并风险"),
            (
                "after",
                "示例：\n  medveil recipients --key hospital.key --out recipients.html\
                 \n  medveil recipients --key hospital.key --same 江城大学 江大 --by 林医生",
            ),
            ("key", "密钥文件；接收方台账保存在其旁边"),
            ("same", "登记：两个名称属于同一接收方"),
            ("different", "登记：两个相近的名称属于互不共享数据的接收方"),
            ("moved", "登记：该研究的历次交付自始至终仅由此接收方持有"),
            ("destroyed", "登记：接收方已销毁该研究的全部交付"),
            ("compared", "登记：接收方已有的精确数字均不涉及该研究的变量"),
            ("accept_loss", "在记录丢失的情况下继续；此后不再与丢失的内容对照"),
            ("by", "你的姓名，与登记内容一同保存"),
            ("out", "将台账写成网页，供委员会查阅"),
        ],
    ),
    ("key", &[("about", "生成密钥文件")]),
    (
        "key new",
        &[
            ("about", "生成新的密钥文件，仅本人可读"),
            (
                "after",
                "示例：\n  medveil key new --out hospital.key\n\n\
                 持有密钥者可以还原假名、日期平移和噪声：请按原始数据的等级保管。",
            ),
            ("out", "写入此密钥文件"),
            ("overwrite", "覆盖已有密钥：用旧密钥生成的发布包将无法再追加、还原或证明"),
        ],
    ),
    (
        "reidentify",
        &[
            ("about", "还原可逆假名（须经授权，需要密钥）"),
            (
                "after",
                "示例：\
                 \n  medveil reidentify release/visits.csv --key hospital.key --out \
                 restored.csv\n\n\
                 研究编号取自 INPUT 同一文件夹中的 receipt.json，也可用 --study 指定。",
            ),
            ("input", "发布包中的一个文件"),
            ("out", "还原结果写入此文件"),
            ("study", "研究编号 [默认：取自 INPUT 同一文件夹中的 receipt.json]"),
        ],
    ),
    (
        "verify",
        &[
            (
                "about",
                "核验回执与发布包是否相符（有原始数据和密钥时核验整个处理过程），\
                 或依创世文件核验账本证据",
            ),
            (
                "after",
                "示例：\n  medveil verify release/receipt.json\
                 \n  medveil verify release/receipt.json --raw extract/ --key hospital.key\
                 \n  medveil verify dataset.evidence --genesis genesis.toml",
            ),
            ("file", "发布包或其回执，或账本的证据文件"),
            ("genesis", "证据所属链的创世文件：核验只依赖它"),
            ("raw", "原始数据，须与当时处理的输入相同"),
            ("seed", "当时指定的种子（如有）"),
            ("hierarchies", "方案所引用的泛化层次文件所在文件夹（如有）"),
            ("known", "当时指定的已知人员清单（如有）"),
            ("patients", "当时指定的患者对照表（如有）"),
            ("earlier", "不起作用：历次发布包的要求已记入处理决定"),
        ],
    ),
    (
        "clean-text",
        &[
            ("about", "从文书中移除可识别个人的内容"),
            (
                "after",
                "示例：\n  medveil clean-text notes/ --known staff.txt --out clean\n\n\
                 表格、FHIR 与 HL7 v2 中的文本由 `deid` 按方案中的 `action = \"clean-text\"` \
                 处理。",
            ),
            ("inputs", "文件或文件夹：纯文本、DOCX、RTF、HTML、PDF、CDA、JSON Lines"),
            ("out", "存放处理后文本的文件夹"),
            ("key", "密钥文件，使改名的文件每次得到相同的名称 [默认：随机密钥]"),
            ("schema", "源数据字典，其中记有已接受的文件缺失，以及对隐藏文字的决定"),
            (
                "known",
                "已知姓名、号码与地址的清单，每行一个；也可写 `保留：`、`格式：`、`错别字：是`",
            ),
            ("caution", "对存疑词语的谨慎程度，0 至 100"),
            ("language_model", "用 bert-base-chinese 找出更多中文姓名；须先安装该模型，速度较慢"),
            ("english_model", "用已安装的 BERT 标注模型（如 dslim/bert-base-NER）找出更多英文姓名"),
            ("encoding", "文本文件的编码，如 gb18030、windows-1252、big5 [默认：自动识别]"),
            ("explain", "将每项判定的位置、类别、识别层与理由写入此文件（JSON Lines）"),
            ("quote", "与 --explain 合用：同时写出原文词语，此时该文件可识别患者"),
        ],
    ),
    #[cfg(feature = "desk")]
    (
        "desk",
        &[
            ("about", "在浏览器页面中为文件去标识化，仅限本机"),
            ("after", "示例：\n  medveil desk --open"),
            ("port", "127.0.0.1 上的端口 [默认：任一空闲端口]"),
            ("open", "在浏览器中打开页面"),
            ("home", "密钥文件 medveil.key 所在的目录 [默认：用户主目录]"),
            ("dir", "本机运行中的节点的目录，用于登记数据集"),
            ("node", "节点地址 [默认：取自其 node.toml]"),
            ("account", "签名账户的密钥文件 [默认：MEDVEIL_ACCOUNT，或 --dir 中的管理员密钥]"),
        ],
    ),
    (
        "synth",
        &[
            ("about", "生成一家虚构的中国医院的合成数据"),
            (
                "after",
                "示例：\
                 \n  medveil synth --patients 1000 --seed 1 --out hospital --formats csv,fhir",
            ),
            ("patients", "患者人数"),
            ("seed", "种子：相同的种子生成相同的医院"),
            ("english", "csv 和 fhir 的临床内容使用英文；姓名和地址仍为中文"),
            ("split", "将患者分到三家医院，数据分别为中文表、FHIR 和 OMOP"),
            ("out", "写入此文件夹"),
            (
                "formats",
                "格式：csv、fhir、hl7v2、dicom（CT）、ultrasound（超声，像素中带文字）、\
                 notes（带标注的文书）",
            ),
        ],
    ),
    (
        "completions",
        &[
            ("about", "输出在 shell 中补全命令和参数的脚本"),
            (
                "after",
                "示例：\
                 \n  medveil completions bash > ~/.local/share/bash-completion/completions/medveil",
            ),
            ("shell", "shell 名称"),
            ("shell=bash", "Bash"),
            ("shell=elvish", "Elvish"),
            ("shell=fish", "Fish"),
            ("shell=powershell", "PowerShell"),
            ("shell=zsh", "Zsh"),
        ],
    ),
    (
        "manual",
        &[
            ("about", "写出全部命令的手册页"),
            ("after", "示例：\n  medveil manual --out ~/.local/share/man/man1"),
            ("out", "存放手册页的文件夹"),
        ],
    ),
    (
        "quickstart",
        &[
            ("about", "对一家虚构医院的数据去标识化，并核验发布包"),
            (
                "out",
                "存放数据、密钥、发布包和报告的新文件夹 [默认：medveil-quickstart，重名时加序号]",
            ),
        ],
    ),
];

/// How `medveil-steward` introduces itself.
pub(crate) const STEWARD: &[Texts] = &[(
    "",
    &[
        ("about", "对医疗数据去标识化，并核验发布包"),
        (
            "long",
            "对医疗数据去标识化，并核验发布包。\n\n\
             按方案对表格（CSV、工作簿、Parquet、数据库）、FHIR、HL7 v2、\
             DICOM 和病历文本去标识化，度量剩余的重标识风险，并出具可核验的回执。\n\
             各命令与手册和提示信息中 `medveil` 的同名命令相同。\
             连接 PACS 或节点、核验账本证据，请使用 `medveil`。",
        ),
    ],
)];
