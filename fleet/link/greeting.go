package link

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Protocol is what a leaf asks for in the TLS handshake.
const Protocol = "edgecache-leaf/1"

// Minor is the version of [Protocol] that this node speaks. Both ends say theirs in the greeting.
const Minor = 7

// oldestMinor is the version of release 0.9. Each end refuses a peer below it.
const oldestMinor = 7

// The leaf shows both texts, so they name the end that is too old.
var (
	errOldLeaf   = errors.New("the leaf's release is too old: upgrade to 0.9 first; install 0.9 on the leaf, and restart it")
	errOldParent = errors.New("the parent's release is too old: upgrade to 0.9 first")
)

// MaxDepth is how many leaves may be in a row below a member. Each uses up a part of
// the lease.
const MaxDepth = 4

const (
	stepTimeout = 10 * time.Second // for each step of a greeting, which takes one or two round trips
	maxGreeting = 256 << 10        // bytes, mostly for the rules of tokens
	maxHello    = 32 << 10
)

// Once TLS is up, the leaf sends a hello and the parent a welcome, each as JSON after
// its length in four bytes. Only then does gRPC begin, so a stranger never reaches it.
type hello struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Scouts  bool   `json:"scouts,omitempty"` // the leaf has a parent, so it loses nothing if this one is full
	Zone    string `json:"zone,omitempty"`
	Token   string `json:"token,omitempty"`
	Minor   int    `json:"minor,omitempty"`

	Process process `json:"process,omitzero"`

	Successors []string `json:"successors,omitempty"` // of Token, the newest first
	Forgets    bool     `json:"forgets,omitempty"`    // a restart loses them
}

type welcome struct {
	Refused string      `json:"refused,omitempty"`
	Name    string      `json:"name,omitempty"` // only for a leaf whose token is valid, as all below
	Version string      `json:"version,omitempty"`
	Rights  savedRights `json:"rights,omitzero"`
	Place   place       `json:"place,omitzero"`
	Leaves  int         `json:"leaves,omitempty"` // others that the parent has let in
	Minor   int         `json:"minor,omitempty"`
}

// A place says where a parent is in the fleet.
type place struct {
	Cluster []string `json:"cluster,omitempty"` // see cluster_ids.go; none: it has never been part of one
	Chain   []hop    `json:"chain,omitempty"`   // the parent is the last
	Good    bool     `json:"good,omitempty"`    // it is connected up to a member, synced, and does not stop
	CutOff  string   `json:"cut_off,omitempty"` // the name of the leaf in the chain that has no parent
}

// A hop is one process. Names would not do, because clones share them.
type hop struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

func (p place) equal(q place) bool {
	sameState := p.Good == q.Good && p.CutOff == q.CutOff
	return sameState && slices.Equal(p.Cluster, q.Cluster) && slices.Equal(p.Chain, q.Chain)
}

func (p place) cleaned() place {
	p.CutOff = plain(p.CutOff, maxName)
	p.Cluster = mergeIDs(nil, p.Cluster)
	p.Chain = slices.Clone(p.Chain[max(len(p.Chain)-2*MaxDepth, 0):])
	for i, h := range p.Chain {
		p.Chain[i] = hop{plain(h.ID, maxName), plain(h.Name, maxName)}
	}
	return p
}

func names(chain []hop) (list []string) {
	for _, h := range chain {
		list = append(list, h.Name)
	}
	return list
}

// savedRights are [Rights] on the wire and on the disk.
type savedRights struct {
	Token      string   `json:"token,omitempty"`
	Invalidate bool     `json:"invalidate,omitempty"`
	Write      bool     `json:"write,omitempty"`
	Registries []string `json:"registries,omitempty"`
	Reads      []string `json:"reads,omitempty"` // those of the token, and then those above
}

func (r *Rights) saved() savedRights {
	return savedRights{r.Token, r.Invalidate, r.Write, r.Registries, r.rules()}
}

func (s savedRights) parse() (Rights, error) {
	r := Rights{Token: plain(s.Token, maxName), Invalidate: s.Invalidate, Write: s.Write, Registries: s.Registries}
	for i, text := range s.Reads {
		may, err := registry.ParseReads(strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }))
		switch {
		case err != nil:
			return r, fmt.Errorf("the rules of its token: %w", err)
		case i == 0:
			r.Reads = may
		case may != nil:
			r.Above = append(r.Above, may)
		}
	}
	return r, nil
}

func writeGreeting(w io.Writer, v any) error {
	b := withJSON(make([]byte, 4), v)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	_, err := w.Write(b)
	return err
}

func readGreeting(r io.Reader, most uint32, v any) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > most {
		return fmt.Errorf("a greeting of %d bytes: at most %d expected", size, most)
	}
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}
