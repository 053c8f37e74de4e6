package plugincmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestASlowCallIsNotRepeatedBeyondTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, d := range []time.Duration{0, 200 * time.Millisecond} {
			calls := 0
			each, err := repeat(func() error {
				calls++
				time.Sleep(time.Second) // on the fake clock
				return nil
			}, d)
			if err != nil || calls != 1 || each != "1000000000" {
				t.Errorf("for %s: %d calls of %s ns, %v, want one of a second", d, calls, each, err)
			}
		}
	})
}

func TestABenchNamesTheCasesThatFail(t *testing.T) {
	code, out, errs := plugin(t, "bench", "--time", "0", hostileDir+"trap-unreachable.wasm", "--manifest", zoneManifest, "--fixtures", testkit.Files(t, "f.yaml", laxFixture))
	if code == 0 || !strings.HasSuffix(out, "f.yaml\n        any: trap: unreachable\n") || !strings.Contains(errs, "1 of 1 fixtures failed") {
		t.Errorf("%d %s%s", code, out, errs)
	}
}

func TestFuelIsShownOnlyIfTheManifestLimitsIt(t *testing.T) {
	fixture := testkit.Files(t, "f.yaml", laxFixture)
	for limits, shown := range map[string]bool{"": false, "limits: {fuel: 100000}\n": true} {
		manifest := testkit.Files(t, "m.yaml", contentOf(t, zoneManifest)+limits)
		for _, args := range [][]string{{"bench", "--time", "0", "--fixtures", fixture}, {"inspect"}} {
			code, out, errs := plugin(t, append(args, zoneModule, "--manifest", manifest)...)
			if out = strings.ToLower(out); code != 0 || !strings.Contains(out, "memory") || strings.Contains(out, " fuel ") != shown {
				t.Errorf("%s with %q: %d %s%s", args[0], limits, code, out, errs)
			}
		}
	}
}
