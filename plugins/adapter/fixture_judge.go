package adapter

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

var errNotDeliberate = errors.New("it does not say that what it lacks was removed on purpose")

// judge returns an error if the result of a case was not expected.
func (c *Case) judge(out Outcome, err error) error {
	switch {
	case c.Deliberate && !out.deliberate:
		return errors.Join(errNotDeliberate, err)
	case c.Error != "":
		if wrong := guest.WantError(err, c.Error); wrong != nil {
			return fmt.Errorf("it ended with %w", wrong)
		}
		if c.Commits != nil {
			return c.judgeWatch(out.watched)
		}
		return nil
	case (c.NotFound || c.Succeeds) && errors.Is(err, registry.ErrNotFound) || (c.NotModified || c.Succeeds) && errors.Is(err, registry.ErrNotModified):
		return nil
	case err != nil || c.Succeeds:
		return err
	case c.Watch > 0:
		return c.judgeWatch(out.watched)
	case c.Lookup != "":
		return c.judgeRecord(out.Record)
	case c.List != nil:
		got, want := slices.Compact(slices.Sorted(slices.Values(out.Names))), slices.Compact(slices.Sorted(slices.Values(*c.List)))
		if !slices.Equal(got, want) {
			return fmt.Errorf("it lists %q, want %q", got, want)
		}
		return nil
	}
	return c.judgePoll(out.polled)
}

// judgeUnasked returns an error if the poll behind a lookup or a list has a record that cannot be read,
// and no case expects that. Clients would get an error for its name. s may be nil.
func (f *Fixture) judgeUnasked(s *state) error {
	if s == nil {
		return nil
	}
	for _, name := range s.list() {
		expects := func(c Case) bool { return c.Lookup == name && c.Error != "" }
		if err := s.last(name).err; err != nil && !slices.ContainsFunc(f.Cases, expects) {
			return fmt.Errorf("%w; if that is meant, add a case that looks the name up and expects the error", err)
		}
	}
	return nil
}

func (c *Case) judgeRecord(rec *registry.Record) error {
	switch {
	case c.NotFound || c.NotModified:
		return errors.New("it found a record, want that it does not")
	case rec.Revision.Token == "" && strings.HasPrefix(c.Version, hashed): // a recording may have the host's hash of the record
	case c.Version != "" && rec.Revision.Token != c.Version:
		return fmt.Errorf("its version is %q, want %q", rec.Revision.Token, c.Version)
	}
	return alike(rec, c.record)
}

// alike returns an error that describes how a record differs from the expected
// one.
func alike(got, want *registry.Record) error {
	for _, rec := range [...]*registry.Record{got, want} {
		sortSets(rec, registry.KindService) // a fixture does not know the kind of its registry
		rec.Document = canonical(rec.Document)
		rec.Wishes.Expires = 0 // it depends on the time, so a fixture does not state it
		for i := range rec.Versions {
			rec.Versions[i].Document = canonical(rec.Versions[i].Document)
		}
	}
	if got.ContentHash() == want.ContentHash() && got.Wishes == want.Wishes {
		return nil
	}
	text := func(r *registry.Record) string {
		r.Seal(1)
		return fmt.Sprintf("%s, document %.200q, wishes %+v", registry.AppendAnswer(nil, r, &registry.Selection{All: true}, 0, false), r.Document, r.Wishes)
	}
	return fmt.Errorf("it is\n  %s\nwant\n  %s", text(got), text(want))
}

// canonical rewrites JSON so that equal values have equal texts.
func canonical(text []byte) []byte {
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if len(text) == 0 || d.Decode(&value) != nil {
		return text
	}
	out, err := json.Marshal(value)
	if err != nil {
		return text
	}
	return out
}

func judgeEmits(got emits, wanted []Emit) error {
	if len(got) != len(wanted) {
		return fmt.Errorf("it emits %s, want %d", got, len(wanted))
	}
	for i, e := range got {
		want := &wanted[i]
		op, name := uint32(emitUpsert), ""
		switch {
		case want.Again:
			op = emitAnew
		case want.Delete != "":
			op, name = emitDelete, want.Delete
		case want.Invalidate != "":
			op, name = emitInvalidate, want.Invalidate
		case want.record != nil:
			name = want.record.Key.Name
		}
		if e.op != op || e.name != name {
			return fmt.Errorf("emit %d is %s, want operation %d of %s", i, e, op, name)
		}
		if e.op == emitUpsert {
			if err := alike(e.rec, want.record); err != nil {
				return fmt.Errorf("emit %d: %w", i, err)
			}
		}
	}
	return nil
}

func (c *Case) judgePoll(p polled) error {
	if err := judgeEmits(p.emits, c.Emits); err != nil {
		return err
	}
	if c.Cursor != nil && p.cursor != *c.Cursor {
		return fmt.Errorf("its cursor is %q, want %q", p.cursor, *c.Cursor)
	}
	if c.WaitMS != nil && p.wait != time.Duration(*c.WaitMS)*time.Millisecond {
		return fmt.Errorf("it wants to wait %s, want %v ms", p.wait, *c.WaitMS)
	}
	return nil
}
