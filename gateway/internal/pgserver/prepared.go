package pgserver

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/pgcodec"
	"skein/internal/base/sqllex"
	"skein/sql/bind"
	"skein/sqlstate"
)

// maxKeptText bounds the text of an unnamed statement that stays compiled while its connection is idle.
const maxKeptText = 1 << 10

// prepared is a statement of a Parse message.
type prepared struct {
	engine.Typed
	source     string   // the text as the client has sent it, without its password
	declared   []uint32 // the OIDs of the Parse message
	parameters []uint32
	result     *description // as described to the client; nil for a FETCH, whose result is its cursor's

	stmt  *compiler.Statement // valid in epoch
	epoch uint64
}

// Source implements session.Parsed.
func (p *prepared) Source() string { return p.source }

func (c *conn) parse(ctx context.Context, m *pgproto3.Parse) error {
	if m.Name == "" {
		c.statement = nil
	}
	p, err := c.prepare(ctx, m.Query, m.ParameterOIDs)
	if err != nil {
		return err
	}
	if m.Name == "" {
		c.statement = p
	} else if err := c.keep(ctx, m.Name, p); err != nil {
		return err
	}
	c.out.send(&pgproto3.ParseComplete{})
	return nil
}

// keep gives a statement a name in the session. Its constants keep the values that they have now.
func (c *conn) keep(ctx context.Context, name string, p *prepared) error {
	s, err := c.engine.Session(ctx)
	if err != nil {
		return err
	}
	st := p.stmt
	if fixed := st.Bound.WithFixedTimes(ctx, st.Scope.Session, p.Text); fixed != p.Text {
		p.Text, p.stmt = fixed, nil
		p.Forget()
	}
	return s.PrepareParsed(bind.PrepareOf(name, p.Text, st.Bound), p)
}

// prepare compiles a text. A parameter's type is inferred if its OID is missing, or does not determine a Skein type.
func (c *conn) prepare(ctx context.Context, text string, oids []uint32) (*prepared, error) {
	if err := c.admit(ctx, text); err != nil {
		return nil, err
	}
	p := &prepared{Typed: engine.Typed{Text: text, Declared: make([]arrow.DataType, len(oids))}}
	for i, oid := range oids {
		p.Declared[i], _ = pgcodec.ArrowType(oid)
	}
	st, err := c.compiled(ctx, p)
	if err != nil {
		return nil, err
	}
	if st.Script != nil && st.Script.Len() > 0 {
		return nil, sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement").
			WithHint("Send the statements one by one, or as a simple query without parameters.")
	}
	p.source, p.declared, p.parameters = cmp.Or(st.Redacted, text), oids, slices.Clone(oids)
	for i, f := range st.ParameterSchema().Fields() {
		if i == len(p.parameters) {
			p.parameters = append(p.parameters, 0)
		}
		if oid := p.parameters[i]; oid == 0 || oid == unknownOID {
			p.parameters[i] = pgcodec.TypeOf(f).OID
		}
	}
	if _, fetch := st.Bound.Statement.(*bind.Fetch); !fetch {
		p.result = descriptionOf(st)
	}
	return p, nil
}

// unknownOID is the type of a literal without a context.
const unknownOID = 705

// compiled returns a statement for the current metadata and privileges.
func (c *conn) compiled(ctx context.Context, p *prepared) (_ *compiler.Statement, err error) {
	if p.stmt == nil || p.epoch != c.epoch {
		p.stmt, err = c.engine.CompileTyped(ctx, &p.Typed)
		if err == nil && p.needsFixedScales() {
			p.FixedScales = true
			p.stmt, err = c.engine.CompileTyped(ctx, &p.Typed)
		}
		p.epoch = c.epoch
	}
	return p.stmt, err
}

// needsFixedScales reports whether the finalization of an upgrade has changed a result type that the client relies on.
// For example, the root of a decimal was a double before.
func (p *prepared) needsFixedScales() bool {
	return p.result != nil && !p.result.ownScales && p.stmt.Script == nil && p.stmt.Bound.OwnScales && p.check(p.stmt) != nil
}

// check fails unless a statement still has the result columns that were described to the client.
func (p *prepared) check(st *compiler.Statement) error {
	if p.result == nil || p.result.sameTypes(descriptionOf(st)) {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type").
		WithHint("The result columns have changed. Prepare the statement again.").Because(sqlstate.ResultChanged, sqlstate.Object{})
}

// prepared finds a statement of Parse or of SQL's PREPARE.
func (c *conn) prepared(ctx context.Context, name string) (*prepared, error) {
	if name == "" && c.statement != nil {
		return c.statement, nil
	}
	s, err := c.engine.Session(ctx)
	if err != nil {
		return nil, err
	}
	kept, err := s.FindPrepared(name)
	if p, ok := kept.Parsed.(*prepared); ok || err != nil {
		return p, err
	}
	text, arguments := "EXECUTE "+sqllex.QuoteName(name), make([]string, len(kept.ParamTypes))
	for i := range arguments {
		arguments[i] = "$" + strconv.Itoa(i+1)
	}
	if len(arguments) > 0 {
		text += "(" + strings.Join(arguments, ", ") + ")"
	}
	return c.prepare(ctx, text, nil)
}

// parsed returns the statement that a Parse has given a name, or nil.
func (c *conn) parsed(ctx context.Context, name string) *prepared {
	if name == "" {
		return c.statement
	}
	s, err := c.engine.Session(ctx)
	if err != nil {
		return nil
	}
	kept, _ := s.FindPrepared(name) // An unknown name has no Parsed.
	p, _ := kept.Parsed.(*prepared)
	return p
}

// shrink frees what an idle connection need not hold.
func (c *conn) shrink() {
	c.endTurn()
	if p := c.statement; p != nil && len(p.Text) > maxKeptText {
		p.stmt = nil
		p.Forget()
	}
}

func (c *conn) describe(ctx context.Context, m *pgproto3.Describe) error {
	switch m.ObjectType {
	case 'S':
		p, err := c.prepared(ctx, m.Name)
		if err != nil {
			return err
		}
		st, err := c.compiled(ctx, p)
		if err == nil {
			err = p.check(st)
		}
		if err != nil {
			return err
		}
		c.out.send(&pgproto3.ParameterDescription{ParameterOIDs: p.parameters})
		return c.sendDescription(c.resultOf(ctx, st), nil)
	case 'P':
		p, err := c.portalNamed(ctx, m.Name)
		if err != nil {
			return err
		}
		return c.sendDescription(c.resultOf(ctx, p.stmt), p.formats)
	}
	return sqlstate.New(sqlstate.ProtocolViolation, "invalid DESCRIBE message subtype %d", m.ObjectType)
}

// close closes a statement or a portal. An unknown name is not an error.
func (c *conn) close(ctx context.Context, m *pgproto3.Close) error {
	s, err := c.engine.Session(ctx)
	switch {
	case err != nil:
		return err
	case m.ObjectType == 'S' && m.Name == "":
		c.statement = nil
	case m.ObjectType == 'S':
		_ = s.Deallocate(m.Name) // It fails only if there is none.
	case m.ObjectType != 'P':
		return sqlstate.New(sqlstate.ProtocolViolation, "invalid CLOSE message subtype %d", m.ObjectType)
	case m.Name == "":
		c.closePortal()
	default:
		if cursor := s.Cursor(m.Name); cursor != nil {
			cursor.Close()
		}
	}
	c.out.send(&pgproto3.CloseComplete{})
	return nil
}
