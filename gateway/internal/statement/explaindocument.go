package statement

import (
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"skein/planner"
)

// document is a part of an explanation in the structure of PostgreSQL's formats XML and YAML, from which tools draw a tree.
type document []property

// property has a string, a number, a document, or a list of the documents of plan nodes.
type property struct {
	name  string
	value any
}

// with adds a property unless its value is nil or "".
func (d document) with(name string, value any) document {
	switch v := value.(type) {
	case string:
		if v == "" {
			return d
		}
	case *uint64:
		if v == nil {
			return d
		}
		value = *v
	case *float64:
		if v == nil {
			return d
		}
		value = *v
	case []document:
		if len(v) == 0 {
			return d
		}
	}
	return append(d, property{name, value})
}

// document returns the explanation with one root node. That is the statement itself, unless it is a single query.
func (x *explanation) document() document {
	var queries []document
	for _, p := range x.Plans {
		tree := planTree{stages: p.Stages, shown: map[int]bool{}}
		queries = append(queries, tree.stage(1).with("Subplan Name", p.Step))
	}
	root := document{}.with("Node Type", x.Statement).with("Relation Name", x.Table).with("Write Path", x.WritePath).with("WAL", x.WAL)
	if x.Changed != nil {
		root = root.with("Actual Rows", *x.Changed)
	}
	if root = root.with("Plans", queries); x.Table == "" && len(queries) == 1 {
		root = queries[0]
	}
	out := document{{"Plan", root}}
	var settings document
	for _, name := range slices.Sorted(maps.Keys(x.Settings)) {
		settings = append(settings, property{name, x.Settings[name]})
	}
	if settings != nil {
		out = out.with("Settings", settings)
	}
	return out.with("Planning Time", x.PlanningTime).with("Execution Time", x.ExecutionTime)
}

// planTree joins the stages of a plan. A stage appears below the first exchange that reads it.
type planTree struct {
	stages []*planner.ExplainedStage
	shown  map[int]bool
}

func (t planTree) stage(id int) document {
	t.shown[id] = true
	return t.node(t.stages[id-1].Root, id)
}

func (t planTree) node(op *planner.ExplainedOperator, stage int) document {
	d := document{}.with("Node Type", op.Name).with("Detail", op.Detail).with("Stage", stage).with("Plan Rows", op.EstimatedRows)
	if a := op.Actual; a != nil { // The rows are a sum, so they count as one loop.
		d = d.with("Actual Total Time", a.Time).with("Actual Rows", a.Rows).with("Actual Loops", min(a.Ran, 1))
		if b := a.Buffers; b != nil {
			d = d.with("Shared Hit Blocks", b.Hit).with("Shared Read Blocks", b.Read).with("Temp Written Blocks", b.TempWritten)
		}
	}
	var inputs []document
	for _, input := range op.Inputs {
		inputs = append(inputs, t.node(input, stage))
	}
	if op.From > 0 {
		if d = d.with("From Stage", op.From); !t.shown[op.From] {
			inputs = append(inputs, t.stage(op.From))
		}
	}
	return d.with("Plans", inputs)
}

func (d document) xml() string {
	var b strings.Builder
	b.WriteString(`<explain xmlns="http://www.postgresql.org/2009/explain">` + "\n")
	writeElement(&b, property{"Query", d}, "  ")
	return b.String() + "</explain>"
}

func writeElement(b *strings.Builder, p property, indent string) {
	tag := strings.ReplaceAll(p.name, " ", "-")
	b.WriteString(indent + "<" + tag + ">")
	children, nested := p.value.(document)
	if plans, ok := p.value.([]document); ok {
		for _, plan := range plans {
			children, nested = append(children, property{"Plan", plan}), true
		}
	}
	if nested {
		b.WriteByte('\n')
		for _, child := range children {
			writeElement(b, child, indent+"  ")
		}
		b.WriteString(indent)
	} else {
		_ = xml.EscapeText(b, []byte(scalarText(p.value))) // A Builder never fails.
	}
	b.WriteString("</" + tag + ">\n")
}

func (d document) yaml() string {
	var b strings.Builder
	writeMapping(&b, d, "- ", "  ")
	return strings.TrimSuffix(b.String(), "\n")
}

// writeMapping begins the first property with first, and the others with indent.
func writeMapping(b *strings.Builder, d document, first, indent string) {
	for _, p := range d {
		b.WriteString(first + p.name + ":")
		switch first = indent; v := p.value.(type) {
		case document:
			b.WriteByte('\n')
			writeMapping(b, v, indent+"  ", indent+"  ")
		case []document:
			b.WriteByte('\n')
			for _, item := range v {
				writeMapping(b, item, indent+"  - ", indent+"    ")
			}
		case string:
			b.WriteString(" " + strconv.Quote(v) + "\n")
		default:
			b.WriteString(" " + scalarText(v) + "\n")
		}
	}
}

func scalarText(value any) string {
	if ms, ok := value.(float64); ok {
		return strconv.FormatFloat(ms, 'f', 3, 64)
	}
	return fmt.Sprint(value)
}
