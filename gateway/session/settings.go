package session

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/semantics"
	"skein/sqlstate"
)

// Settings are the values of a session's settings. They are copied on write, so a shared value is never modified.
type Settings struct {
	Application string
	// SearchPath has the schemas in which unqualified names are looked up, as the user gave them. UserSchema may be
	// among them.
	SearchPath []string
	// Zone is the time zone, as exec.CheckZone takes it.
	Zone string
	// NumericRules is the name of a catalog.NumericRules, or "" to follow the cluster's setting.
	NumericRules string
	// Rules are the switches of the planner's rules.
	Rules rules.Switches
	// DivisionNotice reports an integer division that PostgreSQL computes with a fraction.
	DivisionNotice bool
	// FloatDivision says that skein.integer_division is off.
	FloatDivision bool
	// PreserveNames says that skein.column_names is preserve.
	PreserveNames bool
	// DuckDB says that skein.dialect is duckdb.
	DuckDB bool
	// NoWrites is skein.read_only. Neither Set nor Reset clears it.
	NoWrites bool
	// Timeout ends statements that run longer; 0 is no limit.
	Timeout time.Duration
	// LockTimeout ends statements that wait longer for a lock; 0 is no limit.
	LockTimeout time.Duration
	// IdleInTransaction aborts a transaction that runs no statement for longer; 0 is no limit.
	IdleInTransaction time.Duration
	// QueryMemory limits the bytes that one query's operators hold on each node. With 0, the node decides. It cannot
	// raise a node's own limit.
	QueryMemory int64
	// NoQueryCache keeps the session's queries from reading and filling the workers' query caches.
	NoQueryCache bool
	// Direct lets clients fetch results directly from the workers.
	Direct bool
	// ArrowTypes returns columns in the Arrow types that they were ingested as.
	ArrowTypes bool
	// NarrowOffsets exempts large strings and binaries from ArrowTypes, for a client that widens them.
	NarrowOffsets bool
	// Role is the role of SET ROLE, or "". Code that uses it must check that the user may assume the role.
	Role string
	// DefaultIsolation is the level of new transactions.
	DefaultIsolation string
	// Isolation is the level of the open transaction, or "" for DefaultIsolation.
	Isolation string
	// DefaultReadOnly makes new transactions read-only, and the statements outside transactions.
	DefaultReadOnly bool
	// ReadOnly is the mode of the open transaction, or nil for DefaultReadOnly.
	ReadOnly *bool
	// PostgreSQL says that the client speaks PostgreSQL's protocol.
	PostgreSQL bool
	// PostgreSQLTransactions gives new transactions PostgreSQL's rules for errors, SET and now(), and
	// makes one transaction of a request with several statements.
	PostgreSQLTransactions bool
	// NoCopyHeader turns the default of HEADER off, for COPY TO a CSV file.
	NoCopyHeader bool
	// NoRowSecurity makes a statement fail if policies would apply to it.
	NoRowSecurity bool
	// User, Superuser and Declared are inputs of Show. They are the user who has logged in, whether the current role is
	// a superuser, and Session.Declared.
	User      string
	Superuser bool
	Declared  []string
	// ProcessID is Session.ProcessID, for Show.
	ProcessID uint32
	// Socket is Session.Socket, for Show.
	Socket *Socket
	// ServerVersion and TokenLife are only reported by SHOW.
	ServerVersion string
	TokenLife     time.Duration
	// Limits are those of the user, or nil for none. Set refuses a value above its ceiling.
	Limits *Limits

	// profile is skein.profile, or "" for that of the protocol. overridden has the behaviors that their own settings decide.
	profile    string
	overridden semantics.Set
	// texts are the values that have no field, by name.
	texts       []namedText
	maxSessions int   // of the gateway
	started     int64 // when the gateway started, in Unix microseconds
	// explicit names the settings that Set has changed. The others follow the defaults.
	explicit []string
	// defaults is the result of ForUser on which the other values are based, or nil for the gateway's defaults.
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

// Setting is one row of SHOW ALL.
type Setting struct {
	Name, Value, Doc string
}

// Set gives a setting a value, or several if it is a list. Errors have SQLSTATE 42704 for an unknown name, 22023 for an
// invalid value, 55P02 for a read-only setting and 42501 for a value that the user's limits forbid.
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
	changed.setExplicit(v.name, true)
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

// setExplicit replaces the list, which other Settings may share.
func (s *Settings) setExplicit(name string, explicit bool) {
	switch at := slices.Index(s.explicit, name); {
	case at < 0 && explicit:
		s.explicit = append(slices.Clip(s.explicit), name)
	case at >= 0 && !explicit:
		s.explicit = slices.Concat(s.explicit[:at], s.explicit[at+1:])
	}
}

// Only returns Settings that hold just the named setting's value in s. Passing them to Reset restores that value.
func (s *Settings) Only(name string) *Settings {
	out := new(Settings)
	_ = out.Reset(name, s) // The name is valid, because the caller has changed that setting.
	return out
}

// Reset sets a setting to its value in defaults. An empty name resets all settings.
func (s *Settings) Reset(name string, defaults *Settings) error {
	if name == "" {
		before := *s
		*s = *defaults
		if before.NoWrites {
			s.NoWrites = true
			s.setExplicit(noWritesSetting, true)
		}
		return s.Reset("role", &before) // RESET ALL keeps the role, as in PostgreSQL.
	}
	v, err := find(name)
	if err == nil && v.set == nil {
		err = v.unchangeable()
	}
	if err == nil && v.name == noWritesSetting && s.NoWrites && !defaults.NoWrites {
		err = staysReadOnly()
	}
	if err == nil {
		v.copy(s, defaults)
		s.setExplicit(v.name, slices.Contains(defaults.explicit, v.name))
	}
	return err
}

// Show is the value of a setting, with its name as it is spelled.
func (s *Settings) Show(name string) (Setting, error) {
	v, err := find(name)
	if err != nil {
		return Setting{}, err
	}
	if v.custom && v.show(s) == "" && !slices.Contains(s.Declared, v.name) {
		return Setting{}, unrecognized(name).WithHint("SET it first, or call current_setting(name, true) to get NULL.")
	}
	return Setting{v.name, v.show(s), v.doc}, nil
}

// All lists the settings by name. As in PostgreSQL, it leaves out the custom ones.
func (s *Settings) All() (list []Setting) {
	for _, v := range s.listed() {
		list = append(list, Setting{v.name, v.show(s), v.doc})
	}
	return list
}

func (s *Settings) listed() (list []*variable) {
	if s.PostgreSQL {
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			list = append(list, byName[name])
		}
		return list
	}
	for i := range variables {
		list = append(list, &variables[i])
	}
	return list
}

// Name returns the name of a setting as Show spells it. A custom setting need not exist yet.
func Name(name string) (string, error) {
	v, err := find(name)
	if err != nil {
		return "", err
	}
	return v.name, nil
}

// Values splits the text of a setting into the arguments of Set. The text has the form that Show, set_config and
// startup parameters use.
func Values(name, text string) ([]string, error) {
	if !strings.EqualFold(name, "search_path") {
		return []string{text}, nil
	}
	names, ok := splitNames(text)
	if !ok {
		return nil, invalidValue("search_path", text).WithHint("Use a comma-separated list of names.")
	}
	return names, nil
}

// splitNames reads a list of names. Those without double quotes are folded to lower case.
func splitNames(text string) (names []string, ok bool) {
	if strings.TrimSpace(text) == "" {
		return []string{""}, true
	}
	for text += ","; text != ""; {
		found := listedName.FindStringSubmatch(text)
		if found == nil {
			return nil, false
		}
		names, text = append(names, strings.ReplaceAll(found[1], `""`, `"`)+strings.ToLower(found[2])), text[len(found[0]):]
	}
	return names, true
}

var listedName = regexp.MustCompile(`^\s*(?:"((?:[^"]|"")*)"|([^\s,"][^\s,]*))\s*,`)

// byName has the settings other than custom ones, by their names in lower case. It is never written to.
var byName = func() map[string]*variable {
	all := map[string]*variable{}
	for _, list := range [][]variable{variables, unlisted} {
		for i := range list {
			all[strings.ToLower(list[i].name)] = &list[i]
		}
	}
	return all
}()

func unrecognized(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter %.300q", name)
}

func find(name string) (*variable, error) {
	lower := strings.ToLower(name)
	if v := byName[cmp.Or(aliases[lower], lower)]; v != nil {
		return v, nil
	}
	if IsCustom(lower) {
		return customVariable(lower), nil
	}
	err := unrecognized(name)
	if len(name) > maxCustomName {
		return nil, err
	}
	if hint := duckDBAlternative(lower); hint != "" {
		return nil, err.WithHint("%s", hint)
	}
	best, distance := "", len(name)/2+1
	for _, v := range slices.Concat(variables, unlisted) {
		if d := levenshtein.ComputeDistance(strings.ToLower(name), strings.ToLower(v.name)); d < distance {
			best, distance = v.name, d
		}
	}
	if best != "" {
		return nil, err.WithHint("Perhaps you meant %q. SHOW ALL lists the settings.", best)
	}
	return nil, err.WithHint("SHOW ALL lists the settings.")
}
