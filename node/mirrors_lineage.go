package node

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
)

const lineagesFile = "mirror.origins"

// lineages remember which servers the origin of each mirror has had, so that its copies outlast them.
type lineages struct {
	path string // "": the node has no disk

	mu       sync.Mutex // protects byMirror
	byMirror map[string]mirror.Lineage
}

// read takes a damaged file for none. That costs only the copies from servers that have left.
func (l *lineages) read(dataDir string) {
	if dataDir != "" {
		l.path = filepath.Join(dataDir, lineagesFile)
		text, _ := os.ReadFile(l.path)
		_ = json.Unmarshal(text, &l.byMirror)
	}
}

// earlier returns Options.Earlier for a configuration that may yet be refused.
func (l *lineages) earlier(o *mirror.Options) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMirror[o.Name].Then(o).Earlier()
}

// firstLogin returns [mirror.Logins.First] of a mirror, or "" if none of its configurations has taken effect.
func (l *lineages) firstLogin(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byMirror[name].FirstLogin
}

// advance notes that a configuration has taken effect.
func (l *lineages) advance(cfg *config.Config, log *slog.Logger) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := map[string]mirror.Lineage{}
	for i := range cfg.Registries {
		if o := cfg.Registries[i].Mirror(); o != nil {
			lineage := l.byMirror[o.Name].Then(o)
			logins, _ := upstream.LoginsOf(o, lineage.FirstLogin) // after an error, the next reload tries again
			lineage.FirstLogin = cmp.Or(lineage.FirstLogin, logins.First)
			if next[o.Name] = lineage; !lineage.Continues(l.byMirror[o.Name]) {
				log.Warn("the mirror has another origin or login than before, so its entries are not served, not even in an outage; "+
					"if only its servers have changed, keep one of the old ones in address for one reload", "registry", o.Name)
			}
		}
	}
	same := maps.EqualFunc(next, l.byMirror, func(a, b mirror.Lineage) bool {
		return slices.Equal(a.Present, b.Present) && a.FirstLogin == b.FirstLogin
	})
	if l.byMirror = next; same || l.path == "" {
		return
	}
	text, _ := json.Marshal(next) // it has only strings
	if err := durable.WriteFile(l.path, text); err != nil {
		log.Warn("after a restart, mirrors may not serve the entries from servers that have left their address", "err", err)
	}
}
