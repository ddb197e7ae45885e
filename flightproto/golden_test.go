package flightproto_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/internal/wiretest"
	"skein/flightproto/pb"
	"skein/internal/base/keyrange"
	"skein/planner"
)

// golden compares a text with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	had, have := strings.Split(string(want), "\n"), strings.Split(got, "\n")
	for _, line := range had {
		if !slices.Contains(have, line) {
			t.Errorf("%s: gone or changed: %s", name, line)
		}
	}
	for _, line := range have {
		if !slices.Contains(had, line) {
			t.Errorf("%s: new, to be kept with -update: %s", name, line)
		}
	}
}

// TestFieldsGolden has the bytes of every field of every message: a number or a type
// that changes would be read by other releases as something else.
func TestFieldsGolden(t *testing.T) {
	var out strings.Builder
	for i := range pb.File_skein_proto.Messages().Len() {
		m := pb.File_skein_proto.Messages().Get(i)
		for k := range m.Fields().Len() {
			f := m.Fields().Get(k)
			raw, err := proto.Marshal(onlyField(m, f))
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&out, "%s.%s %x\n", m.Name(), f.Name(), raw)
		}
		for k := range m.Enums().Len() {
			e := m.Enums().Get(k)
			for v := range e.Values().Len() {
				fmt.Fprintf(&out, "%s.%s.%s = %d\n", m.Name(), e.Name(), e.Values().Get(v).Name(), e.Values().Get(v).Number())
			}
		}
	}
	golden(t, "fields.txt", out.String())
}

// onlyField is a message with one field, of which lists and maps have one element.
func onlyField(m protoreflect.MessageDescriptor, f protoreflect.FieldDescriptor) proto.Message {
	out := dynamicpb.NewMessage(m)
	var v protoreflect.Value
	switch f.Kind() {
	case protoreflect.MessageKind:
		v = protoreflect.ValueOfMessage(dynamicpb.NewMessage(f.Message()))
	case protoreflect.EnumKind:
		v = protoreflect.ValueOfEnum(1)
	case protoreflect.BoolKind:
		v = protoreflect.ValueOfBool(true)
	case protoreflect.StringKind:
		v = protoreflect.ValueOfString("x")
	case protoreflect.BytesKind:
		v = protoreflect.ValueOfBytes([]byte("x"))
	case protoreflect.DoubleKind:
		v = protoreflect.ValueOfFloat64(1)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		v = protoreflect.ValueOfInt32(1)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		v = protoreflect.ValueOfInt64(1)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		v = protoreflect.ValueOfUint32(1)
	default:
		v = protoreflect.ValueOfUint64(1)
	}
	if f.IsList() {
		list := out.Mutable(f).List()
		list.Append(v)
		return out
	}
	out.Set(f, v)
	return out
}

// everyOperator is a fragment in which every field that a plan can have is set.
func everyOperator() *planner.Fragment {
	column := &planner.Column{Index: 3, Name: "c", DataType: catalog.BigInt, Null: true}
	number := &planner.Literal{Value: int64(-5), DataType: catalog.BigInt}
	literals := []*planner.Literal{
		{Value: true, DataType: catalog.Boolean}, number, {Value: 2.5, DataType: catalog.Double}, {Value: "text", DataType: catalog.Text},
		{Value: []byte{7}, DataType: catalog.Bytea}, {Value: decimal128.New(8, 9), DataType: catalog.Decimal(38, 10)},
		{Value: arrow.MonthDayNanoInterval{Months: 1, Days: 2, Nanoseconds: 3}, DataType: catalog.Interval},
		{DataType: catalog.TimestampTZ}, {DataType: arrow.ListOf(catalog.Text)},
	}
	condition := &planner.Case{
		Whens:    []planner.When{{Cond: &planner.InList{Arg: column, List: literals, Negate: true}, Then: &planner.Param{Ordinal: 4, DataType: catalog.BigInt}}},
		Else:     &planner.Cast{Arg: &planner.Call{Func: "+", Args: []planner.Expr{column, number}, Null: true, DataType: catalog.BigInt}, DataType: catalog.Integer},
		DataType: catalog.Boolean,
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "f", Type: catalog.PhysicalType(catalog.Decimal(15, 3)), Nullable: true}}, nil)
	keys := []planner.SortKey{{Column: 1, Descending: true, NullsFirst: true}}
	aggregate := planner.FinalAggregate{GroupBy: []int{1, 2}, Schema: schema, Calls: []planner.AggCall{{
		Func: planner.Sum, Arg: 6, Args: []int{7}, Distinct: true, OrderBy: keys, DataType: catalog.BigInt, Name: "total",
	}}}
	partial := planner.PartialAggregate(aggregate)
	complete := planner.CompleteAggregate{GroupBy: aggregate.GroupBy, Calls: aggregate.Calls, Schema: aggregate.Schema}
	table := wiretest.SampleTable()
	table.Version = 17
	bound := func(kind planner.BoundKind) planner.FrameBound { return planner.FrameBound{Kind: kind, Offset: number} }
	return &planner.Fragment{
		ID: 5, Assignment: planner.Assignment{Tablet: 21}, EstimatedRows: 100, EstimatedBytes: 2000, MaxSpill: 30_000,
		Operators: []planner.Operator{
			&planner.TabletScan{Table: table, Tablet: 21, Projection: []int{2, 1}, Filter: condition},
			&planner.FileScan{Schema: schema, Projection: []int{0}, Filter: column, Files: []planner.File{{
				URL: "/a", Size: 17, Version: "v", Layout: []byte("{}"), Parts: []planner.FilePart{{Index: 18, Rows: 19, Bytes: 20}},
			}}},
			&planner.FileScan{Schema: schema, PacksPaths: true, Files: []planner.File{{URL: "/a", Parts: []planner.FilePart{{}}}}},
			&planner.FileWrite{URL: "/b/", ID: "id", Loan: []byte("{}"), TableFields: []byte("[]"), Schema: schema, PartitionBy: []int{1}, Format: planner.FileFormat{
				Name: "csv", Compression: "gzip", Delimiter: ";", Null: "NA", NoHeader: true,
			}},
			&planner.ValuesSource{Schema: schema, Rows: [][]planner.Expr{{number}}},
			&planner.ExchangeSource{Exchange: 8, Input: 1, Schema: schema},
			&planner.FilterOp{Predicate: column},
			&planner.ProjectOp{Exprs: []planner.Expr{column}, Schema: schema},
			&partial, &aggregate, &complete,
			&planner.HashJoin{
				Strategy: planner.Broadcast, Kind: planner.LeftJoin, Build: planner.BuildLeft, Residual: column, Schema: schema,
				On: []planner.JoinKey{{Left: 1, Right: 2, NullSafe: true}},
			},
			&planner.WindowOp{PartitionBy: []int{1}, OrderBy: keys, Schema: schema, Calls: []planner.WindowCall{{
				Func: planner.Lag, Args: []int{3}, DataType: catalog.BigInt, Name: "before",
				Frame: planner.Frame{Mode: planner.RowsFrame, Exclude: planner.ExcludeTies, Zone: "Europe/Berlin", Start: bound(planner.Preceding), End: bound(planner.Following)},
			}}},
			&planner.WindowOp{Schema: schema, Calls: []planner.WindowCall{{
				Func: "array_agg", Args: []int{3}, Distinct: true, OrderBy: keys, DataType: catalog.BigInt,
			}}},
			&planner.WindowOp{Schema: schema, Calls: []planner.WindowCall{{Func: planner.LastValue, Args: []int{3}, IgnoreNulls: true, DataType: catalog.BigInt}}},
			&planner.UnionAll{Inputs: 2, Schema: schema},
			&planner.MergeSort{Keys: keys, Limit: 11, Sorted: true},
			&planner.TopK{K: 12, Keys: keys, Ties: keys, First: 6, Refill: true},
			&planner.LimitOp{Limit: 13, Offset: 14},
			&planner.UnnestOp{Lists: 1, Outer: true, Schema: schema},
			&planner.TabletWrite{Table: wiretest.SampleTable(), Tablet: 21, MaxRows: 15, MaxBytes: 16},
			&planner.TabletScan{Table: &catalog.Table{ID: 22, Draft: true}, Tablet: 21},
			&planner.ExchangeSink{Exchange: 9},
			&planner.TabletScan{Table: &catalog.Table{ID: 22, Draft: true, AsOf: 24, ChangesAfter: 23}, Tablet: 21},
			&planner.TabletScan{
				Table: table, Tablet: 21, Ranges: []planner.TabletRange{{Tablet: 21, FirstRow: 25, EndRow: 26}}, Share: 27, Peers: []planner.ScanPeer{{Node: 28, Share: 29}},
			},
			&planner.TabletWrite{Table: table, Tablet: 21, Group: &planner.WriteGroup{Tablets: []catalog.TabletID{21, 30}, RunRows: 31}},
			&planner.HashJoin{Strategy: planner.Broadcast, Kind: planner.LeftJoin, Build: planner.BuildRight, Nearest: keys, Schema: schema},
			&planner.TabletScan{Table: table, Tablet: 21, Keys: &keyrange.Filter{Column: 1, Set: keyrange.Set{Bounds: keyrange.Bounds{-32}, First: true}}},
			&planner.TabletScan{Table: table, Tablet: 21, InOrder: true},
			&planner.FileScan{Schema: schema, InOrder: true},
			&planner.UnionAll{Inputs: 2, Schema: schema, InOrder: true},
			&planner.TabletWrite{Table: table, Tablet: 21, Group: &planner.WriteGroup{Tablets: []catalog.TabletID{21}, InOrder: true}},
			&planner.KeySample{Keys: keys, Rows: 33},
			&planner.RangeNumber{Keys: keys, Ranges: 34, Schema: schema},
			&planner.RangeSummary{Window: &planner.WindowOp{Schema: schema}, Range: 35, Edge: 36},
			&planner.RangeWindow{Window: &planner.WindowOp{Schema: schema, Sorted: true}, Range: 37, Edge: 38},
		},
	}
}

// TestPlanGolden has the bytes of a plan with everything in it, by operator: what a
// field says must not change either.
func TestPlanGolden(t *testing.T) {
	fragment, err := flightproto.EncodeFragment(everyOperator(), 6)
	if err != nil {
		t.Fatal(err)
	}
	exchange, err := flightproto.EncodeExchange(&planner.Exchange{
		ID: 1, Producer: 2, Consumer: 3, Kind: planner.HashRepartitionExchange, Keys: []int{4}, Partition: 5, Partitions: 6,
		Schema: wiretest.SampleTable().ArrowSchema(), Fingerprint: 7, Public: true, Grain: 9,
	}, "127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	exchange.StreamSchema, exchange.ProducerGeneration = []byte("schema"), 8 // which gateways add
	byTablet, err := flightproto.EncodeExchange(&planner.Exchange{
		ID: 1, Producer: 2, Consumer: 3, Kind: planner.HashRepartitionExchange, Keys: []int{4}, Partition: 5, Partitions: 6,
		Schema: wiretest.SampleTable().ArrowSchema(), Buckets: 256, BucketLow: 10, BucketHigh: 11, AwaitsKeys: true, SpreadsNulls: true,
		Spread: []*planner.Literal{{Value: int64(11), DataType: catalog.BigInt}}, Copied: []*planner.Literal{{Value: "b", DataType: catalog.Text}},
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	toWriter, err := flightproto.EncodeExchange(&planner.Exchange{
		ID: 1, Producer: 2, Consumer: 3, Kind: planner.HashRepartitionExchange, Partitions: 6,
		Schema: wiretest.SampleTable().ArrowSchema(), ToWriter: true, RunRows: 7, KeyLow: []byte{8},
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	toRanges, err := flightproto.EncodeExchange(&planner.Exchange{
		Kind: planner.HashRepartitionExchange, Schema: arrow.NewSchema(nil, nil), MoreBuckets: []planner.BucketRange{{Low: 1, High: 2}}, MoreKeyLows: [][]byte{{3}},
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	byKeys, err := flightproto.EncodeExchange(&planner.Exchange{
		Kind: planner.HashRepartitionExchange, Schema: arrow.NewSchema(nil, nil), Ranges: &keyrange.Map{Bounds: keyrange.Bounds{-1}, Owners: []int32{2, 3}},
	}, "")
	if err != nil {
		t.Fatal(err)
	}
	several, err := flightproto.EncodeFragment(&planner.Fragment{SpillShares: 3}, 0)
	if err != nil {
		t.Fatal(err)
	}
	dense, err := flightproto.EncodeFragment(&planner.Fragment{Operators: []planner.Operator{
		&planner.PartialAggregate{Schema: arrow.NewSchema(nil, nil), DenseLow: -1, DenseCount: 2},
	}}, 0)
	if err != nil {
		t.Fatal(err)
	}
	textFile, err := flightproto.EncodeFragment(&planner.Fragment{Operators: []planner.Operator{
		&planner.FileWrite{Schema: arrow.NewSchema(nil, nil), ForceQuote: []string{"a"}, Format: planner.FileFormat{
			DateFormat: "%d", TimestampFormat: "%H", Zone: "UTC", Array: true, Quote: "'", Escape: `\`, LineEnd: "\r",
		}},
	}}, 0)
	if err != nil {
		t.Fatal(err)
	}
	set := map[protoreflect.FullName]bool{}
	noteFields(textFile.ProtoReflect(), set)
	noteFields(dense.ProtoReflect(), set)
	noteFields(several.ProtoReflect(), set)
	noteFields(toRanges.ProtoReflect(), set)
	noteFields(byKeys.ProtoReflect(), set)
	noteFields(toWriter.ProtoReflect(), set)
	noteFields(fragment.ProtoReflect(), set)
	noteFields(exchange.ProtoReflect(), set)
	noteFields(byTablet.ProtoReflect(), set)
	for _, m := range []protoreflect.MessageDescriptor{fragment.ProtoReflect().Descriptor(), exchange.ProtoReflect().Descriptor()} {
		mustBeSet(t, m, set, map[protoreflect.FullName]bool{})
	}
	var out strings.Builder
	line := func(name string, m proto.Message) {
		raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s %x\n", name, raw)
	}
	for i, op := range fragment.GetOperators() {
		if scan := op.GetFileScan(); scan != nil {
			scan.Layouts = []byte("deflated") // the compressor's output depends on Go's version
		}
		line(strings.TrimPrefix(fmt.Sprintf("%T", everyOperator().Operators[i]), "*physical."), op)
	}
	fragment.Operators = nil
	line("Fragment", fragment)
	line("Fragment of several tablets", several)
	line("Exchange", exchange)
	line("Exchange by tablet", byTablet)
	line("Exchange to writer", toWriter)
	line("Exchange to several ranges", toRanges)
	line("Exchange by key ranges", byKeys)
	golden(t, "plan.txt", out.String())
}

// noteFields collects the fields that are set in a message.
func noteFields(m protoreflect.Message, set map[protoreflect.FullName]bool) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		set[f.FullName()] = true
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				noteFields(v.List().Get(i).Message(), set)
			}
		default:
			noteFields(v.Message(), set)
		}
		return true
	})
}

// mustBeSet checks that every field of a kind of message, and of those in it, is set.
func mustBeSet(t *testing.T, m protoreflect.MessageDescriptor, set, seen map[protoreflect.FullName]bool) {
	t.Helper()
	if seen[m.FullName()] {
		return
	}
	seen[m.FullName()] = true
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if !set[f.FullName()] {
			t.Errorf("the sample plan has no %s", f.FullName())
		}
		if f.Message() != nil {
			mustBeSet(t, f.Message(), set, seen)
		}
	}
}

// TestEnvelopeGolden has the bytes of an authorization.
func TestEnvelopeGolden(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	envelope, err := authorityAt(at, "", 1, 2).Sign(flightproto.Claims{User: "ann", Roles: []string{"reader"}, Subject: "q.1", Expires: at.Add(time.Hour), Pull: "1/2"})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "envelope.hex", hex.EncodeToString(envelope)+"\n")
}
