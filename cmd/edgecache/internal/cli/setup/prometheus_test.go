package setup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
)

func TestPrometheusGetsEachMemberAndATokenThatOnlyScrapes(t *testing.T) {
	all := contents(t, written(t, plan(setup.Member, "a", "fd00::2"), plan(setup.Parent, "site"), plan(setup.Member, "later")))
	const want = "\n- targets: [\"a:7401\"]\n- targets: [\"[fd00::2]:7401\"]\n- targets: [\"later:7401\"]\n"
	if got := all["operator/prometheus/targets.yaml"]; !strings.HasSuffix(got, want) {
		t.Errorf("the targets are\n%s", got)
	}
	entry := setup.Entry("metrics", strings.TrimSpace(all["operator/prometheus/metrics.token"]), []string{"metrics"}, nil, nil)
	if _, admin, _ := strings.Cut(all["a/edgecache.yaml"], "\nadmin:"); !strings.Contains(admin, entry) {
		t.Errorf("the admin port lacks %s:\n%s", entry, admin)
	}
}

func TestAClusterWithoutAScrapeJobStillTakesMembers(t *testing.T) {
	dir := written(t, plan(setup.Member, "a"))
	if err := os.RemoveAll(filepath.Join(dir, setup.OperatorFolder, setup.PrometheusFolder)); err != nil {
		t.Fatal(err)
	}
	if r, err := plan(setup.Member, "b").Write(dir); err != nil || r.NewTargets {
		t.Errorf("%+v, %v", r, err)
	}
}
