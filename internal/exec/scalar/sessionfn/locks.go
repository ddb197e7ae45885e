package sessionfn

import (
	"context"
	"strconv"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// LockCall is a call of one of the functions on advisory locks.
type LockCall struct {
	Key  int64
	Pair bool // Key holds two integers.

	Shared, Transaction, Try, Unlock bool
}

// Backends is a Source that also reaches advisory locks and other sessions.
type Backends interface {
	// Advisory reports whether it has taken or released the lock.
	Advisory(ctx context.Context, call LockCall) (bool, error)
	// UnlockAll releases the locks of session level.
	UnlockAll(ctx context.Context) error
	// Signal cancels a session's statement, or ends the session and waits up to waitMillis for that.
	Signal(ctx context.Context, pid int32, terminate bool, waitMillis int64) (bool, error)
	// BlockingPIDs returns the sessions that a session waits for.
	BlockingPIDs(ctx context.Context, pid int32) ([]uint32, error)
}

// BlockingPIDsFunc returns the result of pg_blocking_pids as the text of an array.
const BlockingPIDsFunc = "skein_blocking_pids"

func init() {
	for suffix, mode := range map[string]string{"": "an exclusive", "_shared": "a shared"} {
		shared, lock := suffix != "", mode+" advisory lock"
		registerLock("pg_advisory_lock"+suffix, "Waits for "+lock+" for the session.", LockCall{Shared: shared})
		registerLock("pg_advisory_xact_lock"+suffix, "Waits for "+lock+" for the transaction.", LockCall{Shared: shared, Transaction: true})
		registerLock("pg_try_advisory_lock"+suffix, "Takes "+lock+" for the session, if it is free.", LockCall{Shared: shared, Try: true})
		registerLock("pg_try_advisory_xact_lock"+suffix, "Takes "+lock+" for the transaction, if it is free.", LockCall{Shared: shared, Transaction: true, Try: true})
		registerLock("pg_advisory_unlock"+suffix, "Releases "+lock+" of the session once.", LockCall{Shared: shared, Unlock: true})
	}
	scalar.Register(
		&scalar.Function{Name: "pg_advisory_unlock_all", Volatility: scalar.Volatile, Properties: scalar.AffectsOthers,
			Doc:       "Releases all advisory locks of session level.",
			Overloads: []scalar.Overload{voidForm(func(b Backends, f *kernel.Frame, _ int) (bool, error) { return true, b.UnlockAll(f.Context()) })}},
		&scalar.Function{Name: "pg_cancel_backend", Volatility: scalar.Volatile, Properties: scalar.AffectsOthers,
			Doc:       "Cancels the statement of the session with a process id.",
			Overloads: []scalar.Overload{boolForm(signal(false), scalar.Int4)}},
		&scalar.Function{Name: "pg_terminate_backend", Volatility: scalar.Volatile, Properties: scalar.AffectsOthers,
			Doc:       "Ends the session with a process id, and waits for that up to the given milliseconds.",
			Overloads: []scalar.Overload{boolForm(signal(true), scalar.Int4), boolForm(signal(true), scalar.Int4, scalar.Int8)}},
		&scalar.Function{Name: BlockingPIDsFunc, Volatility: scalar.Volatile, Properties: scalar.UsesSession,
			Doc:       "The result of `pg_blocking_pids` as text.",
			Overloads: []scalar.Overload{form(blockingPIDs, scalar.Int4)}},
	)
}

type backendCall func(b Backends, f *kernel.Frame, i int) (bool, error)

func registerLock(name, doc string, kind LockCall) {
	row := func(b Backends, f *kernel.Frame, i int) (bool, error) {
		call := kind
		call.Pair = len(f.Args) == 2
		if call.Pair {
			call.Key = int64(kernel.At[int32](f.Args[0], i))<<32 | int64(uint32(kernel.At[int32](f.Args[1], i)))
		} else {
			call.Key = kernel.At[int64](f.Args[0], i)
		}
		return b.Advisory(f.Context(), call)
	}
	overload := voidForm
	if kind.Try || kind.Unlock {
		overload = boolForm
	}
	scalar.Register(&scalar.Function{Name: name, Volatility: scalar.Volatile, Properties: scalar.AffectsOthers, Doc: doc,
		Overloads: []scalar.Overload{overload(row, scalar.Int8), overload(row, scalar.Int4, scalar.Int4)}})
}

func backendsOf(f *kernel.Frame) (Backends, error) {
	if b, ok := f.Context().Value(sourceKey{}).(Backends); ok {
		return b, nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a function on locks or sessions is not supported in this part of a statement").
		WithHint("Call it in a select list or WHERE.")
}

// voidForm returns an overload whose result is an empty text.
func voidForm(row backendCall, params ...scalar.Kind) scalar.Overload {
	return form(func(_ Source, f *kernel.Frame, i int) (string, error) {
		b, err := backendsOf(f)
		if err == nil {
			_, err = row(b, f, i)
		}
		return "", err
	}, params...)
}

func boolForm(row backendCall, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(catalog.Boolean), Make: func(*kernel.CallSite) (kernel.Func, error) {
		return func(f *kernel.Frame) error {
			b, err := backendsOf(f)
			if err != nil {
				return err
			}
			out := kernel.FixedOut[byte](f)
			return f.Each(func(i int) error {
				done, err := row(b, f, i)
				out[i] = 0
				if done {
					out[i] = 1
				}
				return err
			})
		}, nil
	}}
}

func signal(terminate bool) backendCall {
	return func(b Backends, f *kernel.Frame, i int) (bool, error) {
		var wait int64
		if len(f.Args) == 2 {
			wait = kernel.At[int64](f.Args[1], i)
		}
		return b.Signal(f.Context(), kernel.At[int32](f.Args[0], i), terminate, wait)
	}
}

func blockingPIDs(_ Source, f *kernel.Frame, i int) (string, error) {
	b, err := backendsOf(f)
	if err != nil {
		return "", err
	}
	pids, err := b.BlockingPIDs(f.Context(), kernel.At[int32](f.Args[0], i))
	text := []byte{'{'}
	for n, pid := range pids {
		if n > 0 {
			text = append(text, ',')
		}
		text = strconv.AppendUint(text, uint64(pid), 10)
	}
	return string(append(text, '}')), err
}
