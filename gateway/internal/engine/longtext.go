package engine

import (
	"context"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sql"
)

// AdmitText waits until the gateway has memory for a long request. The wait counts against the statement timeout, and
// can be cancelled. The caller must not hold another admission, and must call release when the request has ended.
func (e *Engine) AdmitText(ctx context.Context, tx *txn.Transaction, text string) (release func(), err error) {
	release = func() {}
	if admission.IsFree(text) || len(text) > sql.MaxRequestBytes { // The parser refuses the latter at once.
		return release, nil
	}
	const shown = "a long request that waits for memory"
	err = e.compiler.Planning(ctx, txn.Env{Tx: tx}, cluster.NewID(), shown, func(ctx context.Context, _ stmtstate.State) error {
		admitted, err := e.texts.Admit(ctx, text)
		if err == nil {
			release = admitted
		}
		return err
	})
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// admitCall is AdmitText for a request that ends with ctx.
func (e *Engine) admitCall(ctx context.Context, tx *txn.Transaction, text string) error {
	if admission.IsFree(text) {
		return nil
	}
	release, err := e.AdmitText(ctx, tx, text)
	if err == nil {
		context.AfterFunc(ctx, release)
	}
	return err
}
