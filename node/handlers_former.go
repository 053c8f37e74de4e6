package node

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/model/web"
)

// A member cannot tell a handler that was removed on purpose from one that its file has lost, and any
// handler may be a guard. So it remembers the handlers of each mirror on disk. If a reload or a start
// drops one, or one of its paths, or changes their order, the member refuses that mirror until it hears
// that most members have done the same. A node without a cluster follows its file.

const formerHandlersFile = "former-handlers.json"

// A handlerMemory is what a node remembers of its handlers. Nobody changes the contents of its fields.
type handlerMemory struct {
	chains  handlerChains // of each mirror, the last one that had dropped nothing; its JSON is on disk
	dropped []handlerFact // the sorted facts of chains that no longer hold, and that the cluster has not given up
}

// after returns the memory of a node that has these handlers now. A refused mirror keeps its former
// chain and learns nothing, so that a return to the former file always ends the refusal.
func (m handlerMemory) after(own handlerChains, vote func() *handlerVote) handlerMemory {
	next := handlerMemory{chains: maps.Clone(own), dropped: slices.DeleteFunc(m.chains.facts(), own.holds)}
	if len(next.dropped) > 0 {
		next.dropped = slices.DeleteFunc(next.dropped, vote().givesUp)
	}
	slices.SortFunc(next.dropped, handlerFact.compare)
	for _, f := range next.dropped {
		next.chains[f.Mirror] = m.chains[f.Mirror]
	}
	return next
}

// A handlerVote is what a node knows of the other members. It is nil while the node is not synced,
// because the node may not even know all members then.
type handlerVote struct {
	peers  []ownership.Member
	silent int
}

// givesUp reports whether most members do without a fact that this one has dropped. A silent member
// counts as if it had the handler, and one without the mirror does not count.
func (v *handlerVote) givesUp(f handlerFact) bool {
	if v == nil {
		return false
	}
	with, without := v.silent, 1
	for _, m := range v.peers {
		switch {
		case announcedChains(m.Said).holds(f):
			with++
		case slices.ContainsFunc(m.Said.Registries, func(d ownership.Capability) bool { return d.Name == f.Mirror }):
			without++
		}
	}
	return without > with
}

// handlerVote returns the vote as it stands now. The caller holds n.reloading, or the node does not run yet.
func (n *Node) handlerVote() *handlerVote {
	if !n.config.Clustered() {
		return &handlerVote{}
	}
	if n.gossip == nil || !n.gossip.Synced() {
		return nil
	}
	heard, members := n.gossip.Ownership().Members(), n.gossip.Members(context.Background())
	if len(members) == 0 { // the node is closing
		return nil
	}
	v := &handlerVote{}
	for _, m := range members {
		switch at := indexOfMember(heard, m.ID); {
		case m.State == "left", m.State == "expelled":
		case at < 0:
			v.silent++
		case !heard[at].Self:
			v.peers = append(v.peers, heard[at])
		}
	}
	return v
}

// formerHandlers has a node's memory, and brings it to the disk and to the requests.
// Node.reloading protects all fields but refused.
type formerHandlers struct {
	handlerMemory
	file    string        // "": the node has no disk
	saved   handlerChains // what the file has; nil: unknown
	failing bool          // the last write has failed

	refused atomic.Pointer[[]string] // the mirrors that have dropped something; nil: none
}

// read loads the memory. After an error it is empty.
func (h *formerHandlers) read(file string) error {
	h.file = file
	chains := handlerChains{}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &chains)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	h.chains, h.saved = chains, chains
	return nil
}

// save writes the memory unless the file has it, so a node that has never had a handler has no file.
func (h *formerHandlers) save(log *slog.Logger) {
	if h.file == "" || reflect.DeepEqual(h.chains, h.saved) {
		return
	}
	text, _ := json.Marshal(h.chains) // strings cannot fail
	err := durable.WriteFile(h.file, text)
	if err == nil {
		h.saved = h.chains
	} else if !h.failing {
		log.Warn("this node cannot store which handlers it has, so it may not miss one after a restart", "err", err)
	}
	h.failing = err != nil
}

// refuse makes [formerHandlers.withRefusal] cover the mirrors of these facts, and no others.
func (h *formerHandlers) refuse(dropped []handlerFact) {
	if len(dropped) == 0 {
		h.refused.Store(nil)
		return
	}
	mirrors := make([]string, len(dropped))
	for i, f := range dropped {
		mirrors[i] = f.Mirror
	}
	h.refused.Store(&mirrors)
}

func (h *formerHandlers) refuses(mirror string) bool {
	mirrors := h.refused.Load()
	return mirrors != nil && slices.Contains(*mirrors, mirror)
}

// withRefusal puts a handler that answers nobody in front of the refused mirrors. It stops the requests that
// began before a reload: these have a setup without the new needs, but get the new list of handlers.
func (h *formerHandlers) withRefusal(list []web.Named) []web.Named {
	mirrors := h.refused.Load()
	if mirrors == nil {
		return list
	}
	refusal := web.Named{Name: "(removed)", Registries: *mirrors, Handler: refusingHandler("this member has dropped a handler that its cluster may still need")}
	return slices.Concat([]web.Named{refusal}, list)
}

// commitHandlers calls commit, which makes the handlers of a change take effect. The memory is that of the
// change already, and was is that from before. The caller holds n.reloading.
func (n *Node) commitHandlers(was handlerMemory, commit func()) {
	former := &n.reloads.former
	former.refuse(slices.Concat(was.dropped, former.dropped))
	commit()
	former.refuse(former.dropped)
	former.save(n.log)
	if !slices.Equal(was.dropped, former.dropped) { // the change of a single plugin has not moved them
		n.moveMirrors()
	}
}
