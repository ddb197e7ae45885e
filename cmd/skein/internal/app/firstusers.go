package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"skein/consensus"
	"skein/gateway/auth"
	"skein/internal/base/compat"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// createFirstUsers creates the configured users in the background. The returned function reports why that has not
// finished yet.
func (p *process) createFirstUsers(node *consensus.Node, c config.FirstUsers) (pending func() error) {
	if c.FirstUser == "" {
		return func() error { return nil }
	}
	var last atomic.Pointer[error]
	last.Store(new(errors.New("the first users are not created yet")))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for pause, told := initialBackoff, ""; sleep(ctx, pause) == nil; pause = min(2*pause, time.Second) {
			if !node.Ready() || node.Settled() != nil {
				continue
			}
			err := p.ensureUsers(ctx, node.Meta(), c)
			if last.Store(&err); err == nil {
				return
			}
			if ctx.Err() == nil && err.Error() != told {
				told = err.Error()
				p.logger.Warn("creating the first users failed, will retry", "error", err)
			}
		}
	})
	p.onStop("creation of the first users", func(context.Context) error {
		cancel()
		running.Wait()
		return nil
	})
	return func() error { return *last.Load() }
}

// ensureUsers never changes a password. Several workers may run it at once.
func (p *process) ensureUsers(ctx context.Context, meta *consensus.Meta, c config.FirstUsers) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	snapshot, err := meta.Snapshot(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(snapshot.Users, func(u metastore.User) bool { return u.Superuser && u.CanLogIn() }) {
		if err := p.createUser(ctx, meta, c.FirstUser, c.FirstPasswordFile, true); err != nil {
			return err
		}
	}
	if c.BackupUser == "" {
		return nil
	}
	if _, exists := snapshot.User(c.BackupUser); !exists {
		if err := p.createUser(ctx, meta, c.BackupUser, c.BackupPasswordFile, false); err != nil {
			return err
		}
	}
	if u, _ := snapshot.User(c.BackupUser); !u.BypassRLS && snapshot.Compatibility.Open(compat.RowSecurity) { // A backup needs all rows.
		if err := submit(ctx, meta, metastore.PutUser{RequestID: uuid.NewString(), Name: c.BackupUser, BypassRLS: new(true)}); err != nil {
			return err
		}
		p.auditSetting(metastore.CmdPutUser, "name", c.BackupUser, "bypassrls", true)
	}
	if slices.ContainsFunc(snapshot.Policy.OrInitial().Members, func(m privilege.Membership) bool { return m.Role == privilege.Backup && m.Member == c.BackupUser }) {
		return nil
	}
	err = submit(ctx, meta, metastore.ChangeAccess{RequestID: uuid.NewString(), Actor: privilege.System, Change: privilege.Change{
		Action: privilege.OnRoles, Roles: []string{privilege.Backup}, Grantees: []string{c.BackupUser},
	}})
	if err == nil {
		p.auditSetting(metastore.CmdChangeAccess, "name", c.BackupUser, "role", privilege.Backup)
	}
	return err
}

func (p *process) createUser(ctx context.Context, meta *consensus.Meta, name, passwordFile string, superuser bool) error {
	text, err := os.ReadFile(passwordFile)
	if err != nil {
		return fmt.Errorf("reading the password of user %q: %w", name, err)
	}
	secret, err := auth.NewSecret(strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r"))
	if err != nil {
		return fmt.Errorf("the password in %s: %w", passwordFile, err)
	}
	err = submit(ctx, meta, metastore.PutUser{RequestID: uuid.NewString(), Name: name, Create: true, Superuser: &superuser, PasswordHash: new(string(secret))})
	if known, _ := meta.Local().User(name); sqlstate.CodeOf(err) == sqlstate.DuplicateObject && known.Superuser == superuser && known.CanLogIn() {
		return nil // Another worker was first.
	}
	if err != nil {
		return fmt.Errorf("creating user %q: %w", name, err)
	}
	p.auditSetting(metastore.CmdPutUser, "name", name, "superuser", superuser)
	return nil
}

// auditSetting records a change that the operator's settings ask for, as a worker records those of skein admin.
func (p *process) auditSetting(command string, attrs ...any) {
	p.logger.Warn("audit", append([]any{"event", "operator", "user", operator, "host", "", "sqlstate", "00000", "command", command}, attrs...)...)
}

func submit(ctx context.Context, meta *consensus.Meta, request metastore.Request) error {
	body, err := json.Marshal(request)
	if err == nil {
		_, err = meta.Handle(ctx, request.Command(), body)
	}
	return err
}
