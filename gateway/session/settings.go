package session

import (
	"slices"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/sqlstate"
)

// Settings are the values of a session's settings. They are changed by copying:
// what is shared is never modified.
type Settings struct {
	Application string
	// SearchPath are the schemas where names without one are looked for, as given;
	// UserSchema may be among them.
	SearchPath []string
	// Zone is the time zone, as exec.CheckZone takes it.
	Zone string
	// NumericRules is the name of a catalog.NumericRules, or "" to follow the cluster's setting.
	NumericRules string
	// Rules are the switches of the planner's rules.
	Rules rules.Switches
	// DivisionNotice reports an integer division that PostgreSQL computes with a fraction.
	DivisionNotice bool
	// Timeout ends statements that run longer; 0 is no limit.
	Timeout time.Duration
	// LockTimeout ends statements that wait longer for a lock; 0 is no limit.
	LockTimeout time.Duration
	// IdleInTransaction aborts a transaction that runs no statement for longer; 0 is no limit.
	IdleInTransaction time.Duration
	// QueryMemory bounds the bytes that one query's operators hold on each node; 0
	// leaves it to the node. What a node allows at most, it does not exceed.
	QueryMemory int64
	// Direct lets results come from the workers themselves.
	Direct bool
	// ArrowTypes returns columns in the Arrow types that they were ingested as.
	ArrowTypes bool
	// NarrowOffsets exempts large strings and binaries from ArrowTypes, for a client that widens them.
	NarrowOffsets bool
	// Role is that of SET ROLE, or "". Whoever uses it checks that the user may.
	Role string
	// DefaultIsolation is the level of new transactions.
	DefaultIsolation string
	// Isolation is the level of the open transaction, or "" for DefaultIsolation.
	Isolation string
	// ServerVersion is what SHOW tells.
	ServerVersion string
	// Limits are those of the user, or nil for none. Set refuses a value above its ceiling.
	Limits *Limits

	// explicit has a bit for each of variables that Set has changed. The others follow the defaults.
	explicit uint64
	// defaults are those of ForUser that the other values come from, or nil for the gateway's.
	defaults *Settings
}

// UserSchema stands in a search path for the schema that is named like the user.
const UserSchema = "$user"

// DefaultIdleInTransaction is the default of Settings.IdleInTransaction.
const DefaultIdleInTransaction = 5 * time.Minute

// NewSettings are the settings of a session in which nothing was set.
func NewSettings(version string, timeout time.Duration) Settings {
	return Settings{SearchPath: []string{catalog.DefaultSchema}, Zone: "UTC", DivisionNotice: true, Timeout: timeout, IdleInTransaction: DefaultIdleInTransaction, ServerVersion: version, DefaultIsolation: RepeatableRead}
}

// Setting is one setting as SHOW ALL tells of it.
type Setting struct {
	Name, Value, Doc string
}

// Set gives a setting a value, or several if it is a list. Errors are 42704 for a
// name that is not known, 22023 for a value that is not possible, 55P02 for
// what cannot be changed and 42501 for what the user's limits forbid.
func (s *Settings) Set(name string, values ...string) error {
	v, err := find(name)
	if err != nil {
		return err
	}
	if v.set == nil {
		return v.unchangeable()
	}
	if len(values) != 1 && !v.list {
		return sqlstate.New(sqlstate.InvalidParameter, "SET %s takes only one value", v.name)
	}
	changed := *s
	if err := v.set(&changed, values); err != nil {
		return err
	}
	if err := changed.checkCeiling(v); err != nil {
		return err
	}
	changed.explicit |= v.bit()
	*s = changed
	return nil
}

func (v *variable) unchangeable() error {
	if v.limit != nil {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "%s is a limit, which a session cannot change", v.name).
			WithHint("A superuser can run ALTER ROLE ... SET %s.", v.name)
	}
	return sqlstate.New(sqlstate.CannotChangeSetting, "setting %q cannot be changed", v.name)
}

// bit is the variable's in Settings.explicit.
func (v *variable) bit() uint64 {
	return 1 << slices.IndexFunc(variables, func(other variable) bool { return other.name == v.name })
}

// Reset gives a setting, or all of them with an empty name, its value among
// defaults.
func (s *Settings) Reset(name string, defaults *Settings) error {
	if name == "" {
		before := *s
		*s = *defaults
		return s.Reset("role", &before) // It stays, as in PostgreSQL.
	}
	v, err := find(name)
	if err == nil && v.set == nil {
		err = v.unchangeable()
	}
	if err == nil {
		v.copy(s, defaults)
		s.explicit = s.explicit&^v.bit() | defaults.explicit&v.bit()
	}
	return err
}

// Show is the value of a setting, with its name as it is spelled.
func (s *Settings) Show(name string) (Setting, error) {
	v, err := find(name)
	if err != nil {
		return Setting{}, err
	}
	return Setting{v.name, v.show(s), v.doc}, nil
}

// All lists the settings by name.
func (s *Settings) All() []Setting {
	out := make([]Setting, len(variables))
	for i, v := range variables {
		out[i] = Setting{v.name, v.show(s), v.doc}
	}
	return out
}

func find(name string) (*variable, error) {
	if other, ok := aliases[strings.ToLower(name)]; ok {
		name = other
	}
	at := slices.IndexFunc(variables, func(v variable) bool { return strings.EqualFold(v.name, name) })
	if at >= 0 {
		return &variables[at], nil
	}
	err := sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter %q", name)
	best, distance := "", len(name)/2+1
	for _, v := range variables {
		if d := levenshtein.ComputeDistance(strings.ToLower(name), strings.ToLower(v.name)); d < distance {
			best, distance = v.name, d
		}
	}
	if best != "" {
		return nil, err.WithHint("perhaps you meant %q; SHOW ALL lists the settings", best)
	}
	return nil, err.WithHint("SHOW ALL lists the settings")
}
