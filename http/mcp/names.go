package mcp

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// namesKept is short, because a reload of the configuration may change the names
// without a new index.
const namesKept = 10 * time.Second

// names keeps the names of all servers, for requests that go through many of
// them. The engine would sort them anew for each.
type names struct {
	mu    sync.Mutex // protects the fields below; it is held while the names are read, so that one request reads them for all
	index uint64     // of the engine's list
	read  time.Time
	list  []name // in order; never changed, only replaced
}

type name struct{ text, lower string }

// after returns the names above one. index is the one that the engine's list has
// now.
func (n *names) after(c face.Call, text string, index uint64) ([]name, error) {
	list, err := n.all(c, index)
	at, found := slices.BinarySearchFunc(list, text, func(n name, text string) int { return strings.Compare(n.text, text) })
	if found {
		at++
	}
	return list[at:], err
}

func (n *names) all(c face.Call, index uint64) ([]name, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.index == index && time.Since(n.read) < namesKept {
		return n.list, nil
	}
	list := make([]name, 0, len(n.list))
	began := time.Now()
	for page, err := range paging.Names(registry.NamesQuery{Kind: registry.KindMCP}, c.Names) {
		if err != nil {
			return nil, err
		}
		for i := range page.Rows {
			text := page.Rows[i].Name
			list = append(list, name{text, strings.ToLower(text)})
		}
	}
	n.index, n.read, n.list = index, began, list
	return list, nil
}
