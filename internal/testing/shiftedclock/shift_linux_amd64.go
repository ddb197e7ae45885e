package shiftedclock

import (
	"os"
	"sync/atomic"

	"skein/internal/testing/sharedint"
)

// The assembly uses these.
var (
	//lint:ignore U1000 The linter does not read the assembly.
	shift    *atomic.Int64
	original uintptr // the kernel's clock_gettime
)

func init() {
	path := os.Getenv(Variable)
	if path == "" {
		return
	}
	var err error
	if shift, err = sharedint.Open(path); err != nil {
		panic(err)
	}
	if install(); original == 0 {
		panic("this kernel has no vDSO, so the clock cannot be shifted")
	}
}

// install makes the runtime call the function clockGettime of the assembly.
func install()
