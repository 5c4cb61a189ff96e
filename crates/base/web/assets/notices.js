// @ts-check
// Small helpers for the notices that scripts add to any page.

/** @type {(en: string, zh: string) => string} */
export const say = (en, zh) => (document.documentElement.lang.startsWith("zh") ? zh : en);

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {(Node | string)[]} children
 */
export function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** @type {(role: "alert" | "status", text: string, ...actions: Node[]) => HTMLElement} */
export const notice = (role, text, ...actions) =>
  element("div", { className: "notice", role }, element("p", {}, text), ...actions);

/** @param {string} name */
export function cookie(name) {
  const pair = document.cookie.split("; ").find((pair) => pair.startsWith(`${name}=`));
  return pair?.slice(name.length + 1);
}
