package sweepstate

import (
	"slices"
	"time"
)

// Update is the meta command that changes a State. Its parts are optional. It may arrive late, or twice.
type Update struct {
	// Raise adds a pending marker with this token, and with an epoch above both the last one and Above.
	Raise string `json:"raise,omitempty"`
	Above uint64 `json:"above,omitempty"`
	// Confirm makes a pending marker the confirmed one.
	Confirm Marker `json:"confirm,omitzero"`

	// Stop stops the sweep, unless State.Resumed is no longer Since.
	Stop  Reason `json:"stop,omitempty"`
	Since Marker `json:"since,omitzero"`
	// Resume lets the sweep go on.
	Resume Marker `json:"resume,omitzero"`

	// Tick is added to State.Clock if that is still From, so that the waits of two leaders do not both count.
	Tick time.Duration `json:"tick,omitempty"`
	From time.Duration `json:"from,omitempty"`

	// Pinned is an ancestor at which the fork has written its pin.
	Pinned Ancestor `json:"pinned,omitzero"`

	// Report describes the round that began at the clock Round.
	Report *Report       `json:"report,omitempty"`
	Round  time.Duration `json:"round,omitempty"`

	Scrubbed *uint64  `json:"scrubbed,omitempty"`
	Found    []Fault  `json:"found,omitempty"`
	Cleared  []string `json:"cleared,omitempty"` // objects that are intact, or no longer named
}

// Command implements metastore.Request.
func (Update) Command() string { return "update_sweep" }

// Apply returns the state after an update.
func (s State) Apply(u Update) State {
	if _, known := s.PendingWith(u.Raise); u.Raise != "" && !known && u.Raise != s.Confirmed.Token {
		s.Epoch = max(s.Epoch, u.Above) + 1
		s.Pending = append(slices.Clip(s.Pending[max(len(s.Pending)+1-maxPending, 0):]), Marker{s.Epoch, u.Raise})
	}
	if at := slices.Index(s.Pending, u.Confirm); at >= 0 {
		s.Confirmed, s.Pending = u.Confirm, append([]Marker(nil), s.Pending[at+1:]...)
	}
	if u.Stop != "" && u.Since == s.Resumed {
		s = s.Stop(u.Stop)
	}
	if u.Resume.Epoch > s.Resumed.Epoch {
		s.Stopped, s.Rollback, s.Resumed = "", "", u.Resume
	}
	if u.Tick > 0 && u.From == s.Clock {
		s.Clock += u.Tick
	}
	if at := slices.Index(s.Ancestors, u.Pinned); at >= 0 {
		s.Ancestors = slices.Clone(s.Ancestors)
		s.Ancestors[at].Pinned = true
	}
	if u.Report != nil && u.Round >= s.LastRound {
		s.Report, s.LastRound = *u.Report, u.Round
	}
	if u.Scrubbed != nil {
		s.Scrubbed = *u.Scrubbed
	}
	if len(u.Found)+len(u.Cleared) > 0 {
		s.Faults = mergeFaults(s.Faults, u.Found, u.Cleared)
	}
	return s
}

// PendingWith returns the pending marker with a token.
func (s State) PendingWith(token string) (Marker, bool) {
	for _, m := range s.Pending {
		if m.Token == token {
			return m, true
		}
	}
	return Marker{}, false
}

func mergeFaults(known, found []Fault, cleared []string) (merged []Fault) {
	for _, f := range known {
		if !slices.Contains(cleared, f.Object) {
			merged = append(merged, f)
		}
	}
	for _, f := range found {
		if at := slices.IndexFunc(merged, func(m Fault) bool { return m.Object == f.Object }); at >= 0 {
			merged[at] = f
		} else if len(merged) < MaxFaults {
			merged = append(merged, f)
		}
	}
	return merged
}
