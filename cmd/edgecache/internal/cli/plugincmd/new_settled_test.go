package plugincmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// settled has the source of a filter in each language. The filter drops
// instances that are younger than 30 s, unless they have the tag stable.
var settled = map[string]string{
	"go": `package main

import edgecache "settled/pdk/go"

func init() { edgecache.Filter(nil, decide) }

func decide(call *edgecache.Call) edgecache.Verdict {
	keep := call.Keep()
	for i, in := range call.Instances() {
		if call.Now()-in.Registered() >= 30_000 || in.HasTag("stable") {
			keep.Add(i)
		}
	}
	return keep.Verdict()
}

func main() {}
`,
	"rust": `#![cfg_attr(target_arch = "wasm32", no_std)]
#[path = "pdk/rust/edgecache.rs"]
mod edgecache;
use edgecache::{Call, Verdict};

edgecache::filter!(|| Ok(()), decide);

fn decide(call: &Call) -> Verdict {
    call.keep_where(|at| call.now() >= at.registered() + 30_000 || at.has_tag("stable")).verdict()
}
`,
	"c": `#include "edgecache.h"

static int32_t ec_start(void) { return 0; }

static int settled(const ec_instance *in, const void *with) {
	(void)with;
	return ec_now() >= ec_registered(in) + 30000 || EC_HAS_TAG(in, "stable");
}

static uint64_t ec_decide(void) {
	ec_keep_where(settled, 0);
	return ec_keep_verdict();
}
`,
	"as": `import { Verdict, call, filter, keep } from "./pdk/as/edgecache";
export { ec_abi, ec_arena, ec_filter, ec_init, ec_room, edgecache_abi_v1 } from "./pdk/as/edgecache";

filter((): bool => true, decide);

function decide(): Verdict {
  keep.clear();
  for (let i: u32 = 0; i < call.count; i++) {
    const at = call.at(i);
    if (call.now >= at.registered + 30000 || at.hasTag("stable")) keep.add(i);
  }
  return keep.verdict();
}
`,
}

const settledFixture = `service:
  name: web
  instances:
    - {id: old, address: 10.0.0.1, port: 80, registered: 2026-01-31T12:00:00Z, tags: [v1]}
    - {id: young, address: 10.0.0.2, port: 80, registered: 2026-01-31T12:00:20Z}
    - {id: trusted, address: 10.0.0.3, port: 80, registered: 2026-01-31T12:00:20Z, tags: [v1, stable]}
cases:
  - {name: at first, now: 2026-01-31T12:00:30Z, keep: [old, trusted]}
  - {name: 20 s later, now: 2026-01-31T12:00:50Z, keep: [old, young, trusted]}
  - {name: today, keep: [old, young, trusted]}
  - {name: node's clock is behind, now: 2026-01-31T12:00:10Z, keep: [trusted]}
`

// A user writes a filter by the age and the tags of instances, and tests it
// with fixtures that set the time. It must also work for the greatest number of
// instances that a service may have.
func TestAFilterByAgeAndTags(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	many := "service:\n  name: web\n  instances:\n"
	for i := range 10_000 {
		many += fmt.Sprintf("    - {id: web-%d, address: 10.0.%d.%d, port: 80, registered: 2026-01-31T12:00:%02dZ, tags: [%s]}\n", i, i/256, i%256, min(i, 20), []string{"v1", "stable"}[i/9_998])
	}
	many += "cases: [{name: many, now: 2026-01-31T12:00:30Z, keep: [web-0, web-9998, web-9999]}]\n"
	for lang, source := range settled {
		t.Run(lang, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if code, _, errs := plugin(t, "new", "--lang", lang, "settled"); code != 0 {
				t.Fatal(errs)
			}
			manifest := "name: settled\nkind: filter\nabi: \"1.1\"\nneeds: {instance: [registered, tags]}\nmay: [drop]\n"
			if err := errors.Join(os.WriteFile(filepath.Join("settled", (&pluginPlan{name: "settled", lang: lang}).source()), []byte(source), 0o644),
				os.WriteFile("settled/settled.yaml", []byte(manifest), 0o644), os.WriteFile("settled/tests/first.yaml", []byte(settledFixture), 0o644),
				os.WriteFile("settled/tests/many.yaml", []byte(many), 0o644)); err != nil {
				t.Fatal(err)
			}
			if code, _, errs := plugin(t, "build", "settled"); code != 0 && lang != "go" && (strings.Contains(errs, "is not installed here") || strings.Contains(errs, noRustTarget)) {
				t.Skipf("%s: %s", lang, errs)
			} else if code != 0 {
				t.Fatal(errs)
			}
			if code, out, errs := plugin(t, "test", "settled"); code != 0 || !strings.Contains(out, "5 cases") {
				t.Errorf("%d %.2000s%s", code, out, errs)
			}
		})
	}
}
