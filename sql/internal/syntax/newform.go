package syntax

import (
	"skein/internal/base/compat"
	"skein/sql/parse"
)

// AdmitForm is called for a form that release 0.6 cannot bind. It refuses the form in a definition while the cluster can
// go back to that release. A user's function of the same name takes precedence over the form.
func AdmitForm(r *Reporter, location int32, form string) error {
	r.NoteNewForm()
	if !r.BindsWithout(compat.Functions7) && !DefinesExpressions(r) {
		return nil
	}
	return RequireGate(r, compat.Functions7, location, form+" in a definition")
}

// gateNewestSyntax refuses to store a text that release 0.6 cannot parse, while the cluster can go back to that release.
func gateNewestSyntax(r *Reporter, stmt *parse.Statement) error {
	if !stmt.NeedsNewestParser() {
		return nil
	}
	return RequireGate(r, compat.Functions7, -1, "this syntax of DuckDB in a definition")
}
