package config

import (
	"cmp"
	"fmt"
	"reflect"
)

// AutoSize is a Size for which 0 means none. Its default is the word "auto".
type AutoSize struct {
	Given bool // false for auto
	Bytes Size
}

const autoWord = "auto"

// UnmarshalText reads the text form.
func (s *AutoSize) UnmarshalText(text []byte) error {
	*s = AutoSize{Given: string(text) != autoWord}
	if !s.Given {
		return nil
	}
	if err := s.Bytes.UnmarshalText(text); err != nil {
		return fmt.Errorf("%w; the word %s selects the default", err, autoWord)
	}
	return nil
}

// autoSizeHook reads an AutoSize, which a file may give as a number.
func autoSizeHook(_, to reflect.Type, data any) (any, error) {
	if to != reflect.TypeFor[AutoSize]() {
		return data, nil
	}
	var size AutoSize
	err := size.UnmarshalText(fmt.Append(nil, data))
	return size, err
}

// QueryCacheBytes returns the size of the query cache, or 0 for none.
func (c *Cache) QueryCacheBytes(m *Memory) int64 {
	if c.QueryCache.Given {
		return int64(c.QueryCache.Bytes)
	}
	return defaultQueryCache(m)
}

// defaultQueryCache fits into the part of the limit that the other budgets leave.
func defaultQueryCache(m *Memory) int64 { return cmp.Or(m.Limit(), assumedLimit) / 16 }

// Reserved returns what the caches take from the memory that operators could have.
func (c *Cache) Reserved(m *Memory) int64 {
	return c.Bytes(m) + max(c.QueryCacheBytes(m)-defaultQueryCache(m), 0)
}

func (c *Cache) validate(m *Memory) error {
	size, most := c.QueryCacheBytes(m), cmp.Or(m.Limit(), assumedLimit)/2
	if size > most {
		return fmt.Errorf("query_cache is %d bytes; give at most half of the memory limit (%d bytes), or 0 for none", size, most)
	}
	return nil
}
