package auth

import (
	"cmp"
	"context"
	"errors"
	"time"

	"skein/gateway/internal/audit"
	"skein/sqlstate"
)

// refusalsEvery bounds how often Refuse records for one user and host. A client may repeat a refused call at any rate.
const refusalsEvery = time.Second

// Refuse audits a refusal for which no password and no provider's token was checked, and returns err. User may be "".
// It ignores an error without a SQLSTATE, such as that of a client that has left.
func (a *Authenticator) Refuse(ctx context.Context, user, host string, err error) error {
	if _, refusal := errors.AsType[*sqlstate.Error](err); !refusal {
		return err
	}
	who, now := attempt{clip(user), host}, a.cfg.Now()
	if last, ok := a.refused.Get(who); !ok || now.Sub(last) >= refusalsEvery {
		a.refused.Add(who, now)
		audit.Record(audit.WithHost(ctx, host), cmp.Or(a.cfg.AuditLogger, a.cfg.Logger), audit.Login, who.user, err)
	}
	return err
}
