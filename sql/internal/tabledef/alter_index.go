package tabledef

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/notice"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// tuneIndex is an action of ALTER INDEX. At most, it changes the storage parameters that the catalog shows.
const tuneIndex AlterKind = "tune index"

// FitsIndex reports whether an index can take all actions of an ALTER TABLE.
func FitsIndex(stmt *pgquery.AlterTableStmt) bool {
	for _, n := range stmt.Cmds {
		switch n.GetAlterTableCmd().Subtype {
		case pgquery.AlterTableType_AT_SetRelOptions, pgquery.AlterTableType_AT_ResetRelOptions,
			pgquery.AlterTableType_AT_SetTableSpace, pgquery.AlterTableType_AT_SetStatistics:
		default:
			return false
		}
	}
	return true
}

// IndexActions binds the list of an ALTER INDEX, as actions on the index's table.
func (b *Binder) IndexActions(stmt *pgquery.AlterTableStmt) (actions []AlterAction, err error) {
	for _, n := range stmt.Cmds {
		cmd := n.GetAlterTableCmd()
		switch cmd.Subtype {
		case pgquery.AlterTableType_AT_SetRelOptions:
			b.notice("the storage parameters of an index have no effect: Skein only records them")
		case pgquery.AlterTableType_AT_ResetRelOptions:
		case pgquery.AlterTableType_AT_SetTableSpace:
			err = CheckTablespace(cmd.Name)
		case pgquery.AlterTableType_AT_ChangeOwner:
			b.notice(notice.WarningPrefix + fmt.Sprintf("cannot change owner of index %q: an index has the owner of its table", stmt.Relation.Relname))
		case pgquery.AlterTableType_AT_SetStatistics:
			b.notice(statisticsNotice)
			err = CheckStatisticsTarget(cmd.Def)
		default:
			err = b.Unsupported(stmt.Relation.Location, "ALTER INDEX ... %s", actionName(cmd))
		}
		if err != nil {
			return nil, err
		}
		actions = append(actions, AlterAction{Kind: tuneIndex, Name: stmt.Relation.Relname, cmd: cmd})
	}
	return actions, nil
}

// actionNames has the actions that the parser does not name as SQL does.
var actionNames = map[pgquery.AlterTableType]string{
	pgquery.AlterTableType_AT_AddInherit:                "INHERIT",
	pgquery.AlterTableType_AT_DropInherit:               "NO INHERIT",
	pgquery.AlterTableType_AT_AddOf:                     "OF",
	pgquery.AlterTableType_AT_DropOf:                    "NOT OF",
	pgquery.AlterTableType_AT_GenericOptions:            "OPTIONS",
	pgquery.AlterTableType_AT_AlterColumnGenericOptions: "ALTER COLUMN ... OPTIONS",
}

func actionName(cmd *pgquery.AlterTableCmd) string {
	if name, listed := actionNames[cmd.GetSubtype()]; listed {
		return name
	}
	return syntax.NodeName(strings.TrimPrefix(cmd.GetSubtype().String(), "AT_"))
}

func (a *alterer) tuneIndex(name string, cmd *pgquery.AlterTableCmd) error {
	if err := requireIndex(a.table, name); err != nil {
		return err
	}
	a.needs(ByDefinition)
	x := &catalog.Index{Name: name} // A primary key records no parameters.
	for _, at := range a.table.PrimaryKey {
		x.Columns = append(x.Columns, a.table.ColumnID(at))
	}
	if at := a.table.IndexNamed(name); at >= 0 {
		x = &a.table.Indexes[at]
	}
	switch cmd.Subtype {
	case pgquery.AlterTableType_AT_SetTableSpace, pgquery.AlterTableType_AT_ChangeOwner:
		return nil
	case pgquery.AlterTableType_AT_SetStatistics:
		return requireExpression(a.table, *x, int(cmd.Num))
	}
	return a.setIndexParameters(x, cmd.Def.GetList().GetItems(), cmd.Subtype == pgquery.AlterTableType_AT_ResetRelOptions)
}

// setIndexParameters applies SET or RESET. As in PostgreSQL, a parameter that is set again moves to the end.
func (a *alterer) setIndexParameters(x *catalog.Index, list []*pgquery.Node, reset bool) error {
	if err := indexParameters[x.Options.Method].checkList(a.Reporter, list, reset); err != nil {
		return err
	}
	if !querybind.Declares(a.lookup) {
		return nil
	}
	storage := slices.Clone(x.Options.Storage)
	for _, n := range list {
		def := n.GetDefElem()
		storage = slices.DeleteFunc(storage, func(parameter string) bool { return strings.HasPrefix(parameter, def.Defname+"=") })
		if !reset && def.Defname != obsoleteIndexParameter {
			storage = append(storage, parameterText(def))
		}
	}
	x.Options.Storage = storage
	return nil
}

// requireExpression fails unless the part of an index with a number, from 1, is an expression.
func requireExpression(t *catalog.Table, x catalog.Index, number int) error {
	const hint = "Give the number of an expression in the index. For a column, use ALTER TABLE."
	elements := ddltext.IndexElements(t, x)
	switch {
	case number > len(elements):
		return sqlstate.New(sqlstate.UndefinedColumn, "column number %d of relation %q does not exist", number, x.Name).WithHint(hint)
	case number == 0 || elements[number-1].Ordinal >= 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter statistics on a non-expression column of index %q", x.Name).WithHint(hint)
	}
	return nil
}
