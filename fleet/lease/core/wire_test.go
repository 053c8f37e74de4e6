package core_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func frames() []core.Frame {
	marks := core.Marks{Scope: 1, Folded: 7, FoldedHard: true,
		List: []core.Mark{{EpochID: registry.EpochID{Origin: 1, Epoch: 2}, Has: protocol.Ranges{{From: 1, To: 4}, {From: 9, To: 9}}, Hard: 3}}}
	r := record(2, 5, registry.ModeHard)
	return []core.Frame{
		core.Hello{Marks: marks}, core.Heartbeat{Number: 3}, core.Request{Number: 1, Raw: r.Raw}, core.Wait{Number: 1, Level: registry.LevelFleet, ID: "1/2/3"},
		core.Welcome{Raise: registry.ModeHard, Adopt: &marks, Ahead: marks.List}, core.Again{}, core.Records{List: []protocol.Record{r}},
		core.Grant{Heartbeat: 3, Age: time.Second, Left: 2 * time.Second, Lease: time.Minute}, core.Taken{Number: 1, ID: "1/2/3"},
		core.Answer{Number: 1, Outcome: core.Refused, Reason: "no", Confirmation: registry.Confirmation{Members: 3, Confirmed: []string{"a"}, Fenced: []string{"b"}, Pending: []string{"c"}, WaitedFor: "d"}},
		core.Introduction{Ticket: 7}, core.RollCall{}, core.Resignation{},
		core.Present{Tally: core.Tally{Open: []core.Open{{Ticket: 7, Left: time.Second}}, Settled: []core.Ticket{8, 9}}},
	}
}

func TestFramesSurviveTheirBinaryFormAndFieldsOfNewerVersions(t *testing.T) {
	for _, f := range frames() {
		if got, err := core.ParseFrame(append(core.AppendFrame(nil, f), 1, 2)); err != nil || !reflect.DeepEqual(got, f) {
			t.Errorf("%+v has become %+v, %v", f, got, err)
		}
	}
}

func FuzzParseFrame(f *testing.F) {
	for _, frame := range frames() {
		f.Add(core.AppendFrame(nil, frame))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, err := core.ParseFrame(data)
		if err != nil || frame == nil {
			return
		}
		if again, err := core.ParseFrame(core.AppendFrame(nil, frame)); err != nil || !reflect.DeepEqual(again, frame) {
			t.Fatalf("%+v has become %+v, %v", frame, again, err)
		}
		// Each end must also bear any frame.
		p := core.NewParent(limits)
		p.Begin(1, nil, []protocol.Record{record(2, 1, registry.ModeSoft), record(2, 6, registry.ModeHard)})
		p.Receive(1, p.Connect(&wire{}, ""), frame)
		l := core.NewLeaf(&host{}, limits, core.Marks{})
		l.Connected(1, &wire{})
		for _, f := range []core.Frame{frame, core.Welcome{}, frame, core.Again{}} {
			l.Received(2, f)
		}
	})
}
