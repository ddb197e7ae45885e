package delta

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/sqlstate"
)

// readerFeatures are the features that a table may require.
var readerFeatures = []string{
	"columnMapping", "deletionVectors", "timestampNtz", "typeWidening", "typeWidening-preview", "v2Checkpoint", "vacuumProtocolCheck",
	"variantType", "variantType-preview", "variantShredding", "variantShredding-preview",
}

const (
	maxReaderVersion = 3
	maxDepth         = 50
)

func (s *segment) checkProtocol(p *protocol) error {
	if p.MinReaderVersion < 1 || p.MinReaderVersion > maxReaderVersion {
		return s.unsupported("reader version " + strconv.Itoa(p.MinReaderVersion))
	}
	for _, feature := range p.ReaderFeatures {
		if !slices.Contains(readerFeatures, feature) {
			return s.unsupported("the reader feature " + strconv.Quote(feature))
		}
	}
	return nil
}

func (s *segment) unsupported(what string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "the Delta table %s needs %s, which is not supported", s.table, what)
}

type schema struct {
	mapping    string // name, id or none
	fields     []lake.Field
	physical   []string // the name of each column in partition values and statistics
	partitions []int    // columns
	bounded    []int    // the columns whose statistics a scan reads
	lastID     int32
}

// readBy returns the schema for a scan.
func (s schema) readBy(by lake.Selection) *schema {
	for c, f := range s.fields {
		if f.Kind == lake.Leaf && !f.IsVariant() && by.Reads(f.ID) && !slices.Contains(s.partitions, c) {
			s.bounded = append(s.bounded, c)
		}
	}
	return &s
}

// dataType is a type of the log: the name of a primitive type, or an object.
type dataType struct {
	Type   string
	Fields []struct {
		Name     string
		Type     json.RawMessage
		Metadata struct {
			ID           *int32 `json:"delta.columnMapping.id"`
			PhysicalName string `json:"delta.columnMapping.physicalName"`
		}
	}
	ElementType, KeyType, ValueType json.RawMessage
}

var primitives = map[string]arrow.DataType{
	"boolean": catalog.Boolean, "byte": catalog.SmallInt, "short": catalog.SmallInt, "integer": catalog.Integer, "long": catalog.BigInt,
	"float": catalog.Real, "double": catalog.Double, "string": catalog.Text, "binary": catalog.Bytea, "date": catalog.Date,
	"timestamp": catalog.TimestampTZ, "timestamp_ntz": catalog.Timestamp, "void": catalog.Null, "variant": catalog.JSON,
}

var decimalType = regexp.MustCompile(`^decimal\(\s*\d+\s*,\s*\d+\s*\)$`)

func (s *segment) schemaOf(p *protocol, m *metadata) (*schema, error) {
	if provider := m.Format.Provider; !strings.EqualFold(provider, "parquet") {
		return nil, s.unsupported("the file format " + strconv.Quote(provider))
	}
	out := &schema{mapping: "none"}
	if mode := strings.ToLower(m.Configuration["delta.columnMapping.mode"]); mode != "" && (p.MinReaderVersion == 2 || slices.Contains(p.ReaderFeatures, "columnMapping")) {
		out.mapping = mode
	}
	if !slices.Contains([]string{"none", "name", "id"}, out.mapping) {
		return nil, s.unsupported("the column mapping mode " + strconv.Quote(out.mapping))
	}
	root, err := s.field(out, "", json.RawMessage(m.SchemaString), 0)
	if err != nil {
		return nil, err
	}
	out.fields = root.Children
	if root.Kind != lake.Struct {
		return nil, s.damaged("the schema is not a struct")
	}
	for _, name := range m.PartitionColumns {
		at := slices.IndexFunc(out.fields, func(f lake.Field) bool { return f.Name == name })
		if at < 0 {
			at = slices.IndexFunc(out.fields, func(f lake.Field) bool { return strings.EqualFold(f.Name, name) })
		}
		if at < 0 || out.fields[at].Kind != lake.Leaf || out.fields[at].IsVariant() {
			return nil, s.damaged("the partition column %q is no primitive column of the table", name)
		}
		out.partitions = append(out.partitions, at)
	}
	return out, nil
}

// field converts the type of a named field.
func (s *segment) field(of *schema, name string, text json.RawMessage, depth int) (f lake.Field, _ error) {
	var t dataType
	if json.Unmarshal(text, &t.Type) != nil && json.Unmarshal(text, &t) != nil || depth > maxDepth {
		return f, s.damaged("the schema is malformed or nested more than %d levels deep", maxDepth)
	}
	var parts []json.RawMessage
	switch f.Name = name; {
	case t.Type == "struct":
		f.Kind = lake.Struct
	case t.Type == "array":
		f.Kind, parts = lake.List, []json.RawMessage{t.ElementType}
	case t.Type == "map":
		f.Kind, parts = lake.Map, []json.RawMessage{t.KeyType, t.ValueType}
	case decimalType.MatchString(t.Type):
		f.Type, _ = catalog.ParseType(strings.Join(strings.Fields(t.Type), ""))
	default:
		f.Type = primitives[t.Type]
	}
	if f.Kind == lake.Leaf && f.Type == nil {
		return f, s.unsupported("the type " + strconv.Quote(t.Type) + " for " + strconv.Quote(name))
	}
	for _, part := range parts {
		child, err := s.field(of, name, part, depth+1)
		if err != nil {
			return f, err
		}
		f.Children = append(f.Children, child)
	}
	for _, member := range t.Fields {
		child, err := s.field(of, member.Name, member.Type, depth+1)
		if err != nil {
			return f, err
		}
		of.lastID++
		physical := member.Metadata.PhysicalName
		switch {
		case of.mapping == "none":
			physical = member.Name
		case physical == "" || of.mapping == "id" && member.Metadata.ID == nil:
			return f, s.damaged("the field %q has no column mapping", member.Name)
		}
		child.ID = of.lastID
		if of.mapping == "id" {
			child.ID = *member.Metadata.ID
		} else {
			child.Stored = []string{physical}
		}
		f.Children = append(f.Children, child)
		if depth == 0 {
			of.physical = append(of.physical, physical)
		}
	}
	return f, nil
}
