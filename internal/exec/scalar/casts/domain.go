package casts

import (
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// DomainViolation names the function that fails if its first argument is true, and otherwise returns it. The other
// arguments are the SQLSTATE and the message. Plans may have it once compat.Domains is open.
const DomainViolation = "domain_violation"

func init() {
	scalar.Register(&scalar.Function{Name: DomainViolation, Internal: true, Doc: "Fails for a value that violates a constraint of its domain.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Bool, scalar.Text, scalar.Text}, Result: scalar.ReturnsArg(0), Make: scalar.Plain(domainViolation)}}})
}

func domainViolation(f *kernel.Frame) error {
	out := kernel.FixedOut[byte](f)
	return f.Each(func(i int) error {
		out[i] = 0
		if kernel.At[byte](f.Args[0], i) == 0 {
			return nil
		}
		code := sqlstate.Code(f.Args[1].BytesAt(i))
		if code != sqlstate.NotNullViolation && code != sqlstate.StringTooLong {
			code = sqlstate.CheckViolation
		}
		return sqlstate.New(code, "%s", f.Args[2].BytesAt(i))
	})
}
