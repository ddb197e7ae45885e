// Package nodehost opens and closes dragonboat's NodeHost, and converts dragonboat's panics to errors.
//
// It is the only package that uses dragonboat's private state, which private.go lists with the reasons. If another
// revision lacks one of the fields, the call that needs it fails with an error that names it.
package nodehost

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"

	"skein/consensus/internal/groupcommit"
)

// Registry has the methods of dragonboat's internal interface INodeRegistry.
type Registry interface {
	Add(group, replica uint64, target string)
	Remove(group, replica uint64)
	RemoveShard(group uint64)
	Resolve(group, replica uint64) (address, connectionKey string, err error)
	Close() error
}

// Open starts a host that uses registry in place of dragonboat's static registry. The static one panics when it finds a
// replica on two nodes, and keeps the entries of stopped groups.
//
// The transport is already receiving while the registry is swapped. To avoid a data race, it must not make dragonboat
// use the registry before a group has started. It therefore passes on no source address, and no snapshot of an unknown
// group.
func Open(cfg config.NodeHostConfig, registry Registry) (*dragonboat.NodeHost, *groupcommit.LogDB, error) {
	host, logs, err := open(cfg)
	if err != nil {
		return nil, nil, err
	}
	err = catch(func() error {
		field(host, hostRegistry).Set(reflect.ValueOf(registry))
		field(host, hostTransport, transportRegistry).Set(reflect.ValueOf(registry))
		return nil
	})
	if err != nil {
		return nil, nil, errors.Join(err, Close(host))
	}
	return host, logs, nil
}

// WithLogs opens a host, passes its log store to f, and closes it.
func WithLogs(cfg config.NodeHostConfig, f func(raftio.ILogDB) error) error {
	host, logs, err := open(cfg)
	if err != nil {
		return err
	}
	err = catch(func() error { return f(logs) })
	return errors.Join(err, Close(host))
}

// Close stops a host.
func Close(host interface{ Close() }) error {
	if err := catch(func() error { host.Close(); return nil }); err != nil {
		return fmt.Errorf("closing Raft host: %w", err)
	}
	return nil
}

func open(cfg config.NodeHostConfig) (host *dragonboat.NodeHost, logs *groupcommit.LogDB, err error) {
	err = catch(func() error {
		// For some damaged files, dragonboat returns neither a host nor an error.
		if host, err = dragonboat.NewNodeHost(cfg); host == nil {
			return cmp.Or(err, fmt.Errorf("dragonboat: the files in %s are damaged", cfg.NodeHostDir))
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if logs, err = wrapLogs(host); err != nil {
		return nil, nil, errors.Join(err, Close(host))
	}
	return host, logs, nil
}

// catch returns a panic of f as an error. dragonboat panics at unusable directories and ports.
func catch(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("dragonboat: %.300s", fmt.Sprint(r))
		}
	}()
	return f()
}
