// ESLint's recommended rules for all JavaScript in the repository. `make lint-js` runs them.
import js from "@eslint/js";
import globals from "globals";

const inBrowser = ["cmd/skein/internal/console/static/*.js", "e2e/postgres/pgadmin/*.js", "site/assets/*.js"];

export default [
  js.configs.recommended,
  { files: inBrowser, languageOptions: { globals: globals.browser } },
  { ignores: inBrowser, languageOptions: { globals: globals.node } },
  // Other code is appended to these two scripts. It calls the steps of one, and defines the worker's source for the other.
  { files: ["e2e/postgres/pgadmin/page.js"], rules: { "no-unused-vars": ["error", { varsIgnorePattern: "^steps$" }] } },
  { files: ["site/assets/no-iframe-worker.js"], languageOptions: { globals: { searchWorkerSource: "readonly" } } },
];
