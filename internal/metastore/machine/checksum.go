package machine

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/internal/metastore"
	"skein/internal/metastore/cataloglog"
	"skein/internal/metastore/membership"
)

const cmdChecksum = "checksum"

// Checksum marks the log index at which the replicas compare their records. It changes nothing. It needs the gate
// compat.ConsistencyChecks.
type Checksum struct {
	Check uint64 `json:"check"` // identifies the comparison
}

// Command implements metastore.Request.
func (Checksum) Command() string { return cmdChecksum }

func init() {
	register(local|periodic, func(s *State, _ *Checksum) metastore.Answer { return s.Accepted(nil) })
}

// AsChecksum returns the request of a command that is a Checksum.
func AsChecksum(c MetaCommand) (request Checksum, ok bool) {
	ok = c.Command == cmdChecksum && json.Unmarshal(c.Body, &request) == nil
	return request, ok
}

// RecordSum is a checksum of the meta group's records, in any order. The zero value is that of no records.
//
// During a rolling upgrade, replicas of two releases write the same state in different bytes. The checksum therefore
// ignores the order of fields and the fields with zero values. It omits the records with a release's own wording or
// bookkeeping: answers, counters, the format, and the catalog log. It also omits the nodes' periodic reports.
type RecordSum struct{ Records, Value uint64 }

// Add adds one record.
func (s *RecordSum) Add(key, value []byte) error {
	omitted := []byte{
		recordAnswer, recordCounters, recordFormat, cataloglog.HeadRecord, cataloglog.EntryRecord,
		membership.HeartbeatRecord, membership.ReportRecord, membership.SpaceRecord,
	}
	if len(key) > 0 && slices.Contains(omitted, key[0]) {
		return nil
	}
	var decoded any
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	if err := decoder.Decode(&decoded); err != nil {
		return fmt.Errorf("reading meta record %x: %w", key, err)
	}
	s.Records++
	s.Value += xxhash.Sum64(binary.LittleEndian.AppendUint64(slices.Clip(key), hashJSON(decoded)))
	return nil
}

// hashJSON returns 0 for a zero or empty value.
func hashJSON(value any) uint64 {
	var b []byte
	switch v := value.(type) {
	case bool:
		if v {
			b = []byte("true")
		}
	case json.Number:
		if v != "0" {
			b = []byte(v)
		}
	case string:
		b = []byte(v)
	case []any:
		for _, element := range v {
			b = binary.LittleEndian.AppendUint64(b, hashJSON(element))
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if hash := hashJSON(v[name]); hash != 0 {
				b = binary.LittleEndian.AppendUint64(append(b, name...), hash)
			}
		}
	}
	if len(b) == 0 {
		return 0
	}
	return xxhash.Sum64(b)
}
