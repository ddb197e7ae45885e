package system

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/schema/opclass"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
)

// keylessMethodOIDs has PostgreSQL's OIDs of the keyless index methods.
var keylessMethodOIDs = map[string]int64{catalog.GiST: 783, catalog.GIN: 2742, catalog.BRIN: 3580}

// methodHandler is the function that pg_am names for an access method. Browsers skip a method without one.
type methodHandler struct {
	method, name, result string
	oid                  int64
}

var methodHandlers = []methodHandler{
	{"heap", "heap_tableam_handler", "table_am_handler", 3}, {"btree", "bthandler", "index_am_handler", 330},
	{"hash", "hashhandler", "index_am_handler", 331}, {catalog.GiST, "gisthandler", "index_am_handler", 332},
	{catalog.GIN, "ginhandler", "index_am_handler", 333}, {catalog.BRIN, "brinhandler", "index_am_handler", 335},
}

func handlerOf(method string) methodHandler {
	return methodHandlers[slices.IndexFunc(methodHandlers, func(h methodHandler) bool { return h.method == method })]
}

const (
	// firstKeylessClass is the OID of the first class in opclass.All, and of its family.
	firstKeylessClass = 10200
	tsvectorOID       = 3614
)

// keylessMethods returns the keyless methods that some index has. The catalogs list only those, because a program
// without such indexes may expect the name of a class to be unique.
func keylessMethods(s *State) (methods []string) {
	for _, t := range s.Meta.Tables {
		for i := range t.Indexes {
			if method := t.Indexes[i].Options.Method; catalog.IsKeylessMethod(method) && !slices.Contains(methods, method) {
				methods = append(methods, method)
			}
		}
	}
	slices.Sort(methods)
	return methods
}

// classSchema returns the schema of a class's extension, or "" if none is installed.
func classSchema(s *State, c opclass.Class) string {
	if members := catalog.ExtensionMembers(s.Meta.Objects, c.Extension); members != nil {
		return members[0].Schema
	}
	return ""
}

// eachKeylessClass calls add for the classes of the keylessMethods. All are in pg_catalog, or pg_dump would define them.
func eachKeylessClass(s *State, add func(c opclass.Class, oid int64)) {
	methods := keylessMethods(s)
	for i, c := range opclass.All {
		if slices.Contains(methods, c.Method) {
			add(c, int64(firstKeylessClass+i))
		}
	}
}

func fillKeylessClasses(s *State, r *rows) {
	eachKeylessClass(s, func(c opclass.Class, oid int64) {
		over, _ := pgtypes.Named(c.Type)
		if c.Type == opclass.TextSearch {
			over.OID = tsvectorOID
		}
		r.row().set("oid", oid).set("opcname", c.Name).set("opcmethod", keylessMethodOIDs[c.Method]).
			set("opcfamily", oid).set("opcintype", over.OID).set("opcdefault", c.Default)
	})
}

func fillKeylessFamilies(s *State, r *rows) {
	eachKeylessClass(s, func(c opclass.Class, oid int64) {
		r.row().set("oid", oid).set("opfname", c.Name).set("opfmethod", keylessMethodOIDs[c.Method])
	})
}

// keylessClassOIDs is indclass.
func keylessClassOIDs(t *catalog.Table, x index) []int64 {
	oids := make([]int64, len(x.ordinals))
	classes, _ := bind.IndexClasses(context.Background(), t, x.Index) // Each change of the definition has checked them.
	for part, at := range classes {
		oids[part] = int64(firstKeylessClass + at)
	}
	return oids
}

// withClassSchemas returns a copy of the options in which a class outside the search path has its schema.
func withClassSchemas(s *State, o catalog.IndexOptions) catalog.IndexOptions {
	o.Keys = slices.Clone(o.Keys)
	for part, k := range o.Keys {
		if at := opclass.Find(o.Method, k.Class, ""); at >= 0 {
			if schema := classSchema(s, opclass.All[at]); schema != "" && !slices.Contains(s.Path, schema) {
				o.Keys[part].Class = sqllex.QuoteIfNeeded(schema) + "." + k.Class
			}
		}
	}
	return o
}
