package catalog

import "strings"

// NumericRules decides the types of averages, sums, quotients, EXTRACT and plain NUMERIC.
// Stored SQL records the rules under which it was written.
type NumericRules string

// The values of NumericRules. Definitions that record no rules have SkeinNumerics.
const (
	SkeinNumerics      NumericRules = ""
	PostgreSQLNumerics NumericRules = "postgresql"
)

// NumericRulesSetting names the setting, for a session and for the cluster.
const NumericRulesSetting = "numeric_rules"

// String returns the rules as the setting spells them.
func (r NumericRules) String() string {
	if r == SkeinNumerics {
		return "skein"
	}
	return string(r)
}

// ParseNumericRules reverses String. It ignores case.
func ParseNumericRules(name string) (NumericRules, bool) {
	for _, r := range []NumericRules{SkeinNumerics, PostgreSQLNumerics} {
		if strings.EqualFold(name, r.String()) {
			return r, true
		}
	}
	return SkeinNumerics, false
}
