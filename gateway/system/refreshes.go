package system

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

// ViewSchedule is what only the gateway that refreshes a materialized view knows of it.
type ViewSchedule struct {
	View catalog.TableID `json:"view"`
	// Current is the latest time at which the view is known to have equalled its query.
	Current time.Time      `json:"current,omitzero"`
	Failure RefreshFailure `json:"failure,omitzero"`
}

// RefreshFailure describes the last of the scheduled refreshes that have failed in a row. It is zero after a success.
type RefreshFailure struct {
	Count   int           `json:"count"`
	Started time.Time     `json:"started"`
	Owner   string        `json:"owner"` // the role that it ran as
	Code    sqlstate.Code `json:"code"`
	Text    string        `json:"text"`
}

// ViewRefresh is the state of a materialized view that is refreshed in place.
type ViewRefresh struct {
	ViewSchedule
	// The other fields describe the last refresh that the statement's snapshot includes. They are zero if there is none.
	AsOf         time.Time
	Duration     time.Duration
	Mode, Reason string
	LateRows     int64
	AllLateRows  bool // LateRows is exact, and no lower bound.
}

// ShowsRefreshes reports whether a system table needs State.Refreshes.
func ShowsRefreshes(t *catalog.Table) bool {
	return t.Schema == Schema && t.Name == "materialized_views"
}

func fillRefreshes(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	views := slices.DeleteFunc(slices.Clone(selected(s).tables), func(t *catalog.Table) bool { return t.View == nil || !access.Sees(t) })
	maintained := slices.DeleteFunc(slices.Clone(views), func(t *catalog.Table) bool { return !t.Maintained() || t.View.Unpopulated })
	var states map[catalog.TableID]ViewRefresh
	if len(maintained) > 0 && s.Refreshes != nil {
		states, r.refusal = s.Refreshes(maintained)
		if r.refusal != nil {
			return
		}
	}
	var awaited map[catalog.TableID]Feed
	awaited, r.refusal = awaitedBy(s, maintained)
	if r.refusal != nil {
		return
	}
	for _, t := range views {
		r.row().set("table_schema", t.Schema).set("table_name", t.Name).set("owner", ownerName(t.ACL)).set("populated", !t.View.Unpopulated)
		if !t.Maintained() {
			continue
		}
		state := states[t.ID]
		r.set("refresh", t.View.Refresh.Mode()).set("as_of", unlessZero(state.AsOf))
		if every := t.View.Refresh.Every; every > 0 {
			r.set("refresh_every", arrow.MonthDayNanoInterval{Nanoseconds: every.Nanoseconds()})
			if !t.View.Unpopulated {
				r.set("failures", state.Failure.Count).set("error_code", unlessZero(string(state.Failure.Code)))
			}
		}
		if f := t.Freeze(); t.IsRollup() {
			r.set("freeze_after", arrow.MonthDayNanoInterval{Nanoseconds: f.After.Nanoseconds()}).set("frozen_before", unlessZero(f.Before)).
				set("late_rows", state.LateRows).set("late_rows_exact", state.AllLateRows)
			setAwaited(r, awaited[t.ID], access)
		}
		if state.Mode != "" {
			r.set("last_mode", state.Mode).set("last_duration_ms", float64(state.Duration.Microseconds())/1000).
				set("age_seconds", float64(max(time.Since(state.Current), 0).Milliseconds())/1000)
		}
		if access.Owns(t.ACL) { // Both texts can reveal rows that the view does not show.
			if r.set("last_reason", unlessZero(state.Reason)); state.Failure.Owner == t.ACL.OwnerName() {
				r.set("error", unlessZero(state.Failure.Text))
			}
		}
	}
}
