// Package raftapi declares the part of dragonboat that a node uses, so that the simulation can replace it with a model.
package raftapi

import (
	"context"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

// Host is a subset of the methods of dragonboat.NodeHost.
type Host interface {
	StartOnDiskReplica(members map[uint64]dragonboat.Target, join bool, create sm.CreateOnDiskStateMachineFunc, cfg config.Config) error
	StopReplica(group, replica uint64) error
	Close()

	GetNoOPSession(group uint64) *client.Session
	Propose(session *client.Session, entry []byte, timeout time.Duration) (*dragonboat.RequestState, error)
	ReadIndex(group uint64, timeout time.Duration) (*dragonboat.RequestState, error)
	RequestLeaderTransfer(group, to uint64) error

	SyncGetShardMembership(ctx context.Context, group uint64) (*dragonboat.Membership, error)
	RequestAddNonVoting(group, replica uint64, target dragonboat.Target, changeIndex uint64, timeout time.Duration) (*dragonboat.RequestState, error)
	RequestAddReplica(group, replica uint64, target dragonboat.Target, changeIndex uint64, timeout time.Duration) (*dragonboat.RequestState, error)
	RequestDeleteReplica(group, replica, changeIndex uint64, timeout time.Duration) (*dragonboat.RequestState, error)

	GetNodeHostInfo(dragonboat.NodeHostInfoOption) *dragonboat.NodeHostInfo
	HasNodeInfo(group, replica uint64) bool
	GetLogReader(group uint64) (dragonboat.ReadonlyLogReader, error)
	RequestSnapshot(group uint64, option dragonboat.SnapshotOption, timeout time.Duration) (*dragonboat.RequestState, error)
	RequestCompaction(group, replica uint64) (*dragonboat.SysOpState, error)
	RemoveData(group, replica uint64) error
	SyncRemoveData(ctx context.Context, group, replica uint64) error
}

// Registry is dragonboat's view of the members of a node's groups.
type Registry interface {
	Add(group, replica uint64, target string)
	RemoveShard(group uint64)
}

// Model is a Host that changes the membership of groups itself, in place of dragonboat.
type Model interface {
	SetRegistry(Registry)
}

// Machine is a Host that also models the file of a node's generations, and the greetings between nodes.
type Machine interface {
	ReadGenerations() []byte
	WriteGenerations([]byte) error
	// Greet passes a request to the function that the node at address registered with Listen, and returns its response.
	Greet(address string, request []byte) ([]byte, error)
	Listen(answer func(request []byte) []byte)
}

// Open returns a Host that reports the leaders of its groups to a listener.
type Open func(raftio.IRaftEventListener) Host
