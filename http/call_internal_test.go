package http

import "testing"

func TestAHeaderOfOneLineCostsNoAllocation(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	c := &call{ctx: request(t, "GET / HTTP/1.1", "X-Lane: a", "Cookie: k=1")}
	for name, want := range map[string]string{"x-lane": "a", "cookie": "k=1", "user-agent": "test", "x-none": ""} {
		var got string
		if n := testing.AllocsPerRun(10, func() { got, _ = c.Header(name) }); n != 0 || got != want {
			t.Errorf("%s: %q with %v allocations, want %q with none", name, got, n, want)
		}
	}
}
