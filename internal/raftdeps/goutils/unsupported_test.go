package goutils

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lni/goutils/cache"
	"github.com/lni/goutils/netutil"
	"github.com/lni/goutils/stringutil"
)

func TestUnreachedPartsFailLoudly(t *testing.T) {
	sessions := cache.NewOrderedCache(cache.Config{})
	for name, call := range map[string]func() error{
		"AddEntry":       func() error { sessions.AddEntry(nil); return nil },
		"Get":            func() error { sessions.Get(1); return nil },
		"Del":            func() error { sessions.Del(1); return nil },
		"IsValidAddress": func() error { stringutil.IsValidAddress("a:1"); return nil },
		"IPV4Regex":      func() error { stringutil.IPV4Regex.MatchString(""); return nil },
		"GetHost":        func() error { _, err := netutil.GetHost("a:1"); return err },
		"server TLS":     func() error { _, err := netutil.GetServerTLSConfig("", "", ""); return err },
		"client TLS":     func() error { _, err := netutil.GetClientTLSConfig("", "", "", ""); return err },
		"listener":       func() error { _, err := netutil.NewStoppableListener("", nil, nil); return err },
	} {
		failure := func() (failure any) {
			defer func() {
				if r := recover(); r != nil {
					failure = r
				}
			}()
			return call()
		}()
		if !strings.Contains(fmt.Sprint(failure), "not supported") {
			t.Errorf("%s: %v", name, failure)
		}
	}
}
