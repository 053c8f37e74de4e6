package freeze

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/edgecache/edgecache/registry"
)

// Each freeze and each end is one record among the notes of the store, so a change costs only its own bytes:
//
//	record = a state that has only this freeze or end, LF, the snapshot of a freeze
const recordPrefix = "/freeze/"

func freezeRecord(id uint64) string { return recordPrefix + strconv.FormatUint(id, 10) }

func endRecord(of registry.Selector) string {
	text, _ := json.Marshal(of) // its type cannot fail
	return recordPrefix + string(text)
}

// endText returns the record of an end, which is empty if there is none.
func endText(of registry.Selector, e end) string {
	if e == (end{}) {
		return ""
	}
	return string(state{ends: map[registry.Selector]end{of: e}}.encode())
}

// freezeText returns the record of a freeze, which is empty if there is none. The snapshot shares its memory from then on.
func freezeText(h *heldFreeze) string {
	if h == nil {
		return ""
	}
	s := h.snapshot
	record := string(state{freezes: map[uint64]registry.Freeze{h.ID: h.Freeze}}.encode()) + "\n" + string(s.packed)
	h.snapshot = &snapshot{s.entries, viewOf(record[len(record)-len(s.packed):])}
	return record
}

// viewOf returns a part of a record without a copy, since the store keeps all its notes in memory.
func viewOf(text string) []byte { return unsafe.Slice(unsafe.StringData(text), len(text)) }

// storeLocked gives the store the records that it lacks, in one batch. If that is refused, run tries again.
func (k *Keeper) storeLocked() {
	p := &k.book.pending
	err := k.setNotes(maps.Keys(p.unstored))
	if err == nil {
		p.unstored = map[item]bool{} // a cleared map would keep the size of its largest batch
	} else if k.refused == nil {
		k.Logger.Error("freeze: the disk does not have the freezes, so a restart may forget them", "err", err)
	}
	k.refused = err
}

// storeEndLocked gives the store one end, even if it refuses a snapshot. The store writes it before the invalidation that has caused it.
func (k *Keeper) storeEndLocked(of registry.Selector) {
	if i := (item{end: of}); k.setNotes(slices.Values([]item{i})) == nil {
		delete(k.book.pending.unstored, i)
	}
}

// setNotes writes or deletes the records of some items. The caller must hold mu.
func (k *Keeper) setNotes(items iter.Seq[item]) error {
	if k.Store == nil {
		return nil
	}
	records := map[string]string{}
	for i := range items {
		if i.freeze != 0 {
			records[freezeRecord(i.freeze)] = freezeText(k.book.freezes[i.freeze])
		} else {
			records[endRecord(i.end)] = endText(i.end, k.book.endOf(i.end))
		}
	}
	return k.Store.SetNotes(records)
}

// sync returns once the state is durable. Its errors match [registry.ErrNotDurable].
func (k *Keeper) sync(ctx context.Context) error {
	if k.Store == nil {
		return nil
	}
	k.mu.Lock()
	refused := k.refused
	k.mu.Unlock()
	return cmp.Or(refused, k.Store.Sync(ctx))
}

// restore installs the records in the store, and moves the files of release 0.8 there.
func (k *Keeper) restore() {
	k.mu.Lock()
	for name, record := range k.Store.Notes(recordPrefix) {
		text, packed, _ := strings.Cut(record, "\n")
		if k.loadLocked([]byte(text), func(uint64) ([]byte, error) { return viewOf(packed), nil }) != nil {
			_ = k.Store.SetNotes(map[string]string{name: ""}) // so that its loss is told once
		}
	}
	clear(k.book.pending.unstored)
	files, _ := os.ReadDir(k.FormerDir) // without the folder, there is nothing to move
	var err error
	if len(files) > 0 {
		var text []byte
		if text, err = os.ReadFile(filepath.Join(k.FormerDir, stateFile)); err != nil {
			k.noteLost(registry.Selector{}, err)
		} else {
			err = k.loadLocked(text, func(id uint64) ([]byte, error) {
				return os.ReadFile(filepath.Join(k.FormerDir, strconv.FormatUint(id, 10)+".snapshot"))
			})
		}
	}
	k.book.reviewAll()
	k.book.expire(time.Now())
	k.publishLocked()
	k.mu.Unlock()
	_, isUnread := errors.AsType[*fs.PathError](err)
	if mayRecover := isUnread && !errors.Is(err, fs.ErrNotExist); len(files) > 0 && !mayRecover && k.sync(k.ctx) == nil {
		_ = os.RemoveAll(k.FormerDir) // the next start would merge it again, which changes nothing
	}
}

// loadLocked adds a state from the disk, without the freezes whose snapshots cannot be read.
func (k *Keeper) loadLocked(text []byte, read func(id uint64) ([]byte, error)) (failed error) {
	loaded, failed := parseState(text)
	if failed != nil {
		k.noteLost(registry.Selector{}, failed)
	}
	for _, f := range loaded.freezes {
		if k.book.freezes[f.ID] != nil {
			continue
		}
		if s, err := k.fetch(&f, read); err == nil {
			k.book.putFreeze(&f, s)
		} else {
			k.noteLost(f.Selector(), err)
			failed = err
		}
	}
	for of, e := range loaded.ends {
		k.book.putEnd(of, k.book.endOf(of).with(e))
	}
	return failed
}
