(function () {
  var root = document.documentElement, memory = {}, toggles = document.querySelectorAll(".toggle"), open = document.querySelectorAll("details[id]");
  try { memory = JSON.parse(sessionStorage.getItem("medveil-syndromes")) || {} } catch { }
  function keep() {
    memory.open = Array.from(open).filter(function (it) { return it.open }).map(function (it) { return it.id });
    memory.language = root.lang;
    try { sessionStorage.setItem("medveil-syndromes", JSON.stringify(memory)) } catch { }
  }
  toggles.forEach(function (it) {
    if (memory.language) it.checked = it.value === memory.language;
    it.addEventListener("change", function () { if (it.checked) root.lang = it.value; keep() });
  });
  if (memory.language) root.lang = memory.language;
  open.forEach(function (it) {
    if ((memory.open || []).indexOf(it.id) >= 0) it.open = true;
    it.addEventListener("toggle", keep);
  });
  if (root.dataset.refresh) setTimeout(function () { keep(); location.reload() }, root.dataset.refresh * 1000);
})()
