package initcmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestEachNewClusterGetsItsOwnGroupsAndLaterMembersGetTheSame(t *testing.T) {
	const shared = `feeds: # from the shop
  - &block
    name: block
    type: kafka
    topic:
      - changes
  - {name: flow, type: nats, subject: "für.*", stream: USERS}
  - <<: *block
    name: copy
  - {name: chosen, type: kafka, topic: t, group: mine}
`
	prepare := func(dir string) (text string, groups []string) {
		f := &initFlags{dir: dir, plan: setup.Plan{Shared: setup.Files{setup.ConfigFile: []byte(shared)}}}
		if _, err := f.groupFeeds(); err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Decode("", f.plan.Shared[setup.ConfigFile])
		if err != nil {
			t.Fatal(err)
		}
		for _, feed := range cfg.Feeds {
			groups = append(groups, feed.Group())
		}
		return string(f.plan.Shared[setup.ConfigFile]), groups
	}
	clusterWith := func(text string) string {
		dir := t.TempDir()
		folder := filepath.Join(dir, setup.OperatorFolder, setup.SharedFolder)
		if err := os.MkdirAll(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, filepath.Join(folder, setup.ConfigFile), text)
		return dir
	}

	text, first := prepare(t.TempDir())
	_, second := prepare(t.TempDir())
	distinct := slices.Compact(slices.Sorted(slices.Values(slices.Concat(first, second))))
	if len(distinct) != 7 || distinct[0] == "" || first[3] != "mine" || !strings.Contains(text, "# from the shop") {
		t.Errorf("two clusters have %q and %q:\n%s", first, second, text)
	}
	if _, later := prepare(clusterWith(text)); !slices.Equal(later, first) {
		t.Errorf("a later member has %q, and the first ones %q", later, first)
	}
	if later, _ := prepare(clusterWith(shared)); later != shared {
		t.Errorf("a member of a cluster with the default groups has\n%s", later)
	}
}
