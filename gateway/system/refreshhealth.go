package system

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
)

// maxNamedViews bounds the views that a summary names.
const maxNamedViews = 3

// FailingView is a scheduled materialized view whose last refresh has failed.
type FailingView struct {
	View    *catalog.Table
	Failure RefreshFailure
}

// checkRefreshes counts all scheduled views whose refreshes fail, and names some that the role may see. It leaves out the
// texts of the errors, which can reveal rows.
func (s healthChecker) checkRefreshes() finding {
	var failing []FailingView
	var err error
	if s.FailingViews != nil {
		failing, err = s.FailingViews()
	}
	if err != nil {
		return finding{statusUnknown, nil, "The state of the scheduled refreshes cannot be read.", "Check that all gateways and workers are reachable, and query skein.materialized_views."}
	}
	if len(failing) == 0 {
		return finding{statusOK, 0, "No scheduled refresh fails.", ""}
	}
	f := finding{statusWarning, len(failing), "The refreshes of " + counted(len(failing), "view", "views") + " fail",
		"Such a view keeps its old rows. See the error in skein.materialized_views, remove its cause, and run REFRESH MATERIALIZED VIEW."}
	access := s.Meta.AccessOf(s.Role)
	visible := slices.DeleteFunc(failing, func(v FailingView) bool { return !access.Sees(v.View) })
	slices.SortFunc(visible, func(a, b FailingView) int { return cmp.Compare(a.View.QualifiedName(), b.View.QualifiedName()) })
	var names []string
	for _, v := range visible[:min(len(visible), maxNamedViews)] {
		names = append(names, fmt.Sprintf("%s (SQLSTATE %s)", v.View.QualifiedName(), v.Failure.Code))
	}
	if len(names) > 0 {
		f.summary += ": " + strings.Join(names, ", ")
	}
	if others := len(failing) - len(names); len(names) > 0 && others > 0 {
		f.summary += fmt.Sprintf(" and %d more", others)
	}
	f.summary += "."
	return f
}
