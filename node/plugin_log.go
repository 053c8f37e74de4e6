package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// One member polls a registry for all, and another may own a name, so a plugin's author needs the log
// of each member. A member therefore passes the question on. Both the call and its answer are JSON
// after [callkind.PluginLog].

const (
	pluginLogWithin = 2 * time.Second
	pluginLogBytes  = 900 << 10 // of an answer, which must fit into a call's frame
)

type pluginLogCall struct {
	Name  string `json:"name"`
	After uint64 `json:"after"`
}

// pluginLog returns the log of a plugin on this node, and the members that have further ones.
func (n *Node) pluginLog(name string, after uint64) (registry.PluginLog, error) {
	log, err := n.plugins.Log(name, after)
	if log.Node = n.options.Name; n.gossip != nil {
		for _, p := range n.gossip.Peers() {
			log.Peers = append(log.Peers, p.Name)
		}
	}
	return log, err
}

// memberPluginLog fetches the log of a plugin from another member.
func (n *Node) memberPluginLog(ctx context.Context, name, member string, after uint64) (registry.PluginLog, error) {
	peers := n.gossip.Peers()
	at := slices.IndexFunc(peers, func(p ownership.Peer) bool { return p.Name == member })
	if at < 0 {
		return registry.PluginLog{}, errors.New("there is no such member")
	}
	ctx, cancel := context.WithTimeout(ctx, pluginLogWithin)
	defer cancel()
	text, _ := json.Marshal(pluginLogCall{name, after}) // its types cannot fail
	answer, err := n.gossip.Call(ctx, peers[at].ID, append([]byte{callkind.PluginLog}, text...))
	if err != nil {
		return registry.PluginLog{}, err
	}
	var log *registry.PluginLog
	switch text, ours := bytes.CutPrefix(answer, []byte{callkind.PluginLog}); {
	case !ours || json.Unmarshal(text, &log) != nil:
		return registry.PluginLog{}, errors.New("its answer cannot be read; ask that member itself")
	case log == nil:
		return registry.PluginLog{}, errors.New("it runs no such plugin")
	}
	log.Node = member
	return *log, nil
}

// answerPluginLog serves the call of another member, or returns nil if that is about something else.
func (n *Node) answerPluginLog(request []byte) []byte {
	var call pluginLogCall
	text, ours := bytes.CutPrefix(request, []byte{callkind.PluginLog})
	if !ours || json.Unmarshal(text, &call) != nil {
		return nil
	}
	log, err := n.plugins.Log(call.Name, call.After)
	if err != nil {
		return append([]byte{callkind.PluginLog}, "null"...)
	}
	for {
		if text, _ = json.Marshal(log); len(text) <= pluginLogBytes { // its types cannot fail
			return append([]byte{callkind.PluginLog}, text...)
		}
		older := len(log.Lines) / 2
		log.Lines, log.Lost = log.Lines[older:], log.Lost+uint64(older)
	}
}
