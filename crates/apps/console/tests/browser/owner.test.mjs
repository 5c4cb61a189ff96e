// @ts-check
// Data owners, committees, the front desk and patients. The tasks form one story per language at
// hospital-3. The applicant's side, which research.test.mjs covers, is played by commands.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import { after, afterEach } from "node:test";
import decodeQr from "jsqr";
import { PNG } from "pngjs";
import { findPatient as openFile, nameOf } from "./cards.mjs";
import { task } from "./harness.mjs";
import { LONG, key } from "./visitor.mjs";

/** @typedef {import("./user.mjs").User} User */
/** @typedef {import("./harness.mjs").Tools} Tools */

const { MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;
const OWNER = "hospital-3";
const NODE = `http://127.0.0.1:${Number(new URL(MEDVEIL_URL).port) + 2}`;
const HOME = ["Home", "首页"];
const MY_DATA = ["My data", "我的数据"];
const CONTINUE = ["Continue", "继续"];
const UNKNOWN = ["No dataset has this record number", "均无此病案号"];
const folder = fs.mkdtempSync(`${os.tmpdir()}/owner-`);
after(() => fs.rmSync(folder, { recursive: true }));

/** What earlier tasks created, by language. @type {Record<string, Record<string, any>>} */
const stories = { en: { applicant: "hospital-5" }, zh: { applicant: "hospital-1" } };
// Saved with the demo, so that one task can be rerun.
const saved = `${MEDVEIL_DEMO}/owner-stories.json`;
if (fs.existsSync(saved)) Object.assign(stories, JSON.parse(fs.readFileSync(saved, "utf8")));
afterEach(() => fs.writeFileSync(saved, JSON.stringify(stories)));

const [header, ...visits] = csv(`${MEDVEIL_DEMO}/${OWNER}/patients/visits.csv`);
const records = [...new Set(visits.map((row) => row[header.indexOf("patient_id")]))];
// A reused demo folder has enrolled some patients already.
const nextRecord = () => records.splice(Date.now() % records.length, 1)[0];

/** @param {string} path */
function csv(path) {
  return fs.readFileSync(path, "utf8").trim().split(/\r?\n/).map((line) => line.split(","));
}

/** @param {string} name @param {string} content */
function file(name, content) {
  fs.writeFileSync(`${folder}/${name}`, content);
  return `${folder}/${name}`;
}

/** Runs a command at the owner's node. @param {string} lang @param {string[]} args */
function run(lang, args, member = stories[lang].applicant) {
  const all = [...args, "--node", NODE, "--account", key(member), "--json"];
  return JSON.parse(execFileSync(MEDVEIL, all, { cwd: folder, stdio: "pipe" }).toString());
}

/** @param {User} user */
const pageId = (user) => new URL(user.page.url()).pathname.split("/")[2];

/** @param {User} user */
const countFields = (user) =>
  user.scope.locator("input, select, textarea").filter({ visible: true }).count();

/** Decodes a QR code from its pixels. @param {import("playwright-core").Locator} code */
async function photograph(code) {
  const { data, width, height } = PNG.sync.read(await code.screenshot());
  const text = decodeQr(new Uint8ClampedArray(data), width, height)?.data ?? "";
  assert.match(text, /\/wallet#\w{5}(-\w{5}){10}$/);
  return text;
}

/** @param {Tools} tools @param {string} title */
async function startContract({ actAs }, title) {
  const steward = await actAs(OWNER);
  await steward.menu(["Contracts", "合同"]);
  await steward.click(["New contract", "新建合同"]);
  await steward.fill(["Contract name", "合同名称"], title);
  return steward;
}

/** @param {User} steward */
async function signOptOut(steward) {
  await steward.select(["Patients included", "患者范围"], ["not objected", "未拒绝"]);
  await steward.click(["Review and sign", "核对并签署"]);
  await steward.sign();
}

/** @param {User} clerk @param {string} record */
const findPatient = (clerk, record, hospital = OWNER) =>
  openFile(clerk, record, nameOf(hospital, record));

/** The phone of task 5, with its session and passkey. @param {Tools} tools */
async function returningPatient({ actAs, lang }) {
  const { cookies, credential, home } = stories[lang];
  const patient = await actAs("visitor", { phone: true });
  const { devices, authenticatorId } = await authenticator(patient);
  await devices.send("WebAuthn.addCredential", { authenticatorId, credential });
  await patient.page.context().addCookies(cookies);
  await patient.scan(home);
  return patient;
}

/** @param {User} user */
async function authenticator(user) {
  const devices = await user.page.context().newCDPSession(user.page);
  await devices.send("WebAuthn.enable");
  const verifies = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const added = await devices.send("WebAuthn.addVirtualAuthenticator", {
    options: { protocol: "ctap2", transport: "internal", ...verifies },
  });
  return { devices, ...added };
}

task(15, "a steward makes a contract for records", async (tools) => {
  const title = `<b>慢病</b>研究 ${tools.unique}`;
  const steward = await startContract(tools, title);
  const first = await countFields(steward);
  await steward.click(["Continue", "下一步"]);
  await steward.see(["End date", "截止日期"]);
  assert.equal(first + (await countFields(steward)), 9);
  await signOptOut(steward);
  await steward.see(title);
  Object.assign(stories[tools.lang], { contract: pageId(steward), title });
});

/** @param {Tools} tools */
async function amend({ actAs, lang }) {
  const steward = await actAs(OWNER);
  await steward.menu(["Contracts", "合同"]);
  await steward.click(stories[lang].title);
  await steward.click(["Amend", "修订条款"]);
  await steward.see(["End date", "截止日期"]);
  return steward;
}

task("15b", "two stewards amend one contract without losing each other's work", async (tools) => {
  const [first, second] = [await amend(tools), await amend(tools)];
  const plan = run(tools.lang, ["contract", "plan", stories[tools.lang].contract]);
  plan.plan.name = tools.unique;
  await first.click(["Advanced", "高级设置"]);
  await first.fill(["Plan text", "方案文本"], JSON.stringify(plan));
  await signOptOut(first);
  await first.see(["Custom plan", "自定义方案"]);
  await second.fill(["Contract name", "合同名称"], "Second draft");
  await second.click(["Review and sign", "核对并签署"]);
  await second.see(["A colleague changed", "同事已修改"]);
  await second.see("Second draft");
});

task("15c", "an edited plan reaches the node without a command", async (tools) => {
  const stored = () => run(tools.lang, ["contract", "plan", stories[tools.lang].contract]);
  const [steward, before] = [await amend(tools), stored()];
  // The preview de-identifies a megabyte of visits.
  steward.page.setDefaultTimeout(LONG.timeout);
  await steward.click(["Preview or edit the plan", "预览或修改方案"]);
  await steward.fill(["Minimum group size", "最小等价组人数"], tools.say("6", "7"));
  await steward.click(["Use this plan", "使用此方案"]);
  await signOptOut(steward);
  assert.notDeepEqual(stored(), before);
});

task("15d", "an edited plan stays in the draft until its text is cleared", async (tools) => {
  const steward = await startContract(tools, `Plan draft ${tools.unique}`);
  const { page } = steward;
  page.setDefaultTimeout(LONG.timeout);
  await steward.click(["Continue", "下一步"]);
  await steward.select(["Approval", "审批方式"], ["Automatic", "自动批准"]);
  const emptyForm = page.url();
  await steward.click(["Preview or edit the plan", "预览或修改方案"]);
  await steward.see(["Minimum group size", "最小等价组人数"]);
  const drafts = await page.evaluate(() => Object.entries(localStorage));
  await steward.fill(["Minimum group size", "最小等价组人数"], "12");
  await steward.click(["Use this plan", "使用此方案"]);
  await steward.see(["Custom plan", "自定义方案"]);
  // A draft is encrypted and saved after the page has loaded.
  await page.waitForFunction(
    (old) => old.some(([name, text]) => localStorage.getItem(name) !== text),
    drafts,
  );

  await page.goto(emptyForm);
  await steward.click(["Restore", "恢复"]);
  await steward.click(["Preview who gets access", "预览适用机构"]);
  await steward.see(["Minimum group size (k): 12", "最小等价组人数（k）：12"]);
  await steward.click(["Advanced", "高级设置"]);
  await steward.fill(["Plan text", "方案文本"], "");
  await steward.click(["Preview who gets access", "预览适用机构"]);
  await steward.see(["Minimum group size (k): 5", "最小等价组人数（k）：5"]);
});

task(16, "a steward makes a contract for answers, and another countersigns", async (tools) => {
  const titles = [`Joint statistics ${tools.unique}`, `联合统计 ${tools.unique}`];
  const steward = await startContract(tools, titles.join(" | "));
  await steward.select(["Recipients get", "提供内容"], ["Statistics only", "仅统计结果"]);
  await steward.click(["Add more datasets", "添加更多数据集"]);
  await steward.check(["Chinese medicine hospital visits", "中医院就诊记录"]);
  await steward.click(["Continue", "下一步"]);
  await steward.select(["Disclosure rules", "披露控制规则"], "CMS");
  await steward.select(["Approval", "审批方式"], ["Automatic", "自动批准"]);
  await signOptOut(steward);
  await steward.see(["awaiting countersignature", "待会签"]);
  stories[tools.lang].queries = pageId(steward);

  const partner = await tools.actAs("hospital-2");
  await partner.eventually(titles);
  await partner.click(titles);
  await partner.sign();
  await partner.see([/^active$/, "生效中"]);
});

task("5b", "the front desk records a consent, and replaces it", async ({ actAs, lang }) => {
  const [clerk, record] = [await actAs(OWNER), nextRecord()];
  clerk.page.on("request", (request) => assert.ok(!request.url().includes(record)));
  const enter = async (/** @type {string[]} */ purpose) => {
    await clerk.fill(["Form version", "表单版本"], "<i>v2");
    await clerk.check(purpose);
    await clerk.upload(["Scan of the signed form", "扫描件"], file("scan.txt", purpose[0]));
    await clerk.click(["Record the form", "录入表单"]);
  };
  const [broad, narrow] = [["health research", "医学"], ["disease research", "疾病"]];
  await findPatient(clerk, record);
  await enter(broad);
  await clerk.see(["The form is recorded", "表单已录入"]);
  await enter(narrow);
  await clerk.see(["A broader consent still applies", "范围更宽的授权仍然有效"]);
  await clerk.click(["Replace with the new form", "以新表单替换"]);
  await clerk.see(["no longer applies", "已失效"]);
  await clerk.see("<i>v2");
  const [dir, out] = [`${MEDVEIL_DEMO}/${OWNER}`, `${folder}/${lang}.json`];
  run(lang, ["consent", "extract", "--record", record, "--dir", dir, "--out", out], OWNER);
  assert.match(fs.readFileSync(out, "utf8"), /superseded/);

  await findPatient(clerk, `${record}9`);
  await clerk.see(UNKNOWN);
  await enter(broad);
  await clerk.see(["Correct the number", "请更正病案号"]);
  await clerk.see(["None so far", "暂无记录"]);
  assert.ok(!fs.readFileSync(`${dir}/node.log`, "utf8").includes(record));
});

task(5, "a patient scans a QR code, and is signed in after one prompt", async ({ actAs, lang }) => {
  const [clerk, record] = [await actAs(OWNER), nextRecord()];
  await findPatient(clerk, record);
  await clerk.click(["Issue a QR code", "生成二维码"]);
  await clerk.see(["Scan this", "请用手机相机扫码"]);
  const url = await photograph(clerk.scope.getByRole("img"));
  const home = url.split("#")[0];

  // A printed letter has the same code.
  const letters = `${folder}/${lang}.html`;
  run(lang, ["patient", "letters", file("list.csv", `patient\n${record}\n`), "--wallet", home,
    "--dir", `${MEDVEIL_DEMO}/${OWNER}`, "--out", letters], OWNER);
  const paper = await clerk.page.context().newPage();
  await paper.setContent(fs.readFileSync(letters, "utf8"));
  assert.equal(await photograph(paper.locator("svg")), url);

  const patient = await actAs("visitor", { phone: true });
  const { devices, authenticatorId } = await authenticator(patient);
  let prompts = 0;
  devices.on("WebAuthn.credentialAdded", () => prompts++);
  devices.on("WebAuthn.credentialAsserted", () => prompts++);
  await patient.scan(url);
  await patient.click(["Create a passkey", "创建通行密钥"]);
  await patient.see(["My consents and objections", "我的授权与拒绝"]);
  assert.equal(prompts, 1);
  const { credentials } = await devices.send("WebAuthn.getCredentials", { authenticatorId });
  const cookies = await patient.page.context().cookies();
  Object.assign(stories[lang], { cookies, credential: credentials[0], home });
});

task("5c", "only staff whom an administrator allows issue codes", async ({ actAs, lang }) => {
  const [administrator, clerk] = [await actAs("operator"), await actAs("front-desk")];
  await administrator.menu(["Front desk", "服务台"]);
  await administrator.click(["Who may issue", "发放权限"]);
  for (const [change, outcome] of [
    [["Revoke", "取消授权"], ["must first allow you", "须先由管理员"]],
    [["Allow", "授权"], ["Scan this", "请用手机相机扫码"]],
  ]) {
    await administrator.within(/receptionist|接待员/).click(change);
    await administrator.sign();
    await administrator.click(CONTINUE);
    // Another member's note on the clerk's account changes nothing.
    const session = async () => (await fetch("/api/v1/sessions/current")).json();
    const { account } = await clerk.page.evaluate(session);
    run(lang, ["audit", "notarise", `account/${account}`, "--step", "capture",
      "--reason", "operations", "--details", "0".repeat(64)], OWNER);
    await findPatient(clerk, "P00000002", "hospital-1");
    await clerk.click(["Issue a QR code", "生成二维码"]);
    await clerk.see(outcome);
  }
});

task(7, "a patient gives consent", async (tools) => {
  const patient = await returningPatient(tools);
  await patient.click(["Allow non-commercial health research", "同意用于非商业医学研究"]);
  await patient.click(CONTINUE);
  await patient.sign();
  await patient.menu(MY_DATA);
  await patient.within(["My choice 1", "我的选择 1"]).see(["except genetic", "基因组"]);
});

/** Files an application, and opens it as the committee. @param {Tools} tools */
async function openApplication({ actAs, lang, unique }) {
  const [study, approval] = [`<u>Glucose</u> 血糖 ${unique}`, file("伦理批件.txt", unique)];
  const { request } = run(lang, ["request", "submit", stories[lang].contract, "--title", study,
    "--aim", "Compare <b>age groups</b>.", "--investigator", "Test investigator",
    "--ethics-of", approval, "--document", approval]);
  Object.assign(stories[lang], { study, request });
  const member = await actAs(OWNER);
  await member.eventually(study);
  await member.click(study);
  return member;
}

task("17c", "the committee must give a reason to refuse", async (tools) => {
  const member = await openApplication(tools);
  await member.click(["Refuse", "驳回"]);
  await member.see(["Give a reason", "请填写审批意见"]);
  await member.fill(["Reason", "审批意见"], "<i>Too broad</i>\n范围过大");
  await member.click(["Refuse", "驳回"]);
  await member.sign();
  await member.see("<i>Too broad</i>");
  const read = run(tools.lang, ["request", "read", stories[tools.lang].request]);
  assert.match(JSON.stringify(read), /范围过大/);
  await member.menu(HOME);
  assert.ok(!(await member.text()).includes(stories[tools.lang].study));
});

task(17, "the committee reads an application and approves it", async (tools) => {
  const member = await openApplication(tools);
  await member.see(["Matches 伦理批件.txt", "与此文件一致：伦理批件.txt"]);
  assert.equal(fs.readFileSync(await member.download("伦理批件.txt"), "utf8"), tools.unique);
  await member.fill(["Reason", "审批意见"], "Proportionate");
  await member.click(["Approve", "批准"]);
  await member.sign();
  await member.see(["Approved by", "批准方"]);
  await member.see("Proportionate");
});

task(6, "a patient sees a study by its title and aim", async (tools) => {
  const [patient, story] = [await returningPatient(tools), stories[tools.lang]];
  await patient.eventually(story.study);
  const card = patient.within(story.study);
  await card.see("Compare <b>age groups</b>.");
  await card.eventually(["You were included", "已纳入您的数据"]);
  assert.ok(!(await patient.text()).includes("Test investigator"));
  const proof = await card.download(["Download proof", "下载存证"]);
  execFileSync(MEDVEIL, ["verify", proof, "--genesis", `${MEDVEIL_DEMO}/genesis.toml`]);
});

/** Gets the applicant a download link, and returns a probe of its status. @param {Tools} tools */
async function downloadLink({ actAs, lang }) {
  const { applicant, request } = stories[lang];
  const url = `${NODE.replace("127.0.0.1", "localhost")}/sign-in?next=/requests/${request}`;
  const u = await actAs("visitor", { url });
  await u.upload(["key file", "密钥文件"], key(applicant));
  await u.click(["Download data", "下载数据"]);
  await u.upload(["key file", "密钥文件"], key(applicant));
  const zip = await u.scope.getByRole("link", { name: /ZIP|压缩包/ }).getAttribute("href");
  u.run.steps = 0;
  return () => u.page.evaluate(async (zip) => (await fetch(zip)).status, zip ?? "");
}

task(8, "a patient withdraws, and leaves an opt-out study", async (tools) => {
  const linkStatus = await downloadLink(tools);
  assert.equal(await linkStatus(), 200);
  const [patient, story] = [await returningPatient(tools), stories[tools.lang]];
  await patient.click(["Withdraw", "撤回"]);
  const continuing = patient.within(["can still use your data", "仍可使用您数据"]);
  await continuing.see(story.study);
  await continuing.see(["every patient who has not objected", "默认纳入所有未拒绝的患者"]);
  await patient.see(["including future ones", "包括今后开展的研究"]);
  await patient.shot("outlook");
  await patient.click(["Stop these studies too", "一并停止这些研究"]);
  await patient.within(["will stop using your data", "将停止使用您数据"]).see(story.study);
  await patient.sign();
  await patient.see(["objects to uses of data", "拒绝使用数据"]);
  await patient.menu(MY_DATA);
  await patient.see(["Sharing is stopped", "已停止共享"]);
  await patient.see(["Withdrawn (1)", "已撤回 (1)"]);
  assert.equal(await linkStatus(), 403);
  await patient.within(story.study).eventually(["since removed", "新版已移除"]);
  await patient.shot("stopped");
});

task("17b", "an owner reviews a doubtful answer", async ({ actAs, lang, say, unique }) => {
  const [male, female] = process.env.DEMO_LANG === "zh" ? ["男", "女"] : ["male", "female"];
  file("set.toml", `name = "people"
    from = "visits"
    variables = [{ name = "sex", levels = ["${male}", "${female}"], missing = "level" }]
    tables.visits.columns = { sex = "text" }`);
  const query = file("query.toml", `kind = "table"
    title = "Patients by sex"
    analysis-set = "set.toml"
    from = "people"
    by = [{ column = "sex" }]`);
  const secret = ["--secret", `${unique}.secret`];
  const { job } = run(lang, ["job", "submit", query, "--contract", stories[lang].queries, ...secret,
    "--dataset", `${OWNER}/visits`, "--ethics-of", query]);

  const reviewer = await actAs(OWNER);
  await reviewer.eventually(["to review", "待审核"]);
  await reviewer.within(["to review", "待审核"]).click(/./);
  await reviewer.see(["Why it was held", "暂扣原因"]);
  const count = (await reviewer.within(/^\s*(女|female)/).text()).match(/\d+/)?.[0] ?? "missing";
  await reviewer.click(["Release the result", "不予放行"]);
  await reviewer.sign();
  const fetch = () => run(lang, ["job", "fetch", job, ...secret, "--out", unique, "--wait", "2m"]);
  if (say(false, true)) return assert.throws(fetch, { status: 1 });
  fetch();
  assert.ok(csv(`${folder}/${unique}/answer.csv`).some((row) => row.includes(count)));
});
