// @ts-check
// The ID cards of the demo's patients, and the clerk who reads them.

import fs from "node:fs";

const { MEDVEIL_DEMO = "" } = process.env;

/**
 * The rows of a hospital's list of patients, each by the names of the columns.
 * @param {string} hospital
 * @returns {Record<string, string>[]}
 */
export function patients(hospital) {
  const text = fs.readFileSync(`${MEDVEIL_DEMO}/${hospital}/patients/patients.csv`, "utf8");
  const [header, ...rows] = text.trim().split(/\r?\n/).map((line) => line.split(","));
  return rows.map((row) => Object.fromEntries(header.map((name, at) => [name, row[at]])));
}

/** The name on a patient's card; empty for an unknown number.
 * @param {string} hospital @param {string} record */
export const nameOf = (hospital, record) =>
  patients(hospital).find((patient) => patient.patient_id === record)?.name ?? "";

/** Opens a patient's file at the front desk.
 * @param {import("./user.mjs").User} clerk @param {string} record @param {string} name */
export async function findPatient(clerk, record, name) {
  await clerk.menu(["Front desk", "服务台"]);
  await clerk.fill(["Record number", "病案号"], record);
  await clerk.fill(["Name on the ID", "证件上的姓名"], name);
  await clerk.click(["Find patient", "查找患者"]);
}
