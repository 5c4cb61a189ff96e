// @ts-check
// Synthetic hospital exports for the steward's tasks, and readers for the releases.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

/** @typedef {(string | number)[][]} Rows */

export const scratch = () => fs.mkdtempSync(path.join(os.tmpdir(), "steward-"));

let seed = 7;
const below = (/** @type {number} */ limit) => (seed = (seed * 48271) % 2147483647) % limit;
const pick = (/** @type {string | string[]} */ list) => list[below(list.length)];

export const PATIENTS = Array.from({ length: 300 }, (_, at) => ({
  id: `B${700100 + at * 37}`,
  name: pick("王李张刘陈杨赵黄") + pick("建志秀玉海春") + pick("国华英兰军明"),
  sex: pick("男女"),
  age: 30 + below(55),
  phone: `138${10000000 + below(89999999)}`,
  department: pick(["心内科", "内分泌科", "呼吸内科", "神经内科", "肾内科", "消化内科"]),
  diagnosis: pick(["E11.9", "E11.2", "I10", "I25.1", "J18.9", "J44.1", "I63.9", "N18.5"]),
  cost: 2000 + below(3000000) / 100,
}));

/** Writes files into a new folder. @param {Record<string, string | Buffer>} files */
export function folderOf(files) {
  const folder = path.join(scratch(), "export");
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    fs.writeFileSync(path.join(folder, name), content);
  }
  return folder;
}

/** @param {string} folder @param {string} name */
export function zip(folder, name) {
  const [target, members] = [path.join(scratch(), name), fs.readdirSync(folder)];
  execFileSync("python3", ["-m", "zipfile", "-c", target, ...members], { cwd: folder });
  return target;
}

/** @param {string} archive */
export function unzip(archive) {
  const folder = scratch();
  execFileSync("python3", ["-m", "zipfile", "-e", archive, folder]);
  return folder;
}

/** A discharge list with title rows and a total. */
export function workbook() {
  const rows = [
    ["出院患者一览表"],
    ["制表：病案室"],
    ["病案号", "姓名", "性别", "年龄", "联系电话", "科室", "诊断编码", "总费用", "X1"],
    ...PATIENTS.map((patient, at) => [...Object.values(patient), ["东片", "西片"][at % 2]]),
    ["合计", "", "", "", "", "", "", PATIENTS.reduce((sum, { cost }) => sum + cost, 0), ""],
  ];
  const cell = (/** @type {string | number} */ value) =>
    typeof value === "number"
      ? `<c><v>${Number(value.toFixed(2))}</v></c>`
      : `<c t="inlineStr"><is><t>${value}</t></is></c>`;
  const data = rows.map((row) => `<row>${row.map(cell).join("")}</row>`).join("");
  const types = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
  const link = (/** @type {string} */ type, /** @type {string} */ to) =>
    `<Relationships><Relationship Id="a" Type="${types}/${type}" Target="${to}"/></Relationships>`;
  const parts = folderOf({
    "[Content_Types].xml": "<Types/>",
    "_rels/.rels": link("officeDocument", "xl/workbook.xml"),
    "xl/_rels/workbook.xml.rels": link("worksheet", "worksheets/sheet1.xml"),
    "xl/workbook.xml": `<workbook xmlns:r="${types}">
      <sheets><sheet name="出院" sheetId="1" r:id="a"/></sheets></workbook>`,
    "xl/worksheets/sheet1.xml": `<worksheet><sheetData>${data}</sheetData></worksheet>`,
  });
  return zip(parts, "出院记录.xlsx");
}

/** @param {Rows} rows */
export const csv = (rows) => rows.map((row) => `${row.join(",")}\n`).join("");

/** Patients, visits and results in GB18030. `key` is the results' header for the visit. */
export function linkedFiles(key = "就诊号") {
  const encode = (/** @type {Rows} */ rows) =>
    execFileSync("iconv", ["-f", "utf-8", "-t", "gb18030"], { input: csv(rows) });
  const visits = [...PATIENTS, ...PATIENTS.slice(0, 100)];
  return folderOf({
    "患者.csv": encode([
      ["病案号", "姓名", "性别", "出生日期"],
      ...PATIENTS.map((p, at) => [p.id, p.name, p.sex, `${2024 - p.age}-0${1 + (at % 9)}-17`]),
    ]),
    "就诊.csv": encode([
      ["就诊号", "病案号", "科室", "诊断编码", "总费用"],
      ...visits.map((p, at) => [at + 1, p.id, p.department, p.diagnosis, p.cost.toFixed(2)]),
    ]),
    "检验.csv": encode([
      [key, "检验项目", "结果"],
      ...visits.map(() => [1 + below(visits.length), "空腹血糖", (40 + below(90)) / 10]),
    ]),
  });
}

/** One column of a released GB18030 table. @param {string} file @param {string} name */
export function column(file, name) {
  const lines = new TextDecoder("gb18030").decode(fs.readFileSync(file)).trim().split(/\r?\n/);
  const [head, ...rows] = lines.map((line) => line.split(","));
  return rows.map((row) => row[head.indexOf(name)]);
}

/** The content of the files with this ending, by name. @param {string} folder */
export function contents(folder, ending = "") {
  const names = fs.readdirSync(folder, { recursive: true, encoding: "utf8" });
  const wanted = names.filter((name) => name.endsWith(ending));
  return new Map(wanted.map((name) => [name, fs.readFileSync(path.join(folder, name))]));
}
