package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// The kinds of messages, in their first byte. A newer version may add kinds,
// which older nodes skip.
const (
	messageRecord = 1 // an invalidation, in its binary form
	messageID     = 2 // only the id of an invalidation that is too long: origin, epoch and seq, 8 bytes each
)

const (
	mostQueued  = 256  // messages; beyond that, only streams carry invalidations
	longestSent = 1300 // bytes of a message and the label, so that both fit into a packet
)

// A message is an invalidation on its way to some peers.
type message []byte

func (m message) Message() []byte                  { return m }
func (m message) Invalidates(memberBroadcast) bool { return false }
func (m message) Finished()                        {}
func (m message) UniqueBroadcast()                 {}

// appendMessage appends a record, or only its id if the message would be longer
// than most.
func appendMessage(dst []byte, r protocol.Record, most int) []byte {
	if 1+len(r.Raw) <= most {
		return append(append(dst, messageRecord), r.Raw...)
	}
	dst = append(dst, messageID)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.ID.Origin))
	dst = binary.BigEndian.AppendUint64(dst, r.ID.Epoch)
	return binary.BigEndian.AppendUint64(dst, r.ID.Seq)
}

// parseMessage reads a message, and does not keep it. For an unknown kind it
// returns an id with sequence 0 and no error. For a message with only an id,
// inv is nil.
func parseMessage(msg []byte) (inv *registry.Invalidation, id protocol.RecordID, err error) {
	if len(msg) == 0 {
		return nil, id, errors.New("empty")
	}
	switch msg[0] {
	case messageRecord:
		r, err := protocol.ParseRecord(bytes.Clone(msg[1:]))
		if err != nil {
			return nil, id, err
		}
		if r.Change != nil { // members change on authenticated streams only
			return nil, id, fmt.Errorf("record %s: an invalidation expected", r.ID)
		}
		inv, err := registry.ParseInvalidation(r.Raw)
		return inv, r.ID, err
	case messageID:
		if len(msg) < 1+3*8 {
			return nil, id, fmt.Errorf("an id of %d bytes", len(msg)-1)
		}
		id.Origin = protocol.NodeID(binary.BigEndian.Uint64(msg[1:]))
		id.Epoch, id.Seq = binary.BigEndian.Uint64(msg[9:]), binary.BigEndian.Uint64(msg[17:])
		if id.Seq == 0 || id.Seq > mostSeq {
			return nil, id, fmt.Errorf("sequence %d", id.Seq)
		}
		return nil, id, nil
	}
	return nil, id, nil
}

const mostSeq = 1<<63 - 1

const metaVersion = 1

// appendMeta appends a node's description of itself: a version, its id and some
// texts. It leaves out the last texts if the result would be longer than limit.
func appendMeta(dst []byte, h protocol.Hello, limit int) []byte {
	dst = append(dst, metaVersion)
	dst = binary.BigEndian.AppendUint64(dst, uint64(h.Node))
	for _, text := range []string{h.Address, h.Name, h.Version, h.Zone} {
		if len(text) > 255 || len(dst)+1+len(text) > limit {
			break
		}
		dst = append(append(dst, byte(len(text))), text...)
	}
	return dst
}

// parseMeta reads a node's description of itself. A newer version may add
// fields at its end.
func parseMeta(meta []byte) (protocol.Hello, error) {
	var h protocol.Hello
	if len(meta) < 9 || meta[0] == 0 {
		return h, fmt.Errorf("%d bytes of a node's description", len(meta))
	}
	h.Node = protocol.NodeID(binary.BigEndian.Uint64(meta[1:]))
	meta = meta[9:]
	for _, text := range []*string{&h.Address, &h.Name, &h.Version, &h.Zone} {
		if len(meta) == 0 {
			break
		}
		n := int(meta[0])
		if len(meta) < 1+n {
			return h, errors.New("a node's description is cut short")
		}
		*text, meta = string(meta[1:1+n]), meta[1+n:]
	}
	return h, nil
}
