package eval

// Each family registers its functions when it is imported.
import (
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
