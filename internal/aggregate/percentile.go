package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

func init() {
	register(Func{
		Name:       "percentile_cont",
		Params:     []Param{doubleParam, doubleParam}, // value, fraction
		OrderedSet: true,
		Result:     always(catalog.Double),
		Holistic:   &Holistic{Supports: supportsPercentiles, Emit: emitPercentiles},
	})
}

func supportsPercentiles(args []arrow.DataType, result arrow.DataType) bool {
	return args[0].ID() == arrow.FLOAT64 && args[1].ID() == arrow.FLOAT64 && result.ID() == arrow.FLOAT64
}

func emitPercentiles(groups Groups, out *columnar.Vector) error {
	vals := columnar.Values[float64](vec.FixedOutput(out, groups.len()))
	have, fractions := vec.BytesAs[float64](groups.Args[0].Fixed()), groups.Args[1]
	for g := range groups.len() {
		rows := groups.rows(g)
		vals[g] = 0
		if len(rows) == 0 || fractions.IsNull(int(rows[0])) {
			vec.SetNull(out, g)
			continue
		}
		f := vec.BytesAs[float64](fractions.Fixed())[rows[0]]
		if !(f >= 0 && f <= 1) {
			return sqlstate.New(sqlstate.NumericOutOfRange, "percentile value %g is not between 0 and 1", f)
		}
		at := f * float64(len(rows)-1)
		below := int(math.Floor(at))
		x := have[rows[below]]
		if frac := at - float64(below); frac > 0 {
			x += frac * (have[rows[below+1]] - x)
		}
		vals[g] = x
	}
	return nil
}
