// @ts-check
// A steward says at the desk what a table's rows mean to a doctor.

import assert from "node:assert/strict";
import { choose } from "./desk.mjs";
import { PATIENTS, folderOf } from "./exports.mjs";
import { task } from "./harness.mjs";

task("meaning", "a voided order is previewed as void before it is confirmed", async ({ actAs }) => {
  const rows = PATIENTS.map(({ id }) => `${id},heparin,A\n${id},aspirin,V\n${id},digoxin,Q\n`);
  const folder = folderOf({ "medications.csv": `patient_id,drug_name,zt\n${rows.join("")}` });
  const u = await actAs("desk");
  await u.upload(["Choose a folder", "选择文件夹"], folder);
  await choose(u);
  await u.page.goto(u.page.url().replace(/(\/data\/\d+).*/, "$1"));
  await u.scope.locator(".sentences summary").first().click();
  await u.click(["What a doctor sees", "医生调阅时看到的内容"]);
  await u.see(["nobody has confirmed", "尚未确认各行的含义"]);

  await u.scope.locator("[name=entries]").selectOption("medication");
  await u.scope.locator("[data-column=drug_name] [name$='.role']").selectOption("item-name");
  await u.scope.locator("[data-column=zt] summary").click();
  const meanings = u.scope.locator("[data-column=zt] [name$='.meaning']");
  await meanings.first().selectOption("active");
  await meanings.last().selectOption("cancelled");
  await u.scope.locator("[name=confirm]").click();
  await u.see(["Not saved yet", "尚未保存"]);
  await u.shot("preview");

  await u.scope.locator("[name=confirm]").click();
  await u.see(["Confirmed.", "已确认。"]);
  const preview = await u.scope.locator("#preview").innerText();
  assert.match(preview, /digoxin.*“Q”/);
  assert.match(preview, /(not facts|不可作为依据)\s+aspirin/);
});
