package store

import (
	"testing"
	"time"

	"skein/internal/exec/mem"
)

func TestCachedVersionsExpire(t *testing.T) {
	c, key, now := NewCache(mem.NewBudget("node", 1<<20, nil)), versionKey{"1", "s3://b/a"}, time.Now()
	c.putVersion(key, Entry{}, now)
	for age, want := range map[time.Duration]bool{versionLifetime - 1: true, versionLifetime: false} {
		if _, known := c.version(key, now.Add(age)); known != want {
			t.Errorf("after %v, the version is known: %t", age, known)
		}
	}
}
