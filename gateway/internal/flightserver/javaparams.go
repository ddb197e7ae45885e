package flightserver

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"google.golang.org/grpc/metadata"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// javaAgent is part of the user agent of Java's clients. From version 19 on, the JDBC driver puts its own name before it.
const javaAgent = "grpc-java"

// announcedParameters returns the parameter schema to send to a client. The values that the client then sends are
// converted from any type. The JDBC driver (19.0) writes the milliseconds of setTime and setTimestamp into vectors of
// the announced type regardless of its unit, and cannot fill interval vectors. Java clients are therefore given
// millisecond types, and text for intervals.
//
// The driver also truncates numbers to an announced integer type, and refuses a BigDecimal whose scale is not the
// announced one. See sentAsDouble.
func announcedParameters(ctx context.Context, parameters *arrow.Schema, use func(int) bind.ParamUse) *arrow.Schema {
	if !isJava(ctx) {
		return withSQLTypes(parameters, use)
	}
	fields := parameters.Fields()
	for i, f := range fields {
		if sentAsDouble(f.Type, use(i)) {
			fields[i].Type = catalog.Double
		}
		switch t := f.Type.(type) {
		case *arrow.TimestampType:
			fields[i].Type = &arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: t.TimeZone}
		case *arrow.Time64Type:
			fields[i].Type = arrow.FixedWidthTypes.Time32ms
		case *arrow.MonthDayNanoIntervalType:
			fields[i].Type = catalog.Text
		}
	}
	return arrow.NewSchema(fields, nil)
}

func isJava(ctx context.Context) bool {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return slices.ContainsFunc(agent, func(a string) bool { return strings.Contains(a, javaAgent) })
}

// doubleDigits is the number of decimal digits that survive a conversion to double.
const doubleDigits = 15

// sentAsDouble reports whether Java clients are asked to send a parameter as a double.
// Only that type accepts every numeric setter without truncation. A double does not hold
// every BIGINT, so it replaces that type only for factors and divisors.
func sentAsDouble(dt arrow.DataType, use bind.ParamUse) bool {
	const scaled = bind.ParamMultiplied | bind.ParamDivided
	switch t := dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type:
		return use&(scaled|bind.ParamAdded|bind.ParamOrdered) != 0
	case *arrow.Int64Type:
		return use&scaled != 0 && use&^(scaled|bind.ParamWithColumn) == bind.ParamComputed
	case *arrow.Decimal128Type:
		return t.Precision <= doubleDigits
	}
	return false
}

// driver is the engine.Driver of all Flight clients. Only Java clients need special treatment.
type driver struct{}

// NeedsSchemas implements engine.Driver. The JDBC driver cannot bind values without a parameter
// schema, and reads each result by the schema that it was prepared with.
func (driver) NeedsSchemas(ctx context.Context) bool { return isJava(ctx) }

// Adapt marks the arguments that a Java client sent as doubles on request. It
// refuses a BIGINT that the driver may have rounded.
func (driver) Adapt(ctx context.Context, st *compiler.Statement, args arrowconv.Arguments) error {
	for i, dt := range st.Params()[:min(len(st.Params()), len(args.Columns))] {
		a := &args.Columns[i]
		a.Widened = a.Type.ID() == arrow.FLOAT64 && sentAsDouble(coltype.FixedType(dt), st.Bound.ParamUse(i)) && isJava(ctx)
		if a.Widened && dt.ID() == arrow.INT64 && a.MayBeRoundedBigInt() {
			return sqlstate.New(sqlstate.NumericOutOfRange, "parameter $%d is too large to be sent exactly as a double", i+1).
				WithHint("Write CAST(? AS BIGINT) or CAST(? AS DOUBLE PRECISION).")
		}
	}
	return nil
}
