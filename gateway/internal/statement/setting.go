package statement

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/planner"
	"skein/sql/bind"
)

const setKind = "set"

func init() {
	register(handler[*bind.Set]{kind: setKind, describe: describeSet, exec: setSetting})
	register(handler[*bind.NoEffect]{kind: setKind, exec: doNothing[*bind.NoEffect]})
	register(handler[*bind.Checkpoint]{kind: setKind, superuser: "run CHECKPOINT", exec: doNothing[*bind.Checkpoint]})
	register(handler[*bind.Show]{kind: "query", describe: describeShow, plan: planShow})
}

func doNothing[S bind.Statement](context.Context, *txn.Transaction, *Executor, S) error { return nil }

// describeSet refuses an unknown setting, so that preparing the statement fails.
func describeSet(b *bind.Set) (d compiler.Description, err error) {
	if b.Name != "" {
		_, err = session.Name(b.Name)
	}
	return d, err
}

// describeShow returns the result schema of SHOW. It refuses an unknown setting.
func describeShow(b *bind.Show) (compiler.Description, error) {
	names := []string{"name", "setting", "description"}
	if b.Name != "" {
		known, err := session.Name(b.Name)
		if err != nil {
			return compiler.Description{}, err
		}
		names = []string{known}
	}
	fields := make([]arrow.Field, len(names))
	for i, name := range names {
		fields[i] = arrow.Field{Name: name, Type: catalog.Text}
	}
	return compiler.Description{Result: arrow.NewSchema(fields, nil)}, nil
}

// setSetting runs SET and RESET.
func setSetting(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.Set) error {
	what := "SET"
	if b.Reset {
		what = "RESET"
	}
	opened, err := e.sessions.Session(ctx)
	if err == nil && (tx == nil || b.Reset || b.Name != session.IsolationSetting) { // The isolation level can be set in a transaction without a session.
		opened, err = e.sessions.Require(ctx, what)
	}
	if err != nil {
		return err
	}
	if b.Name == "" {
		return e.sessions.ResetAll(ctx, tx, opened)
	}
	for ; b != nil && err == nil; b = b.Next {
		_, err = e.sessions.Change(ctx, tx, opened, sessionctx.Change{Name: b.Name, Values: b.Values, Local: b.Local})
	}
	return err
}

// planShow produces the rows of a SHOW.
func planShow(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, b *bind.Show, _ []*planner.Literal) error {
	settings, err := e.sessions.Settings(ctx, tx)
	if err != nil {
		return err
	}
	if b.Name != "" {
		one, err := settings.Show(b.Name)
		q.source = textColumns{{one.Value}}
		return err
	}
	columns := make(textColumns, 3)
	for _, v := range settings.All() {
		for i, text := range []string{v.Name, v.Value, v.Doc} {
			columns[i] = append(columns[i], text)
		}
	}
	q.source = columns
	return nil
}
