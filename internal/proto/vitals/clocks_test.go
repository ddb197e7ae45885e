package vitals

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestGatewaysAreBoundedAndForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gateways
		var all GatewayClocks
		for i := range 2 * maxGateways {
			all = g.Exchange(GatewayClock{Address: fmt.Sprint(i), Wrong: i%2 == 1})
		}
		if all.Right != maxGateways/2 || len(all.Wrong) != maxListed {
			t.Errorf("%d gateways are right, and %d are listed", all.Right, len(all.Wrong))
		}
		time.Sleep(gatewayLife + time.Second) // on the fake clock
		if all = g.Exchange(GatewayClock{Address: "1"}); all.Right != 1 || all.Wrong != nil {
			t.Errorf("after a silence: %+v", all)
		}
	})
}
