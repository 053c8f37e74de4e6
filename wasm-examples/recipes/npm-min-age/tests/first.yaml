exchanges:
  - request: GET /@shop%2flamp
    headers: {accept: application/json}
    answer: >
      {"dist-tags": {"latest": "1.11.0", "next": "2.0.0", "old": "1.9.0"},
       "versions": {"1.9.0": {}, "1.10.0": {}, "1.10.1-rc.1": {}, "1.11.0": {}, "2.0.0": {}, "0.1.0": {}},
       "time": {"1.9.0": "2026-12-20T00:00:00Z", "1.10.0": "2026-12-10T00:00:00Z", "1.10.1-rc.1": "2026-12-11T00:00:00Z",
                "1.11.0": "2026-12-30T00:00:00Z", "2.0.0": "2026-12-01T00:00:00Z"}}
  - {request: GET /new, answer: '{"dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": {}}, "time": {"1.0.0": "2026-12-31T00:00:00Z"}}'}
  - {request: "GET /new?write=true", answer: as it is}
  - {request: GET /new/-/new-1.0.0.tgz, answer: an archive}
  - {request: GET /missing, status: 404}
cases:
  - name: young versions and those without a date are hidden
    now: 2027-01-01T00:00:00Z
    request: GET /@shop%2flamp
    headers: {accept: application/vnd.npm.install-v1+json}
    answer: >
      {"dist-tags": {"latest": "1.10.0", "next": "2.0.0", "old": "1.9.0"},
       "versions": {"1.9.0": {}, "1.10.0": {}, "1.10.1-rc.1": {}, "2.0.0": {}},
       "time": {"1.9.0": "2026-12-20T00:00:00Z", "1.10.0": "2026-12-10T00:00:00Z", "1.10.1-rc.1": "2026-12-11T00:00:00Z", "2.0.0": "2026-12-01T00:00:00Z"}}
  - {name: a new package, now: 2027-01-01T00:00:00Z, request: GET /new, answer: '{"dist-tags": {}, "versions": {}, "time": {}}'}
  - {name: a week later, now: 2027-01-07T00:00:00Z, request: GET /new, contains: '"latest":"1.0.0"'}
  - {name: a list that npm will write back, request: "GET /new?write=true", answer: as it is}
  - {name: an archive, request: GET /new/-/new-1.0.0.tgz, answer: an archive}
  - {name: no such package, request: GET /missing, status: 404}
