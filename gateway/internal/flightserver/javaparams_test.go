package flightserver

import (
	"context"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"google.golang.org/grpc/metadata"

	"skein/catalog"
	"skein/sql/bind"
)

func TestAnnouncedParameters(t *testing.T) {
	types := []arrow.DataType{catalog.BigInt, catalog.Time, catalog.Timestamp, catalog.TimestampTZ, catalog.Interval,
		catalog.Integer, catalog.Decimal(15, 2), catalog.Decimal(16, 2)}
	forJava := []arrow.DataType{
		catalog.BigInt, arrow.FixedWidthTypes.Time32ms, &arrow.TimestampType{Unit: arrow.Millisecond},
		&arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: "UTC"}, catalog.Text,
		catalog.Double, catalog.Double, catalog.Decimal(16, 2),
	}
	fields := make([]arrow.Field, len(types))
	for i, dt := range types {
		fields[i] = arrow.Field{Name: "$1", Type: dt, Nullable: true}
	}
	parameters := arrow.NewSchema(fields, nil)
	for agent, want := range map[string][]arrow.DataType{
		"": types, "grpc-go/1.71.0": types,
		"grpc-java-netty/1.71.0": forJava, "JDBC Flight SQL Driver 19.0.0 grpc-java-netty/1.79.0": forJava,
	} {
		ctx := metadata.NewIncomingContext(context.Background(), metadata.Pairs("user-agent", agent))
		for i, f := range announcedParameters(ctx, parameters, func(int) bind.ParamUse { return bind.ParamMatched | bind.ParamOrdered }).Fields() {
			if !arrow.TypeEqual(f.Type, want[i]) {
				t.Errorf("%q hears of a %s, not %s", agent, f.Type, want[i])
			}
		}
	}
	if !arrow.TypeEqual(parameters.Field(2).Type, catalog.Timestamp) {
		t.Error("the statement's own schema was changed")
	}
}
