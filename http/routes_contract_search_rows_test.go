package http_test

import "strings"

// searchRows returns the rows for the ranked search of tools or skills.
func searchRows(of string) []contractRow {
	path := "/v1/" + of + "/search"
	var rows []contractRow
	add := func(r contractRow, query, body string) {
		r.target = path + "?" + query
		rows = append(rows, r)
		r.method, r.target, r.body = "POST", path, body
		r.header = strings.TrimSuffix(jsonType+"\n"+r.header, "\n")
		rows = append(rows, r)
	}
	rain := func(r contractRow) { add(r, "q=rain", `{"q":"rain"}`) }
	bad := func(parameter, query, body string) {
		add(contractRow{at: "open/data", status: 400, word: "bad-request", match: `"parameter":"` + parameter + `"`}, query, body)
	}
	add(contractRow{at: "open/admin", status: 200, want: "Cache-Status: ~edgecache\nAge: 1\nCache-Control: no-cache\nVary\n!Content-Encoding",
		match: `"forecast",` + "\n" + `"registry":"consul","score":` + "\n" + `"complete":true}`}, "q=forecasts&limit=1", `{"q":"forecasts","limit":1}`)
	add(contractRow{at: "open/data", status: 200, match: `{"` + of + `":[],`}, "q=nothing", `{"q":"nothing"}`)
	rain(contractRow{at: "open/data", header: "Accept-Encoding: gzip", status: 200, want: "Content-Encoding: gzip"})
	rain(contractRow{at: "cors/data", header: "Origin: https://app.example.com", status: 200, want: "Access-Control-Allow-Origin\nVary: ~Origin"})
	rain(contractRow{at: "tokens/data", status: 401, word: "unauthenticated"})
	rain(contractRow{at: "tokens/data", header: bearer + "metrics-secret", status: 403, word: "forbidden"})
	rain(contractRow{at: "tight/data", status: 429, word: "rate-limited"})
	rain(contractRow{at: "cold/data", status: 503, word: "not-ready", want: "Retry-After"})
	bad("q", "", `{}`)
	bad("q", "q=+", `{"q":" "}`)
	bad("q", "q=a&q=b", `{"q":"a","q":"b"}`)
	bad("limit", "q=a&limit=0", `{"q":"a","limit":"5"}`)
	bad("search", "search=a", `{"search":"a"}`)
	return append(rows,
		contractRow{at: "open/data", method: "POST", target: path, header: "Content-Type: text/plain", body: "rain", status: 415, word: "media-type"},
		contractRow{at: "open/data", method: "POST", target: path, header: jsonType, body: strings.Repeat(" ", 65<<10), status: 413, word: "too-large"})
}
