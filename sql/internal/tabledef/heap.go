package tabledef

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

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
