package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).reindex)
	registerDDL((*ddlBinder).cluster)
}

func (b *ddlBinder) reindex(stmt *pgquery.ReindexStmt) (*Ignored, error) {
	concurrently, err := b.reindexOptions(stmt.Params)
	if err != nil {
		return nil, err
	}
	b.notice("REINDEX has no effect: Skein maintains its indexes by itself")
	out := &Ignored{OutsideTransaction: concurrently || stmt.Relation == nil, RebuildsIndexes: true}
	switch stmt.Kind {
	case pgquery.ReindexObjectType_REINDEX_OBJECT_INDEX:
		out.Index = &TableName{stmt.Relation.Schemaname, stmt.Relation.Relname}
		return out, b.CheckTableRef(stmt.Relation)
	case pgquery.ReindexObjectType_REINDEX_OBJECT_TABLE:
		t, err := b.storedRelation(stmt.Relation)
		out.Tables = []*catalog.Table{t}
		return out, err
	case pgquery.ReindexObjectType_REINDEX_OBJECT_SCHEMA:
		out.Schema = stmt.Name
		return out, nil
	case pgquery.ReindexObjectType_REINDEX_OBJECT_SYSTEM:
		if concurrently {
			return nil, b.ErrorAt(sqlstate.FeatureNotSupported, -1, "cannot reindex system catalogs concurrently").WithHint("Leave out CONCURRENTLY.")
		}
		out.RebuildsIndexes = false
	}
	if stmt.Name != "" && stmt.Name != parse.Database {
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, -1, "can only reindex the currently open database").WithHint("The database is %q.", parse.Database)
	}
	out.Database = true
	return out, nil
}

func (b *ddlBinder) reindexOptions(options []*pgquery.Node) (concurrently bool, err error) {
	for _, n := range options {
		switch def := n.GetDefElem(); def.Defname {
		case "concurrently":
			concurrently, err = b.BoolOption(def)
		case "verbose":
			_, err = b.BoolOption(def)
		case "tablespace":
			err = tabledef.CheckTablespace(def.Arg.GetString_().GetSval())
		default:
			err = b.unrecognizedOption("REINDEX", def, "concurrently", "tablespace", "verbose")
		}
		if err != nil {
			return false, err
		}
	}
	return concurrently, nil
}

// cluster accepts a table without USING, because Skein does not record CLUSTER ON.
func (b *ddlBinder) cluster(stmt *pgquery.ClusterStmt) (*Ignored, error) {
	for _, n := range stmt.Params {
		def := n.GetDefElem()
		if def.Defname != "verbose" {
			return nil, b.unrecognizedOption("CLUSTER", def, "verbose")
		}
		if _, err := b.BoolOption(def); err != nil {
			return nil, err
		}
	}
	b.notice("CLUSTER has no effect: " + tabledef.ClusterAdvice)
	if stmt.Relation == nil {
		return &Ignored{OutsideTransaction: true}, nil
	}
	t, err := b.storedRelation(stmt.Relation)
	if err == nil && stmt.Indexname != "" {
		err = b.definitions().CheckClusterIndex(t, stmt.Indexname)
	}
	return &Ignored{Tables: []*catalog.Table{t}}, err
}

// unrecognizedOption returns PostgreSQL's error for an unknown option of a maintenance command.
func (b *ddlBinder) unrecognizedOption(command string, def *pgquery.DefElem, known ...string) error {
	return b.ErrorAt(sqlstate.SyntaxError, def.Location, "unrecognized %s option %q", command, def.Defname).
		WithHint("%s takes %s.", command, strings.ToUpper(strings.Join(known, ", ")))
}
