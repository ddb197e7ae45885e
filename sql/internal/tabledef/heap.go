package tabledef

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/notice"
	"skein/internal/schema/tableoption"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// Scripts and dumps for PostgreSQL tune its page layout, vacuum and statistics. Those clauses change no result, so they
// are accepted and ignored.

// notice sends a text to the client, unless it is empty.
func (b *Binder) notice(text string) {
	if text != "" {
		querybind.Notice(b.lookup.Resolver, text)
	}
}

// tolerate turns PostgreSQL's error for an ignored clause into a warning, because release 0.6 accepts the clause. err may be nil.
func (b *Binder) tolerate(err *sqlstate.Error) {
	if err != nil {
		b.notice(notice.WarningPrefix + "PostgreSQL would refuse this statement: " + err.Message + ". " + err.Hint)
	}
}

// tunesHeap reports whether a table's option is such a clause.
func tunesHeap(def *pgquery.DefElem) bool {
	if def.Defname == "oids" {
		return def.Defnamespace == "" && slices.Contains([]string{"false", "off", "0"}, strings.ToLower(parameterValue(def)))
	}
	hasNamespace := def.Defnamespace == "" || def.Defnamespace == "toast"
	return hasNamespace && (tableParameters.has(def.Defname) || strings.HasPrefix(def.Defname, "autovacuum_"))
}

// isMisspeltParameter reports whether a table's option is unknown, and resembles such a clause.
func isMisspeltParameter(def *pgquery.DefElem) bool {
	return tableoption.Find(def.Defname) == nil && tableParameters.isMisspelt(def.Defname)
}

// ignoreParameter gives the notice for an entry of WITH or SET for which tunesHeap is true.
func (b *Binder) ignoreParameter(def *pgquery.DefElem) {
	name, known := def.Defname, tableParameters
	if name == "oids" { // No table has them.
		return
	}
	if def.Defnamespace != "" {
		name, known = def.Defnamespace+"."+name, toastParameters
	}
	b.tolerate(known.check(b.Reporter, def))
	b.notice("the option " + name + " has no effect: it tunes PostgreSQL's storage")
}

// IndexOptions checks that the WITH list of an index has only such clauses. A secondary index keeps them.
func (b *Binder) IndexOptions(options []*pgquery.Node) error {
	known := indexParameters[""]
	for _, n := range options {
		switch def := n.GetDefElem(); {
		case known.isMisspelt(def.Defname):
			return known.unrecognized(b.Reporter, def)
		case !known.has(def.Defname):
			return b.Unsupported(def.Location, "index option %s", def.Defname)
		default:
			b.tolerate(known.check(b.Reporter, def))
			b.notice("the option " + def.Defname + " has no effect: it tunes PostgreSQL's storage")
		}
	}
	return nil
}

// CheckTablespace fails unless a name is that of the tablespace which has all relations.
func CheckTablespace(name string) error {
	const hint = "All relations are in pg_default."
	switch name {
	case "pg_default":
		return nil
	case "pg_global":
		return sqlstate.New(sqlstate.InvalidParameter, "only shared relations can be placed in tablespace pg_global").WithHint(hint)
	}
	return sqlstate.New(sqlstate.UndefinedObject, "tablespace %q does not exist", name).WithHint(hint)
}

// CheckTableMethod fails unless a name is that of the access method of all tables, or empty for the default.
func CheckTableMethod(name string) error {
	const hint = "The only access method of tables is heap."
	switch {
	case name == "" || name == "heap":
		return nil
	case name == "btree" || indexParameters[name] != nil:
		return sqlstate.New(sqlstate.ObjectNotInState, "access method %q is not of type TABLE", name).WithHint(hint)
	}
	return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", name).WithHint(hint)
}

// checkToast checks the COMPRESSION and the STORAGE of a column's definition as PostgreSQL does.
func (b *Binder) checkToast(def *pgquery.ColumnDef, dt arrow.DataType) error {
	compresses := def.Compression != "" && def.Compression != "default"
	leavesRow := slices.Contains([]string{"main", "external", "extended"}, strings.ToLower(def.StorageName))
	if compresses && !isToastable(dt) {
		return b.ErrorAt(sqlstate.FeatureNotSupported, def.Location, "column data type %s does not support compression", catalog.TypeName(dt)).
			WithHint("Remove the clause. Skein chooses each column's encoding itself.")
	}
	if err := cmp.Or(b.checkCompressionName(def.Compression, def.Location), b.checkStorageName(def.StorageName, def.Location)); err != nil {
		return err
	}
	if leavesRow && !isToastable(dt) {
		return b.ErrorAt(sqlstate.FeatureNotSupported, def.Location, "column data type %s can only have storage PLAIN", catalog.TypeName(dt)).
			WithHint("Remove the clause. Skein chooses each column's encoding itself.")
	}
	if compresses || leavesRow {
		b.notice("COMPRESSION and STORAGE have no effect: " + encodingAdvice)
	}
	return nil
}

func (b *Binder) checkCompressionName(name string, location int32) *sqlstate.Error {
	if slices.Contains([]string{"", "default", "pglz", "lz4"}, name) {
		return nil
	}
	return b.ErrorAt(sqlstate.InvalidParameter, location, "invalid compression method %q", name).WithHint("The methods are pglz, lz4 and default.")
}

func (b *Binder) checkStorageName(name string, location int32) *sqlstate.Error {
	if slices.Contains([]string{"", "default", "plain", "main", "external", "extended"}, strings.ToLower(name)) {
		return nil
	}
	return b.ErrorAt(sqlstate.InvalidParameter, location, "invalid storage type %q", name).
		WithHint("The types are plain, main, external, extended and default.")
}

// isToastable reports whether PostgreSQL can compress a type's values, which needs a varying length there.
func isToastable(dt arrow.DataType) bool {
	if t, array, known := pgtypes.Find(pgtypes.OIDOf(dt)); known {
		return array || t.Storage != 'p'
	}
	if _, isEnum := dt.(*coltype.EnumType); isEnum {
		return false
	}
	return arrow.IsDecimal(dt.ID()) || arrow.IsNested(dt.ID()) || coltype.HasNumeric(dt) || coltype.LayoutOf(dt) == coltype.Bytes
}
