package redis_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestEachTypeIsReadFromAFullServerAndWithoutTheCommandMemory(t *testing.T) {
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		long := strings.Repeat("x", 100<<10)
		for name, s := range map[string]*server{"full": start(), "without MEMORY": start("--rename-command", "MEMORY", "")} {
			s.do("MSET short Ann long", long)
			s.do("HSET hash a 1")
			s.do("SADD set a")
			s.do("RPUSH list a")
			s.do("RPUSH many" + strings.Repeat(" a", 100_000))
			if name == "full" {
				s.do("CONFIG SET maxmemory 1")
			}
			src := s.open(func(o *redis.Options) { o.MaxBytes = 128 << 10 })
			for key, want := range map[string]string{"short": "Ann", "long": long, "hash": `{"a":"1"}`, "set": `["a"]`, "list": `["a"]`} {
				if rec, err := lookup(t, src, key, nil); err != nil || string(rec.Document) != want {
					t.Errorf("%s: %s is not read: %v", name, key, err)
				}
			}
			if _, err := lookup(t, src, "missing", nil); !errors.Is(err, registry.ErrNotFound) {
				t.Errorf("%s: a missing key: %v", name, err)
			}
			if _, err := lookup(t, src, "many", nil); err == nil || !strings.Contains(err.Error(), "max_bytes") {
				t.Errorf("%s: a long list: %v", name, err)
			}
		}
	})
}

func TestAListWithTooManyElementsIsRefusedWithItsLength(t *testing.T) {
	testkit.Costly(t)
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		s := start()
		s.do("RPUSH list" + strings.Repeat(" 1", 4200))
		s.do("EVAL", "local l = redis.call('LRANGE', 'list', 0, -1) for i = 2, 1000 do redis.call('RPUSH', 'list', unpack(l)) end", "0")
		if _, err := lookup(t, s.open(nil), "list", nil); err == nil || !strings.Contains(err.Error(), "list has 4200000 elements; the most is 4194304") {
			t.Error(err)
		}
	})
}
