package logical

import (
	"strings"

	"skein/internal/exec/scalar"
)

// propertiesOf returns what is known about the function of a call. Functions declare their properties where they
// are registered. This adds those of the calls that are syntax of the IR, and therefore have no registration.
func propertiesOf(function string) scalar.Properties {
	if declared := scalar.PropertiesOf(function); declared != 0 {
		return declared
	}
	switch function {
	case TolerateFunc, SubqueryBoundFunc:
		return scalar.IsNeverNull
	case LetFunc, AnyFunc, AllFunc, MapFunc, "try_cast":
		return scalar.NeverFails
	}
	if strings.HasPrefix(function, "try ") { // The call gives NULL where the function after the prefix fails.
		return scalar.NeverFails
	}
	// The binder also asks about names that it has not resolved yet. It treats all with these prefixes as advisory locks.
	if strings.HasPrefix(function, "pg_advisory_") || strings.HasPrefix(function, "pg_try_advisory_") {
		return scalar.AffectsOthers
	}
	return 0
}
