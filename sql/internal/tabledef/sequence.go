package tabledef

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// serialTypes are the column types that come with a sequence.
var serialTypes = map[string]arrow.DataType{
	"smallserial": catalog.SmallInt, "serial": catalog.Integer, "bigserial": catalog.BigInt,
	"serial2": catalog.SmallInt, "serial4": catalog.Integer, "serial8": catalog.BigInt,
}

// serialColumn returns the column of a definition whose type is a serial type.
func serialColumn(def *pgquery.ColumnDef) (catalog.Column, bool) {
	t := def.TypeName
	dt := serialTypes[strings.Join(syntax.Strings(t.Names), ".")]
	if dt == nil || len(t.ArrayBounds)+len(t.Typmods) > 0 {
		return catalog.Column{}, false
	}
	return catalog.Column{Name: def.Colname, Type: dt, Sequence: &catalog.Sequence{SequenceOptions: sqltype.PlainSequence(dt)}}, true
}

// setSequenceType changes the data type. Bounds at the limits of the old type move to
// those of the new one.
func (b *Binder) setSequenceType(o *catalog.SequenceOptions, dt arrow.DataType, location int32) error {
	if !sqltype.IsInteger(dt) {
		return b.ErrorAt(sqlstate.InvalidParameter, location, "a sequence or identity column must be smallint, integer or bigint, not %s", catalog.TypeName(dt))
	}
	least, greatest := o.TypeRange()
	o.Bits = sqltype.PlainSequence(dt).Bits
	if o.Min == least {
		o.Min, _ = o.TypeRange()
	}
	if o.Max == greatest {
		_, o.Max = o.TypeRange()
	}
	return nil
}

// SequenceOptions applies the options of CREATE or ALTER SEQUENCE to q. It returns the value
// of RESTART and the OWNED BY clause. Each is nil if it is not given.
func (b *Binder) SequenceOptions(q *catalog.Sequence, options []*pgquery.Node) (restart *int64, ownedBy *pgquery.DefElem, err error) {
	given, err := b.sequenceClauses(options, "as", "restart", "owned_by")
	if err != nil {
		return nil, nil, err
	}
	restart, err = b.applyClauses(q, given)
	return restart, given["owned_by"], err
}

// sequenceClauses are the options of a statement by name.
type sequenceClauses map[string]*pgquery.DefElem

// sequenceClauses indexes a list of options. It accepts those that determine the values,
// and the further ones named.
func (b *Binder) sequenceClauses(list []*pgquery.Node, further ...string) (sequenceClauses, error) {
	given := sequenceClauses{}
	for _, n := range list {
		switch def := n.GetDefElem(); {
		case given[def.Defname] != nil:
			return nil, b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		case !slices.Contains(append(further, "start", "increment", "minvalue", "maxvalue", "cache", "cycle"), def.Defname):
			return nil, b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s does not apply here", def.Defname)
		default:
			given[def.Defname] = def
		}
	}
	return given, nil
}

// applyClauses changes the options of a sequence, and returns the value of RESTART if it
// is given. The meta group checks that the options agree with each other.
func (b *Binder) applyClauses(q *catalog.Sequence, given sequenceClauses) (restart *int64, err error) {
	if def := given["as"]; def != nil {
		t, err := sqltype.Resolve(b.Reporter, def.Arg.GetTypeName())
		if err != nil {
			return nil, err
		}
		if err := b.setSequenceType(&q.SequenceOptions, t.DataType, def.Location); err != nil {
			return nil, err
		}
	}
	set := func(name string, to *int64, otherwise int64) {
		switch def := given[name]; {
		case def.GetArg().GetInteger() != nil:
			*to = int64(def.Arg.GetInteger().Ival)
		case def.GetArg() != nil: // the grammar passes large integers as text
			var invalid error
			*to, invalid = strconv.ParseInt(strings.ReplaceAll(def.Arg.GetFloat().GetFval(), "_", ""), 10, 64)
			if invalid != nil {
				err = b.ErrorAt(sqlstate.NumericOutOfRange, def.Location, "option %s must be a bigint", name)
			}
		case def != nil || q.ID == 0:
			*to = otherwise
		}
	}
	set("increment", &q.Increment, 1)
	set("cache", &q.Cache, 1)
	if least, greatest := q.TypeRange(); q.Increment < 0 {
		set("minvalue", &q.Min, least)
		set("maxvalue", &q.Max, -1)
		set("start", &q.Start, q.Max)
	} else {
		set("minvalue", &q.Min, 1)
		set("maxvalue", &q.Max, greatest)
		set("start", &q.Start, q.Min)
	}
	if def := given["cycle"]; def != nil {
		q.Cycle = def.Arg.GetBoolean().GetBoolval()
	}
	if given["restart"] != nil {
		restart = new(int64)
		set("restart", restart, q.Start)
	}
	return restart, err
}

// identity makes a column an identity column with a new sequence.
func (c *creation) identity(column *catalog.Column, k *pgquery.Constraint) error {
	if column.Domain != nil {
		return c.ErrorAt(sqlstate.InvalidParameter, k.Location, "identity column %q cannot have a domain", column.Name).WithHint("Use smallint, integer or bigint.")
	}
	q := &catalog.Sequence{SequenceOptions: sqltype.PlainSequence(catalog.BigInt)}
	given, err := c.sequenceClauses(k.Options, "sequence_name")
	if err := cmp.Or(err, c.setSequenceType(&q.SequenceOptions, column.Type, k.Location)); err != nil {
		return err
	}
	if name := syntax.Strings(given["sequence_name"].GetArg().GetList().GetItems()); len(name) > 0 {
		q.Name = name[len(name)-1]
		if len(name) > 1 && name[0] != c.table.Schema {
			return c.ErrorAt(sqlstate.ObjectNotInState, k.Location, "an identity sequence must be in the schema of its table").
				WithHint("Leave the schema out of SEQUENCE NAME.")
		}
	}
	column.Identity, column.Sequence, column.Nullable = identityKind(k.GeneratedWhen), q, false
	_, err = c.applyClauses(q, given)
	return err
}

// identityKind converts the grammar's code for ALWAYS and BY DEFAULT.
func identityKind(code string) catalog.Identity {
	if code == "a" {
		return catalog.IdentityAlways
	}
	return catalog.IdentityByDefault
}
