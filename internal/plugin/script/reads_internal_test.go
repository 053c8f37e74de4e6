package project

import (
	"maps"
	"testing"
)

// This also holds esbuild to the spelling in which it prints code.
func TestWhatCodeReadsFromEnv(t *testing.T) {
	for code, want := range map[string]Reads{
		"f(env.A, c.env?.b, env['C'], (env as any)!.D, `${this.env.E}`, env<T>(c).F)":                                                    {"A": true, "b": true, "C": true, "D": true, "E": true, "F": true},
		"f(env.A??'a', c.env.B||1, env.C ?? DEFAULT, env.D ?? 1, env.D)":                                                                 {"A": false, "B": false, "C": false, "D": true},
		"f(k == c.env.A || 1 < n, !env.B || 'a' in o, env.C || env.D, env.E ?? null)":                                                    {"A": true, "B": true, "C": true, "D": true, "E": true},
		"const {A, B: b,\nC = 1, ...rest} = c.env":                                                                                       {"A": true, "B": true, "C": false},
		"export default { async fetch(request, {A}: Env, ctx) { f(A) } }":                                                                {"A": true},
		"export default { fetch: async (r, e) => f(e.API_KEY, r.e.B).catch((e) => e.message) }":                                          {"API_KEY": true},
		"env.KV.get(1); env.own = 1; f(env.own, env.trim(), env.length)":                                                                 {"KV": true},
		"f('set env.A', /env.B/, myenv.C, /* env.D */ process.env.E, import.meta.env.F); const {G} = process.env; fetch(u, {method: m})": {},
	} {
		got := Reads{}
		if got.Add("a.ts", []byte(code)); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", marked("a.ts", code), got, want)
		}
	}
}
