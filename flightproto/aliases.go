package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/plancodec"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/lru"
	"skein/planner"
)

// UnknownKeyError is [wire.UnknownKeyError].
type UnknownKeyError = wire.UnknownKeyError

// Reason is [wire.Reason].
type Reason = wire.Reason

// These names are documented with [wire.NoReason].
const (
	NoReason      = wire.NoReason
	StaleMetadata = wire.StaleMetadata
	TabletMoved   = wire.TabletMoved
	TabletSplit   = wire.TabletSplit
	NotStarted    = wire.NotStarted
	Reservation   = wire.Reservation
	Cancelled     = wire.Cancelled
	Unavailable   = wire.Unavailable
	UnknownPlan   = wire.UnknownPlan
)

// ReasonError is [wire.ReasonError].
type ReasonError = wire.ReasonError

// WithReason calls [wire.WithReason].
func WithReason(reason Reason, err error) error { return wire.WithReason(reason, err) }

// ReasonOf calls [wire.ReasonOf].
func ReasonOf(err error) Reason { return wire.ReasonOf(err) }

// TabletReplaced calls [wire.TabletReplaced].
func TabletReplaced(table *catalog.Table, tablet catalog.TabletID) error {
	return wire.TabletReplaced(table, tablet)
}

// ToStatus calls [wire.ToStatus].
func ToStatus(err error) error { return wire.ToStatus(err) }

// FromStatus calls [wire.FromStatus].
func FromStatus(err error) error { return wire.FromStatus(err) }

// EncodeExpr calls [plancodec.EncodeExpr].
func EncodeExpr(e planner.Expr) (*pb.Expr, error) { return plancodec.EncodeExpr(e) }

// DecodeExpr calls [plancodec.DecodeExpr].
func DecodeExpr(e *pb.Expr) (planner.Expr, error) { return plancodec.DecodeExpr(e) }

// FixedRecord calls [arrowipc.FixedRecord].
func FixedRecord(schema *arrow.Schema, m *flight.FlightData) arrow.RecordBatch {
	return arrowipc.FixedRecord(schema, m)
}

// Version is [wire.Version].
const Version = wire.Version

// These names are documented with [wire.MaxMessageBytes].
const (
	MaxMessageBytes       = wire.MaxMessageBytes
	MaxPlanBytes          = wire.MaxPlanBytes
	MaxTicketBytes        = wire.MaxTicketBytes
	MaxAuthorizationBytes = wire.MaxAuthorizationBytes
)

// VersionError is [wire.VersionError].
type VersionError = wire.VersionError

// SizeError is [wire.SizeError].
type SizeError = wire.SizeError

// ChecksumError is [wire.ChecksumError].
type ChecksumError = wire.ChecksumError

// MalformedError is [wire.MalformedError].
type MalformedError = wire.MalformedError

// Encode calls [wire.Encode].
func Encode(m proto.Message, limit int) ([]byte, error) { return wire.Encode(m, limit) }

// Decode calls [wire.Decode].
func Decode(data []byte, m proto.Message, limit int) error { return wire.Decode(data, m, limit) }

// EnvelopeIn calls [wire.EnvelopeIn].
func EnvelopeIn(data []byte, m proto.Message) (envelope []byte, err error) {
	return wire.EnvelopeIn(data, m)
}

// DataCheck is [arrowipc.DataCheck].
type DataCheck = arrowipc.DataCheck

// NewDataCheck calls [arrowipc.NewDataCheck].
func NewDataCheck(limit int64) *DataCheck { return arrowipc.NewDataCheck(limit) }

// TableResolver is [plancodec.TableResolver].
type TableResolver = plancodec.TableResolver

// EncodeRanges calls [plancodec.EncodeRanges].
func EncodeRanges(ranges []planner.TabletRange) []*pb.TabletRange {
	return plancodec.EncodeRanges(ranges)
}

// DecodeRanges calls [plancodec.DecodeRanges].
func DecodeRanges(ranges []*pb.TabletRange) []planner.TabletRange {
	return plancodec.DecodeRanges(ranges)
}

// EncodeFragment calls [plancodec.EncodeFragment].
func EncodeFragment(f *planner.Fragment, generation uint64) (*pb.Fragment, error) {
	return plancodec.EncodeFragment(f, generation)
}

// DecodeFragment calls [plancodec.DecodeFragment].
func DecodeFragment(p *pb.Fragment, tables TableResolver) (*planner.Fragment, error) {
	return plancodec.DecodeFragment(p, tables)
}

// EncodeExchange calls [plancodec.EncodeExchange].
func EncodeExchange(x *planner.Exchange, producerAddress string) (*pb.Exchange, error) {
	return plancodec.EncodeExchange(x, producerAddress)
}

// DecodeExchange calls [plancodec.DecodeExchange].
func DecodeExchange(p *pb.Exchange) (*planner.Exchange, error) { return plancodec.DecodeExchange(p) }

// Digest is [plancodec.Digest].
type Digest = plancodec.Digest

// DigestOf calls [plancodec.DigestOf].
func DigestOf(program []byte) Digest { return plancodec.DigestOf(program) }

// EncodeProgram calls [plancodec.EncodeProgram].
func EncodeProgram(program *pb.Program) ([]byte, Digest, error) {
	return plancodec.EncodeProgram(program)
}

// DecodeProgram calls [plancodec.DecodeProgram].
func DecodeProgram(raw []byte, digest Digest) (*pb.Program, error) {
	return plancodec.DecodeProgram(raw, digest)
}

// DigestFrom calls [plancodec.DigestFrom].
func DigestFrom(raw []byte) (Digest, error) { return plancodec.DigestFrom(raw) }

// EncodeParameters calls [plancodec.EncodeParameters].
func EncodeParameters(values []*planner.Literal) ([]*pb.Literal, error) {
	return plancodec.EncodeParameters(values)
}

// DecodeParameters calls [plancodec.DecodeParameters].
func DecodeParameters(list []*pb.Literal) ([]*planner.Literal, error) {
	return plancodec.DecodeParameters(list)
}

// EncodeType calls [plancodec.EncodeType].
func EncodeType(dt arrow.DataType) (*pb.Type, error) { return plancodec.EncodeType(dt) }

// DecodeType calls [plancodec.DecodeType].
func DecodeType(t *pb.Type) (arrow.DataType, error) { return plancodec.DecodeType(t) }

// EncodeSchema calls [plancodec.EncodeSchema].
func EncodeSchema(s *arrow.Schema) (*pb.Schema, error) { return plancodec.EncodeSchema(s) }

// DecodeSchema calls [plancodec.DecodeSchema].
func DecodeSchema(s *pb.Schema) (*arrow.Schema, error) { return plancodec.DecodeSchema(s) }

// Cache is an LRU cache, bounded in entries and in bytes.
type Cache[K comparable, V any] struct{ *lru.Cache[K, V] }

// CacheStats holds the size and the counters of a Cache.
type CacheStats = lru.CacheStats

// NewCache returns an empty cache of at least one entry.
func NewCache[K comparable, V any](maxEntries int, maxBytes int64) *Cache[K, V] {
	return &Cache[K, V]{lru.New[K, V](maxEntries, maxBytes)}
}
