package script_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func loadScript(t testing.TB, manifest, code string) *guest.Module {
	t.Helper()
	testkit.WithoutRace(t) // as for adapters
	m, err := modules.Load(write(t, manifest, code), "", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// startCosts returns the fuel that each of two instances needs to start.
func startCosts(t *testing.T, code string) (costs [2]int64) {
	p := must(guest.NewProgram(loadScript(t, "kind: filter", code), guest.ProgramOptions{Logger: discard, Stats: &guest.Stats{}}))
	defer p.Free()
	for n := range costs {
		var i guest.Instance
		if err := p.Start(&i); err != nil {
			t.Fatal(err)
		}
		costs[n] = i.Spent()
		i.Close()
	}
	return costs
}

func TestOnlyTheFirstInstanceCompiles(t *testing.T) {
	var library strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&library, `function check%d(value, ctx) {
  const issues = [];
  for (const key of Object.keys(value)) if (!ctx.shape[key]) issues.push({ code: "k%[1]d", path: [...ctx.path, key] });
  return issues.length > 0 ? { issues } : { value };
}
`, i)
	}
	for name, code := range map[string]string{"the kit": "", "a library": library.String()} {
		costs := startCosts(t, code+"export const filter = (all) => all;")
		if t.Log(name, costs); costs[1] > costs[0]/3 {
			t.Errorf("with %s, the first instance needs %d units of fuel, and the second still %d", name, costs[0], costs[1])
		}
	}
}

func TestALaterInstanceRunsTheSameScript(t *testing.T) {
	for _, word := range []string{"one", "two"} { // both have the same name
		m := loadScript(t, "kind: filter", `const word = await Promise.resolve("`+word+`"), own = (a) => a + 1;
export function filter() {
  throw new Error([word, own, /(?<n>b+)/.exec("abb").groups.n, 2n ** 70n, String.raw`+"`\\n`"+`].join(" "));
}`)
		for range 2 {
			trial := must(filter.NewTrial(m, nil, false, discard))
			_, err := trial.Call(record(t, web), &filter.Case{})
			wantError(t, err, "mine.js:4:", word+` (a) => a + 1 bb 1180591620717411303424 \n`)
			trial.Close()
		}
	}
}

func TestAScriptRunsWithoutRoomForItsBytecode(t *testing.T) {
	// Each function keeps its source, so nested ones have it many times.
	code := "const f = " + strings.Repeat("() => ", 40) + "{/*" + strings.Repeat("x", 100<<10) + "*/};\nexport const filter = (all) => all;"
	m := loadScript(t, "kind: filter, limits: {memory_pages: 128}", code)
	for range 2 {
		trial, err := filter.NewTrial(m, nil, false, discard)
		if err != nil {
			t.Fatal(err)
		}
		trial.Close()
	}
}
