package vfs

// Op is a kind of operation.
type Op int

// An Injector is called only for OpSync.
const (
	OpRead Op = iota
	OpWrite
	OpSync
)

// Injector may delay an operation, or fail it.
type Injector interface{ MaybeError(Op) error }

// ErrorFS calls an Injector before each sync. dragonboat accepts no other wrapper of Default.
type ErrorFS struct {
	FS
	injector Injector
}

// Wrap returns fs with an Injector.
func Wrap(fs FS, injector Injector) *ErrorFS { return &ErrorFS{fs, injector} }

func (e *ErrorFS) Create(name string) (File, error)        { return e.wrap(e.FS.Create(name)) }
func (e *ErrorFS) OpenDir(name string) (File, error)       { return e.wrap(e.FS.OpenDir(name)) }
func (e *ErrorFS) OpenForAppend(name string) (File, error) { return e.wrap(e.FS.OpenForAppend(name)) }

func (e *ErrorFS) ReuseForWrite(from, to string) (File, error) {
	return e.wrap(e.FS.ReuseForWrite(from, to))
}

func (e *ErrorFS) wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return injected{f, e.injector}, nil
}

type injected struct {
	File
	injector Injector
}

func (f injected) Sync() error     { return f.sync(f.File.Sync) }
func (f injected) SyncData() error { return f.sync(f.File.SyncData) }

func (f injected) sync(do func() error) error {
	if err := f.injector.MaybeError(OpSync); err != nil {
		return err
	}
	return do()
}
