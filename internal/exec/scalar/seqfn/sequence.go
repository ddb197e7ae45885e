// Package seqfn registers the functions on sequences. Their kernels find a Source in
// the query's context, so they run only on the gateway.
package seqfn

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// Source gives one statement access to sequences. Names are as users write them. A
// Source must be safe for concurrent use.
type Source interface {
	// Next fills values with new values of a sequence.
	Next(ctx context.Context, name string, values []int64) error
	// Current fills values with the value that the session drew last from a sequence.
	Current(ctx context.Context, name string, values []int64) error
	// Last is Current for the sequence that the session drew from last.
	Last(ctx context.Context, values []int64) error
	// Set moves a sequence to a value. With called set, the value counts as drawn.
	Set(ctx context.Context, name string, value int64, called bool) error
	// Position returns the value that any session has taken last from a sequence. It reports false if none has been taken.
	Position(ctx context.Context, name string) (value int64, called bool, _ error)
	// OwnedBy returns the name of the sequence that a column owns, or "".
	OwnedBy(ctx context.Context, table, column string) (string, error)
}

// Position names the function behind pg_sequence_last_value. It takes the name of a sequence.
const Position = "sequence_position"

type sourceKey struct{}

// WithSource returns a context in which the functions use s.
func WithSource(ctx context.Context, s Source) context.Context {
	return context.WithValue(ctx, sourceKey{}, s)
}

// SourceOf returns the Source of a context, or nil.
func SourceOf(ctx context.Context) Source {
	s, _ := ctx.Value(sourceKey{}).(Source)
	return s
}

func init() {
	bigint := scalar.Returns(catalog.BigInt)
	scalar.Register(
		&scalar.Function{Name: "nextval", Volatility: scalar.Volatile, Properties: scalar.ChangesState, Doc: "Draws the next value from a sequence.",
			Overloads: []scalar.Overload{form(bigint, byName(Source.Next), scalar.Text)}},
		&scalar.Function{Name: "currval", Volatility: scalar.Volatile, Properties: scalar.UsesSession,
			Doc:       "The value that the session drew last from a sequence.",
			Overloads: []scalar.Overload{form(bigint, byName(Source.Current), scalar.Text)}},
		&scalar.Function{Name: "lastval", Volatility: scalar.Volatile, Properties: scalar.UsesSession,
			Doc:       "The value that the session drew last from any sequence.",
			Overloads: []scalar.Overload{form(bigint, byName(last))}},
		&scalar.Function{Name: "setval", Volatility: scalar.Volatile, Properties: scalar.ChangesState,
			Doc: "Makes a sequence continue after a value, or at that value if the third argument is false.",
			Overloads: []scalar.Overload{
				form(bigint, set, scalar.Text, scalar.Int8), form(bigint, set, scalar.Text, scalar.Int8, scalar.Bool),
			}},
		&scalar.Function{Name: Position, Internal: true, Volatility: scalar.Volatile, MayBeNull: true, Properties: scalar.UsesSession,
			Overloads: []scalar.Overload{form(bigint, position, scalar.Text)}},
		&scalar.Function{Name: "pg_get_serial_sequence", Volatility: scalar.Volatile, MayBeNull: true, Properties: scalar.UsesSession,
			Doc:       "The name of the sequence that a table's column owns, or NULL.",
			Overloads: []scalar.Overload{form(scalar.Returns(catalog.Text), ownedBy, scalar.Text, scalar.Text)}},
	)
}

// sourceKernel is a kernel that needs the statement's Source.
type sourceKernel func(context.Context, Source, *kernel.Frame) error

func form(result scalar.ResultRule, run sourceKernel, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: result, Make: func(site *kernel.CallSite) (kernel.Func, error) {
		return func(f *kernel.Frame) error {
			ctx := f.Context()
			source := SourceOf(ctx)
			if source == nil {
				return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in this part of a statement", site.Name).
					WithHint("Call it in a select list, VALUES, SET or WHERE.").Because(sqlstate.AnyRow, sqlstate.Object{})
			}
			return sqlstate.ForAnyRow(run(ctx, source, f))
		}, nil
	}}
}

// byName calls fill once for each run of rows that name the same sequence.
func byName(fill func(Source, context.Context, string, []int64) error) sourceKernel {
	return func(ctx context.Context, s Source, f *kernel.Frame) error {
		out, rows, name := kernel.FixedOut[int64](f), make([]int32, 0, f.N), ""
		flush := func() error {
			if len(rows) == 0 {
				return nil
			}
			values := make([]int64, len(rows))
			err := fill(s, ctx, name, values)
			for i, row := range rows {
				out[row] = values[i]
			}
			rows = rows[:0]
			return err
		}
		err := f.Each(func(i int) error {
			if len(f.Args) > 0 && string(f.Args[0].BytesAt(i)) != name {
				if err := flush(); err != nil {
					return err
				}
				name = string(f.Args[0].BytesAt(i))
			}
			rows = append(rows, int32(i))
			return nil
		})
		if err != nil {
			return err
		}
		return flush()
	}
}

func last(s Source, ctx context.Context, _ string, values []int64) error { return s.Last(ctx, values) }

func set(ctx context.Context, s Source, f *kernel.Frame) error {
	out := kernel.FixedOut[int64](f)
	return f.Each(func(i int) error {
		out[i] = kernel.At[int64](f.Args[1], i)
		return s.Set(ctx, string(f.Args[0].BytesAt(i)), out[i], len(f.Args) < 3 || kernel.At[byte](f.Args[2], i) != 0)
	})
}

func position(ctx context.Context, s Source, f *kernel.Frame) error {
	out, valid := kernel.FixedOut[int64](f), f.WritableValid()
	return f.Each(func(i int) error {
		value, called, err := s.Position(ctx, string(f.Args[0].BytesAt(i)))
		out[i] = value
		if !called {
			bitutil.ClearBit(valid, i)
		}
		return err
	})
}

func ownedBy(ctx context.Context, s Source, f *kernel.Frame) error {
	valid := f.WritableValid()
	return f.Text(func(dst []byte, i int) ([]byte, error) {
		name, err := s.OwnedBy(ctx, string(f.Args[0].BytesAt(i)), string(f.Args[1].BytesAt(i)))
		if name == "" {
			bitutil.ClearBit(valid, i)
		}
		return append(dst, name...), err
	})
}
