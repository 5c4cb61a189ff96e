// @ts-check
// Runs people's tasks against the populated demo, in both languages.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { chromium } from "playwright-core";
import { User } from "./user.mjs";
import { ELSEWHERE, givePasskeys, visitor } from "./visitor.mjs";

const { CHROMIUM = "", MEDVEIL_START = "", LANGS = "en zh" } = process.env;

/** The labels of the demo's sample content. Tests must leave these objects usable. */
export const DEMO = {
  dataset: ["Diabetes and chronic disease visits", "糖尿病及慢性病就诊记录"],
  releaseContract: [/diabetes.records/i, /diabetes-records|糖尿病病历/],
  answerContract: [/diabetes.statistics/i, /diabetes-statistics|糖尿病联合统计/],
  waiting: ["Readmission in type 2 diabetes", "Readmission in type 2 diabetes"],
  released: ["Glycaemic control by diagnosis", "Glycaemic control by diagnosis"],
  answered: ["Mean HbA1c by sex", "Mean HbA1c by sex"],
};

/** @type {Promise<import("playwright-core").Browser> | undefined} */
let launched;
export const browser = () => (launched ??= chromium.launch({ executablePath: CHROMIUM }));
after(async () => (await launched)?.close());

/**
 * @typedef {object} Options
 * @property {boolean} [phone]
 * @property {boolean} [passkeys]
 * @property {string} [url] another start page, such as that of a test's own desk
 *
 * @typedef {object} Tools
 * @property {(person: string, options?: Options) => Promise<User>} actAs
 * @property {<T>(en: T, zh: T) => T} say
 * @property {string} lang
 * @property {string} unique differs between runs, for the names of new objects
 */

/**
 * Defines a test in each language, which reports its number of steps.
 *
 * @param {number | string} id
 * @param {string} claim
 * @param {(tools: Tools) => Promise<void>} perform
 */
export function task(id, claim, perform) {
  for (const lang of LANGS.split(/[ ,]/)) {
    test(`task ${id} (${lang}): ${claim}`, async (context) => {
      const run = { name: String(id), lang, steps: 0 };
      /** @type {Awaited<ReturnType<typeof open>>[]} */
      const opened = [];
      context.after(() => Promise.all(opened.map((person) => person.context.close())));
      /** @type {Tools["actAs"]} */
      const actAs = async (person, options = {}) => {
        const made = await open(person, lang, options);
        opened.push(made);
        return new User(made.page, run);
      };
      const unique = lang + Date.now().toString(36).slice(-5);
      try {
        await perform({ actAs, say: (en, zh) => (lang === "zh" ? zh : en), lang, unique });
      } catch (error) {
        for (const { page, errors } of opened.filter(({ page }) => !page.isClosed())) {
          const text = await page.locator("body").innerText().catch(String);
          context.diagnostic(`${page.url()} ${errors}\n${text.slice(0, 2000)}`);
        }
        throw error;
      }
      // A page that explains a refusal has an error status, which the browser logs.
      const errors = opened.flatMap((person) => person.errors);
      assert.deepEqual(errors.filter((error) => !/status of 4|DISCONNECTED/.test(error)), []);
      context.diagnostic(`task ${id} (${lang}): ${run.steps} steps`);
    });
  }
}

/**
 * Follows a person's link of the demo's start page, in a browser of their own.
 *
 * @param {string} person
 * @param {string} lang
 * @param {Options} options
 */
async function open(person, lang, { phone, passkeys = person === "new-patient", url }) {
  const made = await visitor(await browser(), {
    locale: lang === "zh" ? "zh-CN" : "en-GB",
    timezoneId: lang === "zh" ? "Asia/Shanghai" : "America/New_York",
    viewport: { width: phone ? 360 : 1280, height: 800 },
    // The demo's nodes trust local visitors. These people get only what their roles allow.
    ...ELSEWHERE,
  });
  if (passkeys) await givePasskeys(made.page);
  const desk = person === "desk" ? process.env.MEDVEIL_DESK : undefined;
  await made.page.goto(url ?? desk ?? MEDVEIL_START + person);
  return made;
}
