package objectfn

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "pg_size_pretty", Doc: "A number of bytes with a unit, such as 12 MB.", Overloads: []scalar.Overload{
			scalar.TextForm(prettySize, scalar.Int8), scalar.TextForm(prettySize, scalar.Decimal), scalar.TextForm(prettySize, scalar.Double),
			scalar.TextForm(prettySize, scalar.Numeric),
		}},
		&scalar.Function{Name: "pg_size_bytes", Doc: "The bytes of a size with a unit, such as '1.5 GB'.", Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.BigInt), Make: scalar.Plain(func(f *kernel.Frame) error {
				out := kernel.FixedOut[int64](f)
				return f.Each(func(i int) (err error) {
					out[i], err = parseSize(string(f.Args[0].BytesAt(i)))
					return err
				})
			}),
		}}},
	)
}

// units grow by a factor of 1,024.
var units = []string{"bytes", "kB", "MB", "GB", "TB", "PB"}

// prettySize uses the first unit in which the rounded size is below 10,240.
func prettySize(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	size, places := new(big.Rat), 0
	if v := args[0]; v.Type.ID() == arrow.FLOAT64 { // such as an average
		if size.SetFloat64(kernel.At[float64](v, i)) == nil {
			return nil, sqlstate.New(sqlstate.NumericOutOfRange, "pg_size_pretty needs a finite size")
		}
	} else if x := numericvec.At(v, i); x.IsFinite() {
		places = x.Scale()
		size.SetFrac(x.Big(), numeric.Pow10(places))
	} else {
		return fmt.Appendf(dst, "%s %s", x, units[len(units)-1]), nil
	}
	unit, limit := 0, big.NewRat(10240, 1)
	for ; unit < len(units)-1 && new(big.Rat).Abs(size).Cmp(limit) >= 0; unit++ {
		size.Quo(size, big.NewRat(1024, 1))
		places, limit = 0, big.NewRat(2*10240-1, 2)
	}
	return fmt.Appendf(dst, "%s %s", size.FloatString(places), units[unit]), nil
}

var sizeSyntax = regexp.MustCompile(`^\s*([+-]?(?:\d{1,100}(?:\.\d{0,100})?|\.\d{1,100})(?:[eE][+-]?\d{1,3})?)\s*(?i:b?|([a-z]+))\s*$`)

func parseSize(text string) (int64, error) {
	match := sizeSyntax.FindStringSubmatch(text)
	unit := slices.IndexFunc(units, func(unit string) bool { return match != nil && (match[2] == "" || strings.EqualFold(unit, match[2])) })
	if unit < 0 {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "invalid size: %.100q", text).WithHint("Write a number, and one of the units %s.", strings.Join(units, ", "))
	}
	size, _ := new(big.Rat).SetString(match[1]) // sizeSyntax has checked it
	bytes, _ := new(big.Int).SetString(size.Mul(size, big.NewRat(1<<(10*unit), 1)).FloatString(0), 10)
	if !bytes.IsInt64() {
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "the size %.100q is out of range for type bigint", text)
	}
	return bytes.Int64(), nil
}
