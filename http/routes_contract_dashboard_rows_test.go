package http_test

import "slices"

const pagePolicy = "Content-Security-Policy: ~default-src 'none'; script-src 'self';\nCache-Control: no-cache\nX-Content-Type-Options: nosniff\nETag"

var contractDashboard = slices.Concat(
	inspectionRows("/v1/history", `{"step_ms":10000,"until":"20`+"\n"+`,"hits":[`),
	inspectionRows("/v1/entries/search", `"summary":{"health":"warning","instances":2,"healthy":1,"tags":["v1"]}}],"matching":1`),
	inspectionRows("/v1/busiest", `"clients":[`),
	[]contractRow{
		{at: "open/admin", target: "/v1/busiest?registry=consul&limit=1", status: 200},
		{at: "open/admin", target: "/v1/busiest?registry=nomad", status: 400, word: "bad-request", match: `"parameter":"registry"`},
		{at: "open/admin", target: "/v1/busiest?limit=0", status: 400, word: "bad-request", match: `a number from 1 to 1000 expected`},

		{at: "open/admin", target: "/v1/entries/search?q=a+b&registry=consul&state=fresh&health=warning&sort=-age&offset=5&limit=7", status: 200},
		{at: "open/admin", target: "/v1/entries/search?sort=size", status: 400, word: "bad-request", match: `age, hits or bytes expected`},
		{at: "open/admin", target: "/v1/entries/search?health=ill", status: 400, word: "bad-request", match: `"parameter":"health"`},
		{at: "open/admin", target: "/v1/entries/search?offset=10001", status: 400, word: "bad-request", match: `narrow the search`},
		{at: "open/admin", target: "/v1/entries/search?q=a+b+c+d+e+f+g+h+i", status: 400, word: "bad-request", match: `9 words, the most is 8`},

		{at: "open/admin", target: "/v1/readers?service=web&registry=consul&for=10ms", status: 200, want: "Content-Type: application/json\nCache-Control: no-cache", match: `],"complete":true,"elapsed_ms":`},
		{at: "open/admin", target: "/v1/readers?address=10.0.0.7&token=shop&for=10ms", status: 200},
		{at: "open/admin", method: "HEAD", target: "/v1/readers?service=web&for=10ms", status: 200},
		{at: "open/admin", target: "/v1/readers", status: 400, word: "bad-request", match: `whose readers? give service=, or address= or token= of a client`},
		{at: "open/admin", target: "/v1/readers?service=web&registry=nomad", status: 400, word: "bad-request", match: `"parameter":"registry"`},
		{at: "open/admin", target: "/v1/readers?service=%00", status: 400, word: "bad-request", match: `"parameter":"service"`},
		{at: "open/admin", target: "/v1/readers?address=web", status: 400, word: "bad-request", match: `\"web\": an IP address expected`},
		{at: "open/admin", target: "/v1/readers?service=web&for=1h", status: 400, word: "bad-request", match: `\"1h\": a duration from 10ms to 10s expected`},
		{at: "open/admin", target: "/v1/readers?services=web", status: 400, word: "bad-request", match: `did you mean \"service\"?`},
		{at: "tight/admin", target: "/v1/readers?service=web&for=10ms", status: 429, word: "rate-limited", want: "Retry-After"},
		{at: "open/data", target: "/v1/readers?service=web", status: 404, word: "no-such-route"},
		{at: "tokens/admin", target: "/v1/readers?service=web", status: 401, word: "unauthenticated"},
		{at: "tokens/admin", target: "/v1/readers?service=web&for=10ms", header: bearer + "read-secret", status: 200},
		{at: "tokens/admin", target: "/v1/readers?service=web", header: bearer + "ci-secret", status: 403, word: "forbidden"},

		{at: "open/admin", target: "/", status: 302, want: "Location: ui/"},
		{at: "open/admin", target: "/?x=1", status: 400, word: "bad-request"},
		{at: "open/admin", target: "/ui", status: 302, want: "Location: ui/"},
		{at: "open/admin", target: "/ui?x=1", status: 400, word: "bad-request"},
		{at: "open/data", target: "/", status: 404, word: "no-such-route"},
		{at: "open/data", target: "/ui/", status: 404, word: "no-such-route"},

		{at: "open/admin", target: "/ui/", status: 200, want: pagePolicy + "\nContent-Type: text/html; charset=utf-8\n!Content-Encoding", match: `src="app.js"`},
		{at: "tokens/admin", target: "/ui/", status: 200},
		{at: "open/admin", target: "/ui/", header: "If-None-Match: *", status: 304, want: pagePolicy},
		{at: "open/admin", target: "/ui/", header: "Accept-Encoding: gzip", status: 200, want: "Content-Encoding: gzip\nVary: Accept-Encoding", match: `src="app.js"`},
		{at: "open/admin", target: "/ui/?x=1", status: 400, word: "bad-request"},
		{at: "open/admin", target: "/ui/", header: "Sec-Fetch-Site: cross-site", status: 403, word: "forbidden"},
		{at: "open/admin", target: "/ui/app.js", header: "Accept-Encoding: gzip", status: 200, want: pagePolicy + "\nContent-Type: text/javascript; charset=utf-8\nContent-Encoding: gzip\nVary: Accept-Encoding", match: `import { render }`},
		{at: "open/admin", method: "HEAD", target: "/ui/lib/preact.js", status: 200},
		{at: "open/admin", target: "/ui/app.js", header: "If-None-Match: *", status: 304},
		{at: "open/admin", target: "/ui/app.js?x=1", status: 400, word: "bad-request"},
		{at: "open/admin", target: "/ui/app.js", header: "Sec-Fetch-Site: cross-site", status: 403, word: "forbidden"},
		{at: "open/admin", target: "/ui/none.js", status: 404, word: "no-such-route"},
		{at: "open/admin", target: "/ui/..%2Fui.go", status: 404, word: "no-such-route"},
	})
