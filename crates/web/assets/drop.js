// @ts-check
// Takes files that are dropped onto the form, and sends them as the form would.

/** @param {HTMLFormElement} form the form with a file field */
function takeDrops(form) {
  const field = form.querySelector("input[type=file]");
  const told = form.querySelector("[role=status]");
  if (!(field instanceof HTMLInputElement) || !(told instanceof HTMLElement)) return;
  const say = (/** @type {string | undefined} */ text) => (told.textContent = text ?? "");

  /** Sends the files, unless they are too many bytes for a copy. */
  const send = () => {
    const bytes = [...(field.files ?? [])].reduce((sum, file) => sum + file.size, 0);
    if (bytes > Number(form.dataset.most)) {
      field.value = "";
      say(form.dataset.large);
    } else if (field.files?.length) {
      form.requestSubmit();
    }
  };

  form.addEventListener("submit", () => say(form.dataset.busy));
  field.addEventListener("change", send);
  // Without this, a file that misses the form would replace the page.
  for (const event of ["dragover", "drop"]) {
    document.addEventListener(event, (event) => event.preventDefault());
  }
  document.addEventListener("dragover", () => form.classList.add("over"));
  document.addEventListener("dragleave", (event) => {
    if (!event.relatedTarget) form.classList.remove("over");
  });
  document.addEventListener("drop", (event) => {
    form.classList.remove("over");
    const dropped = event.dataTransfer;
    if (!dropped?.files.length) return;
    if ([...dropped.items].some((item) => item.webkitGetAsEntry()?.isDirectory)) {
      say(form.dataset.folder);
      return;
    }
    field.files = dropped.files;
    send();
  });
}

const form = document.querySelector("form.drop");
if (form instanceof HTMLFormElement) takeDrops(form);
