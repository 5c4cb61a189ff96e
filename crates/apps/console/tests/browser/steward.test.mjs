// @ts-check
// The steward's tasks at the desk.

import assert from "node:assert/strict";
import { execFileSync, execSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { COHORT, COLUMNS, CONFIRM, CREATE, LEAVES, NAME, NEXT, PREVIEW } from "./desk.mjs";
import { RELEASE, RISK, SAVE, TOOLS } from "./desk.mjs";
import { choose, confirmColumns, confirmTables, edit, nameStudy, row, settle } from "./desk.mjs";
import * as data from "./exports.mjs";
import { task } from "./harness.mjs";
import { key, startDesk } from "./visitor.mjs";

/** @typedef {import("./user.mjs").User} User */

const { MEDVEIL = "", MEDVEIL_URL = "" } = process.env;
const FILES = ["Choose files", "选择文件"];
const FOLDER = ["Choose a folder", "选择文件夹"];
const MEANING = ["What it is", "含义"];
const K = ["Hide each patient among", "特征相同的患者至少"];
const RULE = ["Rule for this study", "本研究的处理规则"];
const ACCEPT_LOSS = ["Accept the loss of 诊断编码", "接受 诊断编码 的损失"];
const ZIP = ["Download all", "全部下载"];
const COMPARE = ["Compare before and after", "对比处理前后"];

/** Creates, downloads and verifies the release. @param {User} u */
async function release(u, study = "") {
  await u.click(u.page.url().includes("/review") ? NEXT : RELEASE);
  await u.page.waitForURL(/release$/);
  if (study) await u.fill(["Study name", "研究名称"], study);
  await u.click(CREATE);
  const folder = data.unzip(await u.download(ZIP));
  execFileSync(MEDVEIL, ["verify", `${folder}/receipt.json`], { stdio: "pipe" });
  return folder;
}

/** Has columns generalised last, and returns to the panel. @param {User} u */
async function favour(u, /** @type {string[]} */ ...headers) {
  await u.click(COLUMNS);
  for (const header of headers) {
    const fields = await edit(u, header);
    await fields.click(RULE);
    await fields.check(["Generalise it last", "优先保持精度"]);
  }
  await u.click(NEXT);
}

/** Runs the command that the page shows. @param {User} u @param {string} input */
async function repeat(u, input) {
  await u.click(["Deliver again on the command line", "在命令行中再次交付"]);
  const cwd = data.unzip(await u.download(["Download the study file", "下载研究文件"]));
  const options = (await u.text()).match(/medveil deid study\.toml INPUT (.*)/)?.[1];
  execSync(`'${MEDVEIL}' deid study.toml '${input}' ${options}`, { cwd, stdio: "pipe" });
  return `${cwd}/release`;
}

/** @param {User} u */
const smallestGroup = async (u) =>
  Number((await u.text()).match(/(?:Smallest group|最小等价类)\s+(\d+)/)?.[1]);

task(1, "a workbook is released with a corrected kind", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(FILES, data.workbook());
  await confirmTables(u);
  await nameStudy(u);
  await (await edit(u, "X1")).select(MEANING, ["Postal address", "住址"]);
  await u.click(SAVE);
  await confirmColumns(u);
  const folder = await release(u);
  const sheet = [...data.contents(data.unzip(`${folder}/出院记录.xlsx`), ".xml").values()].join();
  assert.ok(sheet.includes("E11") && !sheet.includes("东片"));
  for (const { id, name, phone } of data.PATIENTS) {
    assert.doesNotMatch(sheet, new RegExp(`${id}|${name}|${phone}`));
  }
  assert.ok(fs.existsSync(`${folder}/report.html`));
});

task(2, "needed columns stay usable at a higher k", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(FOLDER, data.linkedFiles());
  await choose(u);
  await u.click(COLUMNS);
  await row(u, "科室").see(["stays here", "不发布"]);
  await favour(u, "科室", "总费用");
  await u.fill(K, "8");
  await u.press("Enter");
  await settle(u);
  await u.click(ACCEPT_LOSS);
  await settle(u);
  assert.ok((await smallestGroup(u)) >= 8);
  await u.shot("adjusted");
  const file = `${await release(u)}/就诊.csv`;
  assert.ok(data.column(file, "科室").filter((cell) => cell.endsWith("科")).length > 360);
  // A recipient may know the bill, so each class of eight or more patients has one mean.
  const bills = new Set(data.column(file, "总费用").map(Number));
  assert.ok(bills.size > 10 && Math.max(...bills) > 2 * Math.min(...bills), `${[...bills]}`);
});

task(3, "linked GB18030 files are released as previewed", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(FOLDER, data.linkedFiles());
  const parent = u.scope.getByLabel(/^就诊.病案号/).locator("option:checked");
  assert.equal(await parent.textContent(), "患者.病案号");
  await choose(u);
  const previewed = await smallestGroup(u);
  const folder = await release(u);
  const { linked } = JSON.parse(fs.readFileSync(`${folder}/receipt.json`, "utf8"));
  assert.ok(previewed >= 5 && previewed === linked[0].min_class);
  const ids = (/** @type {string} */ name) => new Set(data.column(`${folder}/${name}`, "病案号"));
  assert.deepEqual(ids("就诊.csv"), ids("患者.csv"));
  assert.equal(ids("患者.csv").size, 300);
});

task(4, "image decisions apply, also under a new study name", async ({ actAs, unique }) => {
  const images = `${data.scratch()}/images`;
  const synth = ["synth", "--formats", "ultrasound", "--patients", "2", "--out", images];
  execFileSync(MEDVEIL, [...synth, "--seed", "7"], { stdio: "pipe" });
  const u = await actAs("desk");
  await u.upload(FILES, data.zip(images, "images.zip"));
  await u.click(["Choose a purpose", "选择用途"]);
  await nameStudy(u, ["Use images for research", "影像科研"]);
  await u.click(["Review images", "审核图像"]);
  await u.check(["Leave out", "不纳入发布包"]);
  const released = data.contents(await release(u, unique), ".dcm");
  assert.equal(released.size, data.contents(images, ".dcm").size - 1);
});

task(14, "a workbook is published without an address or a key", async ({ actAs, say, unique }) => {
  const [u, title] = [await actAs("desk"), `${say("Discharges", "出院记录")} <b>${unique}`];
  await u.upload(FILES, data.workbook());
  await choose(u);
  await u.click([/Data$/, /^(1 ?)?数据$/]);
  await u.click(["Publish to the consortium", "登记到联盟"]);
  await u.fill(["Title", "标题"], title);
  assert.doesNotMatch(await u.text(), /require a confirmed|要求源数据字典/);
  await u.click(["Publish", "登记"]);
  await u.see(["say who issues the patient numbers", "患者编号由谁编制"]);
  await u.fill(["Issuer of the patient numbers", "患者编号的编号机构"], "discharges");
  await u.click(["Publish", "登记"]);
  await u.see(["Choose data classes", "选择数据类别"]);
  await u.select(["Class of these columns", "以上各列的类别"], ["encounters", "就诊"]);
  await u.click(["Publish", "登记"]);
  await u.see(["Patients: 300", "患者人数：300"]);
  const dataset = (/** @type {string[]} */ ...words) => {
    const command = ["dataset", ...words, "--json", "--node", MEDVEIL_URL];
    return JSON.parse(execFileSync(MEDVEIL, command, { encoding: "utf8" }));
  };
  /** @type {{ dataset: string }[]} */
  const entries = dataset("search", unique).items;
  const entry = entries.find((it) => JSON.stringify(it).includes(title));
  assert.ok(entry);
  /** @type {{ name: string, classes: string[] }[]} */
  const variables = dataset("describe", entry.dataset).description.variables;
  assert.deepEqual(variables.find(({ name }) => name === "X1")?.classes, ["encounters"]);
  await u.click(["View in the catalogue", "在数据目录中查看"]);
  await u.click(["New contract", "新建合同"]);
  await u.see(["Contract name", "合同名称"]);
});

task("compare", "one patient is compared before and after", async ({ actAs, say }) => {
  const [u, markup] = [await actAs("desk"), "<b>x</b>"];
  // A result that only one patient has shows whether both sides are the same person.
  const rows = data.PATIENTS.map(({ id, name, age }, at) => [id, name, age, 4 + at / 100, markup]);
  const table = data.csv([["patient_id", "name", "age", "glucose", "department"], ...rows]);
  await u.upload(FOLDER, data.folderOf({ "visits.csv": table }));
  await choose(u);
  await u.click(TOOLS);
  await u.click(COMPARE);
  await u.click(["Next patient", "下一名患者"]);
  await u.see(["Previous patient", "上一名患者"]);
  const cells = (/** @type {string} */ column) =>
    u.within(new RegExp(`^${column}`)).scope.locator("td").allInnerTexts();
  const [, id, pseudonym] = await cells("patient_id");
  const [, name, , glucose] = rows.find((row) => row[0] === id) ?? [];
  assert.deepEqual(await cells("name"), ["name", name, say("removed", "已删除")]);
  assert.deepEqual(await cells("glucose"), ["glucose", `${glucose}`, say("unchanged", "未改动")]);
  assert.equal((await cells("department"))[1], markup);
  assert.ok(!u.page.url().includes(id));
  await u.page.getByRole("img", { name: /% → / }).first().waitFor();
  await u.click(["Back to the plan", "返回方案"]);
  const file = `${await release(u)}/visits.csv`;
  const at = data.column(file, "patient_id").indexOf(pseudonym);
  assert.equal(data.column(file, "glucose")[at], `${glucose}`);
});

task("curve", "k is chosen from its risk and loss", async ({ actAs }) => {
  const u = await actAs("desk");
  await u.upload(FILES, data.workbook());
  await choose(u);
  await u.click(TOOLS);
  await u.click(["Try other values of k", "试算不同的 k"]);
  const risk = await u.page.locator("tr", { hasText: "k = 20" }).locator("td").nth(1).innerText();
  await u.click(["Use k = 20", "采用 k = 20"]);
  await u.see(["Smallest group", "最小等价类"]);
  assert.ok((await smallestGroup(u)) >= 20 && (await u.text()).includes(risk));
});

task("links", "a corrected link gives the command line's release", async ({ actAs, unique }) => {
  const [u, input] = [await actAs("desk"), data.linkedFiles("F7")];
  await u.upload(FOLDER, input);
  await u.click(["Add a join", "添加关联"]);
  await u.select(["Join this column", "关联列"], "检验.F7");
  await u.select(["To this column", "目标列"], "就诊.就诊号");
  await confirmTables(u);
  await u.see(["through F7", "通过 F7"]);
  await choose(u);
  const folder = await release(u, `it's $HOME ${unique}`);
  const visits = new Set(data.column(`${folder}/就诊.csv`, "就诊号"));
  assert.ok(data.column(`${folder}/检验.csv`, "F7").every((id) => id && visits.has(id)));
  assert.deepEqual(data.contents(await repeat(u, input), ".csv"), data.contents(folder, ".csv"));
});

task("text", "a wrong removal is overruled", async ({ actAs }) => {
  const note = (/** @type {number} */ day) =>
    `Transferred to Mercy Hospital after ${day} days with chest pain. Seen by Dr. Novak. zorbix`;
  const rows = data.PATIENTS.slice(0, 20).map(({ id }, at) => [id, note(at + 2)]);
  const u = await actAs("desk");
  await u.upload(FOLDER, data.folderOf({ "notes.csv": data.csv([["mrn", "note"], ...rows]) }));
  await choose(u, ["Consult a doctor elsewhere", "远程会诊"]);
  await u.click(TOOLS);
  await u.click(COMPARE);
  await u.see("[person-name]");
  await u.click(["Back to the plan", "返回方案"]);
  await u.click(["Review removed text", "审核被删除的文本"]);
  await u.within("Mercy Hospital").see(/^20$/);
  await u.within("Mercy Hospital").check(["Keep in the text", "不删除"]);
  await u.fill(["Also remove", "另需删除"], "Zorbix");
  const text = fs.readFileSync(`${await release(u)}/notes.csv`, "utf8");
  assert.match(text, /Mercy Hospital/);
  assert.doesNotMatch(text, /Novak|zorbix/);
});

task("tabs", "two people's edits merge, and a run outlives its tab", async ({ actAs }) => {
  const first = await actAs("desk");
  await first.upload(FILES, data.workbook());
  await choose(first);
  const second = await actAs("desk");
  await second.click("出院记录.xlsx");
  await second.fill(K, "7");
  await favour(first, "科室");
  await first.fill(K, "9");
  await first.press("Enter");
  await settle(first);
  await first.click(ACCEPT_LOSS);
  await settle(first);
  await second.press("Enter");
  await second.click(["Apply my changes", "采用我的修改"]);
  await second.click(CREATE);
  await second.page.close();
  const third = await actAs("desk");
  await third.click("出院记录.xlsx");
  const receipt = fs.readFileSync(await third.download("receipt.json"), "utf8");
  const { models, need } = JSON.parse(receipt).plan.privacy;
  assert.deepEqual([models, need], [["k=7"], ["科室"]]);
});

task("sheet", "a column that may identify leaves only by a decision", async ({ actAs, say }) => {
  const origin = (/** @type {number} */ at) => ["Ashby", "Bexley", "Corby", "Denby"][at % 4];
  const rows = data.PATIENTS.map((p, at) => [p.id, p.age, 7000 - 3 * p.age, p.phone, origin(at)]);
  rows.forEach((row, at) => row.push((41 + (at % 37)) / 10, (52 + (at % 29)) / 10));
  const head = ["patient_id", "age", "zq", "phone", "x7", "glucose", "hba1c"];
  const table = data.csv([head, ...rows]);
  const u = await actAs("desk");
  await u.upload(FOLDER, data.folderOf({ "visits.csv": table }));
  await confirmTables(u);
  await nameStudy(u, ["Share freely under US rules", "按美国法规公开"]);
  await row(u, "hba1c").see(["leaves unchanged", "原样发布"]);
  await u.fill(NAME, "Wang Fang");
  await u.click(CONFIRM);
  await u.see([/^1 open/, /^1 列待确认/]);
  await row(u, "x7").see(["May identify someone", "可能识别出个人"]);
  await row(u, "x7").click(["Withhold", "不予发布"]);
  await (await edit(u, "zq")).select(LEAVES, ["As the plan allows", "按方案处理"]);
  await u.click(SAVE);
  await u.see(["Stops the release", "未通过核查"]);
  await row(u, "zq").fill(["Reason", "理由"], "a dose by age");
  await u.click(SAVE);
  await u.see(["All columns are confirmed", "各列均已确认"]);

  // The spreadsheet carries all decisions to other files of the same source.
  const exchange = ["Spreadsheet or earlier dictionary", "用电子表格确认"];
  await u.click(exchange);
  const spreadsheet = await u.download(["with masked examples", "样例已遮盖"]);
  const cells = [...data.contents(data.unzip(spreadsheet), ".xml").values()].join();
  assert.ok(data.PATIENTS.every(({ phone }) => !cells.includes(phone)));
  const other = await actAs("desk");
  await other.upload(FOLDER, data.folderOf({ "visits.csv": table }));
  await other.click(exchange);
  await other.upload(["Completed spreadsheet", "填好的表格"], spreadsheet);
  await other.click(["Upload", "上传"]);
  await other.see(["Changes from the spreadsheet", "表格带来的改动"]);
  await other.click(NEXT);
  await nameStudy(other, ["Share freely under US rules", "按美国法规公开"]);
  await other.click(NEXT);
  await other.see(PREVIEW);
  const folder = await release(other);
  assert.ok((await other.text()).includes(say("The release is ready", "发布包已生成")));
  assert.ok(data.column(`${folder}/visits.csv`, "zq").includes(`${rows[0][2]}`));
  assert.match(fs.readFileSync(`${folder}/receipt.json`, "utf8"), /a dose by age/);
});

task("answers", "a place, a trait and a finer answer are saved", async ({ actAs }) => {
  const rows = data.PATIENTS.map((p, at) => [p.id, p.age, (at * 5) % 7, `a${at % 4}/b${at % 3}`]);
  const table = data.csv([["patient_id", "age", "zq", "arm"], ...rows]);
  const u = await actAs("desk");
  await u.upload(FOLDER, data.folderOf({ "visits.csv": table }));
  await u.click(["Add a join or a variable", "添加关联或变量"]);
  await u.fill(["Where a variable is", "变量的位置"], "visits.half=part(arm, /, 2)");
  await confirmTables(u);
  await confirmTables(u);
  await nameStudy(u);
  const half = await edit(u, "half");
  await u.click(["Was an age, sex or home missed", "是否漏认了"]);
  await u.fill(["Where is the ethnicity", "民族或种族在哪些列"], "zq");
  await half.click(["More", "更多"]);
  await half.select(["Data class", "数据类别"], ["Genomics", "基因组"]);
  await u.click(SAVE);
  await settle(u);
  await u.click(["You also confirm", "一并确认"]);
  await u.see([/half · Genomics/, /half · 基因组/]);
  const meaning = (await edit(u, "zq")).scope.locator("select[name$='.meaning']");
  assert.equal(await meaning.inputValue(), "ethnicity");
});

task("study", "the next delivery keeps its study's edits, in five steps", async ({ actAs }) => {
  const rows = data.PATIENTS.map((p) => [p.id, p.sex, `${2024 - p.age}-03-17`, p.diagnosis]);
  const head = ["patient_id", "sex", "birth_date", "diagnosis_code"];
  const october = [[...head, "GP_Surgery"], ...rows.slice(0, 200).map((it) => [...it, "Elm"])];
  // Three patients are gone, a header and the file are respelt, and a column is new.
  const november = [
    [...head, "gp surgery", "smoker"],
    ...rows.slice(3, 240).map((it, at) => [...it, "Elm", ["yes", "no"][at % 2]]),
  ];
  const home = data.scratch();
  let desk = await startDesk(home);
  try {
    let u = await actAs("desk", { url: desk.address });
    await u.upload(FOLDER, data.folderOf({ "patients_oct.csv": data.csv(october) }));
    await confirmTables(u);
    await u.fill(["Study name", "研究名称"], "heart <i>");
    await u.fill(["Recipient", "接收方"], "North <b>Institute");
    await u.click(["Later deliveries", "后续交付"]);
    await u.select([/^Each export holds/, /^每次导出的范围/], [/^All patients/, /全部患者/]);
    await u.click(COHORT);
    await confirmColumns(u);
    await u.click(COLUMNS);
    await (await edit(u, "GP_Surgery")).click(RULE);
    await u.scope.locator("select[name$='.action']").selectOption("redact");
    await u.click(SAVE);
    await u.click(RISK);
    await u.see(PREVIEW);
    const first = data.column(`${await release(u)}/patients_oct.csv`, "patient_id");

    await desk.stop();
    desk = await startDesk(home);
    u = await actAs("desk", { url: desk.address });
    const start = u.run.steps;
    await u.within("North <b>Institute").click(["Next delivery", "下一次交付"]);
    await u.see(["Deliveries", "历次交付"]);
    await u.upload(FOLDER, data.folderOf({ "patients_nov.csv": data.csv(november) }));
    await u.see(["Since the last delivery", "与上次交付相比"]);
    assert.match(await u.text(), /(Added|新增)\s+40\s.*(Gone|退出)\s+3\s/s);
    await u.within(["Since the last delivery", "与上次交付相比"]).see("smoker");
    await u.click(CREATE);
    const file = `${data.unzip(await u.download(ZIP))}/patients_nov.csv`;
    const deletions = fs.readFileSync(await u.download(["Deletion list", "删除清单"]), "utf8");
    assert.equal(u.run.steps - start, 5);
    assert.doesNotMatch(fs.readFileSync(file, "utf8"), /,Elm|,yes/);
    assert.ok(data.column(file, "diagnosis_code").includes("E11.9"));
    const second = data.column(file, "patient_id");
    const gone = first.filter((id) => !second.includes(id));
    assert.deepEqual([gone.length, first.filter((id) => deletions.includes(id))], [3, gone]);

    await u.click(["Create it again", "重新生成"]);
    await u.fill(["Recipient", "接收方"], "South Institute");
    await u.click(CREATE);
    await u.see(["give each recipient a study of its own", "另一接收方将得到相同的假名"]);
  } finally {
    await desk.stop();
  }
});

/** A confirmed study of the diabetes visits, with their notes. Returns the path of its file. */
function studyFile() {
  const note = (/** @type {number} */ at) => `Seen by Dr. Novak after ${2 + (at % 9)} days.`;
  const rows = data.PATIENTS.map((p, at) => [p.id, p.sex, p.age, p.diagnosis, note(at)]);
  const table = data.csv([["patient_id", "sex", "age", "diagnosis_code", "note"], ...rows]);
  const text = `study = "diabetes"
recipient = "North Institute"
sources = ["tables"]
dictionary = "dictionary.toml"
key = "hospital.key"
release.visits = { where = { diagnosis_code = ["E11*"] }, required = true }
variables = { sex = "exact", diagnosis_code = "exact", note = "default" }
`;
  const file = `${data.folderOf({ "tables/visits.csv": table, "study.toml": text })}/study.toml`;
  const medveil = (/** @type {string[]} */ ...words) =>
    execFileSync(MEDVEIL, words, { cwd: path.dirname(file), stdio: "pipe" });
  medveil("key", "new", "--out", "hospital.key");
  medveil("review", file, "--by", "Lin", "--set", "visits.note=free-text", "--confirm", "all");
  return file;
}

task("file", "a study file is reviewed, signed and kept until its handover", async ({ actAs }) => {
  const [home, kept] = [data.scratch(), ["Download the release", "下载发布包"]];
  let desk = await startDesk(home);
  try {
    let u = await actAs("desk", { url: desk.address });
    await u.click(["Open by path", "按本机路径打开"]);
    await u.fill(["File, folder or study file", "研究文件的路径"], studyFile());
    await u.click([/^Open$/, /^打开$/]);
    await u.see(PREVIEW);
    await settle(u);
    assert.doesNotMatch(await u.text(), /medveil (review|deid|deliveries)| --[a-z]/);

    // Neither the main button nor the bar of steps leads past the notes.
    await u.click(RELEASE);
    await u.page.waitForURL(/review$/);
    await u.see("Novak");
    const folder = await release(u);
    const codes = data.column(`${folder}/visits.csv`, "diagnosis_code");
    const selected = data.PATIENTS.filter(({ diagnosis }) => diagnosis.startsWith("E11"));
    assert.deepEqual(codes.toSorted(), selected.map(({ diagnosis }) => diagnosis).toSorted());
    await u.fill(["Signed by", "签署人"], "Director Zhao");
    await u.click(["Record the approval", "记录签署"]);
    await u.see("Director Zhao");

    await desk.stop();
    desk = await startDesk(home);
    u = await actAs("desk", { url: desk.address });
    await u.within("North Institute").click("diabetes");
    await u.see("Director Zhao");
    assert.deepEqual(data.contents(data.unzip(await u.download(kept))), data.contents(folder));
    await u.check(["The recipient has it", "接收方已收到"]);
    await u.click(["Delete the desk's copy", "删除工作台中的副本"]);
    await u.see(["Handed over", "已移交"]);
    assert.doesNotMatch(await u.text(), new RegExp(kept.join("|")));
  } finally {
    await desk.stop();
  }
});

/** Opens a table at a desk without a node. @param {import("node:test").TestContext} t */
async function openByPath(t, folder = data.linkedFiles()) {
  const desk = await startDesk(data.scratch());
  t.after(desk.stop);
  const entry = await fetch(desk.address, { redirect: "manual" });
  const { origin } = new URL(desk.address);
  const headers = { origin, cookie: entry.headers.getSetCookie()[0].split(";")[0] };
  /** @param {string} path @param {Record<string, string>} [form] */
  async function ask(path, form, redirect = /** @type {RequestRedirect} */ ("follow")) {
    const post = form && { method: "POST", body: new URLSearchParams(form) };
    let response = await fetch(origin + path, { headers, redirect, ...post });
    while (response.headers.has("refresh")) response = await fetch(response.url, { headers });
    return response;
  }
  await ask("/folder", { path: `${folder}/就诊.csv` });
  return { ask, folder };
}

test("a draft has no download, and a changed input or plan discards the release", async (t) => {
  const { ask, folder } = await openByPath(t);
  const setPlan = (/** @type {string} */ plan) => ask("/data/1/purpose", { plan }, "manual");
  const status = async (/** @type {string} */ it) => (await ask(`/data/1/release/${it}`)).status;
  const statuses = () => Promise.all(["zip", "report", "files/0"].map(status));
  await setPlan("gbt-37964-public");
  await ask("/data/1/release", { study: "s", key: `${folder}/study.key` });
  assert.deepEqual(await statuses(), [404, 404, 404]);

  /** The value of a page's first field with this name. */
  const value = async (/** @type {string} */ page, /** @type {string} */ name) =>
    (await (await ask(page)).text()).match(`name="${name}" value="([^"]*)"`)?.[1] ?? "";
  await ask("/data/1/schema", { by: "Li", "0.table": await value("/data/1", "0.table") });
  for (let keep; (keep = await value("/data/1/columns", "keep")); ) {
    await ask("/data/1/columns", { by: "Li", keep });
  }
  await ask("/data/1/columns", { by: "Li", shown: await value("/data/1/columns", "shown") });

  const append = () => fs.appendFileSync(`${folder}/就诊.csv`, "\n");
  for (const change of [append, () => setPlan("hipaa-safe-harbor")]) {
    await ask("/data/1/release", { study: "s", key: `${folder}/study.key` });
    assert.deepEqual(await statuses(), [200, 200, 200]);
    await change();
    assert.deepEqual(await statuses(), [404, 404, 404]);
  }

  // A form releases only the files whose figures its page has shown.
  const form = async () => {
    const input = await value("/data/1/release", "input");
    return { study: "s", key: `${folder}/study.key`, input };
  };
  const outdated = await form();
  append();
  assert.match(await (await ask("/data/1/release", outdated)).text(), /input file has changed/);
  assert.deepEqual(await statuses(), [404, 404, 404]);
  await ask("/data/1/release", await form());
  assert.deepEqual(await statuses(), [200, 200, 200]);

  // An edit that keeps the file's size and time shows only when the release is written.
  const file = `${folder}/就诊.csv`;
  const backdate = () => fs.utimesSync(file, 1e9, 1e9);
  backdate();
  const seen = await form();
  const [header, first, second, ...rest] = fs.readFileSync(file, "latin1").split("\n");
  fs.writeFileSync(file, [header, second, first, ...rest].join("\n"), "latin1");
  backdate();
  await ask("/data/1/release", seen);
  for (let press = 0; press < 2; press++) {
    assert.match(await (await ask("/data/1/release", seen)).text(), /input file has changed/);
    assert.deepEqual(await statuses(), [404, 404, 404]);
  }
  await ask("/data/1/release", await form());
  assert.deepEqual(await statuses(), [200, 200, 200]);
});

test("a desk without a node registers a fingerprint, once", async (t) => {
  const { ask, folder } = await openByPath(t);
  const form = { node: MEDVEIL_URL, account: key("hospital-5"), key: `${folder}/data.key` };
  assert.equal((await ask("/data/1/publish", { ...form, label: "<b>" })).status, 422);
  for (const label of Array(2).fill(`desk-${Date.now()}`)) {
    const page = await (await ask("/data/1/publish", { ...form, label })).text();
    assert.match(page, /Version<\/dt><dd>1<.*patient = &quot;病案号/s);
  }
});
