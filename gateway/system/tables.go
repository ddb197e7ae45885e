package system

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/bind"
)

// fillTables has a row per table. ddl is the statement that recreates the table, with every default spelled out.
func fillTables(s *State, r *rows) {
	for _, t := range selected(s).tables {
		stats := s.Stats(t)
		r.row().setTable(t).set("table_id", t.ID).set("version", t.Version).set("origin", t.OriginIn(s.Meta.ClusterID)).
			setText("ddl", func() string { return skeinText(s).Create(t) }).set("primary_key", columnNames(t, t.PrimaryKey)).
			set("partition_kind", string(t.Partitioning.Kind)).set("partition_columns", columnNames(t, t.Partitioning.Columns)).
			set("buckets", unlessZero(t.Partitioning.Buckets)).set("tablets", len(t.Tablets)).set("replicas", t.Replicas).setSize(s, t, stats.Rows, stats.Bytes)
		setSorting(s, r, t)
		setCooling(s, r, t)
	}
}

// PartitionKeys lists the partitioning of the tables that the state's session sees.
func PartitionKeys(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, t := range selected(&s).tables {
		if key := bind.FormatPartitionKey(t); key != "" {
			list = append(list, bind.ObjectText{OID: s.RelationOID(t), Text: key})
		}
	}
	return list
}

// columnNames lists columns by ordinal, nil when there are none.
func columnNames(t *catalog.Table, ordinals []int) any {
	if len(ordinals) == 0 {
		return nil
	}
	names := make([]string, len(ordinals))
	for i, c := range ordinals {
		names[i] = catalog.QuoteIdent(t.Columns[c].Name)
	}
	return strings.Join(names, ", ")
}

// fillColumns has a row per column, with the planner's statistics.
func fillColumns(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
		table := s.Stats(t)
		for i := range t.Columns {
			c := &t.Columns[i]
			r.row().setColumn(t, i).set("ordinal", i+1).set("type", typeName(c)).set("nullable", c.Nullable).
				set("default_value", unlessZero(skeinText(s).Default(c)))
			if i < len(table.Columns) && access.ReadsAllValues(t, i) {
				stats := &table.Columns[i]
				r.set("distinct_count", stats.Distinct).set("null_count", stats.Nulls).set("min_value", shown(c, stats.Min)).set("max_value", shown(c, stats.Max)).
					set("frequent_values", shownFrequent(c, stats.Frequent, table.Rows))
			}
		}
	}
}

func typeName(c *catalog.Column) string {
	if c.MaxLength > 0 {
		_, dims := coltype.Leaf(c.Type)
		return fmt.Sprintf("varchar(%d)", c.MaxLength) + strings.Repeat("[]", dims)
	}
	return catalog.TypeName(coltype.FixedType(c.Type))
}

// shown is a statistic's value as SQL, nil for unknown.
func shown(c *catalog.Column, value any) any {
	if value == nil {
		return nil
	}
	return (&planner.Literal{DataType: c.Type, Value: value}).String()
}

// shownFrequent lists values with their shares of the table's rows, nil when there
// are none.
func shownFrequent(c *catalog.Column, values []planner.FrequentValue, rows uint64) any {
	if len(values) == 0 {
		return nil
	}
	list := make([]string, len(values))
	for i, v := range values {
		list[i] = fmt.Sprintf("%s (%.0f%%)", shown(c, v.Value), 100*float64(v.Rows)/float64(rows))
	}
	return strings.Join(list, ", ")
}
