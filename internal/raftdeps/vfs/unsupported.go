package vfs

import "errors"

// Dragonboat needs the names in this file for its own tests only.

const unsupported = "skein/internal/raftdeps: the test file systems of dragonboat are not supported"

// MemFS has no file system, so each of its methods panics.
type MemFS struct{ FS }

// NewStrictMem must return, because dragonboat calls it when the program starts.
func NewStrictMem() *MemFS { return &MemFS{} }

// InjectIndex exists only so that dragonboat compiles.
type InjectIndex struct{}

// ErrInjected is never returned.
var ErrInjected = errors.New("injected error")

func OnIndex(int32, Op) *InjectIndex { panic(unsupported) }
func ReportLeakedFD(FS, any)         { panic(unsupported) }
