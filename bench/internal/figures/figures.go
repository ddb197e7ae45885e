// Package figures collects the results of a benchmark, and prints them with their goals.
package figures

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

type figure struct {
	name  string // with the unit
	value float64
	goal  float64 // the greatest value that is good, or 0 for any
	floor float64 // the least one
}

func (f figure) missed() bool {
	return f.goal > 0 && f.value > f.goal || f.floor > 0 && f.value < f.floor
}

// List is figures in the order of their measurement.
type List []figure

// Missed reports whether a figure misses its goal.
func (l List) Missed() bool { return slices.ContainsFunc(l, figure.missed) }

// Add appends a figure, whose name includes its unit.
func (l *List) Add(value float64, format string, args ...any) {
	l.AddWithGoal(value, 0, format, args...)
}

// AddWithGoal is Add for a figure that should not exceed a goal.
func (l *List) AddWithGoal(value, goal float64, format string, args ...any) {
	*l = append(*l, figure{fmt.Sprintf(format, args...), value, goal, 0})
}

// AddWithFloor is Add for a figure that should reach a goal.
func (l *List) AddWithFloor(value, floor float64, format string, args ...any) {
	*l = append(*l, figure{fmt.Sprintf(format, args...), value, 0, floor})
}

// Print writes a table, with the ratios to the older figures of the same names.
func (l List) Print(out io.Writer, title string, older List) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\n%s\tnow\tbefore\tnow/before\tgoal\n", title)
	for _, f := range l {
		before, ratio, goal := "-", "-", ""
		if i := slices.IndexFunc(older, func(o figure) bool { return o.name == f.name }); i >= 0 {
			if before = fmt.Sprintf("%.2f", older[i].value); older[i].value > 0 {
				ratio = fmt.Sprintf("%.3f", f.value/older[i].value)
			}
		}
		if f.goal > 0 {
			goal = fmt.Sprintf("at most %g", f.goal)
		}
		if f.floor > 0 {
			goal = fmt.Sprintf("at least %g", f.floor)
		}
		if f.missed() {
			goal += ": MISSED"
		}
		fmt.Fprintf(w, "%s\t%.2f\t%s\t%s\t%s\n", f.name, f.value, before, ratio, goal)
	}
	return w.Flush()
}
