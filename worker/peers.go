package worker

import (
	"context"
	"errors"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// send runs a step on this worker's own behalf. It tries the local replica of the tablet, and
// then the others, until one answers. ctx must have a deadline, which the replicas share.
func (s *writeService) send(ctx context.Context, request *pb.TransactRequest) (response *pb.TransactResponse, err error) {
	request.Authorization, err = s.auth.signed(request.GetTransactionId())
	if err != nil {
		return nil, err
	}
	id := catalog.TabletID(request.GetTabletId())
	replicas := s.peers(id)
	if _, ok := s.node.Tablet(id); ok {
		replicas = append([]stepFunc{s.transact}, replicas...)
	}
	if len(replicas) == 0 {
		return nil, sqlstate.New(sqlstate.ConnectionFailure, "tablet %d is on no known node", id)
	}
	deadline, _ := ctx.Deadline()
	var errs []error
	for i, step := range replicas {
		asking, cancel := context.WithTimeout(ctx, time.Until(deadline)/time.Duration(len(replicas)-i))
		response, err = step(asking, request)
		cancel()
		if err == nil {
			s.advance(response.GetClock())
			return response, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

type stepFunc func(context.Context, *pb.TransactRequest) (*pb.TransactResponse, error)

// peers returns a function that sends a step, for each other node that hosts a tablet. Withdrawn nodes are last.
func (s *writeService) peers(id catalog.TabletID) (steps []stepFunc) {
	metadata := s.node.Metadata()
	table := metadata.TableOf(id)
	if table == nil {
		return nil
	}
	tablet, _ := table.Tablet(id)
	var withdrawn []stepFunc
	for _, replica := range tablet.Replicas {
		node, ok := metadata.Node(replica.Node)
		if !ok || node.Lost || node.FlightAddress == "" || node.ID == s.node.ID() {
			continue
		}
		step := func(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
			conn, err := s.pool.Conn(node.FlightAddress)
			if err != nil {
				return nil, err
			}
			return conn.Transact(ctx, request)
		}
		if own, ok := s.node.(realNode); ok && consensus.VitalsOf(own.node).Of(node.ID).Withdrawn {
			withdrawn = append(withdrawn, step)
		} else {
			steps = append(steps, step)
		}
	}
	return append(steps, withdrawn...)
}

// latestMetadata returns metadata with everything that the meta group had committed at the call.
func (s *writeService) latestMetadata(ctx context.Context) (*metastore.MetaSnapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if _, err := s.node.DoMeta(ctx, metastore.CallVersion, []byte("{}")); err != nil {
		return nil, err
	}
	return s.node.Metadata(), nil
}
