// @ts-check
// A researcher's tasks. The institute has no node, and uses that of the data owner.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { DEMO, task } from "./harness.mjs";
import { LONG } from "./visitor.mjs";

/** @typedef {import("./user.mjs").User} User */

const { MEDVEIL = "", MEDVEIL_DEMO = "" } = process.env;
const REVIEW = ["Review and sign", "核对并签署"];
const ETHICS = ["Ethics approval", "伦理批件"];
const AIM = 'Compare <b>HbA1c</b> & "glucose".\n比较血糖。';

/** @param {string} name @param {Buffer} buffer */
const file = (name, buffer) => ({ name, mimeType: "text/plain", buffer });

/** Waits for the page to update by itself. @param {User} u @param {string | RegExp} text */
const watch = (u, text) => u.scope.getByText(text).first().waitFor(LONG);

/** @param {User} u */
async function openApplication(u) {
  await u.menu(["Datasets", "数据集"]);
  await u.click(DEMO.dataset);
  await u.within(DEMO.releaseContract).click(["Apply for data", "申请数据"]);
}

/** @param {User} u @param {string} title */
async function describeStudy(u, title) {
  await u.fill(["Study title", "研究名称"], title);
  await u.fill(["Aim", "研究目的"], AIM);
  await u.fill(["Principal investigator", "课题负责人"], "Test investigator");
  await u.upload(ETHICS, file("批件 #1.txt", Buffer.from(title)));
}

/** The committee's steps are not the researcher's. @param {User} u @param {string} title */
async function approve(u, title) {
  const { steps } = u.run;
  await u.eventually(title);
  await u.click(title);
  assert.ok((await u.text()).includes(AIM));
  assert.equal(fs.readFileSync(await u.download("批件 #1.txt"), "utf8"), title);
  if (title.startsWith("Glucose")) {
    await u.eventually(["the query fits the data", "查询与数据相符"]);
    await u.see(["What the applicant already has", "申请方已获得的数据"]);
  }
  await u.click(["Approve", "批准"]);
  if (title.startsWith("Cohort")) await u.see(["Latest count in", "最近一次计数"]);
  await u.sign();
  u.run.steps = steps;
}

/** Downloads and verifies a release, and returns its visits. @param {User} u */
async function download(u) {
  await u.click(["Download data", "下载数据"]);
  await u.sign();
  const zip = await u.download(["Save ZIP file", "保存压缩包"]);
  execFileSync("python3", ["-m", "zipfile", "-e", zip, `${zip}.d`]);
  execFileSync(MEDVEIL, ["verify", `${zip}.d/receipt.json`]);
  return rows(`${zip}.d/visits.csv`);
}

/** @param {string} path */
function rows(path) {
  const lines = fs.readFileSync(path, "utf8").trim().split(/\r?\n/);
  const [header, ...rest] = lines.map((line) => line.split(","));
  return rest.map((cells) => Object.fromEntries(header.map((name, at) => [name, cells[at]])));
}

/**
 * Requests an API path with a person's session.
 *
 * @param {User} u @param {string} path
 */
function statusFor(u, path, method = "GET") {
  return u.page.evaluate(async (it) => (await fetch(it.path, it)).status, { path, method });
}

task(9, "a researcher finds data on diabetes, and its variables", async ({ actAs, say }) => {
  const u = await actAs("researcher");
  await u.menu(["Datasets", "数据集"]);
  await u.fill(["Disease, test, code", "疾病、检验"], say("diabetes HbA1c", "糖尿病 HbA1c"));
  await u.click(["Find datasets", "查找数据集"]);
  await u.see(["Matching variables", "匹配的变量"]);
  assert.doesNotMatch(await u.text(), /Prescriptions|处方用药/);
  await u.click(DEMO.dataset);
  await u.see("diagnosis_code");
});

task(10, "a researcher counts a cohort, applies, and gets it", async ({ actAs, say, unique }) => {
  const [u, title] = [await actAs("researcher"), `Cohort <${unique}>`];
  await openApplication(u);
  await describeStudy(u, title);
  await u.check("hba1c");
  await u.select([/^Variable/, /^变量/], "diagnosis_code");
  await u.select(["Comparison", "比较方式"], ["starts with", "开头为"]);
  await u.fill(["Value", "取值"], say("E11, I10", "E11，I10"));
  await u.click(["Count patients", "估算患者数"]);
  await u.sign();
  const about = /(?:about|约) (\d+) /;
  await watch(u, about);
  const estimate = Number(about.exec(await u.text())?.[1]);
  await u.scope.getByRole("link", { name: /^(Stop|停止)/ }).waitFor({ state: "hidden", ...LONG });
  await u.click(REVIEW);
  await u.see(["stay usable: diagnosis_code.", "保留以下变量：diagnosis_code。"]);
  await u.see(["Latest count in", "最近一次计数"]);
  await u.see(["starts with E11 or I10", "开头为 E11 或 I10"]);
  await u.see(["will go to the committee", "将提交委员会审批"]);
  await u.sign();
  await u.see(["updates by itself", "自动更新"]);

  const { steps } = u.run;
  await approve(await actAs("committee"), title);
  await watch(u, say("Download data", "下载数据"));
  const visits = await download(u);
  u.run.steps = steps;
  assert.ok(visits.some((visit) => Number(visit.hba1c) > 6) && !visits[0].sex);
  const patients = new Set(visits.map((visit) => visit.patient_id)).size;
  assert.ok(patients < 200 && Math.abs(patients - estimate) < 70, `${patients}, ${estimate}`);
});

task("10-again", "a withdrawn application fills the next form", async ({ actAs, unique }) => {
  const [u, title] = [await actAs("researcher"), `Again <${unique}>`];
  await openApplication(u);
  await describeStudy(u, title);
  await u.check("hba1c");
  await u.select([/^Variable/, /^变量/], "diagnosis_code");
  await u.select(["Comparison", "比较方式"], ["starts with", "开头为"]);
  await u.fill(["Value", "取值"], "J18");
  await u.click(REVIEW);
  await u.see(["No count of this cohort", "未找到此队列的计数"]);
  await u.sign();
  await u.click(["Withdraw application", "撤回申请"]);
  await u.sign();
  await u.click(["Apply again", "重新申请"]);
  assert.equal(await u.scope.getByLabel(/^(Aim|研究目的)/).inputValue(), AIM);
  await u.see("批件 #1.txt");
  await u.click(REVIEW);
  await u.see(title);
  await u.see(["starts with J18", "开头为 J18"]);
});

task("10-errors", "a rejected form keeps its text and its files", async ({ actAs }) => {
  const u = await actAs("researcher", { phone: true });
  await openApplication(u);
  await describeStudy(u, "Unfinished");
  const others = ["Protocol and other", "研究方案"];
  await u.upload(others, file("empty.pdf", Buffer.alloc(0)));
  await u.fill(["Value", "取值"], "E11");
  await u.click(REVIEW);
  await u.see(["empty.pdf: the file is empty", "文件为空"]);
  await u.click(REVIEW);
  await u.see(["Choose a variable.", "请选择变量。"]);
  await u.page.reload();
  await u.see("批件 #1.txt");
  assert.equal(await u.scope.getByLabel(/^(Aim|研究目的)/).inputValue(), AIM);
  await u.fill(["Value", "取值"], "");
  await u.check("sex");
  await u.click(REVIEW);
  await u.see([/already has: age, .*sex/, /完全相同的变量：age、.*sex/]);
  await u.upload(others, file("large.pdf", Buffer.alloc(9 << 20)));
  const field = u.scope.getByLabel(/Protocol and other|研究方案/);
  assert.match(await field.evaluate((input) => Reflect.get(input, "validationMessage")), /8 MiB/);
  assert.equal(await statusFor(await actAs("steward"), u.page.url()), 404);
});

task(11, "only the applicant downloads a release", async ({ actAs }) => {
  const u = await actAs("researcher");
  await u.menu(["Releases", "发布包"]);
  await u.click(DEMO.released);
  const keys = `/api/v1${new URL(u.page.url()).pathname}/download-keys`;
  const visits = await download(u);
  assert.ok(visits.length > 500 && visits.some((visit) => visit.diagnosis_code.startsWith("E1")));
  const zip = await u.scope.getByRole("link", { name: /ZIP|压缩包/ }).getAttribute("href");
  const steward = await actAs("steward");
  assert.equal(await statusFor(steward, zip ?? ""), 403);
  assert.equal(await statusFor(steward, keys, "POST"), 403);
  assert.equal(await statusFor(await actAs("visitor"), zip ?? ""), 401);
});

task("11-elsewhere", "a third member's node refuses to decrypt", async ({ actAs }) => {
  const member = await actAs("hospital-4");
  await member.see(["Your work", "我的工作台"]);
  const url = new URL(member.page.url()).origin;
  const u = await actAs("visitor", { url: `${url}/sign-in` });
  await u.upload(["key file", "密钥文件"], `${MEDVEIL_DEMO}/people/researcher.key`);
  await u.see(["Your work", "我的工作台"]);
  await u.menu(["Releases", "发布包"]);
  await u.within(DEMO.dataset).click(/./);
  await u.click(["Download data", "下载数据"]);
  await u.see(["This node may not see these data", "本节点无权接触"]);
  await u.menu(["Queries", "统计查询"]);
  await u.click(DEMO.answered);
  await u.see(["Sign in at your organisation's node", "请登录本机构或数据提供方"]);
});

task(12, "a researcher builds a study and reads its answer", async ({ actAs, say, unique }) => {
  const [u, title] = [await actAs("researcher"), `Glucose <${unique}>`];
  await u.menu(["Queries", "统计查询"]);
  await u.within(DEMO.answerContract).click(["New query", "新建统计查询"]);
  await describeStudy(u, title);
  await u.select(["Group by", "分组变量"], "sex");
  await u.check("glucose");
  await u.click(["Add another analysis", "添加下一项分析"]);
  await u.see(["Added to this study", "本研究已添加的分析"]);
  await u.select(["Analysis", "分析方法"], ["Baseline characteristics", "基线特征表"]);
  await u.click(REVIEW);
  await u.see(["Analysis 2", "分析 2"]);
  await u.see(["with the mean of glucose", "并计算 glucose"]);
  await u.sign();
  await u.see(["awaiting approval", "待审批"]);
  const committee = await actAs("committee");
  await approve(committee, title);
  await watch(u, say("Download CSV", "下载 CSV"));
  const lines = rows(await u.download(["Download CSV", "下载 CSV"]));
  const [total, ...groups] = lines.slice(0, lines.findIndex((line) => !line.sex));
  assert.ok(lines.some((line) => line.sex.includes("Table 1")));
  assert.ok(Number(total.patients) > 600 && groups.length === 2, JSON.stringify(total));
  const report = u.scope.getByTitle(say("Answer", "查询结果")).contentFrame();
  const withInterval = new RegExp(`^${total.patients}\\s*\\[\\d+, \\d+\\]$`);
  await report.getByRole("cell", { name: withInterval }).first().waitFor();
  await report.getByRole("img", { name: say("Patients by sex", "各组患者数") }).first().waitFor();
  assert.equal(await statusFor(committee, `/api/v1${new URL(u.page.url()).pathname}/result`), 403);
});

task("12-account", "a steward sees what each recipient has", async ({ actAs }) => {
  const u = await actAs("steward");
  await u.menu(["Releases", "发布包"]);
  await u.click(["What each recipient has", "各接收方已获得的数据"]);
  await u.see(["records of", "名患者的明细"]);
  await u.see(["an answer with noise", "加噪答复"]);
});

task(13, "a researcher copies the citation of a release", async ({ actAs, say }) => {
  const u = await actAs("researcher");
  await u.page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await u.menu(["Releases", "发布包"]);
  await u.click(DEMO.released);
  await u.click(["Copy citation", "复制引用"]);
  await u.see(["Copied.", "已复制。"]);
  const citation = await u.page.evaluate(() => navigator.clipboard.readText());
  assert.match(citation, say(/Hospital\. \(20\d\d\)\. Diabetes.*Version/, /医院\. 糖尿病.*\[DS\]/));
  assert.ok(citation.includes(`release/${u.page.url().split("/").pop()}`));
});
