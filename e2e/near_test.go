package e2e_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Two nodes are killed in turn, while the values change and a process goes on
// to use them from its own memory.
func TestNearCacheOutlivesKilledNodes(t *testing.T) {
	t.Parallel()
	const names, rounds = 100, 4
	path := filepath.Join(t.TempDir(), "users.yaml")
	write := func(round int) {
		var text strings.Builder
		text.WriteString("services:\n")
		for i := range names {
			fmt.Fprintf(&text, "  - {name: \"user:%d\", document: {\"round\": %d}}\n", i, round)
		}
		testkit.WriteFile(t, path, text.String())
	}
	write(0)
	ports := testkit.Ports(t, 4)
	var addresses, configs []string
	for i := range 2 {
		addresses = append(addresses, "127.0.0.1:"+ports[2*i])
		configs = append(configs, configure(t, fmt.Sprintf("node: {name: edge-%d}\nhttp: {listen: %q, drain: 0s}\nadmin: {listen: \"127.0.0.1:%s\"}\n"+
			"registries: [{name: users, type: file, kind: value, path: %q}]\n", i, addresses[i], ports[2*i+1], path)))
	}
	nodes := []*node{startAt(t, program, configs[0]), startAt(t, program, configs[1])}
	users, err := client.OpenNear[struct{ Round int }](strings.Join(addresses, ","), client.NearOptions{Registry: "users"})
	if err != nil {
		t.Fatal(err)
	}
	defer users.Close()
	reach := func(what string, round int, stale bool) {
		t.Helper()
		testkit.Eventually(t, what, func() error {
			for i := range names {
				u, fresh, err := users.Get(t.Context(), fmt.Sprintf("user:%d", i))
				if err != nil || fresh.Stale != stale || u.Round != round {
					return fmt.Errorf("user:%d: round %d %+v %w, want round %d, stale: %t", i, u.Round, fresh, err, round, stale)
				}
			}
			return nil
		})
	}
	reach("the first values", 0, false)
	for round := 1; round <= rounds; round++ {
		killed := round % 2
		nodes[killed].Kill()
		write(round)
		reach("the new values from the other node", round, false)
		nodes[killed] = startAt(t, program, configs[killed])
	}
	for _, n := range nodes {
		n.Kill()
	}
	write(rounds + 1)
	reach("the old values, as stale, without a node", rounds, true)
	if _, _, err := users.Get(t.Context(), "user:unknown"); err == nil || errors.Is(err, client.ErrNotFound) {
		t.Errorf("a new name without a node: %v, want an outage", err)
	}
	startAt(t, program, configs[0])
	reach("the newest values from a node that is back", rounds+1, false)
}
