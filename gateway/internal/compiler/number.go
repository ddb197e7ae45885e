package compiler

import "context"

// TransactionNumber gives all calls in a statement the same number, also outside a transaction.
func (c sessionCatalog) TransactionNumber(ctx context.Context) (uint64, error) {
	if c.sources.number != 0 {
		return c.sources.number, nil
	}
	number, err := c.compiler.sessions.TransactionNumber(ctx, c.sources.env.Tx)
	if err == nil && !c.sources.bound {
		c.sources.number = number
	}
	return number, err
}
