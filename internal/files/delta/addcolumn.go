package delta

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/columnar"
	"skein/internal/types/datum"
)

// addColumn holds the add actions in a batch of a checkpoint. It reads the common fields without JSON, which is slow.
type addColumn struct {
	*columnar.Vector
	file *checkpointFile

	path, size, partition, stats, parsed *columnar.Vector // may be nil
	others                               []int            // children that pass through JSON
	partitionText, statsText             []byte
}

func (f *checkpointFile) addColumn(v *columnar.Vector) *addColumn {
	c := &addColumn{Vector: v, file: f}
	t, ok := v.Type.(*arrow.StructType)
	if !ok {
		return c // Its actions lack their paths.
	}
	for i, child := range v.Children {
		switch name, id := strings.ToLower(t.Field(i).Name), child.Type.ID(); {
		case child.NullCount() == child.Len:
		case name == "path" && id == arrow.STRING:
			c.path = child
		case name == "stats" && id == arrow.STRING:
			c.stats = child
		case name == "size" && id == arrow.INT64:
			c.size = child
		case name == "stats_parsed":
			c.parsed = child
		case name == "partitionvalues" && isTextMap(child):
			c.partition = child
		case name == "path", name == "stats", name == "size", name == "partitionvalues", name == "deletionvector":
			c.others = append(c.others, i)
		}
	}
	return c
}

func isTextMap(v *columnar.Vector) bool {
	if v.Type.ID() != arrow.LIST {
		return false
	}
	entries := v.Children[0].Children
	return len(entries) == 2 && entries[0].Type.ID() == arrow.STRING && entries[1].Type.ID() == arrow.STRING
}

func has(v *columnar.Vector, row int) bool { return v != nil && !v.IsNull(row) }

func textAt(v *columnar.Vector, row int) []byte {
	if !has(v, row) {
		return nil
	}
	return v.BytesAt(row)
}

// partitionAt returns the packed values of c.partition, which are valid until the next call.
func (c *addColumn) partitionAt(row int) []byte {
	text, entries := c.partitionText[:0], c.partition.Children[0].Children
	for k, end := c.partition.Elements(row); k < end; k++ {
		text = pack(text, textAt(entries[0], k), textAt(entries[1], k))
	}
	c.partitionText = text
	return text
}

// at returns an action, which is valid until the next call.
func (c *addColumn) at(row int) (e entry, _ error) {
	var other *fileAction
	for _, i := range c.others {
		if child := c.Children[i]; has(child, row) {
			if other == nil {
				other = new(fileAction)
			}
			name := c.Type.(*arrow.StructType).Field(i).Name
			if convert(map[string]any{name: valueAt(child, row, name)}, other) != nil {
				return e, c.file.malformed("add")
			}
			e = entry{[]byte(other.Path), []byte(other.Stats), packPartition(nil, other.PartitionValues), other.Size, other.DeletionVector}
		}
	}
	if has(c.path, row) {
		e.path = c.path.BytesAt(row)
	}
	if has(c.partition, row) {
		e.partition = c.partitionAt(row)
	}
	if has(c.size, row) {
		e.size = datum.At(c.size, row).(int64)
	}
	if has(c.stats, row) {
		e.stats = c.stats.BytesAt(row)
	}
	if len(e.stats) == 0 && has(c.parsed, row) {
		c.statsText = appendStatistic(c.statsText[:0], c.parsed, row)
		e.stats = c.statsText
	}
	return e, nil
}

// appendStatistic appends a value of stats_parsed in the form of the JSON statistics, or null.
func appendStatistic(to []byte, v *columnar.Vector, row int) []byte {
	if v.IsNull(row) {
		return append(to, "null"...)
	}
	switch t := v.Type.(type) {
	case *arrow.StructType:
		to = append(to, '{')
		for i, child := range v.Children {
			if i > 0 {
				to = append(to, ',')
			}
			to = appendStatistic(append(appendText(to, t.Field(i).Name), ':'), child, row)
		}
		return append(to, '}')
	case *arrow.BooleanType:
		return strconv.AppendBool(to, datum.At(v, row).(bool))
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		return strconv.AppendInt(to, datum.At(v, row).(int64), 10)
	case *arrow.StringType:
		return appendText(to, string(v.BytesAt(row)))
	case *arrow.Float32Type, *arrow.Float64Type:
		if x := datum.At(v, row).(float64); !math.IsNaN(x) && !math.IsInf(x, 0) {
			return strconv.AppendFloat(to, x, 'g', -1, 64)
		}
	case *arrow.Date32Type:
		return appendText(to, time.Unix(datum.At(v, row).(int64)*86400, 0).UTC().Format(time.DateOnly))
	case *arrow.TimestampType:
		return appendText(to, arrow.Timestamp(datum.At(v, row).(int64)).ToTime(t.Unit).Format(time.RFC3339Nano))
	case arrow.DecimalType:
		return fmt.Appendf(to, `"%de%d"`, datum.At(v, row).(decimal128.Num).BigInt(), -t.GetScale())
	}
	return append(to, "null"...)
}

func appendText(to []byte, text string) []byte {
	if !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == '"' || r == '\\' }) {
		return append(append(append(to, '"'), text...), '"')
	}
	quoted, _ := json.Marshal(text) // A string cannot fail.
	return append(to, quoted...)
}
