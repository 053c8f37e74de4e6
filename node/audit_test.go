package node

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/registry"
)

// learned takes everything.
type learned struct{}

func (learned) Learn(context.Context, *registry.Invalidation, []*registry.Record) error { return nil }

func TestAFeedHasOneLineForAllItsNames(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.jsonl")
	o := audit.Defaults()
	o.Path = path
	n := &Node{audit: audit.New(o)}
	n.audit.Open()
	f := heardFeed{Learner: learned{}, name: "users", node: n}
	for _, selectors := range [][]registry.Selector{
		{{Key: registry.Key{Registry: "services", Name: "a"}}, {Key: registry.Key{Registry: "services", Name: "b"}}},
		{{Key: registry.Key{Registry: "services"}}, {Key: registry.Key{Registry: "services", Name: "c"}}},
	} {
		if err := f.Learn(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: selectors}, nil); err != nil {
			t.Fatal(err)
		}
	}
	n.heard.tell(n.audit)
	n.heard.tell(n.audit) // nothing new
	if err := n.audit.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], `"selectors":[{"registry":"services"}],"mode":"verify"`) || !strings.Contains(lines[1], `"names":3`) ||
		strings.Count(string(text), `"via":"feed"`) != 2 || strings.Count(string(text), `"name":"users"`) != 2 {
		t.Errorf("want a line for the whole registry and one for three names, both of the feed users:\n%s", text)
	}
}
