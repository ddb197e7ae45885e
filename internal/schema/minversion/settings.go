package minversion

import (
	"strings"

	"skein/internal/base/compat"
	"skein/internal/privilege"
)

// roleSettings has the gated settings of roles, which an earlier release would ignore. A line stays after its release.
var roleSettings = map[string]compat.Gate{
	"max_query_fetch":  compat.StatementUsage,
	"max_query_scan":   compat.StatementUsage,
	"max_total_memory": compat.UserShares,
	"query_cache":      compat.QueryCache,
}

// OfSettings returns the version of some settings of roles.
func OfSettings(settings ...privilege.Setting) (version int) {
	for _, s := range settings {
		version = max(version, int(roleSettings[s.Name]))
		if isSerializable(s) {
			version = max(version, int(compat.Serializable))
		}
	}
	return version
}

// isSerializable reports whether a setting makes SERIALIZABLE a role's default. An earlier release would ignore it.
func isSerializable(s privilege.Setting) bool {
	return s.Name == "default_transaction_isolation" && strings.EqualFold(strings.Join(s.Values, ", "), "serializable")
}
