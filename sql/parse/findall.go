package parse

import (
	"reflect"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// FindAll returns the nodes of type N in a syntax tree, parents first.
func FindAll[N proto.Message](tree proto.Message) (found []N) {
	walk(reflect.ValueOf(tree), func(message any) {
		if n, ok := message.(N); ok {
			found = append(found, n)
		}
	})
	return found
}

// FindOwn is FindAll without the nodes of an expression's subqueries.
func FindOwn[N proto.Message](expr *pgquery.Node) (found []N) {
	var visit func(m protoreflect.Message)
	visit = func(m protoreflect.Message) {
		if n, ok := m.Interface().(N); ok {
			found = append(found, n)
		}
		for fields, i := m.Descriptor().Fields(), 0; i < fields.Len(); i++ {
			switch f := fields.Get(i); {
			case f.Message() == nil, !m.Has(f), f.Name() == "subselect":
			case f.IsList():
				for list, k := m.Get(f).List(), 0; k < list.Len(); k++ {
					visit(list.Get(k).Message())
				}
			default:
				visit(m.Get(f).Message())
			}
		}
	}
	visit(expr.ProtoReflect())
	return found
}
