package restarts

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/e2e/internal/harness"
)

const direct = "SET skein.direct_endpoints = on; SELECT id, d FROM keyed WHERE s <> 'a secret'"

// readPartitions starts to read all endpoints, each at its location with some index.
func (c *cluster) readPartitions(info *flight.FlightInfo, location int) *export {
	return c.startExport(fmt.Sprint("location ", location), 1, func(string) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for _, e := range info.Endpoint {
				for value, err := range c.fetch(c.dial(e.Location[location].Uri), e.Ticket) {
					if !yield(value, err) {
						return
					}
				}
			}
		}
	})
}

func (c *cluster) expectRefusal(info *flight.FlightInfo, code string) {
	c.T.Helper()
	for location := range info.Endpoint[0].Location {
		harness.Eventually(c.T, "a refusal", func(context.Context) error { // A worker learns of a change a moment later.
			return harness.ContainsAll(fmt.Sprint(c.readPartitions(info, location).err), code)
		})
	}
}

func TestPartitionsAreReadAgainOnEveryReplica(t *testing.T) {
	c := start(t, "", "--direct-ticket-life", "20m")
	c.createTables()
	conn, info := c.describe(direct)
	if bytes.Contains(info.Endpoint[0].Ticket.Ticket, []byte("a secret")) {
		t.Error("a ticket shows its plan")
	}
	readEverywhere := func() {
		for location := range harness.Workers {
			c.readPartitions(info, location).verify(t)
		}
	}
	c.exec("DELETE FROM keyed WHERE id % 3 = 0", "ALTER TABLE keyed DROP COLUMN d", "INSERT INTO keyed VALUES (-1, '')")
	readEverywhere()
	c.split("keyed")
	c.restart(0, (*harness.Process).Kill)
	for i, e := range info.Endpoint {
		var err error
		info.Endpoint[i], err = conn.RenewFlightEndpoint(t.Context(), &flight.RenewFlightEndpointRequest{Endpoint: e})
		harness.NoError(t, err)
	}
	readEverywhere()
	_, err := conn.CancelFlightInfo(t.Context(), &flight.CancelFlightInfoRequest{Info: info})
	harness.NoError(t, err)
	c.expectRefusal(info, "57014")

	_, info = c.describe(strings.Replace(direct, ", d", ", repeat(s, 30)", 1))
	for i := 0; i < 9 && err == nil; i++ {
		err = c.readPartitions(info, 1).err
	}
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "53400", "8 reads"))

	c.exec("REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE reader", "GRANT SELECT ON keyed TO reader")
	_, info = c.describe("SET ROLE reader;" + strings.Replace(direct, ", d", "", 1))
	harness.NoError(t, c.readPartitions(info, 1).err)
	c.exec("REVOKE SELECT ON keyed FROM reader")
	c.expectRefusal(info, "42501")
}

func TestWorkersOfTheLastReleaseReadTheTickets(t *testing.T) {
	c := start(t, harness.LastRelease, "--direct-ticket-life", "20m")
	c.createTables()
	_, info := c.describe(direct)
	c.readPartitions(info, 0).verify(t)
}
