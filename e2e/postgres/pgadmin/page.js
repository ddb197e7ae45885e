// The steps of a user in pgAdmin's page. Each waits for what the page must show. The query tools are in frames.

const visible = (e) => e.checkVisibility({ visibilityProperty: true }) && e.getBoundingClientRect().height > 0;

function documents() {
  const frames = [...document.querySelectorAll("iframe")].filter(visible);
  return [...frames.map((f) => f.contentDocument), document];
}

// see waits for an enabled element whose text equals a string, or matches a regular expression.
async function see(selector, text = /(?:)/) {
  const fits = (shown) => (text instanceof RegExp ? text.test(shown) : shown === text);
  for (const deadline = Date.now() + 120_000; Date.now() < deadline; ) {
    const all = documents().flatMap((d) => [...d.querySelectorAll(selector)]);
    const found = all.find((e) => visible(e) && !e.disabled && fits((e.value || e.textContent).trim()));
    if (found) return found;
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  throw new Error(`no ${selector} has ${text}. The page shows:\n${documents().map((d) => d.body?.innerText)}`);
}

const click = async (selector, text) => (await see(selector, text)).click();

async function expand(...labels) {
  for (const label of labels) {
    const toggle = (await see(".file-name", label)).closest(".file-entry").querySelector(".directory-toggle");
    if (!toggle.classList.contains("open")) toggle.click();
  }
}

async function type(selector, text) {
  const field = await see(selector);
  field.focus();
  field.ownerDocument.execCommand("selectAll");
  field.ownerDocument.execCommand("insertText", false, text);
  await see(selector, text);
}

const press = (label) => click(`button[data-label="${label}"]`);
const openTab = (title) => click(".dock-tab-btn", title);

const steps = {
  async connect() {
    await expand("Servers", "Skein");
    await type("input[type=password]", "unused");
    await press("OK");
    await see("div", "Transactions per second");
  },
  async configuration() {
    await click("button", "Configuration");
    await see(".pgrt-row", /Client Connection Defaults/);
  },
  async sessions() {
    await click("button", "State");
    await see(".pgrt-row", /pgAdmin 4 - /);
  },
  async properties() {
    await openTab("Properties");
    await expand("Databases", "Schemas", "public", "Tables"); // pgAdmin expands the only database itself.
    await click(".file-name", "customers");
    await see("textarea", "Who buys");
  },
  async definition() {
    await openTab("SQL");
    await see(".cm-line", "CREATE TABLE IF NOT EXISTS public.customers");
  },
  async rows() {
    await press("All Rows");
    await see(".rdg-cell", "ada@example.com");
    await see(".rdg-cell", "{new,north}");
  },
  async edit() {
    (await see(".rdg-cell", "nobody")).dispatchEvent(new MouseEvent("dblclick", { bubbles: true }));
    await type('[data-label="pg-editor"] textarea', "Ada");
    await press("OK");
    await press("Save Data Changes");
    await see("div", "Data saved successfully.");
  },
  async query() {
    await press("Query Tool");
    await see(".cm-content[contenteditable=true]", "");
    await type(".cm-content[contenteditable=true]", "SELECT upper(name) || 6 * 7 AS answer FROM customers");
    await press("Execute script");
    await see(".rdg-cell", "ADA42");
  },
  async plan() {
    await press("Explain");
    await see(".rdg-cell", /"plans"/i);
  },
};
