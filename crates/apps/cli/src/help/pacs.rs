//! The Chinese help of `medveil pacs`.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("pacs", &[("about", "通过 DICOM 网络查询、获取、接收和发送图像"), ECHO_EXAMPLE]),
    ("pacs echo", &[("about", "测试与 PACS 的连接（C-ECHO）"), ECHO_EXAMPLE, ADDRESS]),
    (
        "pacs find",
        &[
            ("about", "按检查号列表查询（C-FIND）"),
            (
                "after",
                "示例：\n  medveil pacs find \
                 'dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt'",
            ),
            ADDRESS,
        ],
    ),
    (
        "pacs fetch",
        &[
            ("about", "按检查号列表获取检查（C-GET 或 C-MOVE）"),
            (
                "after",
                "示例：\n  medveil pacs fetch \
                 'dimse:PACS@pacs.example:104;AccessionNumber=file:list.txt' --out raw",
            ),
            ADDRESS,
            ("out", "存放原始图像的文件夹；再次指定即可续传"),
        ],
    ),
    (
        "pacs receive",
        &[
            ("about", "接收图像，按 Ctrl-C 结束（C-STORE）"),
            ("after", "示例：\n  medveil pacs receive --out raw"),
            ("out", "存放原始图像的文件夹"),
            ("listen", "监听地址；回环以外的地址须配合 --allow"),
            ("allow", "允许发送图像的主机"),
            ("ae_title", "发送方须呼叫的 AE 名称"),
        ],
    ),
    (
        "pacs send",
        &[
            ("about", "核验发布包并发送其中的图像（C-STORE）"),
            ("after", "示例：\n  medveil pacs send release --to dimse:LAB@lab.example:104"),
            ("release", "由 `medveil deid` 生成的文件夹"),
            ("to", "接收方：dimse:AE_TITLE@HOST:PORT"),
            ("allow_incomplete", "即使报告指出检查缺少图像，仍然发送"),
        ],
    ),
];

const ECHO_EXAMPLE: (&str, &str) =
    ("after", "示例：\n  medveil pacs echo dimse:PACS@pacs.example:104");
const ADDRESS: (&str, &str) = (
    "pacs",
    "dimse:AE_TITLE@HOST:PORT，选项写在 `;` 之后：AccessionNumber=file:PATH、calling=AE_TITLE、\
     move=IP:PORT、allow=IP、timeout=SECONDS",
);
