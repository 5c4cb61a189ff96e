//! The header and footer of the desk's pages.

use maud::{Markup, html};
use medveil_web::{
    Look,
    page::{Site, emblem},
};
use medveil_words::Text;

pub(crate) static SITE: Site = Site::new(
    header,
    Text {
        en: "When the program ends, its copies of your files are removed.",
        zh: "程序结束时，其保存的文件副本随即删除。",
    },
);

fn header(look: &Look) -> Markup {
    html! {
        header .top {
            a .brand href="/"
                aria-label=(look.say("Medveil, your files", "Medveil 首页：您的文件")) {
                (emblem()) "Medveil"
            }
            p .here { (look.say("Nothing leaves this machine", "数据不会离开本机")) }
        }
    }
}
