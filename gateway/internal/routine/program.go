package routine

import (
	"context"
	"errors"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/sqlstate"
)

// programKey identifies a routine by its definition, and a DO block by its source.
type programKey struct {
	object *catalog.Object
	source string
}

const (
	// treeFactor estimates the memory of a program and its formulas from its source.
	treeFactor = 64
	// maxPrograms bounds the programs that a Run keeps.
	maxPrograms = 256
	blockTitle  = "inline_code_block"
)

// program returns the parsed body of a routine or a DO block, and reserves its memory until release is called.
func (r *Run) program(ctx context.Context, key programKey) (p *plpgsql.Program, release func(), err error) {
	if p := r.programs[key]; p != nil {
		return p, func() {}, nil
	}
	source := key.source
	if key.object != nil {
		source = key.object.Function.Routine.Source
	}
	size := treeFactor * int64(len(source))
	if err := r.memory.Reserve(size); err != nil {
		return nil, nil, err
	}
	release = func() { r.memory.Release(size) }
	if key.object != nil {
		p, err = parseRoutine(ctx, key.object)
	} else {
		p, err = plpgsql.Parse(ctx, source, plpgsql.Signature{Name: blockTitle, Returns: plpgsql.ReturnsVoid})
	}
	switch {
	case err != nil:
		release()
		return nil, nil, err
	case len(r.programs) < maxPrograms:
		r.programs[key], release = p, func() {}
	}
	return p, release, nil
}

func parseRoutine(ctx context.Context, o *catalog.Object) (*plpgsql.Program, error) {
	f := o.Function
	signature := plpgsql.Signature{Name: o.Name, Set: f.Set}
	var outputs []int
	for i, p := range f.Parameters() {
		signature.Parameters = append(signature.Parameters, p.Name)
		if p.Mode.IsOutput() {
			outputs = append(outputs, i)
		}
	}
	switch {
	case f.Routine.Language != catalog.PLpgSQL:
		return plpgsql.ParseSQL(ctx, f.Routine.Source, signature, outputs)
	case o.IsProcedure():
		signature.Returns = plpgsql.ReturnsProcedure
	case outputs != nil:
		signature.Returns = plpgsql.ReturnsOutputs
	case f.IsTrigger():
		signature.Returns = plpgsql.ReturnsTrigger
	case f.Results[0].PseudoType == catalog.VoidType:
		signature.Returns = plpgsql.ReturnsVoid
	}
	return plpgsql.Parse(ctx, f.Routine.Source, signature)
}

// title names a routine in the context of an error, as PostgreSQL does.
func title(o *catalog.Object) string {
	return strings.ReplaceAll(strings.TrimPrefix(o.Signature(), catalog.DefaultSchema+"."), ", ", ",")
}

// Check checks the definition of a routine: its SET clauses, the syntax of its body, and the types of its variables.
// With check_function_bodies off, as in a dump, it leaves out the body. It runs nothing, and needs no Host or Budget.
func Check(ctx context.Context, cfg Config, tx *txn.Transaction, o *catalog.Object, hasNewBody bool) error {
	r := &Run{Config: cfg, notices: notice.From(ctx)}
	r.tx = tx
	settings, err := r.Sessions.Settings(ctx, r.tx)
	if err != nil {
		return err
	}
	if _, err := settingsOf(o.Function, settings); err != nil {
		return err
	}
	if check, _ := settings.Show("check_function_bodies"); check.Value == "off" || !hasNewBody { // The setting exists.
		return nil
	}
	p, err := parseRoutine(ctx, o)
	if err != nil {
		return err
	}
	ctx = sessionctx.WithRoutine(ctx, nil)
	for _, v := range p.Variables {
		if v.Shadows {
			if err := r.extraCheck(ctx, "shadowed_variables", sqlstate.DuplicateAlias, "variable %q shadows a previously defined variable", v.Name); err != nil {
				return err
			}
		}
		if o.Function.SearchPath != nil || v.Type.Like != nil || v.Type.SQL == "" && v.Type.Column == nil {
			continue
		}
		_, err := r.namedType(ctx, v)
		if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
			located := *cause
			located.Where = plpgsql.CompilationContext(o.Name, v.Line)
			return &located
		}
	}
	return nil
}

// extraCheck reports a doubtful construct if plpgsql.extra_errors or plpgsql.extra_warnings asks for that.
func (r *Run) extraCheck(ctx context.Context, check string, code sqlstate.Code, format string, args ...any) error {
	isOn := func(setting string) bool {
		checks := r.setting(ctx, setting)
		return checks == "all" || strings.Contains(checks, check)
	}
	switch {
	case isOn("extra_errors"):
		return sqlstate.New(code, format, args...)
	case isOn("extra_warnings"):
		return r.notify(ctx, "warning", sqlstate.New(code, format, args...))
	}
	return nil
}
