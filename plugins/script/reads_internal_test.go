package script

import (
	"fmt"
	"maps"
	"testing"
)

// This also holds esbuild to the spelling in which it prints code.
func TestWhatCodeReadsFromEnv(t *testing.T) {
	for code, want := range map[string]map[string]bool{
		"f(env.A, c.env?.b, env['C'], (env as any)!.D, `${this.env.E}`, env<T>(c).F)":                                                    {"A": true, "b": true, "C": true, "D": true, "E": true, "F": true},
		"f(env.A??'a', c.env.B||1, env.C ?? DEFAULT, env.D ?? 1, env.D)":                                                                 {"A": false, "B": false, "C": false, "D": true},
		"f(k == c.env.A || 1 < n, !env.B || 'a' in o, env.C || env.D, env.E ?? null)":                                                    {"A": true, "B": true, "C": true, "D": true, "E": true},
		"const {A, B: b,\nC = 1, ...rest} = c.env":                                                                                       {"A": true, "B": true, "C": false},
		"export default { async fetch(request, {A}: Env, ctx) { f(A) } }":                                                                {"A": true},
		"export default { fetch: async (r, e) => f(e.API_KEY, r.e.B).catch((e) => e.message) }":                                          {"API_KEY": true},
		"env.KV.get(1); env.own = 1; f(env.own, env.trim(), env.length)":                                                                 {"KV": true},
		"f('set env.A', /env.B/, myenv.C, /* env.D */ process.env.E, import.meta.env.F); const {G} = process.env; fetch(u, {method: m})": {},
	} {
		got := NewReads()
		if got.Add("a.ts", []byte(code), nil); !maps.Equal(got.OfEnv, want) {
			t.Errorf("%s: %v, want %v", marked("a.ts", code, nil), got.OfEnv, want)
		}
	}
}

func TestWhichNamesMayBeThoseOfSecrets(t *testing.T) {
	r := NewReads()
	r.Add("a.ts", []byte(`const OWN = "TEXT"; f(a.PROPERTY, a["QUOTED"], typeof FREE, OWN, a.lower, BY_DEFINE, process.env.NODE_ENV, process.env.MODE,
		({PART, SPARE = 1}) => 0, a.LEVEL ?? "info", b.LEVEL)`), map[string]string{"BY_DEFINE": "1", "process.env.NODE_ENV": "1"})
	for want, secrets := range map[string][]string{
		"&{false true [FREE LEVEL MODE PART PROPERTY QUOTED SPARE]}": nil,
		"&{true true [FREE LEVEL MODE PART PROPERTY QUOTED key]}":    {"key", "LEVEL"},
	} {
		if got := fmt.Sprint(EnvOf(r.Env(secrets, true).AddTo([]byte("f()" + inlineMap)))); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if !maps.Equal(r.OfProcess, map[string]bool{"MODE": true}) {
		t.Errorf("of process.env it reads %v", r.OfProcess)
	}
}
