//! Classes of diseases, by which regulators sort studies. Nothing about one patient has them.

use crate::bounded::BoundedSet;
use crate::role::vocabulary;

vocabulary! {
    /// A class of diseases: a chapter of ICD-10, with its number.
    Disease {
        /// A00 to B99: infectious and parasitic diseases.
        Infections = 1, "infections", "传染病和寄生虫病";
        /// C00 to D48: tumours.
        Neoplasms = 2, "neoplasms", "肿瘤";
        /// D50 to D89: blood and immunity.
        Blood = 3, "blood", "血液及免疫疾病";
        /// E00 to E90: hormones, nutrition and metabolism.
        Metabolism = 4, "metabolism", "内分泌、营养和代谢疾病";
        /// F00 to F99: mind and behaviour.
        Mental = 5, "mental", "精神和行为障碍";
        /// G00 to G99: the nervous system.
        Nerves = 6, "nerves", "神经系统疾病";
        /// H00 to H59: the eye.
        Eye = 7, "eye", "眼和附器疾病";
        /// H60 to H95: the ear.
        Ear = 8, "ear", "耳和乳突疾病";
        /// I00 to I99: heart and vessels.
        Circulation = 9, "circulation", "循环系统疾病";
        /// J00 to J99: airways and lungs.
        Respiration = 10, "respiration", "呼吸系统疾病";
        /// K00 to K93: the digestive system.
        Digestion = 11, "digestion", "消化系统疾病";
        /// L00 to L99: the skin.
        Skin = 12, "skin", "皮肤和皮下组织疾病";
        /// M00 to M99: muscles, bones and connective tissue.
        Musculoskeletal = 13, "musculoskeletal", "肌肉骨骼和结缔组织疾病";
        /// N00 to N99: urinary and sexual organs.
        Genitourinary = 14, "genitourinary", "泌尿生殖系统疾病";
        /// O00 to O99: pregnancy and childbirth.
        Pregnancy = 15, "pregnancy", "妊娠、分娩和产褥期";
        /// P00 to P96: the time around one's birth.
        Perinatal = 16, "perinatal", "围生期情况";
        /// Q00 to Q99: malformations and chromosomes.
        Congenital = 17, "congenital", "先天性畸形和染色体异常";
        /// S00 to T98: injuries and poisoning.
        Injuries = 19, "injuries", "损伤和中毒";
        /// Rare diseases, of any chapter.
        Rare = 100, "rare", "罕见病";
    }
}

/// The classes that a contract is about.
pub type Diseases = BoundedSet<Disease, 0, 19>;
