package server_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestTheStatisticsNameTheHeadersThatDefeatTheCache(t *testing.T) {
	n := start(t, answers("hello", forAnHour))
	for i := range 10 {
		n.expect(200, "GET /a", fmt.Sprint("x-ticket: ", i), fmt.Sprint("X-Tenant: ", i%2), fmt.Sprint("X-Request-Id: ", i))
	}
	n.expect(200, "GET /a", "X-Api-Key: a")
	n.expect(200, "GET /a", "Authorization: a")
	if s := n.Stats(); !slices.Equal(s.Changing, []string{"X-Ticket"}) || !slices.Equal(s.Credentials, []string{"X-Api-Key"}) {
		t.Errorf("%+v", s)
	}
	next := *n.setup.Options
	next.Forward, next.Credentials = []string{"X-Ticket"}, mirror.CredentialsSeparate
	n.setup.Options = &next
	n.Move(n.setup)
	if s := n.Stats(); len(s.Changing)+len(s.Credentials) > 0 {
		t.Errorf("after the reload: %+v", s)
	}
}
