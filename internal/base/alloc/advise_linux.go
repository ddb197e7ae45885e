package alloc

import "golang.org/x/sys/unix"

const hugePage = 2 << 20

// adviseHugePages marks the huge pages that overlap a range of the heap. The runtime maps
// its heap in aligned pieces of at least that size. A kernel without transparent huge
// pages refuses, and the memory works as it is.
func adviseHugePages(address, size uintptr) {
	start, end := address&^(hugePage-1), (address+size+hugePage-1)&^(hugePage-1)
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, end-start, unix.MADV_HUGEPAGE)
}
