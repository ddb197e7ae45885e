package compiler

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/types/pgtypes"
	"skein/sqlstate"
)

// CompileDeclared is Compile with the parameter types that a client has declared. Nil entries are inferred.
// It returns known, which may be nil, if that earlier result is still current. See Scope.WithFixedScales for fixedScales.
func (c *Compiler) CompileDeclared(
	ctx context.Context, known *Statement, text string, declared []arrow.DataType, fixedScales bool,
) (*Statement, error) {
	began := time.Now()
	in, err := c.scopeFor(ctx, txn.Env{}, text)
	if err != nil {
		return nil, err
	}
	if fixedScales {
		in = in.WithFixedScales()
	}
	if known != nil && c.IsCurrent(known, in) {
		return known, nil
	}
	if known != nil && known.Bound.NeedsItsZone() && known.Scope.Zone != in.Zone {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a prepared statement with so many time constants cannot run in another time zone").
			WithHint("Prepare the statement again.")
	}
	if len(declared) == 0 {
		if st := c.compileGeneric(ctx, in, text); st != nil {
			return st, nil
		}
	}
	st, err := c.variant(in, text, declaredKey(declared), func(version uint64) (*Statement, error) {
		return c.bind(ctx, txn.Env{}, in, text, version, declared)
	})
	if err != nil {
		return nil, refused(text, began, err)
	}
	return st, nil
}

func declaredKey(declared []arrow.DataType) string {
	var key strings.Builder
	for _, dt := range declared {
		if key.WriteByte(','); dt != nil {
			oid := pgtypes.OIDOf(dt)
			key.WriteString(catalog.TypeName(dt) + " " + strconv.FormatUint(uint64(oid), 10))
		}
	}
	return key.String()
}

// CompilePart compiles a part of a statement, such as the query of DECLARE, with the statement's scope and parameter
// types.
func (c *Compiler) CompilePart(ctx context.Context, env txn.Env, of *Statement, text string) (*Statement, error) {
	return c.variant(of.Scope, text, of.variant, func(version uint64) (*Statement, error) {
		return c.bind(ctx, env, of.Scope, text, version, of.declared)
	})
}

// Memo returns the result of build for a statement, and caches it in the statement. All callers must use the same type
// T.
func Memo[T any](st *Statement, build func(*Statement) *T) *T {
	kept, ok := st.memo.Load().(*T)
	if !ok {
		kept = build(st)
		st.memo.Store(kept)
	}
	return kept
}
