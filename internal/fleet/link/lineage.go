package link

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/plugin/rollout"
)

// The first byte of a call between members. Those of package rollout begin with a brace.
const (
	callLineage = 'L'
	callView    = 'V'
)

const mostIDs = 16

// Members are the other members of a parent's cluster.
type Members interface {
	Peers() []rollout.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
	Synced() bool
}

// A lineage tells a cluster from others, whoever its members are by now. A synced member
// that learns no ID from another one makes one up, and members pass on all IDs that they
// know. So a cluster may have several, and one in common is enough.
type lineage struct {
	file string // "": there is no disk
	log  *slog.Logger

	mu  sync.Mutex // protects the field below, and the file
	ids []string   // the oldest first; replaced and never changed
}

// mergeIDs returns the oldest IDs of both lists.
func mergeIDs(have, more []string) []string {
	all := slices.Clone(have)
	for _, id := range more[:min(len(more), mostIDs)] {
		all = append(all, plain(id, maxName))
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), mostIDs)]
}

// load reads a file of this package, if it is there.
func load(file string, v any) error {
	text, err := os.ReadFile(file)
	if file == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s says which cluster this node belongs to: %w; restore or delete it", file, err)
	}
	return nil
}

func save(file string, v any, log *slog.Logger) {
	if file == "" {
		return
	}
	if err := durable.WriteFile(file, withJSON(nil, v)); err != nil {
		log.Warn("a restart will forget which cluster this node belongs to", "err", err)
	}
}

func (l *lineage) known() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ids
}

func (l *lineage) learn(ids []string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if all := mergeIDs(l.ids, ids); !slices.Equal(all, l.ids) {
		l.ids = all
		save(l.file, all, l.log)
	}
	return l.ids
}

// answer serves the call of another member.
func (l *lineage) answer(request []byte) []byte {
	var ids []string
	_ = json.Unmarshal(request, &ids) // without them, the caller still learns ours
	return withJSON(nil, l.learn(ids))
}

// spread compares the IDs with one member after the other, until all have the same.
func (l *lineage) spread(ctx context.Context, members Members) {
	agreed := map[uint64]string{}
	for turn, pause := 0, time.Duration(0); retry.Sleep(ctx, pause) == nil; turn++ {
		ours, peers := strings.Join(l.known(), " "), members.Peers()
		was := agreed
		agreed = map[uint64]string{}
		peers = slices.DeleteFunc(peers, func(p rollout.Peer) bool {
			if p.Connected && ours != "" && was[p.ID] == ours {
				agreed[p.ID] = ours
			}
			return !p.Connected || p.TooOld || agreed[p.ID] != ""
		})
		if len(peers) > 0 {
			id := peers[turn%len(peers)].ID
			agreed[id] = strings.Join(l.compare(ctx, members, id), " ")
		}
		if pause = time.Second; len(l.known()) > 0 {
			continue
		}
		if pause = 100 * time.Millisecond; members.Synced() {
			l.learn([]string{strconv.FormatInt(time.Now().Unix(), 36) + "-" + strings.ToLower(rand.Text()[:10])})
		}
	}
}

// compare returns the IDs of a member, after it has learned ours.
func (l *lineage) compare(ctx context.Context, members Members, member uint64) (theirs []string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answer, err := members.Call(ctx, member, withJSON([]byte{callLineage}, l.known()))
	if err != nil || json.Unmarshal(answer, &theirs) != nil {
		return nil
	}
	l.learn(theirs)
	return theirs
}
