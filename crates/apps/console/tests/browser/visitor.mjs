// @ts-check
// People in front of a browser, and what they stumble over.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";

const { MEDVEIL = "", MEDVEIL_DEMO = "", MEDVEIL_URL = "" } = process.env;
/** For the answers of seven nodes on a busy machine. */
export const LONG = { timeout: 120_000 };
const AXE = fs.readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/**
 * A new visitor. Every error on a page is kept.
 * @param {import("playwright-core").Browser} browser
 * @param {import("playwright-core").BrowserContextOptions} options
 */
export async function visitor(browser, options) {
  // The policy of the pages holds, so what breaks it is among the errors.
  const context = await browser.newContext(options);
  context.setDefaultTimeout(Number(process.env.TIMEOUT_MS ?? LONG.timeout));
  const page = await context.newPage();
  /** @type {string[]} */
  const errors = [];
  page.on("console", (message) => {
    if (message.type() === "error") errors.push(message.text());
  });
  page.on("pageerror", (error) => errors.push(error.message));
  return { context, page, errors };
}

/** What a proxy adds for a visitor on another machine, who sees nothing without signing in. */
export const ELSEWHERE = { extraHTTPHeaders: { "x-forwarded-for": "203.0.113.7" } };

/** What somebody who cannot see well, or has a small screen, stumbles over.
 * @param {import("playwright-core").Page} page */
export async function faults(page) {
  const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  const found = wide > 0 ? [`${wide} pixels too wide`] : [];
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(AXE);
  /** @type {{id: string, impact: string, nodes: {html: string}[]}[]} */
  const violations = await page.evaluate(async () => {
    // Every rule runs, but the elements that pass are not described.
    // @ts-expect-error: `axe` comes with the script above.
    return (await axe.run({ resultTypes: ["violations"] })).violations;
  });
  for (const { id, impact, nodes } of violations) {
    if (impact === "serious" || impact === "critical") found.push(`${id}: ${nodes[0]?.html}`);
  }
  return found;
}

/** @param {import("playwright-core").Page} page */
export async function isFine(page) {
  assert.deepEqual(await faults(page), [], page.url());
}

/** The key file of an organisation's administrator.
 * @param {string} organisation */
export const key = (organisation) => `${MEDVEIL_DEMO}/${organisation}/keys/administrator.key`;

/** A hospital makes a handle for a patient, and hands over the code.
 * @param {string} hospital */
export function invite(hospital) {
  const node = MEDVEIL_URL.replace("localhost", "127.0.0.1");
  const args = ["patient", "invite", "--node", node, "--account", key(hospital), "--json"];
  const made = execFileSync(MEDVEIL, args);
  return JSON.parse(made.toString());
}

/** Lets the browser make passkeys, as a phone does.
 * @param {import("playwright-core").Page} page */
export async function givePasskeys(page) {
  const devices = await page.context().newCDPSession(page);
  await devices.send("WebAuthn.enable");
  const options = {
    hasResidentKey: true,
    hasUserVerification: true,
    isUserVerified: true,
    automaticPresenceSimulation: true,
  };
  await devices.send("WebAuthn.addVirtualAuthenticator", {
    options: { protocol: "ctap2", transport: "internal", ...options },
  });
}

/**
 * A patient enrols a passkey with the hospital's code.
 * @param {import("playwright-core").Page} page
 * @param {string} hospital
 * @returns {Promise<string>} the handle
 */
export async function enrol(page, hospital) {
  await givePasskeys(page);
  const { patient, code } = invite(hospital);
  await page.goto(`${MEDVEIL_URL}/wallet`);
  await page.fill("textarea[name=code]", code);
  await page.click('form[action="/wallet/code"] button');
  await page.click("form[data-enrol] button");
  await page.waitForURL(`${MEDVEIL_URL}/wallet/${patient}`, LONG);
  return patient;
}

/**
 * Chooses the key file of an organisation, when the page is ready for it.
 * @param {import("playwright-core").Page} page
 * @param {string} organisation
 */
export async function giveKey(page, organisation) {
  await page.waitForSelector("[data-key-file]:enabled");
  await page.waitForLoadState();
  await page.setInputFiles("[data-key-file]", key(organisation));
}

/** Starts the pages for files alone. Gives their address, with its secret, and what ends them.
 * @param {string} home the folder of its key and studies
 * @returns {Promise<{ address: string, stop: () => Promise<unknown> }>} */
export async function startDesk(home) {
  const command = ["--lang", "en", "desk", "--home", home];
  const program = spawn(MEDVEIL, command, { stdio: ["ignore", "pipe", "ignore"] });
  const address = await new Promise((found) => {
    program.stdout.once("data", (line) => found(line.toString().trim()));
  });
  const ended = new Promise((done) => program.once("exit", done));
  const stop = () => {
    program.kill("SIGINT");
    return ended;
  };
  return { address, stop };
}
