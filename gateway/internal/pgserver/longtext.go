package pgserver

import (
	"context"

	"skein/gateway/internal/admission"
)

// admit waits until the gateway has memory for a long text. The connection keeps its turn until a Sync, a Flush or its
// next long text.
func (c *conn) admit(ctx context.Context, text string) (err error) {
	if admission.IsFree(text) {
		return nil
	}
	c.endTurn()
	c.releaseText, err = c.engine.AdmitText(ctx, nil, text)
	return err
}

func (c *conn) endTurn() {
	if c.releaseText != nil {
		c.releaseText()
		c.releaseText = nil
	}
}
