package catalog

import "time"

// Names of the options of materialized views.
const (
	RefreshOption      = "refresh"
	RefreshEveryOption = "refresh_every"
	RefreshZoneOption  = "refresh_time_zone"
)

// RefreshOptions say how a maintained view is refreshed.
type RefreshOptions struct {
	// Incremental says that a refresh applies only the changes of the view's sources, if it can.
	Incremental bool `json:"incremental,omitempty"`
	// Every is the interval at which the cluster refreshes the view, or 0 if only REFRESH does.
	Every time.Duration `json:"every,omitempty"`
	// Zone is the time zone in which the view's query is evaluated. "" is UTC.
	Zone string `json:"zone,omitempty"`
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
func (t *Table) Maintained() bool { return t.View != nil && t.View.Refresh != nil }
