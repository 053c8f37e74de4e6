package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// briefWait is how long a command waits for a compiler before it says so.
const briefWait = 3 * time.Second

// CompileNotes tell the user once of each compilation for which a command has to wait.
type CompileNotes struct {
	g     *Globals
	began time.Time
	told  map[string]bool
}

// CompileNotes returns the notes of a command that begins to wait now.
func (g *Globals) CompileNotes() *CompileNotes {
	return &CompileNotes{g: g, began: time.Now(), told: map[string]bool{}}
}

// Tell may be called again and again while somebody compiles a plugin.
func (n *CompileNotes) Tell(who, plugin string) {
	line := term.Clean(fmt.Sprintf("waiting: %s is compiling the plugin %s, which may take up to %.0f minutes", who, plugin, registry.CompileTime.Minutes()))
	if !n.told[line] && time.Since(n.began) >= briefWait {
		n.told[line] = true
		fmt.Fprintln(n.g.Stderr, line)
	}
}

// TrialOptions is [Globals.NodeOptions] for a node that is only tried, and so has no log that
// would explain a long compilation.
func (g *Globals) TrialOptions(source config.Source) node.Options {
	o, notes := g.NodeOptions(source), g.CompileNotes()
	o.OnCompile = func(plugin string) (done func()) {
		ctx, cancel := context.WithCancel(context.Background())
		var telling sync.WaitGroup
		telling.Go(func() {
			for retry.Sleep(ctx, time.Second) == nil {
				notes.Tell("this command", plugin)
			}
		})
		return func() {
			cancel()
			telling.Wait()
		}
	}
	return o
}
