//go:build linux

package promises_test

import (
	"net/http"
	"slices"
	"strings"
)

// keysRegistry is the registry that a node makes for the keys of "r".
const keysRegistry = "r.kv"

// entry returns the name of the cache's entry that holds a name.
func (n *node) entry(name string) string {
	if n.run.driver.kind == keys {
		return n.prefix() + "..."
	}
	return name
}

// A pair is a key as Consul's API has it.
type pair struct {
	Key   string
	Value []byte
}

// readKeys asks for a path below the prefix. Consul's API has an empty 404 for nothing.
func (n *node) readKeys(path string, into any) (*response, error) {
	res, err := n.get("/v1/kv/" + n.prefix() + path)
	if res.status == http.StatusNotFound && len(strings.TrimSpace(string(res.body))) == 0 {
		return res, nil
	}
	return res, res.decode(err, into)
}

// pairs asks for a path that has all of the names that exist.
func (n *node) pairs(path string, names ...string) (answers []answer, res *response, err error) {
	var all []pair
	if res, err = n.readKeys(path, &all); err != nil {
		return nil, res, err
	}
	for _, name := range names {
		a := n.absent(res.span, name)
		if i := slices.IndexFunc(all, func(p pair) bool { return p.Key == n.prefix()+name }); i >= 0 {
			if a, err = n.answerIn(res.span, name, all[i].Value); err != nil {
				return nil, res, err
			}
		}
		answers = append(answers, res.contacted(a))
	}
	return answers, res, nil
}

func readKey(n *node, name string) (answer, error) {
	answers, _, err := n.pairs(name, name)
	if err != nil {
		return answer{}, err
	}
	return answers[0], nil
}

func readRaw(n *node, name string) (answer, error) {
	a, res, err := n.one("/v1/kv/"+n.prefix()+"%s?raw", name)
	return res.contacted(a), err
}

func readTree(n *node, names []string) ([]answer, error) {
	answers, _, err := n.pairs("?recurse", names...)
	return answers, err
}

func readKeyList(n *node, _ []string) ([]answer, error) {
	var all []string
	res, err := n.readKeys("?keys&separator=/", &all)
	if err != nil {
		return nil, err
	}
	a := n.absent(res.span, listName)
	for _, k := range all {
		a.got.version = max(a.got.version, markerIn(strings.TrimPrefix(k, n.prefix())))
	}
	return []answer{res.contacted(a)}, nil
}

func followKey(n *node) {
	n.block("kv-blocking", "X-Consul-Index", func(wait string) ([]answer, *response, error) {
		return n.pairs(n.followed+"?stale"+wait, n.followed)
	})
}

// followTree waits for a list that is narrower than the prefix, and for the whole
// prefix if the followed name is outside of that.
func followTree(n *node) {
	below, watched := "n", n.watched()
	if !strings.HasPrefix(n.followed, below) {
		below = ""
	}
	n.block("kv-tree", "X-Consul-Index", func(wait string) ([]answer, *response, error) {
		return n.pairs(below+"?recurse"+wait, watched...)
	})
}
