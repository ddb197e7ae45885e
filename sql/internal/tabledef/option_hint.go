package tabledef

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/schema/tableoption"
)

func isTableOption(o *tableoption.Option) bool { return o.AppliesTo(catalog.KindTable) }

func isMaterializedViewOption(o *tableoption.Option) bool {
	return o.For == tableoption.MaterializedViews
}

func isViewOption(o *tableoption.Option) bool { return o.For == tableoption.Views }

// optionNames lists the names of some options for a hint.
func optionNames(wanted func(*tableoption.Option) bool) (names []string) {
	for _, o := range tableoption.All {
		if wanted(o) && !o.Internal {
			names = append(names, o.Names()...)
		}
	}
	return names
}

// setHint lists the options that ALTER TABLE can set.
func setHint() string {
	ofTables := optionNames(func(o *tableoption.Option) bool { return isTableOption(o) && (!o.Layout || repartitions(o)) })
	ofViews := optionNames(isMaterializedViewOption)
	return "SET takes " + strings.Join(ofTables, ", ") + ". A materialized view has " + strings.Join(ofViews, ", ") + "."
}

// resetHint lists the options that ALTER TABLE can reset.
func resetHint() string {
	var names []string
	for _, o := range tableoption.All {
		if !o.Layout && !o.NoReset && !isViewOption(o) {
			names = append(append(names, o.Name), o.Resets...)
		}
	}
	slices.Sort(names)
	return "RESET takes " + joinWithAnd(names) + "."
}

// viewHint lists the options of a view.
func viewHint() string { return "A view has " + joinWithAnd(optionNames(isViewOption)) + "." }

// joinWithAnd writes two or more names as in "a, b and c".
func joinWithAnd(names []string) string {
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
