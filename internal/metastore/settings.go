package metastore

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"skein/catalog"
	"skein/sqlstate"
)

// CmdSetSetting sets one of the cluster's settings: SetSetting -> TableReply.
const CmdSetSetting = "set_setting"

// SetSetting gives a setting of the whole cluster a value, or its default back.
type SetSetting struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	Value     string `json:"value,omitempty"`
	Reset     bool   `json:"reset,omitempty"` // to the default; Value is ignored
}

func (SetSetting) Command() string { return CmdSetSetting }

// Setting describes a setting of the whole cluster, which all nodes follow while
// they run. Settings of one process are its configuration.
type Setting struct {
	Name        string
	Default     string
	Description string
	// check returns the value as it is stored.
	check func(value string) (string, error)
}

// Names of settings that this package reads.
const (
	SettingMetaVoters = "meta_voters"
	// Described where they are listed.
	SettingRebalance      = "rebalance"
	SettingRebalanceMoves = "rebalance_moves"
	SettingRepairAfter    = "repair_after"
)

// Settings of automatic splits and merges.
const (
	SettingAutoSplit    = "auto_split"
	SettingSplitBytes   = "split_bytes"
	SettingSplitLoad    = "split_load"
	SettingReshapePause = "reshape_pause"
	SettingSpreadRows   = "spread_rows"
	SettingSpreadBytes  = "spread_bytes"
)

// SettingAnnounceTransactions is read by gateways.
const SettingAnnounceTransactions = "announce_transactions"

// SettingHistoryRetention applies to the tables that lack the option. See MetaSnapshot.HistoryRetention.
const SettingHistoryRetention = catalog.HistoryRetentionSetting

// Settings of the query history.
const (
	SettingQueryHistoryRetention = "query_history_retention"
	SettingQueryHistoryInterval  = "query_history_interval"
	SettingQueryHistoryRate      = "query_history_rate"
)

// Settings of the search for damage. They need the gate compat.ConsistencyChecks.
const (
	SettingScrubInterval            = "scrub_interval"
	SettingConsistencyCheckInterval = "consistency_check_interval"
)

// SettingIgnorePartialCommitsUntil hides the partial commits that an operator has repaired. It needs the gate compat.OutcomeChecks.
const SettingIgnorePartialCommitsUntil = "ignore_partial_commits_until"

// Settings of the sweep and the scrub of the bucket. They need the gate compat.ColdRows.
const (
	SettingBucketSweepInterval = "bucket_sweep_interval"
	SettingBucketSweepDelay    = "bucket_sweep_delay"
	SettingBucketScrubInterval = "bucket_scrub_interval"
)

// leastRepairAfter is the least value of the setting, a few heartbeats.
const leastRepairAfter = 20 * time.Second

// clusterSettings are all settings, by name.
var clusterSettings = []Setting{
	{SettingAnnounceTransactions, "false", "whether Flight SQL announces transactions to every client; Python's ADBC then needs commit()", boolValue},
	{SettingBucketScrubInterval, "720h0m0s", "how often each object of cold rows is read in search of corruption; 0 for never", intervalValue},
	{SettingBucketSweepDelay, "24h0m0s", "how long an object must have been garbage before the sweep deletes it", durationValue(time.Second, 3650*24*time.Hour)},
	{SettingBucketSweepInterval, "1h0m0s", "how often the bucket is searched for garbage and for missing objects; 0 for never", intervalValue},
	{SettingConsistencyCheckInterval, "24h0m0s", "how often the replicas of a tablet compare their rows; 0 for never", intervalValue},
	{SettingScrubInterval, "6h0m0s", "how often a worker reads each of its replicas in search of corruption; 0 for never", intervalValue},
	{SettingHistoryRetention, "1h0m0s", "how long changed rows and dropped tables can be read and brought back, unless a table sets its own", durationValue(0, 3650*24*time.Hour)},
	{SettingIgnorePartialCommitsUntil, "1970-01-01T00:00:00Z", "the time up to which the consistency check reports no transaction whose participants disagree", timeValue},
	{SettingMetaVoters, "3", "how many nodes vote in the meta group, if there are so many", oneOf("1", "3", "5")},
	{catalog.NumericRulesSetting, catalog.SkeinNumerics.String(), "the numeric rules of sessions that set none", oneOf(catalog.SkeinNumerics.String(), catalog.PostgreSQLNumerics.String())},
	{SettingQueryHistoryInterval, "10s", "how often a gateway writes the statements that have ended to the query history", durationValue(100*time.Millisecond, time.Hour)},
	{SettingQueryHistoryRate, "16384", "bytes per second that a gateway adds to the query history on average, for reads and again for writes; further statements count only in the totals", intValue(1<<10, 1<<30)},
	{SettingQueryHistoryRetention, "168h0m0s", "how long the query history and its totals are kept; 0 turns them off and deletes them", durationValue(0, 3650*24*time.Hour)},
	{SettingRebalance, "true", "whether replicas and leaderships move to even out what nodes carry", boolValue},
	{SettingRebalanceMoves, "4", "how many replicas the cluster moves by itself at once", intValue(1, 64)},
	{SettingRepairAfter, "5m0s", "how long a node must be gone before its replicas are made anew on others", durationValue(leastRepairAfter, 30*24*time.Hour)},
	{SettingAutoSplit, "true", "split tablets that are large or busy, and merge neighbours that splits made and that are small again", boolValue},
	{SettingSplitBytes, "4294967296", "encoded bytes of a tablet above which it is split; two that have an eighth of it together may be merged", intValue(1<<10, 1<<50)},
	{SettingSplitLoad, "20000", "reads and writes of a tablet in a second, for half a minute, above which it is split; 0 for never", intValue(0, 1<<40)},
	{SettingSpreadRows, "102400", "rows from which a table is spread over the workers; unless it is set, one more worker for each multiple", intValue(1<<10, 1<<50)},
	{SettingSpreadBytes, "67108864", "encoded bytes from which a table is spread over the workers", intValue(1<<10, 1<<50)},
	{SettingReshapePause, "10m0s", "how long after a split or merge its tablets are left as they are", durationValue(time.Second, 24*time.Hour)},
}

// Settings lists the settings that there are, by name.
func Settings() []Setting {
	list := slices.Clone(clusterSettings)
	slices.SortFunc(list, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func settingNamed(name string) (Setting, bool) {
	for _, s := range clusterSettings {
		if s.Name == name {
			return s, true
		}
	}
	return Setting{}, false
}

func oneOf(values ...string) func(string) (string, error) {
	return func(v string) (string, error) {
		if !slices.Contains(values, v) {
			return "", fmt.Errorf("it takes one of %s", strings.Join(values, ", "))
		}
		return v, nil
	}
}

// boolValue, intValue and durationValue check the values of settings of their
// types; bounds are inclusive.
func boolValue(v string) (string, error) {
	b, err := strconv.ParseBool(v)
	if err != nil {
		return "", fmt.Errorf("it takes true or false")
	}
	return strconv.FormatBool(b), nil
}

func intValue(least, most int64) func(string) (string, error) {
	return func(v string) (string, error) {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil || n < least || n > most {
			return "", fmt.Errorf("it takes a whole number from %d to %d", least, most)
		}
		return strconv.FormatInt(n, 10), nil
	}
}

func durationValue(least, most time.Duration) func(string) (string, error) {
	return func(v string) (string, error) {
		d, err := time.ParseDuration(v)
		if err != nil || d < least || d > most {
			return "", fmt.Errorf("it takes a time from %v to %v, such as 90s", least, most)
		}
		return d.String(), nil
	}
}

// intervalValue checks the interval of a background task, which 0 turns off.
func intervalValue(v string) (string, error) {
	if d, err := time.ParseDuration(v); err == nil && d == 0 {
		return d.String(), nil
	}
	return durationValue(time.Second, 365*24*time.Hour)(v)
}

// timeValue takes a time with a zone, as RFC 3339 or SQL writes it.
func timeValue(v string) (string, error) {
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z07"} {
		if t, err := time.Parse(layout, v); err == nil && t.Unix() >= 0 && t.UTC().Year() <= 2100 {
			return FormatSettingTime(t), nil
		}
	}
	return "", fmt.Errorf("it takes a time with a zone between the years 1970 and 2100, such as 2026-03-02T10:12:24Z")
}

// FormatSettingTime returns a time as a setting stores it.
func FormatSettingTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.999999Z") }

// SettingTime returns the value of a setting that is a time.
func SettingTime(s *MetaSnapshot, name string) time.Time {
	t, _ := time.Parse(time.RFC3339Nano, s.Setting(name)) // checked when it was set
	return t
}

// PortableSettings returns the settings that were set, without those that describe this cluster's tablets.
func PortableSettings(s *MetaSnapshot) map[string]string {
	if _, set := s.Settings[SettingIgnorePartialCommitsUntil]; !set {
		return s.Settings
	}
	portable := maps.Clone(s.Settings)
	delete(portable, SettingIgnorePartialCommitsUntil)
	return portable
}

// secretWords identify the names of secrets, which must not be settings: every user may list the settings, and backups
// contain them.
var secretWords = []string{"secret", "password", "passwd", "passphrase", "token", "credential", "private", "api_key", "apikey"}

// refusesSecret returns an error if a setting's name suggests a secret.
func refusesSecret(name string) *sqlstate.Error {
	lower := strings.ToLower(name)
	for _, word := range secretWords {
		if strings.Contains(lower, word) {
			return sqlstate.New(sqlstate.InvalidParameter, "setting %q would hold a secret, which the metadata is no place for", name).
				WithHint("Give it to the processes that need it, in their environment or in a file.")
		}
	}
	return nil
}

// Setting returns a setting's value, or its default. It returns "" for an unknown name.
func (s *MetaSnapshot) Setting(name string) string {
	if v, ok := s.Settings[name]; ok {
		return v
	}
	known, _ := settingNamed(name)
	return known.Default
}

// SettingInt returns the value of an integer setting.
func (s *MetaSnapshot) SettingInt(name string) int64 {
	n, _ := strconv.ParseInt(s.Setting(name), 10, 64) // checked when it was set
	return n
}

// SettingBool returns the value of a boolean setting.
func (s *MetaSnapshot) SettingBool(name string) bool { return s.Setting(name) == "true" }

// SettingDuration returns the value of a duration setting.
func (s *MetaSnapshot) SettingDuration(name string) time.Duration {
	d, _ := time.ParseDuration(s.Setting(name)) // checked when it was set
	return d
}

// CheckSetting returns the value that a request gives its setting, as it is stored. It is "" for the default.
func CheckSetting(r *SetSetting) (string, *sqlstate.Error) {
	if err := refusesSecret(r.Name); err != nil {
		return "", err
	}
	setting, ok := settingNamed(r.Name)
	if !ok {
		names := make([]string, 0, len(clusterSettings))
		for _, known := range Settings() {
			names = append(names, known.Name)
		}
		return "", sqlstate.New(sqlstate.UndefinedObject, "there is no setting %q", r.Name).
			WithHint("There is %s.", strings.Join(names, ", "))
	}
	if r.Reset {
		return "", nil
	}
	value, err := setting.check(r.Value)
	if err != nil {
		return "", sqlstate.New(sqlstate.InvalidParameter, "setting %s cannot be %q: %w", r.Name, r.Value, err)
	}
	return value, nil
}
