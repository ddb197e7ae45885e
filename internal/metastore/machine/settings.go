package machine

import (
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).setSetting)
}

// settingGates has the settings whose names a replica of an earlier release rejects.
var settingGates = map[string]compat.Gate{
	metastore.SettingScrubInterval:             compat.ConsistencyChecks,
	metastore.SettingConsistencyCheckInterval:  compat.ConsistencyChecks,
	metastore.SettingIgnorePartialCommitsUntil: compat.OutcomeChecks,
	metastore.SettingBucketSweepInterval:       compat.ColdRows,
	metastore.SettingBucketSweepDelay:          compat.ColdRows,
	metastore.SettingBucketScrubInterval:       compat.ColdRows,
}

func (s *State) setSetting(r *metastore.SetSetting) metastore.Answer {
	value, err := metastore.CheckSetting(r)
	if err != nil {
		return metastore.Reject(err)
	}
	if gate, gated := settingGates[r.Name]; gated && !s.nodes.Version().Open(gate) {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectNotInState, "setting %s cannot change until the upgrade is finalized", r.Name).
			WithHint("Run skein admin upgrade finalize."))
	}
	if s.settings[r.Name] == value {
		return s.Accepted(nil)
	}
	// A new map: snapshots share the old one.
	next := make(map[string]string, len(s.settings)+1)
	for name, v := range s.settings {
		next[name] = v
	}
	next[r.Name] = value
	if value == "" {
		delete(next, r.Name)
	}
	s.settings = next
	s.Counters.Version++
	s.Write(recordSettings, 0, s.settings)
	return s.Accepted(nil)
}
