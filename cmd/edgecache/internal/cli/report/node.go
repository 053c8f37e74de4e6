// Package report has the texts about a node that several commands print.
package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/registry"
)

// Reach says how requests come to a mirror.
func Reach(m *registry.MirrorStatus) string {
	if m.Listen == "" {
		return "has no port, and answers only handlers"
	}
	return "listens at " + m.Listen
}

// PassReasons returns why requests have passed, beginning with the most frequent reason.
func PassReasons(m *registry.MirrorStatus) (reasons []string) {
	for reason, count := range m.Passed {
		if count > 0 {
			reasons = append(reasons, reason)
		}
	}
	slices.SortFunc(reasons, func(a, b string) int { return cmp.Or(cmp.Compare(m.Passed[b], m.Passed[a]), cmp.Compare(a, b)) })
	return reasons
}

func PercentText(part, all uint64) string { return fmt.Sprintf("%d %%", coverage.Percent(part, all)) }

// NodeState is the JSON output of `status`.
type NodeState struct {
	registry.NodeStatus
	Registries []registry.RegistryStatus `json:"registries"`
	Plugins    []registry.PluginStatus   `json:"plugins"`
	Coverage   []registry.Coverage       `json:"coverage,omitempty"`
}

func FailuresOf(p *registry.PluginStatus) (n uint64) {
	for _, ofKind := range p.Failures {
		n += ofKind
	}
	return n
}

func PrintUpdated(w io.Writer, files []string) {
	for _, file := range files {
		fmt.Fprintln(w, "updated", cli.ForShell(file))
	}
}
