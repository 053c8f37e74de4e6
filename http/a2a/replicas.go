package a2a

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

// maxReplicas is among how many replicas of an agent one node chooses. It bounds the
// cards that are kept with a record. Each node takes other replicas.
const maxReplicas = 16

// A spreader spreads clients over the replicas of an agent, because most clients call
// only the main address in its card. It does so in the answer and not in the record,
// so that all nodes hold the same record under the same index.
type spreader struct {
	seed  maphash.Seed
	owner registry.Owner
}

// A replica is an address, and the record whose card has it as the main one.
type replica struct {
	url  string
	hash uint64 // of url
	rec  *registry.Record
}

// A pairing is what rendezvous hashing gives a score.
type pairing struct {
	replica uint64
	client  [16]byte
}

// choose returns the record to answer a client with. A client keeps its replica for
// as long as that is registered, so its ETag stays valid.
func (s *spreader) choose(rec *registry.Record, client netip.Addr) *registry.Record {
	if addresses.Of(rec) != addresses.Registered {
		return rec
	}
	kept := rec.Derived(&s.owner)
	if kept == nil {
		kept = rec.Derive(&s.owner, s.replicas(rec))
	}
	var best uint64
	for _, r := range kept.([]replica) {
		if score := maphash.Comparable(s.seed, pairing{r.hash, client.As16()}); score >= best {
			best, rec = score, r.rec
		}
	}
	return rec
}

// replicas returns the addresses that speak the same protocol as the main one. It
// returns none for a signed card, whose bytes must stay.
func (s *spreader) replicas(rec *registry.Record) (list []replica) {
	if _, signed := rec.Metadata.Get("signed"); signed || len(rec.Instances) < 2 {
		return nil
	}
	main := &rec.Instances[0]
	for i := range rec.Instances {
		if in := &rec.Instances[i]; in.Main().Protocol == main.Main().Protocol && slices.Equal(in.Metadata, main.Metadata) {
			list = append(list, replica{url: in.Main().URL, hash: maphash.String(s.seed, in.Main().URL)})
		}
	}
	slices.SortFunc(list, func(a, b replica) int { return cmp.Compare(a.hash, b.hash) })
	list = slices.Clone(list[:min(len(list), maxReplicas)])
	for i := range list {
		r := &registry.Record{
			Key: rec.Key, Kind: rec.Kind, Instances: slices.Clone(rec.Instances), Metadata: rec.Metadata, Tags: rec.Tags, Wishes: rec.Wishes,
			Document: swapped(rec.Document, main.Main().URL, list[i].url), MediaType: rec.MediaType,
		}
		r.Seal(rec.Index)
		list[i].rec = r
	}
	return list
}

// swapped returns a card in which two URLs have changed places. That moves the main
// address in the forms of both A2A 0.3 and 1.0.
func swapped(card []byte, one, other string) []byte {
	a, b := []byte(`"`+one+`"`), []byte(`"`+other+`"`)
	if one == other || !bytes.Contains(card, a) || !bytes.Contains(card, b) {
		return card
	}
	parts := bytes.Split(card, a)
	for i := range parts {
		parts[i] = bytes.ReplaceAll(parts[i], b, a)
	}
	return bytes.Join(parts, b)
}
