package tabledef

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sqlstate"
)

// Scripts and dumps for PostgreSQL tune its page layout, vacuum and statistics. Those clauses change no result, so they
// are accepted and ignored.

// tunesHeap reports whether a table's option is such a clause.
func tunesHeap(def *pgquery.DefElem) bool {
	return (def.Defnamespace == "" || def.Defnamespace == "toast") && (strings.HasPrefix(def.Defname, "autovacuum_") || slices.Contains([]string{
		"fillfactor", "toast_tuple_target", "parallel_workers", "vacuum_index_cleanup", "vacuum_truncate", "log_autovacuum_min_duration",
	}, def.Defname))
}

// IndexOptions checks that the WITH list of an index has only such clauses. A secondary index keeps them.
func (b *Binder) IndexOptions(options []*pgquery.Node) error {
	for _, n := range options {
		if def := n.GetDefElem(); def.Defname != "fillfactor" && def.Defname != "deduplicate_items" {
			return b.Unsupported(def.Location, "index option %s", def.Defname)
		}
	}
	return nil
}

// checkToast checks the COMPRESSION and the STORAGE of a column's definition as PostgreSQL does.
func (b *Binder) checkToast(def *pgquery.ColumnDef, dt arrow.DataType) error {
	compresses := def.Compression != "" && def.Compression != "default"
	storage := strings.ToLower(def.StorageName)
	leavesRow := slices.Contains([]string{"main", "external", "extended"}, storage)
	switch {
	case compresses && !isToastable(dt):
		return b.ErrorAt(sqlstate.FeatureNotSupported, def.Location, "column data type %s does not support compression", catalog.TypeName(dt)).
			WithHint("Remove the clause. Skein chooses each column's encoding itself.")
	case compresses && def.Compression != "pglz" && def.Compression != "lz4":
		return b.ErrorAt(sqlstate.InvalidParameter, def.Location, "invalid compression method %q", def.Compression).
			WithHint("The methods are pglz, lz4 and default.")
	case !leavesRow && !slices.Contains([]string{"", "plain", "default"}, storage):
		return b.ErrorAt(sqlstate.InvalidParameter, def.Location, "invalid storage type %q", def.StorageName).
			WithHint("The types are plain, main, external, extended and default.")
	case leavesRow && !isToastable(dt):
		return b.ErrorAt(sqlstate.FeatureNotSupported, def.Location, "column data type %s can only have storage PLAIN", catalog.TypeName(dt)).
			WithHint("Remove the clause. Skein chooses each column's encoding itself.")
	}
	return nil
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

// tuneHeap checks the column or the index that such an action names.
func (a *alterer) tuneHeap(cmd *pgquery.AlterTableCmd) (err error) {
	a.needs(ByDefinition)
	index := cmd.Def.GetReplicaIdentityStmt().GetName()
	if cmd.Subtype == pgquery.AlterTableType_AT_ClusterOn {
		index = cmd.Name
	} else if cmd.Name != "" {
		_, err = a.ordinal(cmd.Name, -1)
	}
	if index != "" && a.table.IndexNamed(index) < 0 && (len(a.table.PrimaryKey) == 0 || index != a.table.PrimaryKeyName()) {
		return sqlstate.New(sqlstate.UndefinedObject, "index %q of table %q does not exist", index, a.table.Name)
	}
	return err
}
