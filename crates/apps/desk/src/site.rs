//! The header and footer of the desk's pages.

use maud::{Html, html};
use medveil_web::{
    Look,
    page::{Site, emblem},
};
use medveil_words::Text;

pub(crate) static SITE: Site = Site::new(
    header,
    Text {
        en: "Closing the program deletes its copies of data, unless you chose to keep them. \
             Answers and reports stay.",
        zh: "退出程序后，未选择保留的数据副本将被删除，设置和报告会保留。",
    },
);

fn header(look: &Look) -> Html {
    html! {
        header .top {
            a .brand href="/"
                aria-label=(look.say("Medveil, your files", "Medveil 首页：您的文件")) {
                (emblem()) "Medveil"
            }
            p .here { (look.say("Processed on this machine", "数据仅在本机处理")) }
        }
    }
}
