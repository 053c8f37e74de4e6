package redis

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry"
)

// An inbox collects changed keys until somebody takes them. All keys that
// change while a batch is applied are in the next one, each once.
type inbox struct {
	wake chan struct{} // holds one value when there is something to take

	mu        sync.Mutex // protects the fields below
	lost      bool       // everything may have changed
	keys      map[string]struct{}
	skipped   int   // keys that are empty, or too long for a name
	dataError error // why, of the first of them
}

// mostKeys bounds the inbox. If more keys change at once, everything counts as
// changed.
const mostKeys = 100_000

func newInbox() *inbox {
	return &inbox{wake: make(chan struct{}, 1), keys: map[string]struct{}{}}
}

// add notes what the server reports: changed keys or, with nil, that all are
// gone. The client also says that when the connection ends, so the keys stay. It
// calls add while it reads, so add must be fast.
func (in *inbox) add(keys []rueidis.RedisMessage) {
	in.mu.Lock()
	in.lost = in.lost || keys == nil
	for i := range keys {
		key, err := keys[i].ToString()
		if isOrderKey(key) {
			continue
		}
		name := registry.NameOfKey(key)
		if err == nil {
			err = registry.CheckKeyName(name)
		}
		switch {
		case err != nil:
			in.skipped++
			in.dataError = cmp.Or(in.dataError, fmt.Errorf("key %.80q: %w", key, err))
		case len(in.keys) >= mostKeys:
			in.lost = true
		default:
			in.keys[name] = struct{}{}
		}
	}
	in.mu.Unlock()
	select {
	case in.wake <- struct{}{}:
	default: // somebody will come for it already
	}
}

// take empties the inbox.
func (in *inbox) take() registry.Batch {
	in.mu.Lock()
	defer in.mu.Unlock()
	b := registry.Batch{Lost: in.lost, Changes: make([]registry.Change, 0, len(in.keys)), Skipped: in.skipped, DataError: in.dataError}
	for key := range in.keys {
		b.Changes = append(b.Changes, registry.Change{Selector: registry.Selector{Key: registry.Key{Name: key}}})
	}
	in.lost, in.keys, in.skipped, in.dataError = false, map[string]struct{}{}, 0, nil
	return b
}
