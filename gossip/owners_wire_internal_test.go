package gossip

import (
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
)

func appendDutyFrame(frame any) []byte {
	switch f := frame.(type) {
	case *duty.Announcement:
		return appendAnnouncement(nil, f)
	case duty.Request:
		return appendRequest(nil, f)
	}
	return appendReply(nil, frame.(duty.Reply))
}

var dutyFrames = []any{
	&duty.Announcement{Draining: true, Starting: true, Disk: 5, Surveyed: 6, Size: 7, Crowded: true, Returns: true, Full: true,
		Registries: []duty.Duty{{Name: "r", Fingerprint: "f", Reaches: true, Whole: true, Term: 1 << 50}, {Watches: true, HasHomes: true}},
		Feeds:      []duty.Duty{{Name: "topic", Follows: true, Trouble: "late"}}, Plugins: []duty.Plugin{{Name: "p", Fingerprint: "g"}}},
	duty.Request{Registry: "r", Fingerprint: "f", Names: []string{"", "web"}},
	duty.Reply{Registry: "r", Fingerprint: "f", Term: 7, Promises: []duty.Promise{{For: time.Second}, {Name: "web", Trouble: "refused"}}},
}

func TestFramesAboutDutiesAreReadAsWritten(t *testing.T) {
	for _, want := range dutyFrames {
		data := appendDutyFrame(want)
		if got, err := parseDutyFrame(append(data, "a newer field"...)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
		for n := range data {
			got, err := parseDutyFrame(data[:n])
			if _, released := got.(*duty.Announcement); err == nil && !(released && (n == len(data)-5 || n == len(data)-4 || n == len(data)-1)) { // it ends before the certificates, the mirrors or the size
				t.Errorf("%d of %d bytes are read as %+v", n, len(data), got)
			}
		}
	}
}

func FuzzParseDutyFrame(f *testing.F) {
	for _, frame := range dutyFrames {
		f.Add(appendDutyFrame(frame))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, err := parseDutyFrame(data)
		if err != nil || !aboutDuties(data) {
			return
		}
		if again, err := parseDutyFrame(appendDutyFrame(frame)); err != nil || !reflect.DeepEqual(again, frame) {
			t.Errorf("%+v becomes %+v, %v", frame, again, err)
		}
	})
}
