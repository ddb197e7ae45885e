package compiler

import (
	"context"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/rules"
	"skein/internal/base/sqllex"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql"
)

// psql and pg_dump describe each object with the same queries, and write its OID into their text. Planning such a query
// costs several times as much as running it. The compiler therefore turns the OIDs into parameters, so that the plan
// cache serves all objects.

// genericQuery is a query with parameters in place of OIDs, and their values.
type genericQuery struct {
	*Statement
	oids []*planner.Literal
}

// oidConstant is a quoted number that has become a parameter.
type oidConstant struct {
	value int64
	// ignored says that it is the argument of a function whose result is the same for all objects.
	ignored bool
}

// withoutOIDs replaces the quoted numbers that may be OIDs in a query of pg_catalog. It returns none for other texts.
func withoutOIDs(text string) (generic string, oids []oidConstant) {
	if len(text) > maxCachedText || !strings.HasPrefix(text, "SELECT") || !strings.Contains(text, "FROM pg_catalog.") {
		return "", nil
	}
	var out strings.Builder
	var before [2]string // the last two tokens
	lexer, copied := sqllex.New(text), 0
	for t := lexer.Next(); t.Kind != sqllex.EOF; before, t = [2]string{before[1], t.Text}, lexer.Next() {
		if t.Kind == sqllex.Parameter {
			return "", nil
		}
		ignored := before == [2]string{"pg_relation_is_publishable", "("}
		if t.Kind != sqllex.String || before[1] != "=" && !ignored {
			continue
		}
		digits, closed := strings.CutSuffix(strings.TrimPrefix(t.Text, "'"), "'")
		if value, err := strconv.ParseUint(digits, 10, 31); err == nil && closed {
			oids = append(oids, oidConstant{int64(value), ignored})
			out.WriteString(text[copied:t.Start] + " $" + strconv.Itoa(len(oids)) + " ")
			copied = t.End()
		}
	}
	return out.String() + text[copied:], oids
}

// compileGeneric returns a statement that runs the cached plan of a generic query. It returns nil if the text must be
// compiled as it is, which also reports any error at its right position.
func (c *Compiler) compileGeneric(ctx context.Context, in *sessionctx.Scope, text string) *Statement {
	open, constants := withoutOIDs(text)
	if len(constants) == 0 || !in.Rules.On(rules.SystemLookup) {
		return nil
	}
	st, err := c.CompileIn(ctx, txn.Env{}, in, open)
	if err != nil || st.HasEffect || st.reads.unversioned() || len(st.reads.relations) > 0 || len(st.Params()) != len(constants) {
		return nil
	}
	if _, plain := st.Bound.Statement.(*sql.Query); !plain {
		return nil
	}
	generic := &genericQuery{Statement: st}
	for i, dt := range st.Params() {
		switch oid := constants[i]; {
		case dt == pgtypes.OID:
			generic.oids = append(generic.oids, &planner.Literal{Value: oid.value, DataType: dt})
		case oid.ignored:
			generic.oids = append(generic.oids, &planner.Literal{Value: strconv.FormatInt(oid.value, 10), DataType: catalog.Text})
		default:
			return nil
		}
	}
	bound, err := st.Bound.Substitute(generic.oids)
	if err != nil {
		return nil
	}
	return &Statement{
		Description: st.Description, Text: text, Command: st.Command, Counted: st.Counted, Bound: bound,
		version: st.version, Scope: st.Scope, reads: st.reads, generic: generic,
	}
}
