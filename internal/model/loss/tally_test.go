package loss_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/registry"
)

type edit func(*registry.Instance)

// service returns the nth service, whose instances have a main port and the port grpc.
func service(n, instances int, edits ...edit) *registry.Record {
	rec := &registry.Record{}
	for k := range instances {
		address := fmt.Sprintf("10.0.%d.%d", n, k)
		in := registry.Instance{ID: address, Weight: 100, Endpoints: []registry.Endpoint{{Address: address, Port: 80}, {Name: "grpc", Address: address, Port: 81}}}
		for _, e := range edits {
			if e != nil {
				e(&in)
			}
		}
		rec.Instances = append(rec.Instances, in)
	}
	return rec
}

func health(h registry.Health) edit { return func(in *registry.Instance) { in.Health = h } }
func address(text string) edit      { return func(in *registry.Instance) { in.Endpoints[0].Address = text } }
func noPort(in *registry.Instance)  { in.Endpoints[0].Port = 0 }

// only applies an edit to the instances whose first address has a prefix.
func only(prefix string, e edit) edit {
	return func(in *registry.Instance) {
		if strings.HasPrefix(in.ID, prefix) {
			e(in)
		}
	}
}

func TestATallyCountsWhatClientsGetAndCanReach(t *testing.T) {
	critical := health(registry.HealthCritical)
	for name, row := range map[string]struct {
		instances int
		was, is   edit
		want      string
	}{
		"the same":    {2, nil, nil, ""},
		"critical":    {2, nil, critical, "loses 4 of 4 names that the running one answers: 8 of 8 instances are critical, as in s0, s1, s2, …; that is 100%"},
		"warning":     {2, nil, health(registry.HealthWarning), "8 of 8 instances have the health warning"},
		"no weight":   {2, nil, func(in *registry.Instance) { in.Weight = 0 }, "8 of 8 instances have the weight 0"},
		"no port":     {2, nil, noPort, "8 of 8 instances have no port, as in"},
		"a port less": {2, nil, func(in *registry.Instance) { in.Endpoints = in.Endpoints[:1] }, "8 of 8 instances have no port grpc"},
		"undefined":   {1, address("127.0.0.1"), address("undefined"), `4 of 4 instances have the address "undefined"`},
		"unspecified": {1, address("127.0.0.1"), address("0.0.0.0"), `4 of 4 instances have the address "0.0.0.0"`},
		"a constant":  {1, nil, address("UP"), `loses 4 of 4 instances that the running one answers: all instances have the one address "UP"`},
		"one address for each name": {2, nil, func(in *registry.Instance) { in.Endpoints[0].Address = "app" + in.ID[5:6] },
			"4 of 8 instances have the address and port of another"},
		"two causes": {2, nil, func(in *registry.Instance) { only("10.0.0.", critical)(in); only("10.0.1.1", noPort)(in) },
			"2 of 8 instances are critical, 1 have no port, as in s0, s1; that is 37.5%"},
		"a gain makes up for nothing": {1, only("10.0.0.", critical), only("10.0.1.", critical), "loses 1 of 3 instances"},

		"at the limit":            {2, nil, only("10.0.0.", critical), ""},
		"critical before":         {2, critical, critical, ""},
		"healthy again":           {2, critical, nil, ""},
		"never a port":            {2, noPort, noPort, ""},
		"a URL for the port":      {2, nil, func(in *registry.Instance) { in.Endpoints[0] = registry.Endpoint{URL: "http://" + in.ID} }, ""},
		"other ids and addresses": {2, nil, func(in *registry.Instance) { in.ID += ".example"; in.Endpoints[0].Address = in.ID }, ""},
		"always one host":         {1, address("127.0.0.1"), address("localhost"), ""},
	} {
		var tally loss.Tally
		for n := range 4 {
			tally.Add(fmt.Sprint("s", n), service(n, row.instances, row.was), service(n, row.instances, row.is))
		}
		if got := (loss.Limit{}).Exceeded(tally.Losses()); (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestAChangeSaysWhyANameIsLost(t *testing.T) {
	unread := service(0, 1)
	unread.DataErrors = []registry.DataError{{Err: errors.New("address or url expected")}}
	for _, row := range []struct {
		was, is *registry.Record
		gone    bool
		want    string
	}{
		{service(0, 2), nil, true, "not found"},
		{service(0, 2), service(0, 0), true, "2 of 2 instances are left out"},
		{service(0, 2), unread, false, "1 of 2 instances cannot be read (address or url expected)"},
		{&registry.Record{Document: []byte("1")}, &registry.Record{}, true, "empty"},
		{service(0, 2, health(registry.HealthCritical)), service(0, 0), false, ""},
	} {
		if c := loss.Compare(row.was, row.is); c.Gone != row.gone || c.String() != row.want {
			t.Errorf("gone %t, %q; want %t, %q", c.Gone, c, row.gone, row.want)
		}
	}
}

func TestATallyGivesAnErrorThatRepeatsOnce(t *testing.T) {
	var tally loss.Tally
	for _, name := range []string{"a1", "a2"} {
		tally.AddFailure(name, &registry.Record{}, name+" cannot be read")
	}
	if got := tally.Losses()[0].Examples; got != "a1 (a1 cannot be read), a2 (likewise)" {
		t.Error(got)
	}
}

func TestAWarningHasTheTotalAndNoUsualLoss(t *testing.T) {
	total, whole := loss.Warning([]registry.PluginLoss{
		{What: "names", Lost: 19, Of: 100}, {What: "names of the watch", Lost: 22, Of: 120, Examples: "a"}, {What: "instances", Lost: 50, Of: 60, Usual: true},
	})
	if total != "the new version loses 22 of 120 names of the watch (18.4%)" || whole != total+": a" {
		t.Errorf("%q, %q", total, whole)
	}
}

func TestTheCausesOfALossAddUpToIt(t *testing.T) {
	var tally loss.Tally
	want := func(examples string) {
		t.Helper()
		if got := tally.Losses()[1].Examples; got != examples {
			t.Errorf("%q, want %q", got, examples)
		}
	}
	tally.Add("a", service(0, 5), nil)
	want("a (not found)")
	tally.Add("b", service(1, 5), service(1, 1))
	want("5 of 10 instances are lost with a whole answer, 4 are left out, as in a (not found), b")
	tally.Add("c", service(2, 3), service(2, 3, noPort))
	tally.Add("d", service(3, 2), service(3, 2, health(registry.HealthCritical)))
	want("5 of 15 instances are lost with a whole answer, 4 are left out, 3 have no port, 2 have other faults, as in a (not found), b, c, …")
}
