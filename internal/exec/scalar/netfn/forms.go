// Package netfn has the operators and functions of the types inet and cidr.
package netfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/netaddr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

type value = netaddr.Value

const inet, cidr = scalar.Inet, scalar.CIDR

func function(name, doc string, forms ...scalar.Overload) *scalar.Function {
	return &scalar.Function{Name: name, Doc: doc, Gate: compat.NetworkTypes, Overloads: forms}
}

// total is function for one that cannot fail. The name may have other declarations, which can.
func total(name, doc string, forms ...scalar.Overload) *scalar.Function {
	f := function(name, doc, forms...)
	f.Total = true
	return f
}

// safe is total for a name of which no overload can fail.
func safe(name, doc string, forms ...scalar.Overload) *scalar.Function {
	return total(name, doc, forms...).With(scalar.NeverFails)
}

func at(v *columnar.Vector, i int) value { return netaddr.Decode(v.BytesAt(i)) }

// addressForm is an overload that returns an inet or a cidr.
func addressForm(result scalar.Kind, fn func(args []*columnar.Vector, i int) (value, error), params ...scalar.Kind) scalar.Overload {
	o := scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		v, err := fn(args, i)
		return v.Append(dst), err
	}, params...)
	o.Result = scalar.Returns(scalar.TypeOfKind(result))
	return o
}

// unaryForm is addressForm for a function of one inet that cannot fail.
func unaryForm(result scalar.Kind, fn func(value) value) scalar.Overload {
	return addressForm(result, func(args []*columnar.Vector, i int) (value, error) { return fn(at(args[0], i)), nil }, inet)
}

// sameFamilyForm is addressForm for a function of two addresses of one family. verb names it in the error for others.
func sameFamilyForm(result scalar.Kind, verb string, fn func(a, b value) value) scalar.Overload {
	return addressForm(result, func(args []*columnar.Vector, i int) (value, error) {
		a, b := at(args[0], i), at(args[1], i)
		if a.V6 != b.V6 {
			return value{}, mixedFamilies(verb, a, b)
		}
		return fn(a, b), nil
	}, inet, inet)
}

func mixedFamilies(verb string, a, b value) error {
	return sqlstate.New(sqlstate.InvalidParameter, "cannot %s addresses of different families: %s and %s",
		verb, a.AppendText(nil, false), b.AppendText(nil, false)).WithHint("Test them with inet_same_family first.")
}

// pairForm is an overload of two addresses with a result of fixed width.
func pairForm[R any](result arrow.DataType, fn func(a, b value) (R, error)) scalar.Overload {
	compute := func(f *kernel.Frame) (err error) {
		out := kernel.FixedOut[R](f)
		for _, i := range f.Rows() {
			out[i], err = fn(at(f.Args[0], int(i)), at(f.Args[1], int(i)))
			if err != nil {
				return err
			}
		}
		return nil
	}
	return scalar.Overload{Params: []scalar.Kind{inet, inet}, Result: scalar.Returns(result), Make: scalar.Plain(compute)}
}

func testForm(test func(a, b value) bool) scalar.Overload {
	return pairForm(catalog.Boolean, func(a, b value) (byte, error) { return kernel.BoolToByte(test(a, b)), nil })
}

func textForm(param scalar.Kind, write func(dst []byte, v value) []byte) scalar.Overload {
	return scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		return write(dst, at(args[0], i)), nil
	}, param)
}

func integerForm(fn func(value) uint8) scalar.Overload {
	return scalar.IntForm(func(args []*columnar.Vector, i int) int32 { return int32(fn(at(args[0], i))) }, inet)
}
