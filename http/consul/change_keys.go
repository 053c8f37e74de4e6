package consul

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

// A keyChange is a write to one key, or to all that begin with it.
type keyChange struct {
	key  string
	tree bool
}

// mostPrefixes is how many prefixes a write invalidates by name. Beyond that, it
// invalidates all.
const mostPrefixes = 256

// keysChangedBy returns the prefixes that a request may change, on any node. A write
// that Consul turns down counts too: the client of a failed cas reads again, and
// needs the newest index then.
func keysChangedBy(req *http.Request, stores []KeyStore) (list []registry.Selector) {
	if len(stores) == 0 || req.Method != http.MethodPut && req.Method != http.MethodDelete {
		return nil
	}
	changes := keyChangesOf(req)
	for _, s := range stores {
		list = append(list, s.selectors(changes)...)
	}
	return list
}

func (s *KeyStore) selectors(changes []keyChange) (list []registry.Selector) {
	all := registry.Selector{Key: registry.Key{Registry: s.Registry}}
	for _, c := range changes {
		if c.tree && c.key == "" {
			return []registry.Selector{all}
		}
		if c.tree && consulkv.CheckPrefix(c.key) == nil {
			list = append(list, registry.Selector{Key: all.Key, Prefix: c.key})
		}
		for _, prefix := range s.prefixesOf(c.key) {
			if one := (registry.Selector{Key: registry.Key{Registry: s.Registry, Name: consulkv.Name(prefix)}}); !slices.Contains(list, one) {
				list = append(list, one)
			}
		}
		if len(list) > mostPrefixes {
			return []registry.Selector{all}
		}
	}
	return list
}

// prefixesOf returns the prefixes under which nodes may cache a key. Other nodes may
// name others than this one, so each that ends at a segment counts.
func (s *KeyStore) prefixesOf(key string) (list []string) {
	for end := range min(len(key), registry.MaxName) + 1 {
		prefix := key[:end]
		atSegment := end == 0 || end == len(key) || key[end] == '/' || key[end-1] == '/'
		if atSegment && consulkv.CheckPrefix(prefix) == nil || slices.Contains(s.Prefixes, prefix) {
			list = append(list, prefix)
		}
	}
	return list
}

func keyChangesOf(req *http.Request) (list []keyChange) {
	path := req.URL.Path
	if key, ok := strings.CutPrefix(path, "/v1/kv/"); ok {
		return []keyChange{{key, req.Method == http.MethodDelete && req.URL.Query().Has("recurse")}}
	}
	all := []keyChange{{tree: true}}
	if path == "/v1/snapshot" || strings.HasPrefix(path, "/v1/session/destroy/") { // a session releases or deletes its keys
		return all
	}
	if path != "/v1/txn" {
		return nil
	}
	var operations []struct {
		KV      *struct{ Verb, Key string }
		Session *struct{}
	}
	if body, err := bodyOf(req); err != nil || json.Unmarshal(body, &operations) != nil {
		return nil
	}
	for _, o := range operations {
		switch {
		case o.Session != nil:
			return all
		case o.KV != nil && !strings.HasPrefix(o.KV.Verb, "get") && !strings.HasPrefix(o.KV.Verb, "check-"):
			list = append(list, keyChange{o.KV.Key, o.KV.Verb == "delete-tree"})
		}
	}
	return list
}
