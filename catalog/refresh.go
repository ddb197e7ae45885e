package catalog

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// Names of the options of materialized views.
const (
	RefreshOption      = "refresh"
	RefreshEveryOption = "refresh_every"
	RefreshZoneOption  = "refresh_time_zone"
	FreezeAfterOption  = "freeze_after"
	FreezeColumnOption = "freeze_column"
	FrozenBeforeOption = "frozen_before"
	FreezePausedOption = "freeze_paused"
	// DiscardFrozenOption is not stored. It is the only way to move a rollup's boundary back.
	DiscardFrozenOption = "discard_frozen_from"
)

// RefreshOptions say how a materialized view is refreshed. Options with only a Zone need the gate compat.DashboardViews.
type RefreshOptions struct {
	// Incremental says that a refresh applies only the changes of the view's sources, if it can.
	Incremental bool `json:"incremental,omitempty"`
	// Every is the interval at which the cluster refreshes the view, or 0 if only REFRESH does.
	Every time.Duration `json:"every,omitempty"`
	// Zone is the time zone in which the view's query is evaluated. "" is UTC.
	Zone string `json:"zone,omitempty"`
	// Freeze is set for a rollup. It needs the gate compat.DashboardViews.
	Freeze Freeze `json:"freeze,omitzero"`
}

// Freeze says which rows of a rollup no refresh may change. A rollup is a materialized view with FreezeAfterOption.
type Freeze struct {
	// After is the time from the end of a period until a refresh freezes it.
	After time.Duration `json:"after"`
	// Column is the ordinal of the view's column that has the period of a row.
	Column int `json:"column"`
	// Unit is the time that 1 stands for if that column is a number, which then counts from 1970. It is zero until a
	// refresh needs it, and needs the gate compat.EpochPeriods.
	Unit time.Duration `json:"unit,omitempty"`
	// NewerForm says that release 0.6 cannot trace the expression of the period. It needs the gate compat.EpochPeriods.
	NewerForm bool `json:"newer_form,omitempty"`
	// Paused says that refreshes leave Before where it is.
	Paused bool `json:"paused,omitempty"`
	// Before is the boundary: the rows with an earlier period are frozen. It is zero until a refresh freezes. For a
	// column without a time zone, it has the column's value as a time in UTC.
	Before time.Time `json:"before,omitzero"`
	// Cutoff is the instant whose period is Before. It is zero if a user has set Before.
	Cutoff time.Time `json:"cutoff,omitzero"`
	// LateRows is the count of late rows when a refresh last moved Before. The view's checkpoint has the present count.
	LateRows int64 `json:"late_rows,omitempty"`
	// Detached says that the view was restored without its tables, which may have lost rows of its open periods.
	Detached bool `json:"detached,omitempty"`
	// Copy says that a Detached view was restored into another schema. It does not delay the expiry of rows.
	Copy bool `json:"copy,omitempty"`
}

// CanCountTime reports whether the periods of a rollup can be numbers of a type.
func CanCountTime(dt arrow.DataType) bool {
	id := dt.ID()
	return id == arrow.INT32 || id == arrow.INT64 || id == arrow.FLOAT64 || id == arrow.DECIMAL128 || coltype.IsNumeric(dt)
}

// CanFreezeBy reports whether the periods of a rollup can have a type.
func CanFreezeBy(dt arrow.DataType) bool { return CanExpireBy(dt) || CanCountTime(dt) }

// Completeness says how far the feeds beneath a materialized view had come at its last refresh.
type Completeness struct {
	// Until is the earliest of their times and of the refresh's own. It is zero if one of them was unknown.
	Until time.Time `json:"until,omitzero"`
	// Feeds counts them, so that a feed which has started since can be noticed.
	Feeds int `json:"feeds,omitempty"`
}

// InPlace reports whether the options make a view maintained. o may be nil.
func (o *RefreshOptions) InPlace() bool {
	return o != nil && (o.Incremental || o.Every != 0 || o.Freeze.After != 0)
}

// Mode returns the value of RefreshOption.
func (o *RefreshOptions) Mode() string {
	if o != nil && o.Incremental {
		return "incremental"
	}
	return "full"
}

// Maintained reports whether t is a materialized view whose rows a refresh changes in place. The refresh of any other
// materialized view replaces its table.
func (t *Table) Maintained() bool { return t.View != nil && t.View.Refresh.InPlace() }

// Freeze returns the Freeze of a rollup, and the zero value for any other relation.
func (t *Table) Freeze() Freeze {
	if !t.Maintained() {
		return Freeze{}
	}
	return t.View.Refresh.Freeze
}

// IsRollup reports whether t is a materialized view that freezes its old periods.
func (t *Table) IsRollup() bool { return t.Freeze().After != 0 }

// HasEpochPeriods reports whether t is a rollup whose periods are numbers.
func (t *Table) HasEpochPeriods() bool {
	at := t.Freeze().Column
	return t.IsRollup() && at >= 0 && at < len(t.Columns) && CanCountTime(t.Columns[at].Type)
}

// WithoutCompleteness returns the definition that a backup stores. v may be nil.
func (v *View) WithoutCompleteness() *View {
	if v == nil || v.Completeness == (Completeness{}) {
		return v
	}
	stored := *v
	stored.Completeness = Completeness{}
	return &stored
}

// HasFrozenPeriods reports whether t is a rollup that may have rows which its query can no longer compute.
func (t *Table) HasFrozenPeriods() bool { return !t.Freeze().Before.IsZero() }

// KeepsOnlyZone reports whether t is a materialized view that has a time zone, but is not maintained.
func (t *Table) KeepsOnlyZone() bool {
	return t.View != nil && t.View.Refresh != nil && !t.Maintained()
}
