// @ts-check
// Referrals from hospital-1 to a doctor of hospital-2, each at their own node and on a phone.

import assert from "node:assert/strict";
import fs from "node:fs";
import decodeQr from "jsqr";
import { PNG } from "pngjs";
import { nameOf } from "./cards.mjs";
import { task } from "./harness.mjs";

/** @typedef {import("./user.mjs").User} User */

const { MEDVEIL_DEMO = "" } = process.env;
const PHONE = { phone: true };
const CONTINUE = ["Continue", "继续"];
const HISTORY = ["Records as of", "数据截至"];
const RECEIVER = [/Chinese Medicine/i, /中医/];

/** Reads the code from the pixels of its QR code. @param {User} user */
async function scanSlip(user) {
  await user.see(["Show this to your doctor", "请向接诊医生出示"]);
  const { data, width, height } = PNG.sync.read(await user.scope.locator(".qr").screenshot());
  const code = decodeQr(new Uint8ClampedArray(data), width, height)?.data ?? "";
  await user.see(code);
  assert.match(code, /^\w{4}(-\w{4}){3}$/);
  return code;
}

/** Three steps. @param {User} doctor @param {string} code */
async function enter(doctor, code) {
  await doctor.menu(["Referrals", "转诊调阅"]);
  await doctor.fill(["Referral code", "转诊码"], code);
  await doctor.click(["Open the records", "调阅病历"]);
}

/**
 * Checks that an action takes few steps.
 * @param {number} most @param {User} user @param {() => Promise<void>} act
 */
async function inSteps(most, user, act) {
  const before = user.run.steps;
  await act();
  assert.ok(user.run.steps - before <= most, `${user.run.steps - before} steps`);
}

task("care-demo", "the demo's doctor has a referral to read", async ({ actAs }) => {
  const doctor = await actAs("doctor");
  await doctor.scope.getByRole("table").getByRole("link").last().click();
  await doctor.see(HISTORY);
  await doctor.see(/Demo doctor|演示医生/);
});

task("care-desk", "a clerk refers, and a new result reaches the doctor", async (tools) => {
  const { actAs, say, unique } = tools;
  const [clerk, record] = [await actAs("front-desk", PHONE), say("P00000043", "P00000044")];
  await clerk.menu(["Front desk", "服务台"]);
  await inSteps(6, clerk, async () => {
    await clerk.fill(["Record number", "病案号"], record);
    await clerk.fill(["Name on the ID", "证件上的姓名"], nameOf("hospital-1", record));
    await clerk.click(["Find patient", "查找患者"]);
    await clerk.select(["Receiving hospital", "接诊医院"], RECEIVER);
    const scan = { name: "form.pdf", mimeType: "application/pdf", buffer: Buffer.from(unique) };
    await clerk.upload(["Signed referral form", "已签字的转诊单"], scan);
    await clerk.scope.locator("[name=scan]:not([value=''])").waitFor({ state: "attached" });
    await clerk.click(["Print a referral code", "生成转诊码"]);
  });
  const [code, doctor] = [await scanSlip(clerk), await actAs("doctor", PHONE)];
  await enter(doctor, code.slice(0, -1) + (code.endsWith("7") ? "8" : "7"));
  await doctor.see(["No such referral", "未找到该转诊"]);
  await enter(doctor, code.toLowerCase());
  await doctor.see(HISTORY);
  const charts = `${MEDVEIL_DEMO}/hospital-1/charts`;
  const people = fs.readFileSync(`${charts}/patients.csv`, "utf8").split("\n");
  const [, , name, , , id, phone] = people.find((row) => row.startsWith(record))?.split(",") ?? [];
  const shown = await doctor.page.content();
  assert.ok(shown.includes(name) && !shown.includes(id) && !(phone && shown.includes(phone)));
  assert.ok(!doctor.page.url().includes(code));

  const today = new Date().toISOString().slice(0, 10);
  const row = `L${unique},,${record},生化,2524-7,乳酸,4.37,mmol/L,0.5,2.2,H,${today}\n`;
  fs.appendFileSync(`${charts}/labs.csv`, row);
  await doctor.eventually("4.37");
  assert.match((await doctor.page.reload())?.headers()["cache-control"] ?? "", /no-store/);
  await doctor.shot("history");

  const colleague = await actAs("hospital-2");
  await enter(colleague, code);
  await colleague.see(["already used this code", "已被其他账户使用"]);
  await colleague.scan(doctor.page.url());
  await colleague.see(["No such referral", "未找到该转诊"]);
});

task("care-patient", "a patient refers, sees the opening, and withdraws", async ({ actAs }) => {
  const patient = await actAs("patient", PHONE);
  const share = ["Share with doctors at another hospital", "同意其他医院的医生调阅"];
  await patient.menu(["My data", "我的数据"]);
  await inSteps(5, patient, async () => {
    await patient.click(share);
    await patient.within(share).select(["Who may use them", "使用方"], RECEIVER);
    await patient.scope.locator("details.choice[open] button").click();
    await patient.sign();
  });
  const [code, doctor] = [await scanSlip(patient), await actAs("doctor", PHONE)];
  await enter(doctor, code);
  await doctor.see(HISTORY);
  await patient.click(CONTINUE);
  await patient.eventually(["Viewed", "已调阅"]);
  await patient.click(["Withdraw", "撤回"]);
  await patient.sign();
  // The open tab closes by itself.
  await doctor.page.locator("[data-referral]").waitFor({ state: "detached", timeout: 60_000 });
  await doctor.see(["has ended or changed", "已终止或变更"]);
  await doctor.page.reload();
  await doctor.see(["has ended or been withdrawn", "已到期、已撤回"]);
});
