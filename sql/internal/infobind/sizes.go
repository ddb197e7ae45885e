package infobind

import (
	"fmt"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/planner"
	"skein/sqlstate"
)

// sizeFuncs are the functions that return the size of an object. Each entry says whether the object's own bytes count,
// and whether those of its indexes do.
var sizeFuncs = map[string]struct {
	class        objectfn.Class
	arguments    int
	own, indexes int64
}{
	"pg_relation_size":       {objectfn.Relation, 2, 1, 0},
	"pg_table_size":          {objectfn.Relation, 1, 1, 0},
	"pg_indexes_size":        {objectfn.Relation, 1, 0, 1},
	"pg_total_relation_size": {objectfn.Relation, 1, 1, 1},
	"pg_database_size":       {objectfn.Database, 1, 1, 1},
}

// sizeCall binds one of sizeFuncs.
func (b *Binder) sizeCall(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	fn := sizeFuncs[name]
	if err := b.plainCall(name, f, fn.arguments); err != nil {
		return nil, err
	}
	if len(f.Args) == 2 {
		switch f.Args[1].GetAConst().GetSval().GetSval() {
		case "main":
		case "fsm", "vm", "init": // No relation has these files.
			fn.own = 0
		default:
			return nil, b.ErrorAt(sqlstate.InvalidParameter, f.Location, "the fork of %s must be one of the constants 'main', 'fsm', 'vm' and 'init'", name)
		}
	}
	objects, err := b.directories(f.Location)
	if err != nil {
		return nil, err
	}
	var own, indexes map[int64]int64
	ctx := b.ctx
	measure := sync.OnceFunc(func() { own, indexes = objects.Sizes(ctx) }) // The sizes must not be older than the directory.
	subject := fmt.Sprintf("size: %d own, %d of indexes", fn.own, fn.indexes)
	digits, err := b.find(reference{fn.class, f.Args[0], true, f.Location}, subject, false, func(oid int64) int64 {
		measure()
		return fn.own*own[oid] + fn.indexes*indexes[oid]
	})
	if err != nil {
		return nil, err
	}
	measure() // A lazy directory is listed when the context may have ended.
	return b.At(&planner.Cast{Arg: digits, DataType: catalog.BigInt}, f.Location), nil
}
