package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	mostIdleMemory = 100 << 20
	largeMessage   = 1 << 20
	idleSettling   = 3 * time.Second // how long the connections have been idle at each measurement
)

// idleConnections measures by how much idle connections raise the server's resident memory.
func idleConnections(ctx context.Context, o *options, s *server) error {
	before := s.Memory()
	report := func(when string) {
		time.Sleep(idleSettling)
		all := s.Memory()
		fmt.Printf("%d idle connections %s: %d MiB more, %d MiB in all. Target, %d MiB more: %s\n",
			o.connections, when, (all-before)>>20, all>>20, mostIdleMemory>>20, verdict(all-before <= mostIdleMemory))
	}
	echo := func(conn *pgx.Conn, sent string) error {
		var got string
		if err := conn.QueryRow(ctx, "SELECT $1::text", sent).Scan(&got); err != nil || got == sent {
			return err
		}
		return fmt.Errorf("a text of %d bytes came back changed", len(sent))
	}
	conns := make([]*pgx.Conn, o.connections)
	for i := range conns {
		conn, err := s.connect(ctx)
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		if conns[i], err = conn, echo(conn, "x"); err != nil {
			return err
		}
	}
	report("after a query")
	large := strings.Repeat("x", largeMessage)
	for _, conn := range conns {
		if err := echo(conn, large); err != nil {
			return err
		}
	}
	report("after 1 MiB in each direction")
	fmt.Println()
	return nil
}
