package fingerprint

import (
	"encoding/binary"
	"hash/fnv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/sqlstate"
)

// Of returns FNV-1a over the column names, each preceded by its length. It
// ignores types, because one exchange may travel in several encodings.
func Of(schema *arrow.Schema) uint64 {
	h := fnv.New64a()
	var length [4]byte
	for i := range schema.NumFields() {
		name := schema.Field(i).Name
		binary.LittleEndian.PutUint32(length[:], uint32(len(name)))
		h.Write(length[:])
		h.Write([]byte(name))
	}
	return h.Sum64()
}

// Check fails with SQLSTATE 08P01 unless a schema has the fingerprint that the
// plan gives for an exchange. A planned fingerprint of 0 accepts every schema.
func Check(exchange uint32, planned uint64, schema *arrow.Schema) error {
	if planned == 0 || Of(schema) == planned {
		return nil
	}
	names := make([]string, schema.NumFields())
	for i := range names {
		names[i] = schema.Field(i).Name
	}
	return sqlstate.New(sqlstate.ProtocolViolation, "exchange %d has schema fingerprint %016x, but the plan expects %016x", exchange, Of(schema), planned).
		WithDetail("The columns received are %.64q.", names[:min(len(names), maxShown)]).
		WithHint("The sender and the receiver disagree about the plan. Run the statement again.")
}

// maxShown bounds the column names in an error, which must fit in a gRPC trailer.
const maxShown = 16
