// @ts-check
// Releases at the desk of the Windows program. packaging/try-windows.sh starts it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { choose } from "./desk.mjs";
import * as data from "./exports.mjs";
import { task } from "./harness.mjs";

const { MEDVEIL = "", MEDVEIL_DESK } = process.env;

task("windows", "a folder with a subfolder is released, and Linux verifies it", async (tools) => {
  const input = data.linkedFiles();
  fs.mkdirSync(`${input}/2026`);
  fs.renameSync(`${input}/就诊.csv`, `${input}/2026/就诊.csv`);
  const u = await tools.actAs("desk", { url: MEDVEIL_DESK });
  await u.upload(["Choose a folder", "选择文件夹"], input);
  await choose(u);
  await u.click(["Create the release", "生成发布包"]);
  const folder = data.unzip(await u.download(["Download all", "全部下载"]));
  execFileSync(MEDVEIL, ["verify", `${folder}/receipt.json`], { stdio: "pipe" });
  const subjects = new Set(data.column(`${folder}/2026/就诊.csv`, "病案号"));
  assert.equal(subjects.size, data.PATIENTS.length);
  assert.ok(data.PATIENTS.every(({ id }) => !subjects.has(id)));
});
