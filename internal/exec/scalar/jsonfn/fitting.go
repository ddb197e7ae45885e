package jsonfn

import (
	"cmp"

	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/shapefit"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// Fitting is the function that returns a document, or fails if a part of an inferred column cannot hold it. The other arguments
// are a NULL of the part's type, and the constants for shapefit.NewChecker: the column's name, the path and the shape.
const Fitting = "json_fitting"

func init() {
	o := form(json, nil, json, nil, text, text, text)
	o.Make = makeFitting
	f := lowered(Fitting, "A document, if a column whose type was inferred from a JSON file can hold it.", o)
	f.NonStrict, f.Gate = true, compat.NestedFileTypes
}

func makeFitting(site *kernel.CallSite) (kernel.Func, error) {
	var constants [3]string
	for i, v := range site.Consts[2:] {
		if v == nil || v.IsNull(0) {
			return nil, sqlstate.New(sqlstate.InternalError, "%s needs a constant description of its column", Fitting)
		}
		constants[i] = string(v.BytesAt(0))
	}
	checker := shapefit.NewChecker(constants[0], shapefit.Path(constants[1]), site.Args[1], arrowtype.ShapeOf(constants[2]))
	copyChecked := writes(func(c *call, dst []byte, i int) ([]byte, error) {
		if c.Args[0].IsNull(i) {
			return c.null(dst, i)
		}
		document := c.bytes(0, i)
		v, err := c.doc.Parse(document)
		if err != nil {
			return dst, err
		}
		checker.Add(v)
		dst, err = c.Grow(dst, len(document))
		if err != nil {
			return dst, err
		}
		return append(dst, document...), nil
	})
	return newKernel(site.Name, func(c *call) error { return cmp.Or(copyChecked(c), checker.Err()) }), nil
}
