// A hosted study, as its researcher and reviewers use it. Needs a sandbox, but no consortium.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { chromium } from "playwright-core";

const { CHROMIUM, LANGS = "en zh", MEDVEIL, SHOTS } = process.env;
const cwd = mkdtempSync(join(tmpdir(), "enclave-"));
const SCRIPT = `patients <- read.csv("data/patients.csv")
cat("patients:", nrow(patients), "\\n")
write.csv(table(insurance = patients$insurance_type), "output/counts.csv", row.names = FALSE)
write.csv(head(patients), "output/head.csv")
`;
let address, browser, server;

function medveil(line) {
  return execFileSync(MEDVEIL, line.split(" "), { cwd, encoding: "utf8", stdio: "pipe" }).trim();
}

before(async () => {
  const source = "extract/patients.csv --schema dictionary.toml";
  medveil("synth --patients 60 --seed 1 --formats csv --out extract");
  medveil("enclave create study --name Insurance --purpose Coverage");
  medveil(`review ${source} --plan study/plan.toml --by Lin --confirm all`);
  medveil(`enclave load study ${source}`);
  server = spawn(MEDVEIL, ["enclave", "serve", "study", "--port", "0"], { cwd });
  address = String(await once(server.stdout, "data")).trim();
  browser = await chromium.launch({ executablePath: CHROMIUM });
});

after(async () => {
  server?.kill();
  await browser?.close();
});

async function signIn(locale, role, name) {
  const page = await browser.newPage({ locale, baseURL: address });
  await page.goto("/");
  await page.getByLabel("access code").fill(medveil(`enclave invite study --${role} ${name}`));
  await page.getByRole("button").click();
  await page.getByRole("heading", { name: "Insurance" }).waitFor();
  return page;
}

async function download(page, name) {
  const started = page.waitForEvent("download");
  await page.getByRole("link", { name }).click();
  const file = await started;
  execFileSync("python3", ["-m", "zipfile", "--extract", await file.path(), cwd]);
  return file.suggestedFilename().replace(".zip", "");
}

async function photograph(page, name) {
  if (SHOTS) await page.screenshot({ path: join(SHOTS, `enclave-${name}.png`), fullPage: true });
}

for (const language of LANGS.split(" ")) {
  const say = (en, zh) => (language === "zh" ? zh : en);

  test(`a script is submitted, reviewed twice and verified (${language})`, async () => {
    const title = say("Patients by insurance", "各类医保的患者人数");
    const author = await signIn(language, "researcher", "Ada");
    await download(author, say("Download the dummy tables", "下载模拟表"));
    const file = { name: "main.R", mimeType: "text/plain", buffer: Buffer.from(SCRIPT) };
    await author.getByLabel(say("Your script", "脚本及其所需的文件")).setInputFiles(file);
    await author.getByLabel(say("What does it compute?", "脚本计算什么？")).fill(title);
    await photograph(author, `submit-${language}`);
    await author.getByRole("button", { name: say("Submit", "提交") }).click();
    await author.getByText("patients: 1000").waitFor();
    const run = author.url();

    // This returns once the queue is empty, whichever process has run the script.
    medveil("enclave run study");
    for (const name of ["Bo", "Cy"]) {
      assert.equal((await author.request.get(`${run}/results.zip`)).status(), 403);
      assert.doesNotMatch(await (await author.request.get(run)).text(), /patients: 60/);

      const reviewer = await signIn(language, "reviewer", name);
      const form = { decision: "approve", file: "counts.csv" };
      assert.equal((await reviewer.request.post(run, { form })).status(), 403, "without a token");
      await reviewer.getByRole("link", { name: title }).click();
      await reviewer.getByText(say("It contains a pseudonym.", "含有假名。")).waitFor();
      assert.ok((await reviewer.locator("td mark").count()) > 0);
      await reviewer.getByLabel("counts.csv").check();
      await photograph(reviewer, `review-${language}`);
      await reviewer.getByRole("button", { name: say("Approve", "批准") }).click();
      await reviewer.getByText(say("Your decision is recorded", "已记录您的决定")).waitFor();
    }

    await author.reload();
    assert.doesNotMatch(await author.content(), /patients: 60/);
    const results = await download(author, say("Download with report", "下载结果"));
    const { study } = JSON.parse(medveil("enclave status study --json"));
    medveil(`enclave verify ${results} --host ${study.host_key}`);
    await author.goto(`file://${cwd}/${results}/report.html`);
    await photograph(author, `report-${language}`);
  });
}

const CHECKED = `from hosted import *
patients = read_table("patients")
table_one("baseline", patients, ["sex"])
cross_table("sexes", patients, ["sex"])
`;

async function submit(page, title, name, script) {
  await page.goto("/");
  const file = { name, mimeType: "text/plain", buffer: Buffer.from(script) };
  await page.getByLabel("Your script").setInputFiles(file);
  await page.getByLabel("What does it compute?").fill(title);
  await page.getByRole("button", { name: "Submit" }).click();
  await page.getByRole("heading", { name: title, exact: true }).waitFor();
}

test("the library's tables are checked and drawn, and their author can cancel the run", async () => {
  const author = await signIn("en", "researcher", "Eve");
  await submit(author, "Baseline", "main.py", CHECKED);
  await author.getByRole("heading", { name: "sexes.csv" }).waitFor();
  medveil("enclave run study");

  const reviewer = await signIn("en", "reviewer", "Fay");
  await reviewer.getByRole("link", { name: "Baseline" }).click();
  await reviewer.getByText("Checked: Medveil has made these").waitFor();
  await reviewer.getByRole("img", { name: "Patients by sex" }).waitFor();
  assert.equal(await reviewer.locator("td mark").count(), 0);
  assert.ok(await reviewer.getByLabel("sexes.csv").isChecked());
  await photograph(reviewer, "checked");

  await author.getByRole("button", { name: "Cancel this run" }).click();
  await author.getByText("Cancelled by its author").waitFor();
  await reviewer.getByRole("button", { name: "Approve" }).click();
  await reviewer.getByText("is not waiting for your review").waitFor();
});

test("signing in keeps the page and the chosen language", async () => {
  const page = await browser.newPage({ locale: "en", baseURL: address });
  await page.goto("/runs/1");
  await page.getByText("中文", { exact: true }).click();
  await page.getByLabel("访问码").fill(medveil("enclave invite study --reviewer Di"));
  await page.getByRole("button").click();
  await page.waitForURL((url) => url.pathname === "/runs/1" && !url.search);
  await page.goto("/");
  assert.match(await page.locator("html").getAttribute("lang"), /^zh/);
});

test("nothing is served without an access code", async () => {
  for (const path of ["/", "/kit.zip", "/runs/1", "/runs/1/results.zip"]) {
    assert.equal((await fetch(address + path)).status, 403, path);
  }
});
