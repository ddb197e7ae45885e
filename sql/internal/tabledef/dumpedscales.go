package tabledef

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
)

// A dump of release 0.5 has rows that were computed with fixed scales, and one of release 0.6 has rows with their own.
// Both print a definition alike. A restored check can serve both, by accepting a row that passes with either scales.
// Any other expression has one value, so it gets its own scales unless the user chooses the fixed ones.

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
	stmt := c.Statement()
	mayBeOfRelease05 := querybind.RestoresDump(c.lookup) && !named.Has(semantics.OwnScales) && !hasPostgresCast(stmt.Text[stmt.Start:stmt.End])
	if mayBeOfRelease05 && querybind.NeedsOwnScales(c.scalar.Ctx, c.table, k) {
		return querybind.WithScales(k, false)
	}
	return k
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
