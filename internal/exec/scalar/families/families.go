// Package families completes the registry of scalar functions. Each family registers its functions when it is imported.
//
// The planner imports this package, so every program that has a plan knows the properties of all functions.
// A family therefore cannot import the planner.
package families

import (
	"skein/internal/exec/scalar"
	_ "skein/internal/exec/scalar/arrayfn"
	_ "skein/internal/exec/scalar/dateorder"
	_ "skein/internal/exec/scalar/duckfn"
	_ "skein/internal/exec/scalar/hashfn"
	_ "skein/internal/exec/scalar/jsonfn"
	_ "skein/internal/exec/scalar/listfn"
	_ "skein/internal/exec/scalar/mathfn"
	_ "skein/internal/exec/scalar/netfn"
	_ "skein/internal/exec/scalar/numbermarks"
	_ "skein/internal/exec/scalar/objectfn"
	_ "skein/internal/exec/scalar/operators"
	_ "skein/internal/exec/scalar/regexfn"
	_ "skein/internal/exec/scalar/seqfn"
	_ "skein/internal/exec/scalar/sessionfn"
	_ "skein/internal/exec/scalar/textfn"
	_ "skein/internal/exec/scalar/timefn"
	_ "skein/internal/exec/scalar/urlfn"
)

func init() { scalar.BuildPropertyTable() }
