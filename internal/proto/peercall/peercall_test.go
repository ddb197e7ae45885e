package peercall

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skein/sqlstate"
)

func TestHub(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, ctx := NewHub(), t.Context()
		for _, gateway := range []string{"asker", "quick", "paused"} {
			go func() {
				if questions, _ := h.listen(ctx, gateway); gateway == "quick" {
					h.answer(gateway, questions[0])
				}
			}()
		}
		synctest.Wait()
		reply, err := h.ask(ctx, "asker", []byte("7"))
		if err != nil || string(reply.Answers["quick"]) != "7" || !slices.Equal(reply.Silent, []string{"paused"}) {
			t.Errorf("%+v, %v", reply, err)
		}
		for range maxAsking {
			go h.ask(ctx, "asker", nil)
		}
		synctest.Wait()
		if _, err := h.ask(ctx, "asker", nil); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
			t.Errorf("beyond the bound: %v", err)
		}
		time.Sleep(2 * Timeout)
		if reply, err := h.ask(ctx, "asker", nil); err != nil || reply.Silent != nil {
			t.Errorf("after the listeners have left: %+v, %v", reply, err)
		}
	})
}
