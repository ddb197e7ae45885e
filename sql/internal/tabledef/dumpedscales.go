package tabledef

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/notice"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
)

// A dump of release 0.5 has rows that were computed with fixed scales, and one of release 0.6 has rows with their own.
// Both print a definition alike. A restored check can serve both, by accepting a row that passes with either scales.
// Any other expression has one value, so it gets its own scales unless the user chooses the fixed ones.
// A generated column gets a warning, because a restore computes its stored values again.

// scalesSetting chooses the scales of a table's expressions whose comments name none.
const scalesSetting = "skein.definition_scales"

// definingSession returns the session of an expression without a comment.
func (b *Binder) definingSession() querybind.Session {
	settings := b.lookup.Env.Session.Settings
	if settings == nil {
		return b.session
	}
	if scales, unknown := settings.Setting(b.scalar.Ctx, scalesSetting); unknown != nil || scales != "fixed" {
		return b.session
	}
	return b.session.WithSemantics(b.session.Semantics() | semantics.FixedScales)
}

// restoredCheck returns a new check with fixed scales if it may come from a dump of release 0.5. Such a check also accepts
// what passes with its own scales. named has the behaviors that the comment before it has given it.
func (c *creation) restoredCheck(k catalog.Check, named semantics.Set) catalog.Check {
	if c.mayBeOfRelease05(named) && querybind.NeedsOwnScales(c.scalar.Ctx, c.table, k) {
		return querybind.WithScales(k, false)
	}
	return k
}

// warnOfScales warns of a generated column that may come from a dump of release 0.5, where it had other digits.
func (c *creation) warnOfScales(column *catalog.Column, named semantics.Set) {
	if c.mayBeOfRelease05(named) && ddltext.GeneratesByOwnScales(c.table, column) {
		querybind.Notice(c.lookup.Resolver, notice.WarningPrefix+fmt.Sprintf(
			"generated column %q of table %q computes with PostgreSQL's digits; if this is a dump of Skein 0.5, keep its values by restoring it with PGOPTIONS='-c %s=fixed'",
			column.Name, c.table.Name, scalesSetting))
	}
}

// mayBeOfRelease05 reports whether an expression may come from a dump of that release. named is as for restoredCheck.
func (c *creation) mayBeOfRelease05(named semantics.Set) bool {
	stmt := c.Statement()
	return querybind.RestoresDump(c.lookup) && !named.Has(semantics.OwnScales) && !hasPostgresCast(stmt.Text[stmt.Start:stmt.End])
}

// hasPostgresCast reports whether SQL casts a column or a small integer as in (qty)::numeric. PostgreSQL prints
// these parentheses. Skein does so only for other constants.
func hasPostgresCast(sql string) bool {
	var last [3]sqllex.Token // the tokens before t
	lexer := sqllex.New(sql)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		before, open, operand := last[0], last[1], last[2]
		isCast := open.Text == "(" && t.Text == ")" && strings.HasPrefix(sql[t.End():], "::")
		isCall := before.Kind != sqllex.Operator && !slices.Contains([]string{"(", ","}, before.Text)
		isInteger := operand.Kind == sqllex.Number && len(operand.Text) < 10 && !strings.ContainsAny(operand.Text, ".eE")
		isSimple := isInteger || operand.Kind == sqllex.QuotedName || operand.Kind == sqllex.Word
		if isCast && !isCall && isSimple {
			return true
		}
		last = [3]sqllex.Token{open, operand, t}
	}
	return false
}
