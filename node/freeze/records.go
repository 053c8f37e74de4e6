package freeze

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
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

func endText(of registry.Selector, e end) string {
	return string(state{ends: map[registry.Selector]end{of: e}}.encode())
}

// viewOf returns a part of a record without a copy, since the store keeps all its notes in memory.
func viewOf(text string) []byte { return unsafe.Slice(unsafe.StringData(text), len(text)) }

// storeLocked gives the store the records that it lacks, in one batch. If that is refused, run tries again.
func (k *Keeper) storeLocked() {
	if k.Store == nil {
		return
	}
	records := map[string]string{}
	for id := range differing(k.stored.freezes, k.state.freezes) {
		records[freezeRecord(id)] = ""
		if f, ok := k.state.freezes[id]; ok {
			s := k.snapshots[id]
			record := string(state{freezes: map[uint64]registry.Freeze{id: f}}.encode()) + "\n" + string(s.packed)
			records[freezeRecord(id)], k.snapshots[id] = record, &snapshot{s.entries, viewOf(record[len(record)-len(s.packed):])}
		}
	}
	for of := range differing(k.stored.ends, k.state.ends) {
		records[endRecord(of)] = ""
		if e, ok := k.state.ends[of]; ok {
			records[endRecord(of)] = endText(of, e)
		}
	}
	err := k.Store.SetNotes(records)
	if err == nil {
		k.stored = k.state.clone()
	} else if k.refused == nil {
		k.Logger.Error("freeze: the disk does not have the freezes, so a restart may forget them", "err", err)
	}
	k.refused = err
}

// storeEndLocked gives the store one end. The store writes it before the invalidation that has caused it.
func (k *Keeper) storeEndLocked(of registry.Selector) {
	if e := k.state.ends[of]; k.Store != nil && k.Store.SetNotes(map[string]string{endRecord(of): endText(of, e)}) == nil {
		k.stored.ends[of] = e
	}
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
	k.stored = k.state.clone()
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
	k.layLocked(k.state.clone(), "")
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
	for id, f := range loaded.freezes {
		if s, err := k.fetch(&f, read); err == nil {
			k.snapshots[id] = s
		} else {
			k.noteLost(f.Selector(), err)
			delete(loaded.freezes, id)
			failed = err
		}
	}
	k.state.merge(loaded)
	return failed
}
