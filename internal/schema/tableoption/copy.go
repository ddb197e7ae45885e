package tableoption

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
)

// CopyLike gives t the options that LIKE ... INCLUDING STORAGE copies, unless an earlier LIKE has set them.
// t has the columns of source from the ordinal first on.
func CopyLike(t, source *catalog.Table, first int) {
	for _, o := range All {
		if !o.Like || o.IsSet(t) {
			continue
		}
		o.Copy(t, source)
		if o.Renumber != nil {
			o.Renumber(t, func(id int) int { return t.ColumnID(first + source.ColumnByID(id)) })
		}
	}
}

// CopyToRefresh gives the table that a refresh fills the options of its materialized view.
func CopyToRefresh(t, view *catalog.Table) {
	copyAll(t, view, func(o *Option) bool { return o.AppliesTo(catalog.KindMaterializedView) })
}

// fixedByRefresh are the options that release 0.6 takes from the start of a refresh. The list is final, because it
// decides how that release's log entries replay.
var fixedByRefresh = []*Option{Replicas, AutoSplit, HistoryRetention}

// CopyAfterRefresh gives a filled table the options of the materialized view that it is about to replace. An ALTER
// during the refresh would otherwise be lost.
func CopyAfterRefresh(t, view *catalog.Table, cluster compat.Cluster) {
	copyAll(t, view, func(o *Option) bool {
		isFixed := !cluster.Open(compat.RefreshedOptions) && slices.Contains(fixedByRefresh, o)
		return o.AppliesTo(catalog.KindMaterializedView) && !isFixed
	})
}

// CopyWithColumns copies the options that refer to columns, for a table that gets the columns of another definition.
func CopyWithColumns(to, from *catalog.Table) {
	copyAll(to, from, func(o *Option) bool { return o.Renumber != nil })
}

// restoredLast are the options that a restore sets once it has loaded the rows, in this order. They would make a table
// keep history, expire rows or sort while it is filled.
var restoredLast = []*Option{HistoryRetention, TTL, SortKey}

// CopyToRestore gives the empty table of a restore the options of a stored one, apart from those of RestoredLast.
func CopyToRestore(t, stored *catalog.Table) {
	copyAll(t, stored, func(o *Option) bool { return !o.Internal && !slices.Contains(restoredLast, o) })
	if stored.ColdAfter != nil { // Rows may move to the bucket during the load, where they keep their order.
		SortKey.Copy(t, stored)
	}
}

// RestoredLast returns the options that a restore has to alter after it has loaded the rows of a stored table.
// HistoryRetention is always among them, because the table keeps no history until then.
func RestoredLast(stored *catalog.Table) []*Option {
	return slices.DeleteFunc(slices.Clone(restoredLast), func(o *Option) bool { return o != HistoryRetention && !o.IsSet(stored) })
}

func copyAll(to, from *catalog.Table, wanted func(*Option) bool) {
	for _, o := range All {
		if o.Copy != nil && wanted(o) {
			o.Copy(to, from)
		}
	}
}
