//! The Chinese help of `medveil outbreaks`, `syndromes` and `surveillance`.

use super::Texts;

/// Command path -> item -> text, as in [`super::TEXTS`].
pub(super) const TEXTS: &[Texts] = &[
    ("bench", &[("name=syndromes", "每秒 200 条消息时，从消息到图表的时间（syndromes）")]),
    (
        "outbreaks",
        &[
            ("about", "在各地区各症候群的计数中查找暴发信号"),
            (
                "after",
                "示例：\n  medveil outbreaks counts.csv --out signals\
                 \n  medveil outbreaks counts.csv --known outbreaks.csv\n\n\
                 表中每行一个计数（日期、地区、症候群、病例数），或每行一个病例。",
            ),
            ("inputs", "含计数的文件或文件夹；多家医院的计数会相加"),
            ("known", "已知暴发的表（from、to、district、syndrome）：说明各方法当时的表现"),
            ("out", "存放页面和全部信号的文件夹 [默认：只输出最近的信号]"),
            ("map", "各地区的边界（GeoJSON）：页面将为每种症候群绘制地图"),
            ("date", "日期、小时或周所在的列 [默认：自动识别]"),
            ("district", "地区所在的列 [默认：自动识别]"),
            ("syndrome", "症候群或疾病所在的列 [默认：自动识别]"),
            ("count", "病例数所在的列 [默认：自动识别；没有时每条记录为一个病例]"),
            ("weeks", "Farrington 方法判断最近多少周 [默认：12；使用 --known 时为全部]"),
        ],
    ),
    (
        "surveillance",
        &[
            ("about", "供疾控部门查看各医院的合计趋势、信号及未上报的医院"),
            ("after", "示例：\n  medveil surveillance --days 7 --account staff.key"),
            ("days", "显示的天数"),
        ],
    ),
    (
        "syndromes",
        &[
            ("about", "统计医院消息中的症候群，供疾控部门使用"),
            (
                "after",
                "示例：\n  medveil syndromes --listen 127.0.0.1:2575 --out syndromes\n\n\
                 文件夹 syndromes/office 可以交出，syndromes/hospital 须留在医院。",
            ),
            ("listen", "接收 HL7 v2 消息（MLLP）的地址"),
            ("fhir", "接收 FHIR 消息（HTTP）的地址"),
            ("out", "存放计数和页面的文件夹"),
            ("past", "往年的计数（日期、地区、症候群、病例数），供页面对照"),
            ("map", "各地区的边界（GeoJSON）：页面将为每种症候群绘制地图"),
            (
                "contract",
                "公共卫生合同：分组不小于其最少患者数，噪声不超出其隐私预算，\
                 合同有效期间向其接收方上报计数",
            ),
            ("fewest", "至少多少名患者才一并计入"),
            ("epsilon", "以加噪声代替分组：一名患者一天的隐私损失"),
            ("districts", "加噪声时：要公布的地区（名称或代码）；其他地区计为不详"),
            ("hours", "加噪声时：多少小时合为一个时段；时段越长，每日计数的噪声越小"),
            ("silence", "发送方多少分钟无消息即视为停止"),
        ],
    ),
];
