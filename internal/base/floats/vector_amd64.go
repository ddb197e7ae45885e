package floats

import "golang.org/x/sys/cpu"

// enabled is false if GODEBUG has cpu.avx512f=off.
var enabled = cpu.X86.HasAVX512F && cpu.X86.HasAVX512DQ
