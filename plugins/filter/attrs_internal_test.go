package filter

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestWhatAnswersVaryBy(t *testing.T) {
	_, private := variesBy(&guest.Needs{Attrs: []string{guest.AttrIP}})
	vary, _ := variesBy(&guest.Needs{Headers: []string{"x-a"}, Attrs: []string{guest.AttrZone, guest.AttrZoneHash}})
	if !private || vary != "x-a, edgecache-zone" {
		t.Errorf("private %t, vary %q", private, vary)
	}
	if vary, private = variesBy(&guest.Needs{Attrs: []string{guest.AttrToken}}); !private || vary != "authorization" {
		t.Errorf("of the token: private %t, vary %q", private, vary)
	}
}

// A client must not be able to make a call fail with long attributes, however
// large the service is.
func TestAttributesThatDoNotFitAreAbsent(t *testing.T) {
	n := &guest.Needs{Headers: []string{"a", "b", "c"}, Attrs: []string{guest.AttrIP}}
	i := &instance{gen: &generation{slots: slotsOf(n)}, view: make([]byte, arenaSize)}
	const left = inCap - maxEntry - 2*maxAddr
	e := &entryFrame{part: make([]byte, maxEntry-entryOff)}
	slot := func(s int) (off, size uint32) {
		return binary.LittleEndian.Uint32(i.view[headerSize+s*slotSize:]), binary.LittleEndian.Uint32(i.view[headerSize+s*slotSize+4:])
	}
	from := addressed{addr: netip.MustParseAddr("2001:db8:1111:2222:3333:4444:5555:6666"), long: strings.Repeat("x", left)}
	for _, c := range []struct {
		long string
		want [3]int // the length of each header; -1: absent
		flag uint16
	}{
		{from.long, [...]int{left, -1, -1}, flagTooLong},
		{from.long[:left-200], [...]int{left - 200, -1, 100}, flagTooLong},
		{from.long[:left/2], [...]int{left / 2, left / 2, -1}, flagTooLong},
		{from.long[:9], [...]int{9, 9, 9}, 0},
		{from.long + strings.Repeat("x", maxAddr+8), [...]int{-1, -1, 100}, flagTooLong},
	} {
		from.long = c.long
		size := i.write(e, &registry.Selection{All: true}, 0, from)
		for s, want := range c.want {
			if off, size := slot(s); (off == slotAbsent) != (want < 0) || want >= 0 && int(size) != want {
				t.Errorf("headers of %d bytes: header %d has %d at %#x, want %d", len(c.long), s, size, off, want)
			}
		}
		if off, n := slot(3); off == slotAbsent || string(i.view[off:off+n]) != from.addr.String() || int(off+n) > size || size > inCap {
			t.Errorf("headers of %d bytes: the address has %d at %#x of %d", len(c.long), n, off, size)
		}
		if flags := binary.LittleEndian.Uint16(i.view[6:]) & flagTooLong; flags != c.flag {
			t.Errorf("headers of %d bytes: flags %d", len(c.long), flags)
		}
	}
}
