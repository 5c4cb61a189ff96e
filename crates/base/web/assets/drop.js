// @ts-check
// Uploads dropped or chosen files and folders, with progress. The browser streams them from disk.

/** @typedef {{ file: File, path: string }} Upload */

/**
 * @param {FileSystemEntry} entry a dropped file or folder
 * @returns {Promise<Upload[]>}
 */
async function filesIn(entry) {
  if (entry.isFile) {
    const source = /** @type {FileSystemFileEntry} */ (entry);
    const file = await new Promise((resolve, reject) => source.file(resolve, reject));
    return [{ file, path: entry.fullPath }];
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  const found = [];
  // A reader returns the entries in batches.
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (batch.length === 0) return found.flat();
    found.push(...(await Promise.all(batch.map(filesIn))));
  }
}

/** @param {FileList | null | undefined} files */
const named = (files) =>
  [...(files ?? [])].map((file) => ({ file, path: file.webkitRelativePath || file.name }));

/** @param {number} bytes */
const megabytes = (bytes) => Math.ceil(bytes / 1e6).toLocaleString();

const form = /** @type {HTMLFormElement} */ (document.querySelector("form.drop"));
const bar = /** @type {HTMLProgressElement} */ (form.querySelector("progress"));
const busy = /** @type {HTMLElement} */ (bar.parentElement);
const request = new XMLHttpRequest();

/** @param {(string | Node | undefined)[]} parts */
function say(...parts) {
  form.querySelector("[role=status]")?.replaceChildren(...parts.map((part) => part ?? ""));
}

/** @param {Upload[]} uploads */
function send(uploads) {
  if (!busy.hidden) return;
  for (const picker of form.querySelectorAll("input")) if (picker.files) picker.value = "";
  const bytes = uploads.reduce((sum, { file }) => sum + file.size, 0);
  if (uploads.length === 0) return say(form.dataset.empty);
  if (bytes > Number(form.dataset.most)) return say(form.dataset.large);
  const body = new FormData();
  if (form.querySelector("[name=keep-files]:checked")) body.append("keep-files", "on");
  for (const { file, path } of uploads) body.append("file", file, path);
  busy.hidden = false;
  request.open("POST", form.action);
  request.responseType = "document";
  request.send(body);
}

request.upload.addEventListener("progress", ({ loaded, total }) => {
  bar.value = loaded / (total || 1);
  say(form.dataset.busy, `${megabytes(loaded)} / ${megabytes(total)} MB`);
});
request.addEventListener("error", () => say(form.dataset.failed));
request.addEventListener("abort", () => say());
request.addEventListener("loadend", () => {
  busy.hidden = true;
  if (request.status === 0) return;
  if (request.responseURL !== form.action) return location.assign(request.responseURL);
  const reasons = request.responseXML?.querySelectorAll("h1 + p, .said");
  say(...(reasons ?? [form.dataset.failed]));
});
form.addEventListener("reset", () => request.abort());
form.addEventListener("change", ({ target }) => {
  if (target instanceof HTMLInputElement && target.files) send(named(target.files));
});
addEventListener("beforeunload", (event) => {
  if (!busy.hidden) event.preventDefault();
});

// The whole page takes drops, since a file that missed the form would replace the page.
document.addEventListener("dragover", (event) => {
  event.preventDefault();
  form.classList.add("over");
});
document.addEventListener("dragleave", (event) => {
  if (!event.relatedTarget) form.classList.remove("over");
});
document.addEventListener("drop", (event) => {
  event.preventDefault();
  form.classList.remove("over");
  const dropped = event.dataTransfer;
  if (!dropped?.files.length) return;
  const entries = [...dropped.items].flatMap((item) => item.webkitGetAsEntry() ?? []);
  if (entries.length === 0) return send(named(dropped.files));
  Promise.all(entries.map(filesIn)).then(
    (found) => send(found.flat()),
    () => say(form.dataset.failed),
  );
});
