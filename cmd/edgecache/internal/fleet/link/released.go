package link

import (
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
)

// This file is only for release 019b8db8. A leaf of that release refuses a parent that shows
// none of the cluster IDs that the leaf remembers, and its members exchange these IDs. Later
// nodes judge nobody by them. They only pass them on, and keep them on disk for a rollback.

const (
	mostIDs = 16
	// commonID is the ID of every cluster. It sorts first, so no node drops it.
	commonID = "0"
)

type clusterIDs struct {
	file string // "": there is no disk
	log  *slog.Logger

	mu  sync.Mutex // protects the field below, and the file
	ids []string   // replaced and never changed
}

// mergeIDs returns the lowest IDs of both lists.
func mergeIDs(have, more []string) []string {
	all := slices.Clone(have)
	for _, id := range more[:min(len(more), mostIDs)] {
		all = append(all, plain(id, maxName))
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), mostIDs)]
}

// shown returns the IDs that leaves get. A member that has never been in a cluster has none.
func (c *clusterIDs) shown(synced bool) []string {
	c.mu.Lock()
	ids := c.ids
	c.mu.Unlock()
	if !synced && len(ids) == 0 {
		return nil
	}
	return c.learn(nil)
}

func (c *clusterIDs) learn(ids []string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if all := mergeIDs(append([]string{commonID}, c.ids...), ids); !slices.Equal(all, c.ids) {
		c.ids = all
		save(c.file, all, c.log)
	}
	return c.ids
}

// answer serves the call of another member.
func (c *clusterIDs) answer(request []byte) []byte {
	var ids []string
	_ = json.Unmarshal(request, &ids) // without them, the caller still learns ours
	return withJSON(nil, c.learn(ids))
}
