package adapter_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
)

const overlapping = `/* edgecache {name: a, kind: adapter} */
const slow = (signal) => fetch(config.url + "/slow", { signal }).then(() => "answered", () => "aborted");
const ways = {
  all: () => Promise.all(Array.from({ length: 30 }, () => slow())).then((all) => all.join("").length),
  one: () => slow(),
  signal: () => slow(AbortSignal.timeout(20)),
  timer() { const c = new AbortController(); setTimeout(() => c.abort(), 20); return slow(c.signal); },
  race: () => Promise.race([slow(), new Promise((r) => setTimeout(r, 20, "aborted"))]),
};
export const lookup = async (name) => ({ instances: [{ id: String(await ways[name.split("-")[0]]()), address: "10.0.0.1" }] });
`

func TestAScriptsRequestsOverlapAndAbort(t *testing.T) {
	t.Parallel()
	testkit.WithoutRace(t) // it would slow the engine's compilation tenfold
	g := newGated(t)
	o := g.options()
	o.Plugin = writing(t, "a.js", overlapping)
	a := openEcho(t, o, plugins.HostOptions{})
	expect := func(name, want string) {
		if rec, err := a.Lookup(t.Context(), name, nil); err != nil || rec.Instances[0].ID != want {
			t.Errorf("%s: %v, %v; want %s", name, rec, err, want)
		}
	}
	for _, way := range []string{"signal", "timer", "race"} {
		expect(way, "aborted")
		g.await(t, 0)
	}
	var all sync.WaitGroup
	all.Go(func() { expect("all", fmt.Sprint(30*len("answered"))) })
	for n := range 100 {
		all.Go(func() { expect(fmt.Sprint("one-", n), "answered") })
	}
	if g.await(t, 100+16); a.Status().Instances > 2 {
		t.Errorf("%d instances", a.Status().Instances)
	}
	g.open()
	all.Wait()
}
