// @ts-check
// The steps that most tasks at the desk share.

/** @typedef {import("./user.mjs").User} User */

export const NEXT = ["Continue", "下一步"];
export const NAME = ["Your name", "您的姓名"];
export const LEAVES = ["Whether it leaves", "是否发布"];
export const SAVE = ["Save corrections", "保存更正"];
export const CREATE = ["Create the release", "生成发布包"];
export const TOOLS = ["More tools", "更多工具"];
export const COHORT = ["Study patients over time", "开展队列研究"];
export const COLUMNS = [/^(3 ?)?Columns$/, /^(3 ?)?各列$/];
export const RISK = [/^(4 ?)?Risk$/, /^(4 ?)?风险$/];
export const RELEASE = [/^(6 ?)?Release$/, /^(6 ?)?发布包$/];
export const CONFIRM = ["Confirm these columns", "确认以上各列"];
const PARTNER = ["Share with a research partner", "提供给合作单位做研究"];
export const PREVIEW = ["Records released", "输出记录数"];

/** @param {User} u */
export async function confirmTables(u, name = "Li <b>Wen") {
  await u.fill(NAME, name);
  await u.click(["Confirm patients and joins", "确认患者与关联"]);
}

/** Names a new study, and chooses its purpose. @param {User} u */
export async function nameStudy(u, purpose = PARTNER) {
  await u.fill(["Study name", "研究名称"], `study-${Date.now().toString(36)}`);
  const card = u.scope.getByText(purpose[u.run.lang === "zh" ? 1 : 0], { exact: true });
  if (!(await card.isVisible())) await u.click(["Other purposes", "其他用途"]);
  await u.click(purpose);
}

/** Waits until all answers are saved and their trial is shown. @param {User} u */
export async function settle(u) {
  await u.page.locator("main:not([aria-busy], :has([data-pending])) .steps").waitFor();
  await u.page.waitForLoadState();
}

/** The sheet's row of the column with this header. @param {User} u @param {string} header */
export const row = (u, header) => u.within(new RegExp(`^${header} `));

/** Opens that row for editing. @param {User} u @param {string} header */
export async function edit(u, header) {
  await row(u, header).click(header);
  await row(u, header).see(SAVE);
  return row(u, header);
}

/** Lets undecided columns leave, confirms the sheet and opens the panel. @param {User} u */
export async function confirmColumns(u) {
  await u.see(CONFIRM);
  for (await settle(u); await u.scope.locator("[name=keep]").count(); await settle(u)) {
    await u.click(["Let it leave", "允许发布"]);
  }
  await u.click([/^(Confirm these columns|Continue)$/, /^(确认以上各列|下一步)$/]);
  await u.see(PREVIEW);
  await settle(u);
}

/** Goes from the uploaded tables to the preview. @param {User} u */
export async function choose(u, purpose = PARTNER) {
  await confirmTables(u);
  await nameStudy(u, purpose);
  await confirmColumns(u);
}
