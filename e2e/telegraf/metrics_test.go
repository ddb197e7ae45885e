package telegraf

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// The values are spelled as in InfluxDB's line protocol.
var (
	measurements = []string{"cpu", "Disk-IO", `net\ stat.ü`}
	tagValues    = []string{"a", "b", `two\ words`, `a\,b\=c`, "it's", "😀", "12"}
	fieldValues  = [][]string{
		{"0", "-0.1", "0.30000000000000004", "1e15", "-1.7976931348623157e308", "5e-324"},
		{"0i", "-9223372036854775808i", "9223372036854775807i"},
		{"0u", "9223372036854775808u", "18446744073709551615u"},
		{"true", "false"},
		{`""`, `"a \"b\" \\ 'c'"`, `"ü 😀"`, `"\\N"`, `"` + strings.Repeat("long ", 500) + `"`},
	}
)

// metrics draws batches. Each of the first ones has a tag and fields that the earlier ones lack, so Telegraf adds columns.
type metrics struct {
	random  *rand.Rand
	clock   time.Time // gives each metric a time of its own, by which the tables are ordered
	batches int
	names   []string // of the measurements
	host    string   // begins each value of the tag host
}

const growingBatches = 8

func newMetrics() *metrics {
	return &metrics{names: measurements, random: rand.New(rand.NewPCG(*seed, 0)), clock: time.Date(2026, 3, 29, 0, 59, 0, 0, time.UTC)}
}

func (m *metrics) batch(n int) string {
	m.batches = min(m.batches+1, growingBatches)
	var text strings.Builder
	for range n {
		series := m.pick(m.names) + ",host=" + m.host + m.pick(tagValues)
		if tag := m.random.IntN(m.batches + 1); tag > 0 {
			series += fmt.Sprintf(",Tag-%d=%s", tag, m.pick(tagValues))
		}
		fields := fmt.Sprint("user=", m.random.Float64()) // The name is a keyword of SQL.
		for field := range len(fieldValues) + 2*m.batches {
			if m.random.IntN(3) > 0 {
				fields += fmt.Sprintf(",Field.%d=%s", field, m.pick(fieldValues[field%len(fieldValues)]))
			}
		}
		text.WriteString(m.line(series, fields))
	}
	return text.String()
}

func (m *metrics) line(series, fields string) string {
	m.clock = m.clock.Add(time.Millisecond + time.Duration(m.random.Int64N(int64(time.Second))))
	return fmt.Sprintln(series, fields, m.clock.UnixNano())
}

func (m *metrics) pick(values []string) string { return values[m.random.IntN(len(values))] }
