package load

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestARequestAllocatesNothing(t *testing.T) {
	o := Options{URL: "http://127.0.0.1:1/" + Placeholder, Node: "http://127.0.0.1:1", Names: []string{"a", "b"}, Mix: Mix{8, 1, 0}, For: time.Hour}
	p, err := o.plan()
	if err != nil {
		t.Fatal(err)
	}
	c := &caller{schedule: o.schedule(p, 0, 1), counter: &counter{now: newPeriod()}}
	now := time.Duration(0)
	answer := []byte(hit)
	exchange := func() {
		now += time.Microsecond
		c.schedule.take(c, now)
		if done, _ := c.receive(now+time.Millisecond, answer); !done {
			t.Fatal("not complete")
		}
	}
	for range 100 {
		exchange()
	}
	if n := testing.AllocsPerRun(500, exchange); n > 0 {
		t.Errorf("%g allocations for a request, want none", n)
	}
}

func TestAPortWithoutTLSIsAReason(t *testing.T) {
	if got := reasonOf(fmt.Errorf("handshake: %w", tls.RecordHeaderError{})); !strings.Contains(got.text, "http://") {
		t.Errorf("the reason is %q", got.text)
	}
}
