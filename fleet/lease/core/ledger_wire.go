package core

import (
	"encoding/binary"

	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// A ledger is a list of marks, in which Hard stands for Missed. Then come the lines of each
// page: an invalidation with their selectors, and the distances between their sequences.

// AppendLedger appends the binary form of a ledger, which is also the one on disk.
func AppendLedger(dst []byte, l Ledger) []byte {
	list := make([]Mark, len(l))
	for i, p := range l {
		list[i] = Mark{EpochID: p.EpochID, Has: p.Known, Hard: p.Missed}
	}
	dst = appendList(dst, list)
	for _, p := range l {
		if len(p.Lines) == 0 {
			dst = appendBytes(dst, nil)
			continue
		}
		inv := registry.Invalidation{Mode: registry.ModeHard}
		for _, line := range p.Lines {
			inv.Selectors = append(inv.Selectors, line.Selector)
		}
		dst = appendBytes(dst, registry.AppendInvalidation(nil, &inv))
		last := uint64(0)
		for _, line := range p.Lines {
			dst, last = binary.AppendUvarint(dst, line.Seq-last), line.Seq
		}
	}
	return dst
}

// ParseLedger reads what AppendLedger wrote.
func ParseLedger(data []byte) (Ledger, error) {
	d := decoder{wire.Read(data)}
	l := d.ledger()
	if d.Err != nil {
		return nil, d.Failed("ledger")
	}
	return l, nil
}

func (d *decoder) ledger() (l Ledger) {
	for _, m := range d.list() {
		l = append(l, Page{EpochID: m.EpochID, Known: m.Has, Missed: m.Hard, Lines: d.lines()})
	}
	return l
}

func (d *decoder) lines() (list []Line) {
	raw := d.bytes()
	if len(raw) == 0 {
		return nil
	}
	inv, err := registry.ParseInvalidation(raw)
	if err != nil {
		d.Fail("%w", err)
		return nil
	}
	seq := uint64(0)
	for _, s := range inv.Selectors {
		seq += d.upto(mostSeq - seq)
		// Release 0.9 keeps the mark of a host as a line of its own, which says nothing about the line before it.
		if s.Host != "" {
			s.Host = ""
			seq += d.upto(mostSeq - seq)
		}
		if !s.IsHostMark() {
			list = append(list, Line{s, seq})
		}
	}
	return list
}

// A welcome begins with a byte that means nothing, because release 0.9 skips one there.
func appendWelcome(dst []byte, w Welcome) []byte {
	dst = appendBool(appendList(append(dst, 0), w.Ahead), w.Adopt != nil)
	if w.Adopt != nil {
		dst = AppendMarks(dst, *w.Adopt)
	}
	return AppendLedger(append(dst, byte(w.Raise)), w.Ledger)
}

func (d *decoder) welcome() Welcome {
	d.Byte()
	w := Welcome{Ahead: d.list()}
	if d.Byte() != 0 {
		w.Adopt = new(d.marks())
	}
	w.Raise, w.Ledger = min(registry.Mode(d.Byte()), registry.ModeHard), d.ledger()
	return w
}
