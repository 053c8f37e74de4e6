package gossip

import (
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

func appendOwnershipFrame(frame any) []byte {
	switch f := frame.(type) {
	case *ownership.Announcement:
		return appendAnnouncement(nil, f)
	case ownership.Request:
		return appendRequest(nil, f)
	}
	return appendReply(nil, frame.(ownership.Reply))
}

var ownershipFrames = []any{
	&ownership.Announcement{Draining: true, Starting: true, Disk: 5, Rebalanced: 6, Size: 7, Crowded: true, Returns: true, Full: true,
		Registries: []ownership.Capability{{Name: "r", Fingerprint: "f", Reaches: true, Whole: true, Term: 1 << 50}, {Watches: true, Replicated: true}},
		Feeds:      []ownership.Capability{{Name: "topic", Follows: true, Trouble: "late"}}, Plugins: []ownership.Plugin{{Name: "p", Fingerprint: "g"}}},
	ownership.Request{Registry: "r", Fingerprint: "f", Names: []string{"", "web"}},
	ownership.Reply{Registry: "r", Fingerprint: "f", Term: 7, WatchLeases: []ownership.WatchLease{{For: time.Second}, {Name: "web", Trouble: "refused"}}},
}

func TestFramesAboutOwnershipAreReadAsWritten(t *testing.T) {
	for _, want := range ownershipFrames {
		data := appendOwnershipFrame(want)
		if got, err := parseOwnershipFrame(append(data, "a newer field"...)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
		for n := range data {
			if got, err := parseOwnershipFrame(data[:n]); err == nil {
				t.Errorf("%d of %d bytes are read as %+v", n, len(data), got)
			}
		}
	}
}

func TestEachAnnouncementLetsAMemberOfRelease09HashURLs(t *testing.T) {
	const hashesURLs = 1 << 6
	if data := appendAnnouncement(nil, &ownership.Announcement{}); data[1] != hashesURLs {
		t.Errorf("the bits are %08b", data[1])
	}
}

func FuzzParseOwnershipFrame(f *testing.F) {
	for _, frame := range ownershipFrames {
		f.Add(appendOwnershipFrame(frame))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, err := parseOwnershipFrame(data)
		if err != nil || !aboutOwnership(data) {
			return
		}
		if again, err := parseOwnershipFrame(appendOwnershipFrame(frame)); err != nil || !reflect.DeepEqual(again, frame) {
			t.Errorf("%+v becomes %+v, %v", frame, again, err)
		}
	})
}
