// Login, navigation and the refresh of the visible view.
import { call, forgetLogin, hasLogin, select } from "./api.js";
import { cluster } from "./cluster.js";
import { consumers } from "./consumers.js";
import { errorBox, modal, visible } from "./dom.js";
import { forgetDraft } from "./draft.js";
import { endSession, mayEndSession, restoreText, sql } from "./editor.js";
import { mirrors } from "./mirrors.js";
import { collectRecent, queries } from "./queries.js";
import { refreshes } from "./refreshes.js";
import { beginSignOn, finishSignOn, noteLogout, notePasswordLogin, providerName, signedOut } from "./signon.js";
import { tables } from "./tables.js";

const views = new Map(Object.entries({ "#cluster": cluster, "#tables": tables, "#mirrors": mirrors, "#consumers": consumers, "#refreshes": refreshes, "#queries": queries, "#sql": sql }));
const $ = (selector) => document.querySelector(selector);
const form = $("#login");
let user, timer, collected = 0;

// refresh updates the current view, and repeats that while the page is visible.
function refresh() {
  clearTimeout(timer);
  const view = views.get(location.hash) ?? cluster;
  if (user === undefined || !form.hidden) return;
  for (const a of document.querySelectorAll("nav a")) a.ariaCurrent = views.get(a.hash) === view ? "page" : null;
  if (!view.node.isConnected) $("main").replaceChildren(view.node);
  if (document.hidden) return;
  if (view.every && view !== queries && Date.now() - collected > 60e3) {
    collected = Date.now();
    collectRecent().catch(() => {}); // The queries view reports a lasting failure.
  }
  view.poll(view.every);
  if (view.every) timer = setTimeout(refresh, view.every);
}

function showLogin(shown, error) {
  form.hidden = !shown;
  $("main").hidden = $("nav").hidden = $("#user").hidden = shown;
  $("#logout").hidden = !hasLogin();
  $("#login-error").replaceChildren(...(error ? [errorBox(error)] : []));
  if (shown) offerSignOn().catch(() => {}); // A login reports a server that does not answer.
}

async function offerSignOn() {
  const name = await providerName();
  $("#signon").hidden = !name;
  $("#signon button").textContent = `Sign in with ${name}`;
  $("#signed-out").hidden = !signedOut() || $("#login-error").hasChildNodes();
  form.send.classList.toggle("primary", !name);
}

async function start() {
  try {
    const [{ name }] = await select("SELECT current_user AS name");
    if (user === undefined) restoreText(name);
    else if (user !== name) return location.reload(); // The views hold the rows of another user.
    user = name;
    $("#user").textContent = visible(name);
    showLogin(false);
    refresh();
  } catch (error) {
    if (error.code === "28000") return;
    showLogin(false);
    $("main").replaceChildren(errorBox(error));
    setTimeout(start, 2000);
  }
}

addEventListener("unauthenticated", ({ detail }) => {
  if (!form.hidden) return;
  forgetLogin();
  $("dialog")?.close();
  showLogin(true, detail);
  form.user.focus();
});

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const fields = { user: form.user.value, password: form.password.value };
  form.password.value = "";
  try {
    await call("login", fields);
    notePasswordLogin();
    await start();
  } catch (error) {
    showLogin(true, error);
  }
});

$("#signon button").addEventListener("click", async ({ target }) => {
  target.disabled = true;
  await beginSignOn().catch((error) => showLogin(true, error));
  target.disabled = false;
});

$("#logout").addEventListener("click", async () => {
  if (!mayEndSession()) return;
  await endSession();
  forgetLogin();
  forgetDraft();
  noteLogout();
  location.reload();
});

addEventListener("hashchange", refresh);
document.addEventListener("visibilitychange", refresh);

// A tab that is logged in stays so if it opens another's link.
finishSignOn().then(start, (error) => (hasLogin() ? start().then(() => modal("Sign in", errorBox(error))) : showLogin(true, error)));
