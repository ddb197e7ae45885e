package pgdiff

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
)

// null stands for NULL among values. No text can hold this byte.
const null = "\x00"

// outcome is what an engine made of an expression.
type outcome struct {
	values        []string // in text form, one per row
	typ           string   // only PostgreSQL reports it
	code, message string   // of an error
}

func (o outcome) String() string {
	if o.code != "" {
		return "ERROR " + o.code + " " + o.message
	}
	return strings.ReplaceAll(fmt.Sprintf("%q", o.values), `"\x00"`, "NULL")
}

// agree reports whether both engines gave the same values, or errors of the same class.
func agree(skein, pg outcome) bool {
	if skein.code != "" || pg.code != "" {
		return skein.code != "" && !skein.internal() && strings.HasPrefix(pg.code, skein.code[:2])
	}
	return slices.EqualFunc(skein.values, pg.values, func(a, b string) bool { return a == b || sameNumber(a, b, pg.typ) })
}

func (o outcome) internal() bool { return strings.HasPrefix(o.code, "XX") }

// tolerances holds the relative error allowed for each type of floats.
var tolerances = map[string]float64{"real": 1e-6, "double precision": 1e-12}

func sameNumber(a, b, typ string) bool {
	tolerance, inexact := tolerances[typ]
	if !inexact {
		return false
	}
	x, okX := new(big.Rat).SetString(a)
	y, okY := new(big.Rat).SetString(b)
	if !okX || !okY {
		return false
	}
	size, _ := y.Float64()
	difference, _ := x.Sub(x, y).Float64()
	return math.Abs(difference) <= tolerance*math.Abs(size)
}
