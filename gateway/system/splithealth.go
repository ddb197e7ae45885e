package system

import (
	"bytes"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

// checkSplits finds the tablets that have outgrown split_bytes and cannot be split. Such a tablet grows until it fills its
// workers' disks. The check names the largest one whose size the role may see.
func (s healthChecker) checkSplits() finding {
	limit, access := uint64(s.Meta.SettingInt(metastore.SettingSplitBytes)), s.Meta.AccessOf(s.Role)
	count, largest, example := 0, uint64(0), ""
	hint := "A superuser sees which table it is, and the remedy."
	for _, t := range s.Meta.Tables {
		for i := range t.Tablets {
			tablet := &t.Tablets[i]
			status := s.furthest(tablet)
			if status == nil {
				continue
			}
			size := min(status.Bytes, status.Local()) // Cold rows fill no disk.
			if size <= limit {
				continue
			}
			cause, remedy := splitObstacle(t, tablet, status)
			if cause == "" {
				continue
			}
			count++
			if size > largest && access.Sees(t) && !hidesRows(s.State, t) {
				largest, hint = size, remedy
				example = fmt.Sprintf(" Tablet %d of %s has %.1f GiB, and %s.", tablet.ID, t.QualifiedName(), float64(largest)/(1<<30), cause)
			}
		}
	}
	if count == 0 {
		return finding{statusOK, 0, "Every large tablet can be split.", ""}
	}
	return finding{statusWarning, count, counted(count, "tablet exceeds", "tablets exceed") + " split_bytes and cannot be split." + example, hint}
}

// splitObstacle returns why a tablet cannot be split and what to do about it, or two empty strings.
func splitObstacle(t *catalog.Table, tablet *catalog.Tablet, status *flightproto.TabletStatus) (cause, remedy string) {
	// allPartitionColumns is false without partition columns, and without their statistics.
	allPartitionColumns := func(has func(*flightproto.ColumnStatus) bool) bool {
		lacks := func(ordinal int) bool { return !has(&status.Columns[ordinal]) }
		return len(t.Partitioning.Columns) > 0 && len(status.Columns) == len(t.Columns) && !slices.ContainsFunc(t.Partitioning.Columns, lacks)
	}
	oneValue := func(c *flightproto.ColumnStatus) bool {
		return c.Nulls >= status.Rows || c.Nulls == 0 && (c.Distinct == 1 || len(c.Min) > 0 && bytes.Equal(c.Min, c.Max))
	}
	mostlyOneValue := func(c *flightproto.ColumnStatus) bool {
		return oneValue(c) || 2*c.Nulls > status.Rows || len(c.Frequent) > 0 && 2*c.Frequent[0].Rows > status.Rows
	}
	oneBucket := t.Partitioning.Buckets > 0 && tablet.BucketHigh-tablet.BucketLow < 2
	switch {
	case allPartitionColumns(oneValue):
		return fmt.Sprintf("all its rows have the same (%s)", catalog.PartitionNames(t)), catalog.LargeValueRemedy(t)
	case oneBucket && allPartitionColumns(mostlyOneValue):
		return fmt.Sprintf("most of its rows have the same (%s)", catalog.PartitionNames(t)), catalog.LargeValueRemedy(t)
	case oneBucket:
		return "it owns a single hash bucket", catalog.FewBucketsRemedy(t)
	case len(t.Tablets) >= metastore.MaxTablets:
		return fmt.Sprintf("its table has the limit of %d tablets", metastore.MaxTablets), "Raise split_bytes, or start another table."
	}
	return "", ""
}
