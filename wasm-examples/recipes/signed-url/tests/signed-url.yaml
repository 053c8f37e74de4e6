config: {key: a-key-that-only-this-fixture-may-use}
cases:
  - name: a valid link
    now: 2027-01-01T00:00:00Z
    request: &link GET /a?expires=1800000000&signature=07bca305116bb3bacc7247d93fdea0341e28d2ab15a7a9f1f71fee00ee9246e3
    admits: {until: 2027-01-15T08:00:00Z, all_urls: false}
  - {name: an expired link, now: 2028-01-01T00:00:00Z, request: *link, status: 403}
  - name: another path
    now: 2027-01-01T00:00:00Z
    request: GET /b?expires=1800000000&signature=07bca305116bb3bacc7247d93fdea0341e28d2ab15a7a9f1f71fee00ee9246e3
    status: 403
  - {name: no signature, request: GET /a, status: 403}
