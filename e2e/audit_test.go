package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// auditOf returns the path of a node's audit log.
func auditOf(n *node) string { return filepath.Join(n.dataDir(), "audit.jsonl") }

func TestTheAuditLogGoesOnAfterAKill(t *testing.T) {
	t.Parallel()
	n := start(t, loopback+"audit: {path: data/audit.jsonl, max_size: 64KiB, keep: 100}\n")
	written := func(text string) func() error {
		return func() error {
			all, err := os.ReadFile(auditOf(n))
			if err == nil && !strings.Contains(string(all), text) {
				err = errors.New("no such line")
			}
			return err
		}
	}
	for round := range 3 {
		first := fmt.Sprintf("first-%d", round)
		n.invalidates(object{"tags": []string{first}})
		testkit.Eventually(t, "the invalidation is in the audit log", written(first))
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() {
				for {
					if _, err := try("POST", n.admin+"/v1/invalidate", `{"tags": ["x"]}`); err != nil {
						return // the node is gone
					}
				}
			})
		}
		testkit.Eventually(t, "the invalidations are in the audit log", func() error {
			full, err := filepath.Glob(auditOf(n) + ".*")
			if err == nil && len(full) <= round {
				err = errors.New("no file is full yet")
			}
			return err
		})
		n.Kill()
		clients.Wait()
		n = n.again()
	}
	n.stop()
	files, err := filepath.Glob(auditOf(n) + "*")
	if err != nil {
		t.Fatal(err)
	}
	code, out, errs := command(t, append([]string{"audit", "--verify"}, files...)...)
	if code != 0 || !strings.Contains(out, "numbers 1 to ") {
		t.Errorf("audit --verify = %d %s%s", code, out, errs)
	}
	for what, want := range map[string]int{"start": 4, "stop": 1} {
		if _, out, _ := command(t, append([]string{"audit", "-o", "json", "--what", what}, files...)...); strings.Count(out, "\n") != want {
			t.Errorf("%d lines of %s, want %d", strings.Count(out, "\n"), what, want)
		}
	}
}
