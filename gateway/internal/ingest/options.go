package ingest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/tablewrite"
	"skein/sqlstate"
)

// The options of an ingest, by their keys in Request.Options.
const (
	// ingestOnConflict selects the handling of rows whose primary key already exists: error, ignore or replace.
	ingestOnConflict = "skein.on_conflict"
	// ingestWriteID is an idempotency key: retries with the same id store the rows once. It has at most maxWriteID
	// bytes, and must never be reused for other rows.
	ingestWriteID = "skein.write_id"
	// ingestWriteAttempt counts the repetitions, from 0.
	ingestWriteAttempt = "skein.write_attempt"
	// ingestWriteTablets has the comma-separated ids of the table's tablets, as the client read them before the first
	// attempt. The outcome of an attempt is recorded on these tablets, their successors, and tablets added since.
	ingestWriteTablets = "skein.write_tablets"
	// ingestWriteAge is the time in milliseconds since the first attempt began. From it, a tablet determines whether it
	// may have evicted the outcome of an earlier attempt.
	ingestWriteAge = "skein.write_age_ms"
	// ingestPrimaryKey is a JSON array with the key columns of a table that is created.
	ingestPrimaryKey = "skein.primary_key"
	// ingestSortKey is the option sort_key of a table that is created.
	ingestSortKey = "skein.sort_key"
	// ingestColumnTypes is a JSON object with the column types of a new table that Arrow's types do not determine. JSON
	// and JSONB, for example, are sent as text.
	ingestColumnTypes = "skein.column_types"
)

const (
	maxWriteID = 128
	// maxWriteAttempts bounds the retries, because each one queries the outcomes of all earlier attempts.
	maxWriteAttempts = 100
)

// ingestSettings are the options of an ingest.
type ingestSettings struct {
	onConflict  pb.WriteHeader_OnConflict
	write       *tablewrite.IdempotencyKey // nil where the client names none
	primaryKey  []string
	sortKey     string
	columnTypes map[string]string
}

func ingestOptions(options map[string]string) (ingestSettings, error) {
	settings := ingestSettings{onConflict: pb.WriteHeader_ERROR}
	write := tablewrite.IdempotencyKey{}
	for key, value := range options {
		bad := func(want string) error {
			return sqlstate.New(sqlstate.InvalidParameter, "%s of the ingest is %q, not %s", key, value, want)
		}
		switch key {
		case ingestOnConflict:
			mode, ok := map[string]pb.WriteHeader_OnConflict{
				"error": pb.WriteHeader_ERROR, "ignore": pb.WriteHeader_IGNORE, "replace": pb.WriteHeader_REPLACE,
			}[value]
			if !ok {
				return settings, bad("error, ignore or replace")
			}
			settings.onConflict = mode
		case ingestWriteID:
			if value == "" || len(value) > maxWriteID {
				return settings, bad(fmt.Sprintf("a text of 1 to %d bytes", maxWriteID))
			}
			write.ID = value
		case ingestWriteAttempt:
			n, err := strconv.Atoi(value)
			if err != nil || n < 0 || n >= maxWriteAttempts {
				return settings, bad(fmt.Sprintf("a number from 0 to %d", maxWriteAttempts-1))
			}
			write.Attempt = n
		case ingestWriteTablets:
			for _, text := range strings.Split(value, ",") {
				id, err := strconv.ParseUint(text, 10, 64)
				if err != nil {
					return settings, bad("a list of tablet ids")
				}
				write.Tablets = append(write.Tablets, catalog.TabletID(id))
			}
			slices.Sort(write.Tablets)
		case ingestWriteAge:
			age, err := strconv.ParseUint(value, 10, 43) // more would overflow a Duration
			if err != nil {
				return settings, bad("a number of milliseconds")
			}
			write.Began = time.Now().Add(-time.Duration(age) * time.Millisecond)
		case ingestPrimaryKey:
			if json.Unmarshal([]byte(value), &settings.primaryKey) != nil {
				return settings, bad(`a JSON array of names, such as ["id"]`)
			}
		case ingestSortKey:
			settings.sortKey = value
		case ingestColumnTypes:
			if json.Unmarshal([]byte(value), &settings.columnTypes) != nil {
				return settings, bad(`a JSON object of names and types, such as {"body": "jsonb"}`)
			}
		default:
			return settings, sqlstate.New(sqlstate.InvalidParameter, "unknown option %q of the ingest", key).
				WithHint("The options are %s, %s, %s, %s, %s, %s, %s and %s.",
					ingestOnConflict, ingestPrimaryKey, ingestSortKey, ingestColumnTypes,
					ingestWriteID, ingestWriteAttempt, ingestWriteTablets, ingestWriteAge)
		}
	}
	switch {
	case write.ID != "" && write.Tablets != nil:
		settings.write = &write
	case write.ID != "" || write.Tablets != nil || write.Attempt != 0 || !write.Began.IsZero():
		return settings, sqlstate.New(sqlstate.InvalidParameter, "%s, %s and %s of an ingest go together", ingestWriteID, ingestWriteTablets, ingestWriteAttempt)
	}
	return settings, nil
}
