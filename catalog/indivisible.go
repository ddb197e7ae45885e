package catalog

import (
	"fmt"
	"strings"

	"skein/internal/base/sqllex"
)

// PartitionNames returns the quoted names of a table's partition columns, as a list.
func PartitionNames(t *Table) string { return columnNames(t, t.Partitioning.Columns) }

// LargeValueRemedy tells a user how to divide rows that all have the same values in the partition columns of a table.
func LargeValueRemedy(t *Table) string {
	if len(t.PrimaryKey) <= len(t.Partitioning.Columns) {
		return fmt.Sprintf("Add a column of many values with ALTER TABLE %s SET (partition_by = ...). %s", t.QualifiedName(), rewriteWarning)
	}
	ranges := sqllex.QuoteString("RANGE (" + columnNames(t, t.PrimaryKey) + ")")
	return fmt.Sprintf("Run ALTER TABLE %s SET (partition_by = %s). %s", t.QualifiedName(), ranges, rewriteWarning)
}

// FewBucketsRemedy tells a user how to divide a hash bucket that has many values.
func FewBucketsRemedy(t *Table) string {
	return fmt.Sprintf("Raise split_bytes, or run ALTER TABLE %s SET (buckets = 65536). %s", t.QualifiedName(), rewriteWarning)
}

const rewriteWarning = "The statement copies the table, and its writers wait."

func columnNames(t *Table, ordinals []int) string {
	names := make([]string, len(ordinals))
	for i, ordinal := range ordinals {
		names[i] = QuoteIdent(t.Columns[ordinal].Name)
	}
	return strings.Join(names, ", ")
}
