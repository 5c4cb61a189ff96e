//! Reads the kind of a column from its header. It knows words in the languages of hospitals, and
//! the pinyin abbreviations of hospital information systems.
//!
//! A header is cut into words at signs, digits and changes of case: `patName` is `pat name`.
//! Chinese, Japanese and Korean words are found anywhere.
//!
//! If there are several words, the one that ends last decides, then the longest. This is because
//! the main word of a compound comes last: 诊断日期 is a date, 手术医师 a person, `drug name` a
//! drug, `diagnosis id` an id. Words with little meaning of their own decide only if there is no
//! other.

use std::sync::{LazyLock, OnceLock};

use Sureness::{Likely, Sure, Vague};
use foldhash::HashMap;
use medveil_identifiers::name::is_eastern;
use medveil_identifiers::traditional::simplified;
use unicode_normalization::UnicodeNormalization as _;

use crate::cell;
use crate::kind::{Class, Kind};

/// The kind that a header suggests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hint {
    pub(super) kind: Kind,
    /// The word in the list.
    pub(super) word: &'static str,
    pub(super) sureness: Sureness,
}

/// The certainty with which a word means its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sureness {
    /// The word has other meanings: `name`, `number`, `zy`.
    Vague,
    /// The word usually means the kind.
    Likely,
    /// The word means nothing else.
    Sure,
}

/// Reads a header.
pub(super) fn hint(header: &str) -> Option<Hint> {
    let header = cell::header(header);
    let header = simplified(&header);
    // A unit or a remark in brackets is not the main word: 年龄(岁), 门(急)诊号.
    let bare = Name::new(&without_brackets(&header));
    bare.hint().or_else(|| Name::new(&header).hint())
}

/// The letters and digits of a header, in lower case.
struct Name {
    text: String,
    /// Whether a word may begin or end at each byte of the text, and after the last one.
    edges: Vec<bool>,
}

impl Name {
    fn new(header: &str) -> Name {
        let mut name = Name { text: String::new(), edges: Vec::new() };
        let (mut previous, mut edge) = (' ', true);
        // Headers often omit accents.
        let header = header.replace('ß', "ss").replace('ı', "i");
        let letters: Vec<char> =
            header.nfd().filter(|c| !matches!(c, '\u{300}'..='\u{36f}')).nfc().collect();
        for (i, c) in letters.iter().copied().enumerate() {
            let next = letters.get(i + 1).copied().unwrap_or(' ');
            let upper = c.is_uppercase()
                && (previous.is_lowercase() || previous.is_uppercase() && next.is_lowercase());
            let class = |c: char| (is_eastern(c), c.is_numeric());
            edge |= upper || is_eastern(c) || class(c) != class(previous);
            previous = c;
            if !c.is_alphanumeric() {
                edge = true;
                continue;
            }
            for lower in c.to_lowercase() {
                name.edges.push(edge);
                name.edges.resize(name.text.len() + lower.len_utf8(), false);
                name.text.push(lower);
                edge = false;
            }
        }
        name.edges.push(true);
        // The name of a value in its source system does not reveal the kind.
        for tail in ["sourcevalue", "rawvalue"] {
            if let Some(rest) =
                name.text.strip_suffix(tail).filter(|rest| !rest.is_empty()).map(str::len)
            {
                name.text.truncate(rest);
                name.edges.truncate(rest + 1);
            }
        }
        name
    }

    /// The end of the last occurrence of a word.
    fn find(&self, word: &str) -> Option<usize> {
        // Names are short and the words are many, so a search that prepares itself takes longer.
        let (text, word) = (self.text.as_bytes(), word.as_bytes());
        let is_here = |at: &usize| {
            text[*at] == word[0]
                && self.edges[*at]
                && self.edges[at + word.len()]
                && text[*at..].starts_with(word)
        };
        let last = text.len().checked_sub(word.len().max(1))?;
        (0..=last).rev().find(is_here).map(|at| at + word.len())
    }

    /// The listed words that stand between two word boundaries, in the order of the list.
    fn candidates(&self) -> impl Iterator<Item = &'static Word> {
        /// Every beginning of a listed word, with the places of the words that end there.
        static BEGINNINGS: LazyLock<HashMap<&str, Vec<usize>>> = LazyLock::new(|| {
            let mut beginnings: HashMap<&str, Vec<usize>> = HashMap::default();
            for (at, Word { compact, .. }) in words().iter().enumerate() {
                for (end, _) in compact.char_indices() {
                    beginnings.entry(&compact[..end]).or_default();
                }
                beginnings.entry(compact).or_default().push(at);
            }
            beginnings
        });
        let last = self.text.len();
        let edges: Vec<usize> = (0..=last).filter(|at| self.edges[*at] || *at == last).collect();
        let mut found: Vec<usize> = Vec::new();
        for (at, start) in edges.iter().enumerate() {
            // A paragraph may stand where a header is expected, so the search must stop early.
            let pieces = edges[at + 1..].iter().map(|end| &self.text[*start..*end]);
            found.extend(pieces.map_while(|piece| BEGINNINGS.get(piece)).flatten());
        }
        found.sort_unstable();
        found.into_iter().map(|at| &words()[at])
    }

    /// Whether the header consists of this word alone, perhaps with a number.
    fn is(&self, word: &str) -> bool {
        self.text.trim_end_matches(|c: char| c.is_ascii_digit()) == word || self.text == word
    }

    fn hint(&self) -> Option<Hint> {
        // 是否有医保卡, `has_phone`: a column of yes or no.
        if let Some(word) =
            ASKING.iter().find(|word| self.text.starts_with(**word) && self.edges[word.len()])
        {
            return Some(Hint { kind: Kind::Measure, word, sureness: Likely });
        }
        let mut best: Option<((bool, usize, usize, Sureness), Hint)> = None;
        for Word { kind, sureness, word, compact, alone } in self.candidates() {
            let end = match alone {
                true => self.is(compact).then_some(self.text.len()),
                false => self.find(compact),
            };
            let Some(end) = end else { continue };
            let rank = (*sureness > Vague, end, compact.len(), *sureness);
            if best.as_ref().is_none_or(|(top, _)| rank > *top) {
                best = Some((rank, Hint { kind: *kind, word, sureness: *sureness }));
            }
        }
        let number = |word| Some(Hint { kind: Kind::UniqueId, word, sureness: Likely });
        let Some(((said, end, ..), hint)) = best else {
            return self.numbering().and_then(number).or_else(|| self.ending());
        };
        let open = end < self.text.len() || !said;
        match hint.kind {
            // The id of a diagnosis is not a diagnosis. A plan that keeps diagnoses must not keep
            // it.
            kind if open && (kind.class() != Class::DirectIdentifier || !said) => {
                let counted = || Some("number").filter(|end| said && self.text.ends_with(*end));
                self.numbering().or_else(counted).and_then(number).or(Some(hint))
            }
            // `birth_datetime` and 出生日期时间 are not the dates of an event.
            Kind::EventDate if BIRTH.iter().any(|word| self.find(word).is_some()) => {
                Some(Hint { kind: Kind::BirthDate, word: hint.word, sureness: Sure })
            }
            _ => Some(hint),
        }
    }

    /// The ending of the header, if it means the number of something.
    fn numbering(&self) -> Option<&'static str> {
        const ENDS: [&str; 8] =
            ["uuid", "guid", "identifier", "key", "编号", "流水号", "号码", "号"];
        /// Words with such an ending that mean no number.
        const OTHERS: [&str; 16] = [
            "oid", "fluid", "liquid", "acid", "paid", "valid", "covid", "rapid", "lipid", "solid",
            "carotid", "parotid", "amid", "aid", "avid", "said",
        ];
        let text = self.text.trim_end_matches(|c: char| c.is_ascii_digit());
        let ends = |end: &str| {
            text.len() > end.len() && text.ends_with(end) && self.edges[text.len() - end.len()]
        };
        if let Some(end) = ENDS.iter().find(|end| ends(end)) {
            return Some(end);
        }
        let stem = text.strip_suffix("id")?;
        // `visit_detail_id`, and `REFERRINGPROVIDERID`, where no word boundary is visible.
        let set_apart = self.edges[stem.len()] && !stem.is_empty();
        let long = stem.len() >= 5 && !OTHERS.iter().any(|other| text.ends_with(other));
        (set_apart || long).then_some("id")
    }

    /// The kind by the ending of a header whose words are joined, so that no word boundary is
    /// visible: `hzcsrq` (患者出生日期), `visitdoctor`.
    fn ending(&self) -> Option<Hint> {
        let text = self.text.trim_end_matches(|c: char| c.is_ascii_digit());
        if NO_INITIALS.contains(&text) {
            return None;
        }
        let ends = |end: &str| text.len() > end.len() && text.ends_with(end);
        let listed = LISTED_INITIALS.iter().filter(|word| ends(&word.compact));
        if let Some(Word { kind, word, .. }) = listed.max_by_key(|word| word.compact.len()) {
            return Some(Hint { kind: *kind, word, sureness: Likely });
        }
        let list = if is_initials(text) { INITIALS } else { JOINED };
        let (word, kind) = *list.iter().find(|(end, _)| ends(end))?;
        Some(Hint { kind, word, sureness: Likely })
    }
}

/// Whether a text may be the pinyin initials of a Chinese term. Few initials are vowels.
fn is_initials(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_lowercase() && !b"aeiou".contains(&b))
}

/// The listed initials that are long enough to be told at the end of a joined header.
static LISTED_INITIALS: LazyLock<Vec<&Word>> = LazyLock::new(|| {
    let is_clear = |word: &&Word| word.sureness > Vague && word.compact.len() >= 4;
    words().iter().filter(is_clear).filter(|word| is_initials(&word.compact)).collect()
});

/// The kinds by the last initials of a term: 流水号, 签名, 工号, 编号, 号码, 电话 or 单号, 卡号,
/// 日期, 时间.
const INITIALS: &[(&str, Kind)] = &[
    ("lsh", Kind::UniqueId),
    ("qm", Kind::PersonName),
    ("gh", Kind::UniqueId),
    ("bh", Kind::UniqueId),
    ("hm", Kind::UniqueId),
    ("dh", Kind::UniqueId),
    ("kh", Kind::UniqueId),
    ("rq", Kind::EventDate),
    ("sj", Kind::EventDate),
];

/// Words without vowels that have such an ending but are no Chinese term. Most are enzymes.
const NO_INITIALS: [&str; 9] =
    ["rhythm", "ldh", "hbdh", "sdh", "gdh", "mdh", "gldh", "hgh", "rhgh"];

/// The last words of compounds that are written as one word.
const JOINED: &[(&str, Kind)] = &[
    ("address", Kind::Address),
    ("phone", Kind::Phone),
    ("email", Kind::Email),
    ("idcard", Kind::CnResidentId),
    ("doctor", Kind::PersonName),
    ("physician", Kind::PersonName),
    ("nurse", Kind::PersonName),
    ("surname", Kind::PersonName),
    ("birthday", Kind::BirthDate),
    ("birthdate", Kind::BirthDate),
    ("date", Kind::EventDate),
    ("time", Kind::EventDate),
];

const BIRTH: [&str; 8] =
    ["birth", "born", "dob", "出生", "生日", "geburt", "naissance", "nacimiento"];

/// The beginnings of a question.
const ASKING: [&str; 5] = ["是否", "有无", "is", "has", "had"];

/// Removes text in brackets: 门(急)诊号 becomes 门诊号.
fn without_brackets(header: &str) -> String {
    let mut depth = 0_u32;
    let mut out = String::with_capacity(header.len());
    for c in header.chars() {
        match c {
            '(' | '[' | '【' => depth += 1,
            ')' | ']' | '】' => depth = depth.saturating_sub(1),
            _ if depth == 0 => out.push(c),
            _ => {}
        }
    }
    out
}

/// A word of the list.
struct Word {
    kind: Kind,
    sureness: Sureness,
    word: &'static str,
    /// The word without spaces.
    compact: String,
    /// Whether it counts only as the whole header.
    alone: bool,
}

fn words() -> &'static [Word] {
    static ALL: OnceLock<Vec<Word>> = OnceLock::new();
    ALL.get_or_init(|| {
        let of_list = |(kind, sureness, list): &(Kind, Sureness, &'static str)| {
            let (kind, sureness) = (*kind, *sureness);
            let word = move |word: &'static str| {
                let (alone, word) = (word.starts_with('='), word.trim_start_matches('='));
                // The words are normalised like headers.
                let compact = Name::new(&simplified(word)).text;
                Word { kind, sureness, word, compact, alone }
            };
            list.split(',')
                .map(str::trim)
                .filter(|word| !word.is_empty())
                .map(word)
                .collect::<Vec<_>>()
        };
        WORDS.iter().flat_map(of_list).collect()
    })
}

/// Words separated by commas, in lower case and without accents, with spaces between the parts.
/// Those after `=` count only as the whole header.
const WORDS: &[(Kind, Sureness, &str)] = &[
    (
        Kind::PersonName,
        Sure,
        "姓名,患者姓名,病人姓名,联系人姓名,医生姓名,医师姓名,xm,xingming,bingrenxm,hzxm,brxm,\
         xing ming,patient name,pat name,full name,first name,last name,given name,family name,\
         surname,middle name,maiden name,mother name,father name,contact name,physician name,\
         doctor name,provider name,fullname,fname,lname,forename,name first,name last,name family,\
         name given,nachname,vorname,familienname,geburtsname,prenom,nom de famille,\
         nom de naissance,nom naissance,nom usuel,nombre,apellido,apellidos,nome,sobrenome,cognome,\
         achternaam,voornaam,nazwisko,imie,efternamn,fornamn,etternavn,fornavn,soyad,soyadi,фио,\
         фамилия,отчество,ho ten,ho va ten,氏名,名前,患者名,フリガナ,이름,성명,성함,환자명,\
         환자이름",
    ),
    (
        Kind::PersonName,
        Likely,
        "联系人,名字,曾用名,监护人,责任护士,医师,医生,大夫,护士,主任,院长,护士长,护师,药师,技师,\
         麻醉师,麻醉医,术者,主刀,助手,经办人,操作员,操作者,签名,签字,审核者,审核人,报告人,报告者,\
         检验者,检验人,记录人,记录者,录入员,录入人,编码员,执行人,申请人,开单人,送检人,采集人,\
         接诊人,负责人,家属,父亲,母亲,配偶,lxr,lxrm,lxrxm,dbrm,jdr,jdrxm,ysxm,hsxm,ryxm,ygxm,cfxm,\
         fqxm,mqxm,poxm,dlrxm,jhrxm,zcrxm,jlrxm,jdzxm,sszxm,zzys,zrys,zyys,zrhs,jxys,sxys,mzys,\
         zkys,zkhs,kzr,bmy,kdys,zxys,shys,sqys,bgys,jzys,zsys,zdys,szys,sjys,ssys,czys,cjys,jyys,\
         jcys,jtys,zgys,gcys,hzys,klys,jbys,lrys,jbr,czy,czry,lrry,shry,zxry,lxry,txry,clry,qxhs,\
         xths,人员,maiden,guardian,physician,doctor,surgeon,investigator,invnam,nurse,attending,\
         contact,anesthetist,anaesthetist,anesthesiologist,operator,assistant,reviewer,author,\
         recorder,technician,caregiver,practitioner,clinician,witness,signature,person name,\
         owner name,child name,parent name,baby name,guardian name,partner name,client name,\
         spouse name,staff name,employee name,user name,created by,updated by,entered by,\
         verified by,ordered by,signed by,next of kin,relative,spouse,mother,father,=last,=first,\
         =middle,=family,=given,=prefix,=suffix,=nom,=имя,nom patient,nom du patient,\
         prenom patient,initials,姓名缩写,姓名拼音,姓名首字母,主治医,担当医,담당의,주치의,arzt,\
         medecin,врач",
    ),
    (Kind::PersonName, Vague, "name,mc,ys,sz,yz,ez,provider"),
    (
        Kind::CnResidentId,
        Sure,
        "身份证号码,身份证号,身份证,公民身份号码,shenfenzheng,shenfenzhenghao,证件号码,证件号,sfz,\
         sfzh,sfzhm,sfzjh,zjhm,id card,id card no,id card number,id no,identity card,national id,\
         resident id,citizen id,id number,identity number,身份证件号码,身份证件号,身分证,身份号码,\
         dni,nif,curp,cpf,pesel,bsn,personnummer,fodselsnummer,cpr nummer,codice fiscale,tc kimlik,\
         cccd,cmnd,주민등록번호,주민번호,マイナンバー,个人番号,aadhaar",
    ),
    (Kind::Passport, Sure, "护照,护照号,护照号码,passport,passport no,passport number,hzh"),
    (Kind::HmtPermit, Sure, "通行证,港澳台居住证,回乡证,台胞证,港澳通行证,居住证"),
    (
        Kind::SocialSecurityNumber,
        Sure,
        "社会保障号,社保号,社保卡号,社会保险号,社保卡,sbkh,sbh,sbhm,shbzkh,ssn,social security,\
         social security number,снилс,nir,numero de securite sociale,sozialversicherungsnummer",
    ),
    (
        Kind::InsuranceNumber,
        Sure,
        "医保卡号,医保号,医保编号,医疗保险号,医疗保险手册号,参保号,个人编号,新农合号,ybkh,ybh,ybbh,\
         nhkh,fyzh,grbh,cbhm,insurance no,insurance number,insurance id,policy no,policy number,\
         member id,medicare no,medicare number,medicaid id,beneficiary id,health plan",
    ),
    (
        Kind::InsuranceNumber,
        Likely,
        "医保卡,医疗证号,ylzh,payer id,subscriber id,krankenversichertennummer,versichertennummer,\
         polis,полис,保险者番号,보험번호",
    ),
    (
        Kind::Phone,
        Sure,
        "联系电话,电话号码,手机号码,dianhua,shouji,shoujihao,lianxidianhua,phone no,mobile number,\
         mobile no,telphone,手机号,手机,电话,传真,固定电话,联系方式,lxdh,sjh,sjhm,dhhm,dh,phone,\
         phone number,telephone,tel,mobile,cell,cellphone,cell phone,mobile phone,fax,\
         contact number,contact phone,home phone,work phone,电话号,手机号,dwdh,jtdh,lxrdh,telefon,\
         telefonnummer,handy,telefone,telefono,celular,movil,telefoon,телефон,so dien thoai,\
         电话番号,携帯电话,携帯,전화번호,전화,휴대폰,연락처,핸드폰",
    ),
    (
        Kind::Email,
        Sure,
        "邮箱,电子邮箱,电子邮件,邮件地址,yx,dzyx,dzyj,youxiang,email,e mail,mail address,\
         email address,courriel,correo,correo electronico,メール,메일,이메일,почта",
    ),
    (
        Kind::Address,
        Sure,
        "家庭住址,住址,现住址,dizhi,zhuzhi,户籍地址,通讯地址,联系地址,居住地址,详细地址,户口地址,\
         单位地址,地址,jtzz,jtdz,xzz,zz,lxdz,hkdz,hjdz,jzdz,csdz,brdz,dwdz,txdz,dz,addr,address,\
         home address,street,street address,residence,mailing address,street line,门牌号码,门牌号,\
         lxrdz,gzdwjdz,地址1,address line,adresse,anschrift,strasse,direccion,domicilio,endereco,\
         indirizzo,adres,adresa,адрес,dia chi,住所,주소,latitude,longitude,经度,纬度,经纬度,坐标,\
         coordinates,geolocation,gps,=lat,=lon,=lng,=long,=jd,=wd,geocode,georeference,geohash,\
         hausnummer,rue,calle,straat,rua,улица,ulica,breitengrad,langengrad,latitud,=longitud,\
         latitudine,longitudine,широта,долгота,緯度,経度,위도,=경도",
    ),
    (
        Kind::BankCard,
        Sure,
        "银行卡号,银行卡,银行账号,卡号码,账号,yhkh,yhzh,bank card,bank account,card number,\
         account number,account no,credit card,iban,pan",
    ),
    (
        Kind::LicencePlate,
        Sure,
        "车牌,车牌号,车牌号码,cph,license plate,licence plate,plate number,plate no",
    ),
    (Kind::Vin, Sure, "车架号,车辆识别代号,车辆识别码,vin,cjh"),
    (
        Kind::DeviceId,
        Sure,
        "设备编号,设备号,设备序列号,设备标识,序列号,植入物编号,sbbh,device id,device serial,\
         device serial number,serial number,serial no,udi,imei,device no,device number,\
         device identifier",
    ),
    (Kind::Url, Sure, "网址,链接,主页,url,website,web site,homepage,link"),
    (Kind::IpAddress, Sure, "ip地址,ip,ip address,ip addr,client ip,remote addr"),
    (Kind::MacAddress, Sure, "mac地址,mac,mac address,mac addr"),
    (
        Kind::CertificateNumber,
        Sure,
        "证书号,证书编号,执业证号,执照号,驾驶证号,驾照,驾驶证,出生证号,出生医学证明编号,军官证,\
         certificate no,certificate number,license no,license number,licence number,driver license,\
         drivers,drivers license,driving licence,npi,dea,licence no",
    ),
    (
        Kind::Biometric,
        Sure,
        "指纹,照片,头像,人脸,虹膜,声纹,photo,photograph,fingerprint,face,iris,biometric,voiceprint,\
         portrait",
    ),
    (
        Kind::PatientId,
        Sure,
        "患者编号,患者id,病人id,病人编号,患者号,患者标识,患者主索引,主索引号,健康卡号,就诊卡号,\
         诊疗卡号,hzid,hzbh,brid,brbh,jkkh,patient id,pat id,patient identifier,patient ide,\
         participant id,person source,patienten id,patientennummer,numero de patient,ipp,患者番号,\
         患者id番号,환자번호,등록번호,pid,empi,empi id,phr id,subj id,person id,patient no,\
         patient number,patient num,subject id,subject no,jzkh,patient key",
    ),
    (
        Kind::PatientId,
        Likely,
        "卡号,kh,受试者,受试者编号,=patient,=subject,=person,=participant,=患者,=病人",
    ),
    (Kind::PatientId, Vague, "patient,subject,person,患者,病人"),
    (
        Kind::MedicalRecordNumber,
        Sure,
        "病历号,病案号,binglihao,binganhao,menzhenhao,病案首页号,档案号,健康档案号,门诊号,blh,bah,\
         bahm,mzh,mzhm,mjzh,dah,jkdabh,mrn,nhs number,nhs no,newnhsno,medical record number,\
         medical record no,record number,record no,chart no,chart number,outpatient no,\
         outpatient number,case no,case number,病理号,fallnummer,aktenzeichen,historia clinica,\
         prontuario,numero de dossier,カルテ番号,병록번호,차트번호",
    ),
    (
        Kind::InpatientNumber,
        Sure,
        "住院号,住院号码,zhuyuanhao,住院流水号,zyh,zyhm,zylsh,inpatient no,inpatient number,\
         inpatient id,admission no,admission number,hadm id",
    ),
    (
        Kind::VisitNumber,
        Sure,
        "就诊号,就诊流水号,就诊编号,流水号,挂号单号,挂号序号,处方号,处方编号,医嘱号,检查号,\
         检验单号,申请单号,标本号,条码号,报告单号,发票号,收据号,结算号,jzh,jzlsh,lsh,cfh,yzh,yyh,\
         ghdh,sqdh,bbh,yxh,jch,jlxh,jzxh,ghxh,yyxh,yzxh,cfxh,sqxh,visit no,visit number,visit id,\
         encounter id,encounter no,encounter,order no,order id,order number,accession no,\
         accession number,specimen id,sample id,claim id,claim no,bill no,invoice no,\
         prescription no,prescription id,fin,stay id,encounter num,encounter ide,\
         visit occurrence id,visit detail id,手术号,手术编号,手术单号,手术申请单号,申请单编号,\
         报告单编号,检查单号,病理号码,operation no,operation number,operation id,surgery no,\
         surgery number,surgery id,case id,transfer id,pharmacy id,labevent id,specimen source id",
    ),
    (
        Kind::UniqueId,
        Sure,
        "uuid,guid,唯一标识,主键,provider id,facility id,care site id,location id,caregiver id,\
         practitioner id,doctor id,staff id,employee id,user id,医生编号,医师编号,医生工号,工号,\
         ysdm,ysbm,hsdm,hsbm,sszdm,kzrdm,jlrdm,series uid,instance uid,study uid",
    ),
    (
        Kind::UniqueId,
        Vague,
        "id,编号,序号,号码,代号,标识,xh,bh,no,number,num,key,code,identifier,index,row id",
    ),
    (
        Kind::BirthDate,
        Sure,
        "出生日期,chushengriqi,出生年月,出生年月日,生日,出生时间,csrq,csny,sr,dob,birth date,\
         date of birth,birthday,birth day,=birth,birth year,year of birth,yob,birth month,\
         month of birth,day of birth,出生,出生年,出生年份,出生月份,geburtsdatum,geburtstag,\
         geburtsjahr,date de naissance,date naissance,fecha de nacimiento,fecha nacimiento,\
         data de nascimento,data nascimento,data di nascita,geboortedatum,data urodzenia,\
         fodselsdato,fodelsedatum,dogum tarihi,дата рождения,ngay sinh,生年月日,生月日,誕生日,\
         생년월일,생일",
    ),
    (
        Kind::EventDate,
        Sure,
        "就诊日期,入院日期,出院日期,手术日期,检验日期,检查日期,诊断日期,开单日期,死亡日期,登记日期,\
         入院时间,出院时间,就诊时间,检验时间,采样时间,报告时间,手术时间,jzrq,ryrq,cyrq,ssrq,jyrq,\
         jcrq,zdrq,swrq,rysj,cysj,jzsj,cjsj,visit date,admission date,admit date,admit time,\
         discharge date,discharge time,service date,encounter date,order date,collection date,\
         collected at,created at,updated at,result date,death date,date of death,deathdate,\
         surgery date,admittime,dischtime,timestamp,datetime,日期时间,dod,date time",
    ),
    (
        Kind::EventDate,
        Likely,
        "日期,时间,年月,riqi,shijian,date,dates,time,day,year,rq,sj,start,stop,period,effective,\
         datum,fecha,дата,日付,날짜,일자",
    ),
    (
        Kind::Age,
        Sure,
        "年龄,nianling,岁数,年纪,nl,nls,brnl,startage,endage,admiage,age,age years,\
         age at admission,patient age,age group,age in years,age at,不足1周岁年龄,bzyzsnl,=alter,\
         edad,idade,eta,leeftijd,возраст,年齢,나이,연령",
    ),
    (
        Kind::Sex,
        Sure,
        "gender concept id,性别,xingbie,xb,brxb,xbdm,xbmc,sex,gender,sex code,gender code,\
         sex at birth,geschlecht,sexe,sexo,sesso,geslacht,plec,пол,性別,성별",
    ),
    (
        Kind::Ethnicity,
        Sure,
        "race concept id,ethnicity concept id,民族,minzu,mz,mzdm,mzmc,ethnicity,ethnic category,\
         ethnos,race,ethnic,ethnic group,nation code,hispanic,religion,宗教",
    ),
    (
        Kind::Nationality,
        Sure,
        "国籍,国家,gj,gjdm,nationality,country,native country,citizenship,country of birth,\
         staatsangehorigkeit,nationalite,nacionalidad,국적",
    ),
    (
        Kind::MaritalStatus,
        Sure,
        "婚姻,婚姻状况,婚姻状态,婚否,婚姻状况代码,hy,hyzk,hyzkdm,hyzkmc,hyzt,marital,\
         marital status,marriage,marital state,familienstand,estado civil,etat civil,婚姻状况类别",
    ),
    (
        Kind::Education,
        Sure,
        "文化程度,学历,教育程度,受教育程度,学位,whcd,xl,education,education level,degree,schooling,\
         education num",
    ),
    (
        Kind::Occupation,
        Sure,
        "职业,zhiye,职业类别,职业类别代码,职业代码,工种,zydm,zylb,occupation,profession,job,\
         job title,vocation",
    ),
    (Kind::Occupation, Likely, "职务,职称,beruf"),
    (Kind::Occupation, Vague, "zy,title,role"),
    (
        Kind::Employer,
        Sure,
        "工作单位,单位名称,就职单位,工作单位名称,就读学校,学校,gzdw,dwmc,employer,company,\
         workplace,school,work unit,organization name,workclass,work class",
    ),
    (Kind::Employer, Vague, "单位,dw,organization,organisation"),
    (
        Kind::Geography,
        Sure,
        "籍贯,省份,城市,区县,出生地,户籍地,户口所在地,居住地,县区,街道,乡镇,行政区划名称,所在地区,\
         省市,jg,csd,province,city,county,district,region,state,town,state city zip,township,\
         birthplace,birth place,place of birth,municipality",
    ),
    (
        Kind::Geography,
        Likely,
        "地区,省,市,县,area,location,place,=gg,=ort,wohnort,stadt,ville,ciudad,cidade,citta,\
         woonplaats,город,lieu de naissance,지역,都道府県",
    ),
    (
        Kind::DivisionCode,
        Sure,
        "行政区划代码,行政区划,fips,区划代码,地区编码,地区代码,地区码,xzqh,xzqhdm,qhdm,\
         division code,area code,region code,adcode",
    ),
    (
        Kind::Postcode,
        Sure,
        "邮编,邮政编码,youbian,dwyb,hkyb,yb,yzbm,postcode,postal code,post code,zip,zip code,plz,\
         postleitzahl,code postal,codigo postal,cep,postnummer,індекс,индекс,郵便番号,邮便番号,\
         우편번호",
    ),
    (
        Kind::DiagnosisCode,
        Sure,
        "诊断编码,诊断代码,疾病编码,疾病代码,icd编码,icd10,icd码,zdbm,zddm,jbbm,jbdm,icd,icd code,\
         icd 10,icd10 code,diagnosis code,dx code,diag code",
    ),
    (
        Kind::Diagnosis,
        Sure,
        "诊断,zhenduan,诊断名称,mzzd,qtzd,blzd,wbyy,病名,진단,진단명,diagnose,diagnostic,\
         diagnostico,diagnosi,диагноз,疾病名称,出院诊断,入院诊断,主要诊断,临床诊断,门诊诊断,\
         初步诊断,病理诊断,合并症,并发症,死因,zd,zdmc,jbmc,cyzd,ryzd,zyzd,diagnosis,diagnosis name,\
         disease,dx,diag,condition,principal diagnosis,cause of death,comorbidity",
    ),
    (
        Kind::Procedure,
        Sure,
        "手术,手术名称,ssjczbm,ssjczmc,ssjb,手术操作,手术编码,操作名称,术式,检查项目,ssmc,ssbm,\
         czmc,procedure,surgery,operation,procedure code,procedure name,cpt",
    ),
    (
        Kind::Drug,
        Sure,
        "药品,药品名称,过敏药物,gmyw,药物,药名,用药,药品编码,药品通用名,通用名,商品名,处方药,yp,\
         ypmc,ypbm,ywmc,drug,drug name,medication,medication name,medicine,medicine name,\
         prescription,generic name,brand name,ndc,atc,drug code",
    ),
    (
        Kind::LaboratoryValue,
        Sure,
        "检验结果,检查结果,化验结果,测定值,结果值,检验值,血糖,空腹血糖,糖化血红蛋白,白细胞,红细胞,\
         血红蛋白,血小板,肌酐,尿酸,尿素,尿素氮,胆固醇,总胆固醇,甘油三酯,高密度脂蛋白,低密度脂蛋白,\
         转氨酶,谷丙转氨酶,谷草转氨酶,胆红素,白蛋白,血钾,血钠,血压,收缩压,舒张压,心率,脉搏,呼吸,\
         体温,血氧,身高,体重,体质指数,腰围,jyjg,jcjg,tw,xy,ssy,szy,xl value,sg,tz,glucose,glu,fpg,\
         fasting glucose,blood sugar,hba1c,a1c,wbc,rbc,hgb,hb,plt,platelet,platelets,hematocrit,\
         hct,creatinine,crea,scr,egfr,bun,urea,uric acid,ua,alt,ast,alp,ggt,tbil,bilirubin,alb,\
         albumin,cholesterol,tc,tg,triglycerides,ldl,hdl,ldl c,hdl c,potassium,sodium,chloride,\
         calcium,crp,pct,esr,tsh,ft3,ft4,inr,troponin,psa,afp,cea,bmi,height,weight,sbp,dbp,\
         systolic,diastolic,blood pressure,bp,heart rate,hr,pulse,temperature,temp,spo2,\
         respiratory rate,lab value,lab result,test result,result value,vital sign",
    ),
    (Kind::LaboratoryValue, Likely, "结果,数值,value,result,measurement,level,reading,score"),
    (
        Kind::Department,
        Sure,
        "科室,keshi,科室名称,就诊科室,入院科室,出院科室,病区,科别,科室代码,病房,ks,ksmc,ksdm,jzks,\
         bq,department,dept,ward,unit name,clinic,dept name,service line,specialty,speciality,\
         care unit,科室编号,病区名称,病区编号,护士站,医生站,rykb,cykb,zkkb,rybf,cybf",
    ),
    (
        Kind::Institution,
        Sure,
        "医院,医疗机构,医院名称,医疗机构名称,机构,机构名称,院区,就诊医院,就诊机构,yymc,yljg,yljgmc,\
         hospital,hospital name,facility,facility name,institution,institution name,clinic name,\
         provider organization,provider organisation",
    ),
    (
        Kind::Amount,
        Sure,
        "金额,费用,费,zfje,总费用,总金额,单价,价格,药费,自付金额,报销金额,收入,工资,je,fy,zfy,zje,\
         dj,amount,cost,total cost,price,fee,charge,charges,payment,salary,income,total charges,\
         expense,expenses,salary class,copay,coverage",
    ),
    (
        Kind::Measure,
        Sure,
        "计量单位,剂量单位,剂量,数量,规格,频次,用法,给药途径,参考范围,参考值,检验项目,项目名称,\
         检验项目名称,异常标志,是否,就诊类型,就诊类别,费别,医保类型,付费方式,住院天数,床号,bch,\
         brch,cwh,bfh,fjh,血型,ABO血型,离院方式,入院途径,bxlx,jzlx,jldw,sl,unit,units,dose,dosage,\
         quantity,qty,frequency,route,reference range,flag,test name,item name,visit type,\
         encounter class,length of stay,los,days,bed,blood type,status,type,category,class,count,\
         payer,test,lab test,analyte,loinc,insurance type,version,关系,与患者关系,次序,位次,gx,\
         relation,relationship,contact relation,rank,reference low,reference high,床位号,病床号,\
         病房号,房间号,房号,床位,版本号,批号,型号,concept id,concept name,concept cd,concept code,\
         domain id,vocabulary id,concept class id,relationship id,project id,upload id,lot number,\
         room number,bed number,sequence number,seq num,line number,version number,instance num,\
         insurance,payer,payor,language,source,modifier,uom",
    ),
    (
        Kind::FreeText,
        Likely,
        "description,history,history of present illness,summary,text,report,reason,assessment,\
         impression,findings,narrative,描述,印象,sig,snippet,史,情况,意见,内容,经过,摘要,病情",
    ),
    (
        Kind::FreeText,
        Sure,
        "备注,beizhu,附注,说明,留言,blob,note text,bemerkung,bemerkungen,remarque,remarques,\
         commentaire,observaciones,observacoes,примечание,備考,备考,비고,메모,主诉,现病史,既往史,\
         个人史,家族史,病史,病程记录,医嘱,检查所见,检查结论,影像所见,影像诊断意见,出院小结,\
         出院情况,治疗经过,病情摘要,体格检查,bz,zs,xbs,jws,grs,jzs,bcjl,notes,note,comment,\
         comments,remark,remarks,chief complaint,hpi,discharge summary,free text,clinical notes,\
         memo",
    ),
    (
        Kind::Measure,
        Likely,
        "类别,类型,类别代码,类型代码,种类,标志,状态,次数,天数,等级,级别,途径,flag,indicator,ind,yn,\
         cnt,seq,sequence,label,disposition,ylfkfs,zycs,sjzyts,rytj,lyfs,rybq,qkdj,qkyhlb,mzfs,\
         bazl,ywgm,swhzsj,xx,rh",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_of_hospital_systems_are_understood() {
        for (header, kind) in [
            ("姓名", Kind::PersonName),
            ("患者姓名", Kind::PersonName),
            ("XM", Kind::PersonName),
            ("pat_name", Kind::PersonName),
            ("patName", Kind::PersonName),
            ("PatientName", Kind::PersonName),
            ("sfzh", Kind::CnResidentId),
            ("id_no", Kind::CnResidentId),
            ("联系人电话", Kind::Phone),
            ("phone2", Kind::Phone),
            ("诊断日期", Kind::EventDate),
            ("DATE_OF_BIRTH", Kind::BirthDate),
            ("birthDate", Kind::BirthDate),
            ("诊断编码", Kind::DiagnosisCode),
            ("drug_name", Kind::Drug),
            ("native-country", Kind::Nationality),
            ("salary-class", Kind::Amount),
            ("PATIENT", Kind::PatientId),
            ("住院号", Kind::InpatientNumber),
            ("HbA1c(%)", Kind::LaboratoryValue),
            ("科室名称", Kind::Department),
            ("医保类型", Kind::Measure),
            ("diagnosis_id", Kind::UniqueId),
            ("medicationId", Kind::UniqueId),
            ("诊断编号", Kind::UniqueId),
            // With line breaks, spaces, brackets, accents, and traditional characters.
            ("出生\n日期", Kind::BirthDate),
            ("住 院 号", Kind::InpatientNumber),
            ("门（急）诊号", Kind::MedicalRecordNumber),
            ("年龄（岁）", Kind::Age),
            ("Te\u{301}le\u{301}phone", Kind::Phone),
            ("聯絡電話", Kind::Phone),
            ("身分證字號", Kind::CnResidentId),
            // The last word is the kind of the column.
            ("手术医师", Kind::PersonName),
            ("诊断医师", Kind::PersonName),
            ("科室主任", Kind::PersonName),
            ("referring doctor", Kind::PersonName),
            ("emergency_contact", Kind::PersonName),
            ("医师科室", Kind::Department),
            ("证件类型", Kind::Measure),
            ("phone_type", Kind::Measure),
            ("是否有医保卡", Kind::Measure),
            ("has_phone", Kind::Measure),
            // A date of birth is not the date of an event, even with a time.
            ("birth_datetime", Kind::BirthDate),
            ("出生日期时间", Kind::BirthDate),
            ("sex_at_birth", Kind::Sex),
            ("birth_weight", Kind::LaboratoryValue),
            // From other countries and other exports.
            ("LAST", Kind::PersonName),
            ("Nachname", Kind::PersonName),
            ("nom", Kind::PersonName),
            ("Prénom", Kind::PersonName),
            ("apellidos", Kind::PersonName),
            ("Family", Kind::PersonName),
            ("ФИО", Kind::PersonName),
            ("氏名", Kind::PersonName),
            ("환자명", Kind::PersonName),
            ("Geburtsdatum", Kind::BirthDate),
            ("longitude", Kind::Address),
            ("LAT", Kind::Address),
            ("经度", Kind::Address),
            ("Straße", Kind::Address),
            ("Längengrad", Kind::Address),
            ("широта", Kind::Address),
            ("Soyadı", Kind::PersonName),
            ("patient_initials", Kind::PersonName),
            ("手术号", Kind::VisitNumber),
            ("REFERRINGPROVIDERID", Kind::UniqueId),
            ("person_source_value", Kind::PatientId),
            ("unit_concept_id", Kind::Measure),
            ("gender_concept_id", Kind::Sex),
            ("hospital_spell_number", Kind::UniqueId),
            // Joined words, of which the last decides.
            ("hzcsrq", Kind::BirthDate),
            ("HZSFZJHM", Kind::CnResidentId),
            ("zrysqm", Kind::PersonName),
            ("jybgdbh", Kind::UniqueId),
            ("ssksrqsj", Kind::EventDate),
            ("bingrenlxdh", Kind::Phone),
            ("visitdoctor", Kind::PersonName),
            ("familyaddress2", Kind::Address),
            ("建档人员", Kind::PersonName),
        ] {
            assert_eq!(hint(header).map(|hint| hint.kind), Some(kind), "{header}");
        }
        // A word inside another one doesn't count: `last` is no surname here, and `bodyfluid` has
        // no id.
        assert_ne!(hint("last_visit_result").map(|hint| hint.kind), Some(Kind::PersonName));
        assert_eq!(hint("bodyfluid"), None);
        assert_eq!(hint("q17"), None);
        for measure in ["LDH", "HBDH", "rhythm", "ypsytj", "mchc"] {
            assert_eq!(hint(measure), None, "{measure}");
        }
        assert_eq!(hint(""), None);
    }
}
