package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

// An operator must see that services files cannot be read, and why, even if no
// client looks anything up. Once the files are correct again, the node must no
// longer report them.
func TestANodeSaysWhatItCannotRead(t *testing.T) {
	const broken = "services: ["
	for _, row := range []struct{ what, warm, first string }{
		{"broken from the start", "watched", broken},
		{"broken from the start and loaded", "all", broken},
		{"broken later", "watched", twoServices},
	} {
		t.Run(row.what, func(t *testing.T) {
			dir := t.TempDir()
			path, more := filepath.Join(dir, "services.yaml"), filepath.Join(dir, "more.yaml")
			testkit.WriteFile(t, path, row.first)
			text := strings.Replace(fmt.Sprintf(nodeText, t.TempDir(), dir), "warm: all", "warm: "+row.warm, 1)
			c, err := client.New(client.Options{Address: runNode(t, text, nil)})
			if err != nil {
				t.Fatal(err)
			}
			says := func(want string) {
				t.Helper()
				eventually(t, func() string {
					status, err := c.Status(t.Context())
					if err != nil {
						return err.Error()
					}
					registries, err := c.Registries(t.Context())
					if err != nil {
						return err.Error()
					}
					degraded, state := strings.Join(status.Degraded, "\n"), registries[0].State
					if (want == "") == (state == "up") && (want == "") == (degraded == "") && strings.Contains(degraded, want) {
						return ""
					}
					return fmt.Sprintf("state %s, degraded %q, want %q", state, degraded, want)
				})
			}
			if row.first != broken {
				says("")
				testkit.WriteFile(t, path, broken)
			}
			says("services.yaml: YAML: line 1")
			testkit.WriteFile(t, path, twoServices)
			says("")
			testkit.WriteFile(t, more, broken) // the name of the file does not matter
			says("more.yaml: YAML: line 1")
			testkit.WriteFile(t, more, "services: []")
			says("")
		})
	}
}
