package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

// Skein does not record statistics objects. The statements that alter or drop one therefore take any name, so that a
// dump or a migration can go on after its CREATE STATISTICS.

func init() {
	const statistics = pgquery.ObjectType_OBJECT_STATISTIC_EXT
	registerDDL((*ddlBinder).createStatistics)
	registerDDL((*ddlBinder).setStatisticsTarget)
	registerDDL(onStatistics[*pgquery.DropStmt]("DROP STATISTICS"), statistics)
	registerDDL(onStatistics[*pgquery.CommentStmt]("COMMENT ON STATISTICS"), statistics)
	registerDDL(onStatistics[*pgquery.RenameStmt]("ALTER STATISTICS"), statistics)
	registerDDL(onStatistics[*pgquery.AlterOwnerStmt]("ALTER STATISTICS"), statistics)
	registerDDL(onStatistics[*pgquery.AlterObjectSchemaStmt]("ALTER STATISTICS"), statistics)
}

// onStatistics returns the function that binds a command about an existing statistics object.
func onStatistics[N any](command string) func(*ddlBinder, N) (*Ignored, error) {
	return func(b *ddlBinder, _ N) (*Ignored, error) {
		b.noteStatistics(command)
		return &Ignored{}, nil
	}
}

func (b *ddlBinder) noteStatistics(command string) {
	b.notice(command + " has no effect: Skein keeps statistics for single columns, and no statistics objects")
}

func (b *ddlBinder) setStatisticsTarget(stmt *pgquery.AlterStatsStmt) (*Ignored, error) {
	b.noteStatistics("ALTER STATISTICS")
	return &Ignored{}, tabledef.CheckStatisticsTarget(stmt.Stxstattarget)
}

func (b *ddlBinder) createStatistics(stmt *pgquery.CreateStatsStmt) (*Ignored, error) {
	if len(stmt.Relations) != 1 || stmt.Relations[0].GetRangeVar() == nil {
		return nil, b.Unsupported(-1, "CREATE STATISTICS on anything but one table")
	}
	t, err := b.storedRelation(stmt.Relations[0].GetRangeVar())
	if err != nil {
		return nil, err
	}
	if err := b.checkStatisticsColumns(t, stmt.Exprs); err != nil {
		return nil, err
	}
	if err := b.checkStatisticsKinds(stmt); err != nil {
		return nil, err
	}
	out := &Ignored{Tables: []*catalog.Table{t}, CreatesInSchema: true}
	if len(stmt.Defnames) > 0 {
		name, err := NameOf(syntax.Strings(stmt.Defnames))
		if err != nil {
			return nil, err
		}
		out.Schema = name.Schema
	}
	b.noteStatistics("CREATE STATISTICS")
	return out, nil
}

func (b *ddlBinder) checkStatisticsColumns(t *catalog.Table, elements []*pgquery.Node) error {
	const (
		maxColumns     = 8
		tooManyColumns = sqlstate.Code("54011")
	)
	if len(elements) > maxColumns {
		return b.ErrorAt(tooManyColumns, -1, "cannot have more than %d columns in statistics", maxColumns)
	}
	var columns []string
	for _, n := range elements {
		element := n.GetStatsElem()
		if element.Expr != nil {
			if _, err := b.lookup.Scalar.Expr(element.Expr, querybind.RowContext(t, "statistics expressions")); err != nil {
				return err
			}
			continue
		}
		name, err := b.lookup.storedColumn(t, element.Name)
		if err != nil {
			return err
		}
		if slices.Contains(columns, name) {
			return b.ErrorAt(sqlstate.DuplicateColumn, -1, "column %q is named twice in the statistics", name)
		}
		columns = append(columns, name)
	}
	if len(elements) == 1 && len(columns) == 1 {
		return b.ErrorAt(sqlstate.InvalidObjectDefinition, -1, "extended statistics require at least 2 columns").WithHint("Each column has statistics already.")
	}
	return nil
}

func (b *ddlBinder) checkStatisticsKinds(stmt *pgquery.CreateStatsStmt) error {
	for _, kind := range syntax.Strings(stmt.StatTypes) {
		if len(stmt.Exprs) == 1 {
			return b.ErrorAt(sqlstate.FeatureNotSupported, -1, "statistics on a single expression cannot have kinds").WithHint("Leave them out.")
		}
		if !slices.Contains([]string{"ndistinct", "dependencies", "mcv"}, kind) {
			return b.ErrorAt(sqlstate.SyntaxError, -1, "unrecognized statistics kind %q", kind).WithHint("The kinds are ndistinct, dependencies and mcv.")
		}
	}
	return nil
}
