package flightserver

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"google.golang.org/grpc/metadata"

	"skein/catalog"
)

// javaAgent begins the user agent of Java's clients; the JDBC driver has none of
// its own.
const javaAgent = "grpc-java"

// announced is the schema of parameters as a client is to hear of it. Whatever it
// then sends is converted. The JDBC driver (18.3) writes the milliseconds of
// setTime and setTimestamp into vectors of the announced type without a look at its
// unit, and can fill none of intervals: Java's clients hear of milliseconds and texts.
func announced(ctx context.Context, parameters *arrow.Schema) *arrow.Schema {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	if !slices.ContainsFunc(agent, func(a string) bool { return strings.HasPrefix(a, javaAgent) }) {
		return parameters
	}
	fields := parameters.Fields()
	for i, f := range fields {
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
