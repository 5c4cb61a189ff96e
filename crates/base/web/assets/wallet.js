// @ts-check
// Starts enrolment from a QR code. The code is in the URL fragment, which no server logs.

function start() {
  if (!/^#\w{5}(-\w{5}){10}$/.test(location.hash)) return;
  const field = document.createElement("input");
  Object.assign(field, { type: "hidden", name: "code", value: location.hash.slice(1) });
  history.replaceState(null, "", location.pathname + location.search);
  const form = document.createElement("form");
  Object.assign(form, { method: "post", action: "/wallet/code" });
  form.append(field);
  document.body.append(form);
  form.submit();
}

addEventListener("hashchange", start);
start();
