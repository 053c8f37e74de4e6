package filter

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A decision is a verdict after its check: what happens to the selection.
type decision struct {
	pass  bool           // the selection keeps its instances and their order
	final bool           // no further filter is asked
	picks []int32        // indexes in the selection, in their new order
	deny  *registry.Deny // the request is denied

	weights []registry.Weighting // one for each instance of the record; empty: they stay as they are

	unsteady bool // the guest has not promised the same verdict for the same call
}

// A badVerdict is a verdict that the ABI does not allow.
type badVerdict struct{ why string }

func (b *badVerdict) Error() string { return "bad verdict: " + b.why }

func bad(format string, args ...any) error { return &badVerdict{fmt.Sprintf(format, args...)} }

// A guestError is a failure that the guest itself reports.
type guestError struct {
	code uint16
	text string
}

func (e *guestError) Error() string {
	if e.text == "" {
		return fmt.Sprintf("the guest failed with code %d and no error_set", e.code)
	}
	if e.code == 0 {
		return e.text
	}
	return fmt.Sprintf("the guest failed with code %d: %s", e.code, e.text)
}

// decide checks a verdict about n selected instances, and sets d. picks must
// have room for n indexes. It may be the array of the selection.
func (i *instance) decide(d *decision, verdict uint64, n int, picks []int32) error {
	action, flags := byte(verdict), byte(verdict>>8)
	a16, a32 := uint16(verdict>>16), uint32(verdict>>32)
	known := byte(verdictCacheable | verdictFinal)
	if action == actMask32 || action == actMask {
		known |= verdictFirst
	}
	if flags&^known != 0 {
		return bad("flags %#x are not known of action %d", flags&^known, action)
	}
	d.final, d.unsteady = flags&verdictFinal != 0, flags&verdictCacheable == 0
	if d.weights = i.weights.list; i.weights.err != nil && action != actError {
		return i.weights.err
	}
	switch action {
	case actPass:
		d.pass = true
		return nil
	case actMask32, actMask:
		return i.mask(d, verdict, n, picks)
	case actOrder:
		return i.order(d, a32, n, picks)
	case actEdit:
		return bad("EDIT is for %s only", guest.ExportRewrite)
	case actDeny:
		return i.refuse(d, a16, a32)
	case actError:
		return &guestError{a16, i.Said}
	}
	return bad("action %d is not known", action)
}

// mask reads a verdict that has one bit for each instance.
func (i *instance) mask(d *decision, verdict uint64, n int, picks []int32) error {
	mask, size := i.view[inCap:], uint32(verdict>>32)
	if byte(verdict) == actMask {
		if _, err := i.out(size, (n+7)/8, (n+7)/8); err != nil {
			return err
		}
	} else if n > 32 {
		return bad("MASK32 over %d instances; MASK or ORDER where there are more than 32", n)
	} else {
		mask = nil
	}
	picks = picks[:n]
	d.picks = picks[:places(picks, mask, size, n, 0)]
	if d.pass = len(d.picks) == n; d.pass {
		return nil
	}
	if byte(verdict>>8)&verdictFirst == 0 {
		return i.gen.allow(guest.MayDrop, true)
	}
	places(picks[len(d.picks):], mask, size, n, ^uint64(0))
	d.picks = picks
	return i.allowOrder(picks)
}

// out returns the bytes that the guest wrote for its verdict.
func (i *instance) out(length uint32, least, most int) ([]byte, error) {
	if int64(length) < int64(least) || int64(length) > int64(min(most, outCap)) {
		return nil, bad("it is %d bytes long, %d to %d are expected", length, least, min(most, outCap))
	}
	return i.view[inCap:][:length], nil
}

// allowOrder returns an error if picks are not in their old order, and the
// filter may not reorder.
func (i *instance) allowOrder(picks []int32) error {
	return i.gen.allow(guest.MayReorder, !i.gen.reorders && !slices.IsSorted(picks))
}

// places writes to picks the indexes below n whose bits are set in a mask, and
// returns how many there are. If flip has all bits set, it takes those whose
// bits are not set. The mask consists of whole words, and bits from n on are
// ignored. If mask is nil, the bits are in short.
func places(picks []int32, mask []byte, short uint32, n int, flip uint64) int {
	if n <= 64 {
		word := uint64(short)
		if mask != nil {
			word = binary.LittleEndian.Uint64(mask)
		}
		return spread(picks, (word^flip)&(^uint64(0)>>(64-n)), 0)
	}
	k := 0
	for at := 0; at < n; at += 64 {
		word := binary.LittleEndian.Uint64(mask[at/8:]) ^ flip
		if left := n - at; left < 64 {
			word &= 1<<left - 1
		}
		k += spread(picks[k:], word, at)
	}
	return k
}

// spread writes to picks the indexes of the bits that are set in a word, whose
// lowest bit has the index at, and returns how many there are. picks must have
// room for them. The loop would take half as long again if it were inlined.
//
//go:noinline
func spread(picks []int32, word uint64, at int) int {
	k := 0
	for ; word != 0 && k < len(picks); word &= word - 1 {
		picks[k] = int32(at + bits.TrailingZeros64(word))
		k++
	}
	return k
}

// order reads a verdict that lists the remaining instances in their new order.
// Each may occur once.
func (i *instance) order(d *decision, count uint32, n int, picks []int32) error {
	if int64(count) > int64(n) {
		return bad("ORDER of %d, there are %d instances", count, n)
	}
	list, ok := i.view[inCap:][:min(2*count, outCap)], true
	if 2*count > outCap { // it goes on behind the arena
		list, ok = i.memory.Read(i.arena+inCap, 2*count)
	}
	if !ok {
		return bad("ORDER of %d would end beyond its memory", count)
	}
	d.picks = picks[:count]
	p := 0
	if n <= 64 {
		p = readPlaces(d.picks, list, n)
	} else {
		p = readManyPlaces(d.picks, list, n)
	}
	if p >= n {
		return bad("ORDER names instance %d of %d", p, n)
	} else if p >= 0 {
		return bad("ORDER names instance %d twice", p)
	}
	if err := i.allowOrder(d.picks); err != nil {
		return err
	}
	return i.gen.allow(guest.MayDrop, int(count) < n)
}

// readPlaces reads a list of indexes into picks. n is at most 64. It returns
// the first index that is not below n or occurs twice, or -1.
func readPlaces(picks []int32, list []byte, n int) int {
	var seen uint64
	below, most := int64(-1), int64(n) // stays negative as long as all indexes are below n
	rest, left := picks, list
	for len(rest) >= 4 && len(left) >= 8 {
		v := binary.LittleEndian.Uint64(left)
		p, q, r, s := int64(v&0xffff), int64(v>>16&0xffff), int64(v>>32&0xffff), int64(v>>48)
		seen |= 1<<(p&63) | 1<<(q&63) | 1<<(r&63) | 1<<(s&63)
		below &= (p - most) & (q - most) & (r - most) & (s - most)
		rest[0], rest[1], rest[2], rest[3] = int32(p), int32(q), int32(r), int32(s)
		rest, left = rest[4:], left[8:]
	}
	for at := range rest {
		p := int64(binary.LittleEndian.Uint16(left[2*at:]))
		seen |= 1 << (p & 63)
		below &= p - most
		rest[at] = int32(p)
	}
	if below < 0 && bits.OnesCount64(seen) == len(picks) {
		return -1
	}
	return readManyPlaces(picks, list, n)
}

// readManyPlaces does the same for any n.
func readManyPlaces(picks []int32, list []byte, n int) int {
	var few [maxInstances / 64]uint64
	seen := few[:]
	if n > maxInstances {
		seen = make([]uint64, n/64+1)
	}
	for at := range picks {
		p := int(binary.LittleEndian.Uint16(list[2*at:]))
		if p >= n || seen[p/64]>>(p%64)&1 != 0 {
			return p
		}
		seen[p/64] |= 1 << (p % 64)
		picks[at] = int32(p)
	}
	return -1
}

func (i *instance) refuse(d *decision, status uint16, length uint32) error {
	if status < 400 || status > 599 {
		return bad("DENY with status %d, 400 to 599 are expected", status)
	}
	reason, err := i.out(length, 0, maxReason)
	if err != nil {
		return err
	}
	d.deny = &registry.Deny{Filter: i.gen.Name, Status: int(status), Reason: guest.Printable(reason)}
	return i.gen.allow(guest.MayDeny, true)
}

// allow returns an error if a filter does something that its manifest does not
// ask for.
func (g *generation) allow(what guest.May, does bool) error {
	if does && !slices.Contains(g.may, what) {
		return bad("it would %s, and may not: its manifest says [%s]", what, guest.Joined(g.may))
	}
	return nil
}

// apply applies the decision to a selection. If too few instances would be
// left, the selection stays as it is, and the error is [registry.ErrMinKeep] or
// [registry.ErrMinKeepFinal].
func (d *decision) apply(rec *registry.Record, sel *registry.Selection, least int) error {
	sel.Unsteady = sel.Unsteady || d.unsteady
	switch {
	case d.deny != nil:
		return d.deny
	case least > 0 && d.left(rec, sel) < min(least, sel.Len(rec)):
		if d.final {
			return registry.ErrMinKeepFinal
		}
		return registry.ErrMinKeep
	case !d.pass:
		d.pick(sel)
	}
	if len(d.weights) > 0 {
		if next := rec.Reweighted(d.weights); next != rec {
			sel.Reweighted = next
		}
	}
	if d.final {
		return registry.ErrFinal
	}
	return nil
}

func (d *decision) pick(sel *registry.Selection) {
	if sel.All {
		sel.All = false
		if room := sel.Picks[:cap(sel.Picks)]; len(d.picks) > 0 && len(room) > 0 && &room[0] == &d.picks[0] {
			sel.Picks = d.picks
		} else {
			sel.Picks = append(sel.Picks[:0], d.picks...)
		}
		return
	}
	// The new order goes to the beginning. It is read from a copy of the old
	// one, which is behind it.
	n := len(sel.Picks)
	sel.Picks = append(sel.Picks, sel.Picks...)
	for at, p := range d.picks {
		sel.Picks[at] = sel.Picks[n+int(p)]
	}
	sel.Picks = sel.Picks[:len(d.picks)]
}
