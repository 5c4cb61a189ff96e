// @ts-check
// The tasks of regulators and operators. Commands only prepare what others did, and check effects.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { DEMO, task } from "./harness.mjs";
import { LONG, key } from "./visitor.mjs";

/** @typedef {import("./user.mjs").User} User */

const { MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;
const SCRATCH = fs.mkdtempSync(`${os.tmpdir()}/oversight-`);
const RESEARCHER = `${MEDVEIL_DEMO}/people/researcher.key`;
const GENESIS = "--genesis hospital-1/genesis.toml";
const CONTINUE = ["Continue", "继续"];
const PROCEED = ["Proceed", "办理"];
const INCIDENTS = ["Incidents", "安全事件"];

/** @param {string} path */
const read = (path) => fs.readFileSync(path, "utf8");

/** Runs a command at the node of hospital 5, whose data these tests use. @param {string} line */
function run(line, account = key("hospital-5")) {
  const node = `http://127.0.0.1:${Number(new URL(MEDVEIL_URL).port) + 4}`;
  const env = { ...process.env, MEDVEIL_NODE: node, MEDVEIL_ACCOUNT: account };
  const words = ["--lang", "en", ...line.split(/\s+/), "--json"];
  return spawnSync(MEDVEIL, words, { cwd: MEDVEIL_DEMO, env, encoding: "utf8" });
}

/** @param {string} line @param {string} [account] */
function ok(line, account) {
  const { status, stdout, stderr } = run(line, account);
  assert.equal(status, 0, `${line}: ${stdout} ${stderr}`);
  return JSON.parse(stdout);
}

/** @param {() => boolean} condition */
async function until(condition) {
  for (const end = Date.now() + LONG.timeout; !condition(); await sleep(500))
    assert.ok(Date.now() < end, `never true: ${condition}`);
}

/** @param {string} label */
function publish(label, dataset = "visits", risk = 0.2) {
  ok(`contract publish --label ${label} --template clinical-research --consent opt-out
    --dataset hospital-5/${dataset} --plan gbt-37964-controlled --max-risk ${risk}
    --committee hospital-5`);
}

/** @param {string} label */
const application = (label) => `request submit hospital-5/${label} --title ${label} --aim test
  --investigator test --ethics-of ethics-approval.txt`;

/** An approved application for a dataset of its own. @param {string} label @param {number} risk */
function approved(label, risk) {
  ok(`dataset add hospital-5/patients/visits.csv --label ${label} --dir hospital-5
    --issuer hospital --schema hospital-5/plans/schemas/visits.toml`);
  publish(label, label, risk);
  ok(`request vote ${ok(application(label), RESEARCHER).request} --approve`);
}

/** @param {User} voter @param {string} subject */
async function voteFromHome(voter, subject) {
  await voter.eventually(subject);
  await voter.click(subject);
  await voter.see([/Voting closes .*20\d\d/, /表决截止：.*20\d\d/]);
  await voter.click(["Vote in favour", "投赞成票"]);
  await voter.sign();
}

/** Other members vote on the proposal on screen. @param {User} user @param {string[]} members */
async function othersVote(user, members) {
  const number = new URL(user.page.url()).pathname.split("/").pop();
  for (const member of members) ok(`governance vote ${number} --approve`, key(member));
  await user.eventually([/^enacted$/, "已生效"]);
}

/** @param {User} user @param {string[]} step */
async function take(user, step) {
  await user.within(step).click(PROCEED);
  await user.sign();
  await user.within(step).eventually(["done", "已完成"]);
}

/** @param {User} user */
async function verifiedReport(user) {
  const file = await user.download(["Download the report", "下载报告"]);
  const report = ok(`verify ${file} ${GENESIS}`);
  assert.equal(report.holds, true);
  return report;
}

/** Returns the new key file. @param {User} administrator @param {string} name */
async function addColleague(administrator, name) {
  await administrator.menu(["Staff", "员工"]);
  await administrator.fill(["Full name", "姓名"], name);
  const file = await administrator.download(["Add", "添加"]);
  await administrator.sign();
  await administrator.within(name).see(["active", "正常"]);
  return file;
}

/** @param {string} file */
function opensAnAccount(file) {
  fs.chmodSync(file, 0o600);
  return run("account list", file).status === 0;
}

task(18, "a regulator spots misuse", async ({ actAs }) => {
  const regulator = await actAs("regulator");
  const alert = [/refused request/, /被拒申请/];
  await regulator.within(alert).see([/Hospital/, /院/]);
  await regulator.click(alert);
  await regulator.see(["Related events", "相关记录"]);
  await regulator.see(["Propose a freeze", "提议冻结"]);
  assert.doesNotMatch(await regulator.text(), /[\da-f]{10}|hospital-\d/);
});

task(19, "a regulator traces a dataset and exports its audit log", async ({ actAs, say }) => {
  const regulator = await actAs("regulator");
  await regulator.click(["Trace a dataset", "追溯数据流向"]);
  await regulator.click(DEMO.dataset);
  await regulator.click(["Full history", "完整记录"]);
  await regulator.see(DEMO.releaseContract);
  assert.doesNotMatch(await regulator.text(), /[\da-f]{10}|hospital-\d/);
  const csv = read(await regulator.download(["Export as CSV", "导出 CSV"]));
  assert.match(csv, say(/Haibin Institute.*Diabetes records/, /海滨.*糖尿病病历/));
});

task(20, "a regulator has a contract frozen", async ({ actAs, unique }) => {
  const label = `freeze-${unique}`;
  publish(label);
  const regulator = await actAs("regulator");
  await regulator.menu(["Contracts", "合同"]);
  await regulator.eventually(label);
  await regulator.click(label);
  await regulator.click(["Propose a freeze", "提议冻结"]);
  await regulator.select([/^Reason/, /^理由/], ["breach of the rules", "违反规则"]);
  await regulator.click(CONTINUE);
  await regulator.sign();
  await othersVote(regulator, ["hospital-2", "hospital-3", "regulator-2"]);
  const { status, stdout, stderr } = run(application(label), key("hospital-2"));
  assert.ok(status === 1 && /frozen/.test(stdout + stderr), stdout + stderr);
});

task(21, "a leak is handled from the report to the notices", async ({ actAs, say, unique }) => {
  const label = `leak-${unique}`;
  approved(label, 0.2);
  /** @param {string} copy */
  const fetch = (copy) =>
    run(`release fetch hospital-5/${label} --out ${SCRATCH}/${label}-${copy}`, RESEARCHER).status;
  await until(() => fetch("first") === 0);

  const regulator = await actAs("regulator");
  await regulator.menu(INCIDENTS);
  await regulator.click(["Report a leak", "报告数据泄露"]);
  await regulator.click(label);
  await regulator.check(["The recipient's", "接收方的副本"]);
  await regulator.fill(["What happened", "事件经过"], "<b>Found on a forum</b>");
  await regulator.click(CONTINUE);
  await regulator.sign();
  await regulator.see("<b>Found on a forum</b>");
  await take(regulator, ["Order the destruction", "下令销毁"]);
  assert.equal(fetch("second"), 1);
  await regulator.see(["within 4 hours", "4 小时内"]);
  const letter = regulator.within(["Letter to patients", "患者告知书"]);
  const draft = read(await letter.download(["English", "中文版"]));
  assert.match(draft, say(/forum.*Done: order the destruction/s, /forum.*已完成：下令销毁/s));
  const { liable, affected } = await verifiedReport(regulator);
  const patients = affected.releases[0].versions[1];
  assert.equal(liable, "institute-2");
  await regulator.see([`Patients affected: ${patients}`, `涉及患者人数：${patients}`]);

  const hospital = await actAs("hospital-5");
  await hospital.within(label).click(["Leak or misuse", "接收方泄露"]);
  await hospital.click(["Respond", "进入处置"]);
  await hospital.click(CONTINUE);
  await hospital.sign();
  await take(hospital, ["Notify patients", "通知患者"]);
  const list = read(await hospital.download(["Download the patient list", "下载患者名单"]));
  assert.ok(patients > 0 && list.trim().split("\n").length > patients);

  const recipient = await actAs("researcher");
  const heading = recipient.page.getByRole("main").getByRole("heading", { level: 2 }).first();
  assert.match(await heading.innerText(), say(/^Your duties/, /^我的待办/));
  await recipient.within(["destroy your copies", "待销毁"]).click(label);
  await recipient.click(["Confirm destruction", "确认已销毁"]);
  await recipient.sign();
  await regulator.within(["destroy their copies", "销毁所持副本"]).eventually(["done", "已完成"]);
});

task("21b", "a stolen key is reported and replaced", async ({ actAs, unique }) => {
  const [administrator, name] = [await actAs("hospital-5"), `Analyst ${unique}`];
  const stolen = await addColleague(administrator, name);
  assert.ok(opensAnAccount(stolen));
  await administrator.click(name);
  await administrator.click(["Report a stolen key", "报告密钥被盗"]);
  await administrator.click(CONTINUE);
  await administrator.sign();
  const replacement = await administrator.download(["Replace the key", "更换密钥"]);
  await administrator.sign();
  await administrator.see(["The old keys no longer work", "旧密钥已失效"]);
  assert.deepEqual([stolen, replacement].map(opensAnAccount), [false, true]);
  assert.match(read(await administrator.download(["English", "英文版"])), /Done: replace all keys/);
  assert.equal((await verifiedReport(administrator)).liable, "hospital-5");
});

task(22, "an operator checks health, backups and failed releases", async ({ actAs, unique }) => {
  const label = `risk-${unique}`;
  approved(label, 0.001);
  ok(`node recovery-key --dir hospital-5 --out ${SCRATCH}/${label}.key`);
  const backup = `node backup --dir hospital-5 --out ${SCRATCH}/${label}`;
  ok(backup);
  assert.notEqual(run(backup).status, 0);
  const operator = await actAs("hospital-5");
  await operator.click(["The latest backup failed", "最近一次备份失败"]);
  await operator.see(["the destination already exists", "目标位置已存在"]);
  await operator.see([/Last complete backup: \d+ \w+ ago/, /上次成功备份：\d+ .+前/]);
  await operator.see(["Voting period", "表决期限"]);
  const failures = ["Some releases failed", "有发布包生成失败"];
  await operator.eventually(failures);
  await operator.click(failures);
  await operator.within(label).eventually(["revise the plan", "调整方案"]);
});

task("22b", "an operator adds, renames and removes a colleague", async ({ actAs, unique }) => {
  const [operator, name] = [await actAs("hospital-5"), `<i>护士</i> ${unique}`];
  const file = await addColleague(operator, unique);
  await operator.within(unique).click(["Edit", "编辑"]);
  await operator.fill(["Full name", "姓名"], name);
  await operator.fill(["E-mail address for duties", "接收待办通知的邮箱"], `${unique}@example.org`);
  await operator.click(["Save", "保存"]);
  assert.ok(opensAnAccount(file));
  assert.ok(run("account list", file).stdout.includes(`${unique}@example.org`));
  await operator.within(name).click(["Close", "注销"]);
  await operator.sign();
  await operator.within(name).see(["closed", "已注销"]);
  assert.ok(!opensAnAccount(file));
});

/** Makes an applicant's folder. @param {string} name */
function applicant(name) {
  ok(`node card ${name} --name ${name} --role research --dir ${SCRATCH}/${name} ${GENESIS}`);
  return { card: `${SCRATCH}/${name}/card.toml`, key: `${SCRATCH}/${name}/keys/administrator.key` };
}

/** @param {User} operator @param {string} file */
async function uploadCard(operator, file) {
  await operator.upload(["Member card", "成员卡"], file);
  await operator.click(CONTINUE);
}

task("23-24", "a member is admitted from its card, by vote", async ({ actAs, unique }) => {
  const name = `institute-${unique}`;
  const [files, operator] = [applicant(name), await actAs("operator")];
  await operator.menu(["Members", "成员"]);
  await operator.click(["Admit a member", "接纳新成员"]);
  await uploadCard(operator, files.card);
  await operator.see(/([\da-f]{4} ){7}[\da-f]{4}/);
  await operator.sign();
  assert.ok(!opensAnAccount(files.key));
  await voteFromHome(await actAs("hospital-2"), name);
  await othersVote(operator, ["hospital-3", "hospital-4"]);
  assert.ok(opensAnAccount(files.key));
});

task("23b", "wrong files are explained, and a UTF-16 card is read", async ({ actAs, unique }) => {
  const [files, operator] = [applicant(`other-${unique}`), await actAs("operator")];
  await operator.menu(["Members", "成员"]);
  await operator.click(["Admit a member", "接纳新成员"]);
  await uploadCard(operator, files.key);
  await operator.see(["private key, so it was not sent", "含有私钥"]);
  await uploadCard(operator, `${MEDVEIL_DEMO}/ethics-approval.txt`);
  await operator.see(["Invalid member card", "成员卡无效"]);
  fs.writeFileSync(files.card, `\ufeff${read(files.card).replaceAll("\n", "\r\n")}`, "utf16le");
  await uploadCard(operator, files.card);
  await operator.see(["Propose the admission", "提交接纳议案"]);
});
