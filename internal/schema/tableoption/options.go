package tableoption

import (
	"errors"
	"strconv"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// All has every option. Hints and printed definitions follow its order, so add a new option at the end.
var All = []*Option{
	Tablets,
	Replicas,
	Buckets,
	Splits,
	PartitionBy,
	PartitionKind,
	AutoSplit,
	SortKey,
	Mirror,
	Refresh,
	HistoryRetention,
	TTL,
	SecurityBarrier,
	SecurityInvoker,
	ColdAfter,
}

// AutoSplit says whether tablets are split and merged automatically.
var AutoSplit = &Option{
	Name: "auto_split",
	Parse: func(in Input, t *catalog.Table) error {
		on, err := in.Bool()
		t.ManualSplit = !on
		return err
	},
	Print: func(t *catalog.Table) []Entry {
		if !t.ManualSplit {
			return nil
		}
		return []Entry{literal("auto_split", "false")}
	},
	Copy:   func(to, from *catalog.Table) { to.ManualSplit = from.ManualSplit },
	Sample: Sample{With: "auto_split = false"},
}

// HistoryRetention says how long the history of a table lasts.
var HistoryRetention = &Option{
	Name: catalog.HistoryRetentionSetting,
	Parse: func(in Input, t *catalog.Table) error {
		d, err := in.Duration()
		t.HistoryRetention = &d
		return err
	},
	Print: func(t *catalog.Table) []Entry {
		if t.HistoryRetention == nil {
			return nil
		}
		return []Entry{text(catalog.HistoryRetentionSetting, formatLength(*t.HistoryRetention))}
	},
	Copy:   func(to, from *catalog.Table) { to.HistoryRetention = from.HistoryRetention },
	Sample: Sample{With: "history_retention = '2 days'"},
}

// ColdAfter says how long after their commit rows move to the cluster's bucket.
var ColdAfter = &Option{
	Name: "cold_after",
	Gate: compat.ColdRows,
	Parse: func(in Input, t *catalog.Table) error {
		d, err := in.Duration()
		t.ColdAfter = &d
		return err
	},
	Check: func(t *catalog.Table) *sqlstate.Error {
		if t.ColdAfter == nil || t.Temporary == nil {
			return nil
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "temporary table %q cannot have the option cold_after", t.Name).
			WithHint("Its rows end with the session. Leave the option out, or use a permanent table.")
	},
	Print: func(t *catalog.Table) []Entry {
		if t.ColdAfter == nil {
			return nil
		}
		return []Entry{text("cold_after", formatLength(*t.ColdAfter))}
	},
	Copy:   func(to, from *catalog.Table) { to.ColdAfter = from.ColdAfter },
	Sample: Sample{With: "cold_after = '7 days'"},
}

// Mirror is the id of the mirror that alone may change a table. The setting skein.mirror gates it.
var Mirror = &Option{
	Name: catalog.MirrorOption,
	For:  Tables,
	Parse: func(in Input, t *catalog.Table) error {
		id, err := in.Text()
		if err == nil && id == "" {
			return in.Invalid(id, errors.New("RESET (mirror) releases a table"))
		}
		t.Mirror = id
		return err
	},
	Copy:     func(to, from *catalog.Table) { to.Mirror = from.Mirror },
	Internal: true,
	Sample:   Sample{With: "mirror = 'sample'"},
}

// maxReplicas bounds a count of replicas.
const maxReplicas = 9

// Replicas is the number of replicas of each tablet, or 'all'.
var Replicas = &Option{
	Name:    "replicas",
	Needs:   func(t *catalog.Table) compat.Gate { return gateIf(t.AllReplicas, compat.AllReplicas) },
	Feature: "replicas = 'all'",
	Parse: func(in Input, t *catalog.Table) error {
		if in.Is("all") {
			t.AllReplicas = true
			return in.RequireGate(compat.AllReplicas, "replicas = 'all'")
		}
		count, err := in.Int(1, maxReplicas)
		if err != nil {
			return sqlstate.New(sqlstate.InvalidParameter, "option replicas must be an integer from 1 to %d", maxReplicas).
				WithHint("For a replica on every worker, write replicas = 'all'.")
		}
		t.Replicas = count
		return nil
	},
	Print: func(t *catalog.Table) []Entry {
		switch {
		case t.AllReplicas:
			return []Entry{text("replicas", "all")}
		case t.Replicas > 0:
			return []Entry{literal("replicas", strconv.Itoa(t.Replicas))}
		}
		return nil
	},
	Copy:       func(to, from *catalog.Table) { to.Replicas, to.AllReplicas = from.Replicas, from.AllReplicas },
	NoReset:    true,
	KeepsPlans: true,
	Sample:     Sample{With: "replicas = 'all'"},
}

// The options of views that concern row-level security.
var (
	SecurityBarrier = viewSwitch("security_barrier", func(v *catalog.View) bool { return v.Barrier })
	SecurityInvoker = viewSwitch("security_invoker", func(v *catalog.View) bool { return v.Invoker })
)

// viewSwitch describes a boolean option of views that is off by default.
func viewSwitch(name string, isOn func(*catalog.View) bool) *Option {
	return &Option{
		Name: name,
		For:  Views,
		Print: func(t *catalog.Table) []Entry {
			if t.View == nil || !isOn(t.View) {
				return nil
			}
			return []Entry{literal(name, "true")}
		},
		Sample: Sample{With: name + " = true"},
	}
}

func gateIf(needed bool, gate compat.Gate) compat.Gate {
	if !needed {
		return 0
	}
	return gate
}
