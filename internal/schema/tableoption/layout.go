package tableoption

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// Tablets is the initial number of tablets.
var Tablets = &Option{
	Name: "tablets",
	Print: func(t *catalog.Table) []Entry {
		count := 1 // Splits that no option describes are left out. The new table splits as it grows.
		if isHashed(t) || formatSplits(t) != "" {
			count = max(len(t.Tablets), 1)
		}
		return []Entry{literal("tablets", fmt.Sprint(count))}
	},
	Layout: true,
	Sample: Sample{With: "tablets = 2"},
}

// Buckets is the size of the hash space.
var Buckets = &Option{
	Name: "buckets",
	For:  Tables,
	Print: func(t *catalog.Table) []Entry {
		if !isHashed(t) {
			return nil
		}
		return []Entry{literal("buckets", fmt.Sprint(t.Partitioning.Buckets))}
	},
	Layout: true,
	Sample: Sample{With: "buckets = 64"},
}

// Splits has the initial boundaries of a range.
var Splits = &Option{
	Name: "splits",
	For:  Tables,
	Print: func(t *catalog.Table) []Entry {
		splits := formatSplits(t)
		if splits == "" {
			return nil
		}
		return []Entry{text("splits", splits)}
	},
	Layout: true,
	Sample: Sample{With: "partition_by = 'RANGE (id)', splits = '10'", Printed: "splits = '10'"},
}

// PartitionBy holds the text of the clause PARTITION BY, for pg_dump. Other definitions have the clause itself.
var PartitionBy = &Option{
	Name:   "partition_by",
	For:    Tables,
	Layout: true,
	Sample: Sample{With: "partition_by = 'RANGE (id)'", Printed: "PARTITION BY RANGE (id)"},
}

// PartitionKind marks the partition column as a tenant or time column.
var PartitionKind = &Option{
	Name: "partition_kind",
	For:  Tables,
	Print: func(t *catalog.Table) []Entry {
		kind := t.Partitioning.Kind
		if kind != catalog.Tenant && kind != catalog.TimeRange {
			return nil
		}
		return []Entry{text("partition_kind", string(kind))}
	},
	Layout: true,
	Sample: Sample{With: "partition_kind = 'tenant'"},
}

func isHashed(t *catalog.Table) bool {
	return t.Partitioning.Kind == catalog.Hash || t.Partitioning.Kind == catalog.Tenant
}

// formatSplits writes the split points of range tablets, if they are values of a single column.
func formatSplits(t *catalog.Table) string {
	isRange := t.Partitioning.Kind == catalog.Range || t.Partitioning.Kind == catalog.TimeRange
	if !isRange || len(t.Partitioning.Columns) != 1 || len(t.Tablets) < 2 {
		return ""
	}
	dt := t.Columns[t.Partitioning.Columns[0]].Type
	var splits []string
	for _, tablet := range t.Tablets[1:] {
		values, err := catalog.KeyText([]arrow.DataType{dt}, tablet.KeyLow)
		if err != nil || len(values) != 1 {
			return ""
		}
		splits = append(splits, values[0])
	}
	return strings.Join(splits, ", ")
}
