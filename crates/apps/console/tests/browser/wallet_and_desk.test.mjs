// @ts-check
// The wallet and the front desk tell the same as releases and referrals do. Each task has patients
// of its own. Their refusals renew the demo's release, so the name of this file sorts last.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import { after } from "node:test";
import { findPatient, patients } from "./cards.mjs";
import { task } from "./harness.mjs";
import { key } from "./visitor.mjs";

/** @typedef {import("./user.mjs").User} User */
/** @typedef {import("./harness.mjs").Tools} Tools */
/** @typedef {Record<string, string>} Patient */

const { MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;
const CONTINUE = ["Continue", "继续"];
const MY_DATA = ["My data", "我的数据"];
const ENDED = ["no longer applies", "已失效"];
const RECEIVER = [/Chinese Medicine/i, /中医/];
const SHARE = ["Share with doctors at another hospital", "同意其他医院的医生调阅"];
const RESEARCH = ["Allow non-commercial health research", "同意用于非商业医学研究"];
const folder = fs.mkdtempSync(`${os.tmpdir()}/front-desk-`);
after(() => fs.rmSync(folder, { recursive: true }));

// Other files use the first patients. A reused demo folder has spent some of the rest.
const spent = `${MEDVEIL_DEMO}/front-desk-patients`;
function nextPatient(hospital = "hospital-1") {
  fs.appendFileSync(spent, ".");
  return patients(hospital)[100 + fs.statSync(spent).size];
}

/** Runs a command at a member's node. @param {string} line words without spaces */
function run(line, member = "hospital-1", account = key(member)) {
  const port = Number(new URL(MEDVEIL_URL).port) + Number(member.split("-")[1]) - 1;
  const args = [...line.split(" "), "--node", `http://127.0.0.1:${port}`, "--account", account];
  const output = execFileSync(MEDVEIL, [...args, "--json"], { cwd: folder, stdio: "pipe" });
  return JSON.parse(output.toString());
}

/** @param {Tools} tools @param {Patient} patient */
async function openFile({ actAs }, patient) {
  const clerk = await actAs("front-desk");
  await findPatient(clerk, patient.patient_id, patient.name);
  return clerk;
}

/** @param {User} clerk @param {string[]} label @param {string} field */
async function attachScan(clerk, label, field) {
  const buffer = Buffer.from(String(Math.random()));
  await clerk.upload(label, { name: "form.pdf", mimeType: "application/pdf", buffer });
  await clerk.scope.locator(`[name=${field}]:not([value=''])`).waitFor({ state: "attached" });
}

/** Records a consent to health research, or the withdrawal of everything.
 * @param {User} clerk @param {"consent" | "withdrawal"} decision */
async function recordForm(clerk, decision) {
  await clerk.scope.locator("[name=decision]").selectOption(decision);
  await clerk.fill(["Form version", "表单版本"], decision);
  if (decision === "consent") await clerk.check(["health research", "医学"]);
  await attachScan(clerk, ["Scan of the signed form", "签字表单扫描件"], "digest");
  await clerk.click(["Record the form", "录入表单"]);
  await clerk.see(["The form is recorded", "表单已录入"]);
}

/** @param {User} clerk */
async function refer(clerk) {
  await clerk.select(["Receiving hospital", "接诊医院"], RECEIVER);
  await attachScan(clerk, ["Signed referral form", "已签字的转诊单"], "scan");
  await clerk.click(["Print a referral code", "生成转诊码"]);
}

/** Issues a code from the open file, and returns its link. @param {User} clerk */
async function issueCode(clerk) {
  await clerk.click(["Issue a QR code", "生成二维码"]);
  await clerk.see(["Scan this", "请用手机相机扫码"]);
  return `${MEDVEIL_URL}/wallet#${await clerk.scope.locator("code").innerText()}`;
}

/** @param {Tools} tools @param {string} link */
async function enrol({ actAs }, link) {
  const phone = await actAs("visitor", { phone: true, passkeys: true });
  await phone.scan(link);
  await phone.click(["Create a passkey", "创建通行密钥"]);
  await phone.see(["My consents and objections", "我的授权与拒绝"]);
  return phone;
}

/** Opens the page that signs a common choice. @param {User} phone @param {string[]} title */
async function choose(phone, title, change = async () => {}) {
  await phone.click(title);
  await change();
  await phone.scope.locator("details.choice[open] button").click();
  await phone.see(["Confirm your choice", "确认您的选择"]);
}

/** @param {User} user @param {string} text */
async function lacks(user, text) {
  assert.ok(!(await user.text()).includes(text), text);
}

task("card", "a file opens only for the right ID, which stays out of logs", async (tools) => {
  const [patient, other] = [nextPatient(), nextPatient()];
  const [clerk, { say }] = [await tools.actAs("front-desk", { phone: true }), tools];
  const urls = /** @type {string[]} */ ([]);
  clerk.page.on("request", (request) => urls.push(decodeURIComponent(request.url())));

  await findPatient(clerk, other.patient_id, "");
  await clerk.see(["Enter the name or the birth date", "请输入患者证件上的姓名或出生日期"]);
  await findPatient(clerk, other.patient_id, patient.name);
  await clerk.see(["has another name", "另一个姓名"]);
  await lacks(clerk, say("Issue a QR code", "生成二维码"));
  assert.ok(!(await clerk.page.content()).includes(other.name));
  await clerk.shot("mismatch");

  await clerk.fill(["Record number", "病案号"], patient.patient_id);
  await clerk.fill(["Birth date on the ID", "证件上的出生日期"], patient.birth_date);
  await clerk.click(["Find patient", "查找患者"]);
  await clerk.see(["The name and birth date match", "姓名和出生日期均相符"]);

  // Outdated records do not keep a refusal from being recorded.
  await findPatient(clerk, other.patient_id, patient.name);
  await clerk.click(["I have confirmed the number", "我已确认病案号无误"]);
  await clerk.see(["has not been matched", "尚未确认证件"]);
  await clerk.see(["Paper form", "纸质表单"]);

  const traces = urls.join() + fs.readFileSync(`${MEDVEIL_DEMO}/hospital-1/node.log`, "utf8");
  for (const value of [patient.name, patient.birth_date, patient.patient_id]) {
    assert.ok(!traces.includes(value));
  }
});

task("same-day", "a referral after a withdrawal says why, and a slip is undone", async (tools) => {
  const patient = nextPatient();
  const clerk = await openFile(tools, patient);
  await recordForm(clerk, "withdrawal");
  await refer(clerk);
  await clerk.see(["no code can be issued", "无法生成转诊码"]);
  await clerk.see([/same day.*at once if it is given online/, /同一天.*线上授权立即生效/]);
  await clerk.shot("overruled");

  const slip = clerk.scope.locator("section.panel", { hasText: "· withdrawal" });
  await slip.locator("summary").click();
  await slip.getByRole("button").click();
  await clerk.see(["The form is undone", "表单已撤销"]);
  await clerk.see(["recorded by mistake, and undone", "误录，已撤销"]);
  await clerk.shot("undone");
  await refer(clerk);
  await clerk.see(["Show this to your doctor", "请向接诊医生出示"]);
});

task("ended", "paper consents that end online are marked on both pages", async (tools) => {
  const [patient, { say }] = [nextPatient(), tools];
  const clerk = await openFile(tools, patient);
  await recordForm(clerk, "consent");
  await refer(clerk);
  await clerk.see(["Show this to your doctor", "请向接诊医生出示"]);
  await findPatient(clerk, patient.patient_id, patient.name);
  const phone = await enrol(tools, await issueCode(clerk));
  const form = (/** @type {User} */ user, /** @type {string} */ version) =>
    user.within(new RegExp(`· ${version} `));

  await form(phone, "referral").click(["Take back this consent", "收回此同意书"]);
  await phone.see(["must not use any of my data for my treatment at", "不得将我的任何数据用于"]);
  await phone.shot("take-back");
  await phone.click(["Confirm withdrawal", "确认撤回"]);
  await form(phone, "referral").see(ENDED);
  await lacks(form(phone, "referral"), say("Take back", "收回"));
  await form(phone, "consent").see(["in force", "生效中"]);

  await choose(phone, RESEARCH);
  await phone.sign();
  await phone.menu(MY_DATA);
  await phone.click(["Withdraw", "撤回"]);
  await phone.sign();
  await phone.menu(MY_DATA);
  await findPatient(clerk, patient.patient_id, patient.name);
  for (const [name, user] of Object.entries({ phone, clerk })) {
    await form(user, "referral").see(ENDED);
    await form(user, "consent").see(ENDED);
    await form(user, "consent").see(["online consent to the same use", "同一用途的线上授权"]);
    await user.shot(name);
  }

  // Ending one referral does not block the next.
  await choose(phone, SHARE, () => phone.within(SHARE).select(["Who may", "使用方"], RECEIVER));
  await phone.sign();
  await phone.see(["Show this to your doctor", "请向接诊医生出示"]);
});

task("codes", "the wallet promises only the codes that will come", async (tools) => {
  const [patient, { say }] = [nextPatient(), tools];
  const clerk = await openFile(tools, patient);
  const phone = await enrol(tools, await issueCode(clerk));
  /** @param {string[]} purposes */
  const share = (purposes) =>
    choose(phone, SHARE, async () => {
      await phone.within(SHARE).select(["Who may", "使用方"], RECEIVER);
      for (const box of await phone.scope.locator("details[open] [name=purpose]").all()) {
        await box.setChecked(purposes.includes(await box.inputValue()));
      }
    });

  await share(["emergency-care"]);
  await phone.see(["There is no code for emergency care", "急诊救治没有转诊码"]);
  await phone.menu(MY_DATA);

  // The demo has no contract for consultations.
  await share(["referral", "tele-consultation"]);
  await phone.see([/no agreement with that hospital/, /没有此类诊疗的共享合同/]);
  await phone.shot("promise");
  await phone.sign();
  await phone.see(["Show this to your doctor", "请向接诊医生出示"]);
  await phone.click(CONTINUE);
  await phone.see(["No code for", "暂无转诊码"]);
  const links = phone.scope.getByRole("link", { name: say("Show my code", "查看转诊码") });
  assert.equal(await links.count(), 1);

  await findPatient(clerk, patient.patient_id, patient.name);
  await recordForm(clerk, "withdrawal");
  await phone.page.reload();
  await phone.see(["A later refusal overrules your consent", "此后的拒绝或撤回优先于您的授权"]);
  await phone.see(["This consent has no effect", "此授权不会生效"]);
  assert.equal(await links.count(), 0);
  // The hospital could undo that form, so the patient can still object online.
  await phone.see(["Sharing is stopped", "已停止共享"]);
  await phone.see(["Stop sharing my data", "停止共享我的数据"]);
  await phone.shot("no-code");
});

task("wrong-code", "a code that went to the wrong person is cancelled", async (tools) => {
  const patient = nextPatient();
  const clerk = await openFile(tools, patient);
  await recordForm(clerk, "consent");
  const link = await issueCode(clerk);
  const stranger = await enrol(tools, link);
  await stranger.see(["Forms I signed", "我在医院签署的表单"]);

  await clerk.click(["QR code given to the wrong person?", "二维码发错人了？"]);
  await clerk.click(["Cancel the code", "作废登记码"]);
  await clerk.see(["The code is cancelled", "登记码已作废"]);
  await stranger.page.reload();
  await stranger.see(["no longer linked to a record", "已不再关联病历"]);
  await lacks(stranger, tools.say("Forms I signed", "我在医院签署的表单"));
  await stranger.shot("detached");
  assert.notEqual(await issueCode(clerk), link);
});

task("closed", "a closed account records nothing, from the first moment", async (tools) => {
  const [patient, { actAs, unique }] = [nextPatient(), tools];
  const made = execFileSync(MEDVEIL, ["account", "new", "--out", `${unique}.key`, "--json"], {
    cwd: folder,
  });
  run(`account add --public-key ${JSON.parse(made.toString()).key} --name ${unique}`);
  const colleague = await actAs("visitor", { url: `${MEDVEIL_URL}/sign-in?next=/front-desk` });
  await colleague.upload(["key file", "密钥文件"], `${folder}/${unique}.key`);
  await colleague.see(["Find patient", "查找患者"]);
  await findPatient(colleague, patient.patient_id, patient.name);
  await colleague.see(["Paper form", "纸质表单"]);

  // The pages check the session before they submit, so only a direct post reaches the node.
  const post = (/** @type {string} */ path, /** @type {object} */ data) =>
    colleague.page.request.post(`${MEDVEIL_URL}/api/v1/front-desk/${path}`, { data });
  const record = patient.patient_id;
  const date = new Date().toISOString().slice(0, 10);
  const form = { record, decision: "withdrawal", date, form: "v1", digest: "1".repeat(64) };
  assert.equal((await post("lookups", { record })).status(), 200);
  run(`account close ${unique}`);
  assert.equal((await post("forms", form)).status(), 401);
  assert.equal((await post("lookups", { record })).status(), 401);
  await (await openFile(tools, patient)).see(["None so far", "暂无记录"]);
});

/** Releases a table of hospital-4's check-ups under an opt-out contract. It has numbers of its own.
 * @param {string} title */
function releaseCheckups(title) {
  const home = `${MEDVEIL_DEMO}/hospital-4`;
  const rows = patients("hospital-4").map(({ patient_id, name, resident_id, birth_date }, at) =>
    [checkup(patient_id), name, resident_id, birth_date, (4 + at / 100).toFixed(2)].join(),
  );
  if (!fs.existsSync(`${home}/checkups.csv`)) {
    const header = "patient_id,name,resident_id,birth_date,glucose";
    fs.writeFileSync(`${home}/checkups.csv`, [header, ...rows, ""].join("\n"));
    const source = `${home}/checkups.csv --schema ${home}/checkups.toml`;
    const review = `review ${source} --by Lin --confirm all`;
    execFileSync(MEDVEIL, review.split(" "), { cwd: folder, stdio: "pipe" });
    run(`dataset add ${source} --label checkups --issuer checkups --dir ${home}`, "hospital-4");
  }
  run(`contract publish --label ${title} --template clinical-research --plan research-cohort \
--dataset hospital-4/checkups --controls medium --max-risk 0.2 --consent opt-out \
--committee hospital-4`, "hospital-4");
  fs.writeFileSync(`${folder}/ethics.txt`, title);
  const { request } = run(`request submit hospital-4/${title} --ethics-of ethics.txt \
--title ${title} --aim Glucose --investigator Test`, "hospital-4", key("hospital-2"));
  run(`request vote ${request} --approve`, "hospital-4");
}

/** @param {string} record */
const checkup = (record) => String(5000 + Number(record.slice(1)));

task("numbers", "a person is known under a second number", async (tools) => {
  const [patient, { actAs, say, unique }] = [nextPatient("hospital-4"), tools];
  const [first, second] = [patient.patient_id, `checkups:${checkup(patient.patient_id)}`];
  releaseCheckups(unique);
  const clerk = await actAs("hospital-4");
  const site = new URL(clerk.page.url()).origin;
  /** A printed letter knows nothing of the person's other wallet. @param {string} record */
  const letter = (record) => {
    const out = `${folder}/${unique}-${record.slice(-4)}.code`;
    run(`patient invite --record ${record} --dir ${MEDVEIL_DEMO}/hospital-4 --code-out ${out}`,
      "hospital-4");
    return `${site}/wallet#${fs.readFileSync(out, "utf8").trim()}`;
  };

  const phone = await enrol(tools, letter(first));
  await phone.within(unique).eventually(["You were included", "已纳入您的数据"]);
  await phone.see(second);
  await phone.click(["Stop sharing my data", "停止共享我的数据"]);
  await phone.sign();
  await phone.menu(MY_DATA);
  await phone.within(unique).eventually(["Included earlier, since removed", "曾纳入，新版已移除"]);

  await findPatient(clerk, second, patient.name);
  await clerk.see(["This patient has online access", "该患者已开通线上账户"]);
  await clerk.see(["has also made choices online", "也作出过线上选择"]);
  await clerk.see(first);
  await lacks(clerk, say("Issue a QR code", "生成二维码"));
  await recordForm(clerk, "consent");
  await clerk.see(["An online objection takes precedence", "以线上拒绝为准"]);
  await clerk.shot("desk");

  const other = await enrol(tools, letter(second));
  await other.see(["Sharing is stopped", "已停止共享"]);
  await other.within(unique).see(["Included earlier, since removed", "曾纳入，新版已移除"]);
  await other.shot("second-wallet");
  await choose(other, RESEARCH);
  await other.see(["This consent has no effect", "此授权不会生效"]);
});
