package script_test

import (
	"testing"

	"github.com/edgecache/edgecache/plugins/script"
)

func TestOnlyAValueThatDecidesNothingIsShown(t *testing.T) {
	for code, want := range map[string]bool{
		"console.log(`from ${r.cf.country}`)":                                                true,
		`headers.set("x-country", r.cf?.country ?? "unknown")`:                               true,
		`const {country, city} = r.cf; return Response.json({country, city})`:                true,
		`const c = r.headers.get("CF-IPCountry") || "XX"; return new Response("in " + c)`:    true,
		`const line = {at: r.cf["country"]}; fetch(logs, {body: JSON.stringify([line])})`:    true,
		`let c; c = r.cf.country; return new Response(null, {headers: {"x-country": c}})`:    true,
		`r.headers.delete("cf-ipcountry")`:                                                   true,
		`if (r.cf.country === "AQ") return no`:                                               false,
		`const c = r.cf.country; console.log(c); { if (blocked.includes(c)) return no }`:     false,
		`const {country: c} = r.cf; const d = c; return () => blocked[d]`:                    false,
		`return new Response(null, {status: r.cf.country == "AQ" ? 451 : 200})`:              false,
		`r.cf.country && check(r)`:                                                           false,
		`check(r.cf.country)`:                                                                false,
		`return r.cf.country`:                                                                false,
		`return fetch("/blocked/" + r.cf.country)`:                                           false,
		`const client = {at: r.cf.country}; return client.at`:                                false,
		`const console = {log: check}; console.log(r.cf.country)`:                            false,
		`const name = "cf-ipcountry"; console.log(name); if (r.headers.get(name)) return no`: false,
		`switch (r.headers.get("cf-ipcountry")) {}`:                                          false,
		`return r.cf[name]`:        false,
		`console.log(r.cf.country`: false,
	} {
		shown := script.OnlyShown([]byte("export default {async fetch(r) { "+code+" }}"), []string{"country", "cf-ipcountry"})
		if (shown["country"] || shown["cf-ipcountry"]) != want {
			t.Errorf("%s: shown are %v", code, shown)
		}
	}
}
