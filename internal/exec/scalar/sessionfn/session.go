// Package sessionfn registers the functions that read or change a session's settings, lock, signal or sleep.
// They run only on the gateway.
package sessionfn

import (
	"context"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// Source gives one statement access to its session's settings. It must be safe for concurrent use.
type Source interface {
	// Setting returns a value as SHOW does, or an error with code UndefinedObject. batch says that the call is for one
	// of several rows, all of which read the setting before the next expression runs.
	Setting(ctx context.Context, name string, batch bool) (string, error)
	// SetConfig is SET, or RESET with a nil value. It returns the new value as SHOW does.
	SetConfig(ctx context.Context, name string, value *string, local bool) (string, error)
}

type sourceKey struct{}

// WithSource returns a context in which the functions use s.
func WithSource(ctx context.Context, s Source) context.Context {
	return context.WithValue(ctx, sourceKey{}, s)
}

// Repeater is a Source whose statement may repeat a query that has failed.
type Repeater interface {
	// Mark returns a function that restores the settings that the statement reads now, for a retry.
	Mark() (rewind func())
}

// Mark calls the Repeater of a context. Without one, rewind does nothing.
func Mark(ctx context.Context) (rewind func()) {
	if r, ok := ctx.Value(sourceKey{}).(Repeater); ok {
		return r.Mark()
	}
	return func() {}
}

func init() {
	scalar.Register(
		&scalar.Function{Name: "current_setting", Volatility: scalar.Volatile, MayBeNull: true, Properties: scalar.UsesSession,
			Doc:       "The value of a setting. An unknown name gives NULL if the optional second argument is true.",
			Overloads: []scalar.Overload{form(currentSetting, scalar.Text, scalar.Bool)}},
		&scalar.Function{Name: "set_config", Volatility: scalar.Volatile, NonStrict: true, NeverNull: true, Properties: scalar.ChangesState,
			Doc:       "Changes a setting and returns its value. If the third argument is true, the change ends with the transaction.",
			Overloads: []scalar.Overload{form(setConfig, scalar.Text, scalar.Text, scalar.Bool)}},
		&scalar.Function{Name: "pg_sleep", Volatility: scalar.Volatile, Properties: scalar.HasEffect,
			Doc:       "Waits for some seconds, and returns an empty text.",
			Overloads: []scalar.Overload{form(sleep, scalar.Double)}},
		&scalar.Function{Name: "pg_sleep_until", Volatility: scalar.Volatile, Properties: scalar.HasEffect,
			Doc:       "Waits until a time, and returns an empty text.",
			Overloads: []scalar.Overload{form(sleepUntil, scalar.TimestampTZ)}},
	)
}

// form returns an overload that calls row once for each row, in order.
func form(row func(s Source, f *kernel.Frame, i int) (string, error), params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(catalog.Text), Make: func(site *kernel.CallSite) (kernel.Func, error) {
		return func(f *kernel.Frame) error {
			source, ok := f.Context().Value(sourceKey{}).(Source)
			if !ok {
				return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in this part of a statement", site.Name).
					WithHint("Call it in a select list, VALUES, SET or WHERE.").Because(sqlstate.AnyRow, sqlstate.Object{})
			}
			return f.Text(func(dst []byte, i int) ([]byte, error) {
				text, err := row(source, f, i)
				return append(dst, text...), err
			})
		}, nil
	}}
}

func currentSetting(s Source, f *kernel.Frame, i int) (string, error) {
	value, err := s.Setting(f.Context(), string(f.Args[0].BytesAt(i)), f.N > 1)
	if err != nil && sqlstate.CodeOf(err) == sqlstate.UndefinedObject && kernel.At[byte](f.Args[1], i) != 0 {
		bitutil.ClearBit(f.WritableValid(), i)
		return "", nil
	}
	if f.Args[0].Const { // Otherwise the row has named the setting.
		err = sqlstate.ForAnyRow(err)
	}
	return value, err
}

func setConfig(s Source, f *kernel.Frame, i int) (string, error) {
	if f.Args[0].IsNull(i) {
		return "", sqlstate.New(sqlstate.NullValueNotAllowed, "the name given to set_config is NULL")
	}
	var value *string
	if !f.Args[1].IsNull(i) {
		value = new(string(f.Args[1].BytesAt(i)))
	}
	return s.SetConfig(f.Context(), string(f.Args[0].BytesAt(i)), value, !f.Args[2].IsNull(i) && kernel.At[byte](f.Args[2], i) != 0)
}

func sleep(_ Source, f *kernel.Frame, i int) (string, error) {
	return "", wait(f.Context(), kernel.At[float64](f.Args[0], i))
}

func sleepUntil(_ Source, f *kernel.Frame, i int) (string, error) {
	return "", wait(f.Context(), (float64(kernel.At[int64](f.Args[0], i))-float64(time.Now().UnixMicro()))/1e6)
}

func wait(ctx context.Context, seconds float64) error {
	if seconds <= 0 || math.IsNaN(seconds) {
		return nil
	}
	const longest = math.MaxInt32 // It keeps the nanoseconds in range.
	timer := time.NewTimer(time.Duration(min(seconds, longest) * float64(time.Second)))
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
