package tabledef

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// partition decides how the table is divided into tablets. Without PARTITION BY, a table is hashed on the first column
// of its primary key. Without a key, it starts as one tablet.
func (c *creation) partition() error {
	spec, err := c.partitionSpec()
	switch {
	case err != nil:
	case spec != nil:
		err = c.declared(spec)
	case len(c.table.PrimaryKey) > 0:
		c.table.Partitioning = catalog.Partitioning{Kind: catalog.Hash, Columns: c.table.PrimaryKey[:1]}
	default:
		c.table.Partitioning = catalog.Partitioning{Kind: catalog.Unpartitioned}
	}
	if err != nil {
		return err
	}
	if err := c.partitionKind(); err != nil {
		return err
	}
	switch c.table.Partitioning.Kind {
	case catalog.Hash, catalog.Tenant:
		return c.hashLayout()
	case catalog.Range, catalog.TimeRange:
		return c.rangeLayout()
	}
	return c.wholeLayout()
}

// partitionSpec returns the clause PARTITION BY, or nil. The option partition_by may hold its text,
// because pg_dump can write options, and writes the clause only for tables with partitions.
func (c *creation) partitionSpec() (*pgquery.PartitionSpec, error) {
	def := c.options.partitionBy
	if def == nil {
		return c.stmt.Partspec, nil
	}
	if c.stmt.Partspec != nil || c.stmt.Relation == nil {
		return nil, c.optionUnused("partition_by", "it stands for PARTITION BY in a CREATE TABLE with column definitions")
	}
	return c.parsePartitionBy(def)
}

// parsePartitionBy reads the value of the option partition_by.
func (c *creation) parsePartitionBy(def *pgquery.DefElem) (*pgquery.PartitionSpec, error) {
	text := def.GetArg().GetString_().GetSval()
	statements, err := parse.Parse("CREATE TABLE t () PARTITION BY " + text + "\nTABLESPACE t")
	if err != nil || len(statements) != 1 || len(statements[0].Tree.GetCreateStmt().GetOptions()) > 0 {
		return nil, c.badOption(def, text, errors.New("it takes HASH (columns) or RANGE (columns)"))
	}
	spec := statements[0].Tree.GetCreateStmt().Partspec
	syntax.Relocate(spec, def.Location)
	return spec, nil
}

// declared binds PARTITION BY HASH or RANGE (columns).
func (c *creation) declared(spec *pgquery.PartitionSpec) error {
	if err := c.OnlyFields(spec, "strategy", "part_params"); err != nil {
		return err
	}
	kind := catalog.Hash
	switch spec.Strategy {
	case pgquery.PartitionStrategy_PARTITION_STRATEGY_HASH:
	case pgquery.PartitionStrategy_PARTITION_STRATEGY_RANGE:
		kind = catalog.Range
	default:
		return c.Unsupported(spec.Location, "PARTITION BY LIST")
	}
	var names []string
	for _, n := range spec.PartParams {
		p := n.GetPartitionElem()
		if err := c.OnlyFields(p, "name", "collation"); err != nil {
			return err
		}
		names = append(names, p.Name)
	}
	columns, err := c.ordinals(names, spec.Location)
	if err != nil {
		return err
	}
	for i, at := range columns {
		column, p := &c.table.Columns[at], spec.PartParams[i].GetPartitionElem()
		if err := sqltype.CheckCollation(c.Reporter, p.Collation, column.Type, p.Location); err != nil {
			return err
		}
		if !sqltype.IsKey(column.Type) {
			return c.Unsupported(spec.Location, "column %q of type %s in PARTITION BY", column.Name, catalog.TypeName(column.Type))
		}
		if len(c.table.PrimaryKey) > 0 && !slices.Contains(c.table.PrimaryKey, at) {
			return c.ErrorAt(sqlstate.InvalidTableDefinition, spec.Location,
				"partition column %q is not part of the primary key", column.Name).
				WithHint("A key is checked within a tablet: add the column to the primary key, or partition by columns of the key.")
		}
	}
	c.table.Partitioning = catalog.Partitioning{Kind: kind, Columns: columns}
	return nil
}

// partitionKind applies WITH (partition_kind = ...), which marks the partition column as a tenant or time column.
func (c *creation) partitionKind() error {
	p := &c.table.Partitioning
	location := c.options.at["partition_kind"]
	switch {
	case c.options.kind == "":
		if _, given := c.options.at["partition_kind"]; given {
			return c.ErrorAt(sqlstate.InvalidParameter, location, "option partition_kind must be 'tenant' or 'time_range'")
		}
	case c.options.kind == string(catalog.Tenant) && p.Kind == catalog.Hash:
		p.Kind = catalog.Tenant
	case c.options.kind == string(catalog.TimeRange) && p.Kind == catalog.Range:
		switch c.table.Columns[p.Columns[0]].Type.ID() {
		case arrow.DATE32, arrow.TIMESTAMP:
			p.Kind = catalog.TimeRange
		default:
			return c.ErrorAt(sqlstate.InvalidTableDefinition, location, "partition_kind 'time_range' needs a date or timestamp as first column")
		}
	default:
		return c.ErrorAt(sqlstate.InvalidParameter, location,
			"option partition_kind must be 'tenant' with PARTITION BY HASH, or 'time_range' with PARTITION BY RANGE")
	}
	return nil
}

func (c *creation) hashLayout() error {
	if err := c.optionUnused("splits", "only a table partitioned by RANGE has splits"); err != nil {
		return err
	}
	buckets := c.options.buckets
	if buckets == 0 {
		buckets = max(DefaultBuckets, c.options.tablets)
	}
	c.out.Tablets = max(c.options.tablets, 1)
	if c.out.Tablets > buckets {
		return c.ErrorAt(sqlstate.InvalidParameter, c.options.at["tablets"], "%d tablets need at least as many buckets, not %d", c.out.Tablets, buckets)
	}
	c.out.Buckets = uint32(buckets)
	c.table.Partitioning.Buckets = c.out.Buckets
	return nil
}

// rangeLayout reads the split points. Without them, the first tablet owns the whole key range.
func (c *creation) rangeLayout() error {
	if err := c.optionUnused("buckets", "only a table partitioned by HASH has buckets"); err != nil {
		return err
	}
	if err := c.readSplits(); err != nil {
		return err
	}
	c.out.Tablets = len(c.out.Splits) + 1
	if n := c.options.tablets; n != 0 && n != c.out.Tablets {
		return c.ErrorAt(sqlstate.InvalidParameter, c.options.at["tablets"], "%d range tablets need %d splits, not %d", n, n-1, len(c.out.Splits)).
			WithHint("Give the lowest key of every tablet but the first, as in WITH (splits = '1000, 2000').")
	}
	return nil
}

func (c *creation) wholeLayout() error {
	for name, why := range map[string]string{
		"splits":  "only a table partitioned by RANGE has splits",
		"buckets": "only a table partitioned by HASH has buckets",
	} {
		if err := c.optionUnused(name, why); err != nil {
			return err
		}
	}
	if c.options.tablets > 1 {
		return c.ErrorAt(sqlstate.InvalidParameter, c.options.at["tablets"], "a table that is not partitioned has one tablet").
			WithHint("Declare a primary key, or PARTITION BY HASH (columns).")
	}
	c.out.Tablets = 1
	return nil
}

func (c *creation) optionUnused(name, why string) error {
	if location, given := c.options.at[name]; given {
		return c.ErrorAt(sqlstate.InvalidParameter, location, "option %s does not apply: %s", name, why)
	}
	return nil
}

// readSplits reads WITH (splits = 'v1, v2, ...'), ascending values of the one
// partition column.
func (c *creation) readSplits() error {
	def := c.options.splits
	if def == nil {
		return nil
	}
	if len(c.table.Partitioning.Columns) != 1 {
		return c.Unsupported(def.Location, "splits of more than one partition column")
	}
	list, err := c.optionText(def) // pg_dump writes a single word without quotes.
	if err != nil || def.Arg.GetInteger() != nil {
		return c.ErrorAt(sqlstate.InvalidParameter, def.Location, "option splits must be a string, as in splits = '1000, 2000'")
	}
	column := &c.table.Columns[c.table.Partitioning.Columns[0]]
	var last []byte
	for text := range strings.SplitSeq(list, ",") {
		e, err := c.types.Convert(typecheck.UntypedString(strings.TrimSpace(text)), column.Type)
		if err == nil && column.Type == coltype.TimeTZ { // A split without an offset gets today's.
			e, err = atCurrentTime(c.scalar.Ctx, e)
		}
		if err != nil {
			return c.WithLocation(err, def.Location)
		}
		l, ok := e.(*planner.Literal)
		if !ok {
			return c.ErrorAt(sqlstate.InvalidParameter, def.Location, "split %q is not a constant", text)
		}
		key, err := catalog.AppendKeyValue(nil, column.Type, l.Value)
		if err != nil {
			return c.ErrorAt(sqlstate.InvalidParameter, def.Location, "split %q: %w", text, err)
		}
		if last != nil && string(key) <= string(last) {
			return c.ErrorAt(sqlstate.InvalidParameter, def.Location, "splits must ascend: %s does not", l)
		}
		last = key
		c.out.Splits = append(c.out.Splits, l)
	}
	if len(c.out.Splits) >= maxTablets {
		return c.ErrorAt(sqlstate.InvalidParameter, def.Location, "there are %d splits, the limit is %d", len(c.out.Splits), maxTablets-1)
	}
	return nil
}
