package script_test

import (
	"encoding/hex"
	"flag"
	"os"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
)

var jsonSeeds = flag.Int("json-seeds", 8, "how many batches of 300 cases compare the fast path for JSON with QuickJS's own code")

// comparingJSON returns an adapter whose lookup evaluates an expression of testdata/json.js for a name, and then says "same".
func comparingJSON(t testing.TB, expression string) *adapter.Adapter {
	t.Helper()
	lookup := "export const lookup = (name) => (" + expression + `, {metadata: {said: "same"}});`
	return runAdapter(t, string(must(os.ReadFile("testdata/json.js")))+lookup, echo)
}

func TestTheFastPathForJSONEqualsTheEnginesOwn(t *testing.T) {
	a := comparingJSON(t, "compareGenerated(Number(name))")
	for seed := range *jsonSeeds {
		if got := said(t.Context(), a, strconv.Itoa(seed)); got != "same" {
			t.Errorf("seed %d: %s", seed, got)
		}
	}
}

func FuzzTheFastPathForJSONEqualsTheEnginesOwn(f *testing.F) {
	for _, text := range []string{`{"a":[1,-2.5e3,true,false,null],"a":"\u00e9\n","0":{},"__proto__":[]}`, ` [ "é€" , 1234567890 ] `, `[01]`, `{"a":1,}`, "1\x00", `"\u12`, `tru`} {
		f.Add([]byte(text))
	}
	a := comparingJSON(f, "compareReading(new TextDecoder().decode(Uint8Array.fromHex(name.slice(1))))")
	f.Fuzz(func(t *testing.T, text []byte) {
		const longest = 200 // deeper brackets would overflow the stack of the comparison
		if got := said(t.Context(), a, "x"+hex.EncodeToString(text[:min(len(text), longest)])); got != "same" {
			t.Error(got)
		}
	})
}
