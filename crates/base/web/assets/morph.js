// @ts-check
// Updates a page in place, so that the focus, the scroll positions and open folds stay.

/** @typedef {(control: Element) => boolean} IsEdited whether it has input that is not saved */

/** The attributes that belong to the visitor. */
const OWN = new Set(["open", "hidden"]);

/** @type {(node: Node) => string} */
const key = (node) =>
  node instanceof Element
    ? `${node.tagName} ${node.getAttribute("id")} ${node.getAttribute("name")}`
    : node.nodeName;

/** @type {(old: Element, fresh: Element, isEdited: IsEdited) => void} */
export function morph(old, fresh, isEdited) {
  if (isEdited(old)) return;
  for (const name of old.getAttributeNames()) {
    if (!OWN.has(name) && !fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (!OWN.has(name) && old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  // The last results stay, dimmed, until the next ones arrive.
  if (fresh.hasAttribute("data-awaited")) return;

  const chosen = fresh instanceof HTMLSelectElement ? fresh.value : "";
  morphChildren(old, fresh, isEdited);
  if (old instanceof HTMLSelectElement) old.value = chosen;
  if (old instanceof HTMLInputElement && old.type !== "file") {
    old.checked = old.defaultChecked;
    if (old.type !== "checkbox" && old.value !== old.defaultValue) old.value = old.defaultValue;
  }
}

/** @type {(old: Element, fresh: Element, isEdited: IsEdited) => void} */
function morphChildren(old, fresh, isEdited) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const child of old.childNodes) {
    if (!unused.get(key(child))?.push(child)) unused.set(key(child), [child]);
  }
  const children = [...fresh.childNodes].map((child) => {
    const kept = unused.get(key(child))?.shift();
    if (kept instanceof Element && child instanceof Element) morph(kept, child, isEdited);
    else if (kept && kept.nodeValue !== child.nodeValue) kept.nodeValue = child.nodeValue;
    return kept ?? child;
  });
  for (const child of [...unused.values()].flat()) child.remove();

  let next = old.firstChild;
  for (const child of children) {
    if (child === next) next = next.nextSibling;
    else old.insertBefore(child, next);
  }
}
