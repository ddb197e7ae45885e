package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/internal/schema/tableoption"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// The bits of TableLikeClause.Options that have a meaning here.
const (
	likeComments    = 1 << 0
	likeConstraints = 1 << 2
	likeDefaults    = 1 << 3
	likeGenerated   = 1 << 4
	likeIdentity    = 1 << 5
	likeIndexes     = 1 << 6
	likeStorage     = 1 << 8
)

// like appends the columns of another relation, with the properties that INCLUDING names.
func (c *creation) like(clause *pgquery.TableLikeClause) error {
	if err := c.CheckTableRef(clause.Relation); err != nil {
		return err
	}
	source, err := c.lookup.Resolver.Table(clause.Relation)
	if err == nil {
		err = c.lookup.Resolver.Require(source, privilege.Select, clause.Relation.Location)
	}
	if err != nil {
		return err
	}
	first, location := len(c.table.Columns), clause.Relation.Location
	for i := range source.Columns {
		column := likeColumn(&source.Columns[i], clause.Options, c.keptShape(&source.Columns[i]))
		if c.table.Column(column.Name) >= 0 {
			return c.ErrorAt(sqlstate.DuplicateColumn, location, "column %q is defined twice", column.Name)
		}
		column.Nullable = column.Nullable || source.View != nil
		c.table.Columns = append(c.table.Columns, column)
	}
	if clause.Options&likeConstraints != 0 {
		for _, from := range source.Checks {
			check := catalog.Check{Name: from.Name, Expr: from.Expr, Zone: from.Zone, NumericRules: from.NumericRules, Calls: from.Calls, NoInherit: from.NoInherit}
			for _, id := range from.Columns {
				check.Columns = append(check.Columns, c.table.ColumnID(first+source.ColumnByID(id)))
			}
			if err := c.addCheck(check, location); err != nil {
				return err
			}
		}
	}
	if clause.Options&likeStorage != 0 {
		tableoption.CopyLike(c.table, source, first)
	}
	if clause.Options&likeIndexes == 0 {
		return nil
	}
	if err := c.likeIndexes(source, location); err != nil || len(source.PrimaryKey) == 0 {
		return err
	}
	var key []int
	for _, at := range source.PrimaryKey {
		key = append(key, first+at)
	}
	return c.primaryKey(&pgquery.Constraint{Location: location}, key)
}

// keptShape returns what the copy of a column needs of its ArrowType, apart from the categories. Only DuckDB's dialect
// keeps a plain map.
func (c *creation) keptShape(from *catalog.Column) string {
	keepsMaps := c.Semantics.Has(semantics.DuckDBDialect) && c.IsOpen(compat.NestedFileTypes)
	if shape := arrowtype.ShapeOf(from.ArrowType); shape.ChangesSQL(keepsMaps) {
		return shape.Remembered()
	}
	return ""
}

func likeColumn(from *catalog.Column, options uint32, shape string) catalog.Column {
	column := catalog.Column{Name: from.Name, Type: from.Type, Nullable: from.Nullable, MaxLength: from.MaxLength, Declared: from.Declared, Domain: from.Domain, ArrowType: shape}
	column.SetCategories(from.Categories())
	if options&likeComments != 0 {
		column.Comment = from.Comment
	}
	if options&likeDefaults != 0 && from.DeclaredDefault() != "" {
		column.SetDefault(from.Default)
		column.WrittenDefault = from.WrittenDefault
	}
	if options&likeGenerated != 0 {
		column.Generated, column.Zone = from.Generated, from.Zone
	}
	if column.Default != "" || column.Generated != "" {
		column.NumericRules, column.Calls = from.NumericRules, from.Calls
	}
	if options&likeIdentity != 0 && from.Identity != "" {
		column.Identity, column.Sequence = from.Identity, &catalog.Sequence{SequenceOptions: from.Sequence.SequenceOptions}
	}
	return column
}
