package tokens

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

const (
	// mostEntries is where steps are refused. Members that were apart may merge twice as many,
	// which still fit into one call.
	mostEntries = 800
	idLength    = 24
	idRounds    = 4096
	maxSecret   = 128
	minSecret   = 32
)

// An id names a secret.
type id string

func idOf(hash string) id {
	key, _ := pbkdf2.Key(sha256.New, hash, []byte("edgecache token id"), idRounds, idLength/2) // the lengths are valid
	return id(hex.EncodeToString(key))
}

func hashOf(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

// A fate never goes back.
type fate uint8

const (
	valid    fate = iota
	replaced      // its rotation has ended
	revoked       // and so is its whole family
)

// An entry is one secret of a token.
type entry struct {
	Family id     `json:"family"`           // the first secret
	Turn   uint32 `json:"turn,omitempty"`   // 0 for the first secret
	SHA256 string `json:"sha256,omitempty"` // of a successor
	Secret string `json:"secret,omitempty"` // of the newest successor, while an older secret is valid
	Fate   fate   `json:"fate,omitempty"`
}

// A record has the secrets that steps have touched. Nobody changes one that others may see.
type record map[id]entry

// family returns the valid secrets that stand for the same token as of, the newest last.
func (r record) family(of id) (list []id) {
	first, known := r[of]
	if !known {
		return []id{of}
	}
	for member, e := range r {
		switch {
		case e.Family != first.Family:
		case e.Fate == revoked:
			return nil
		case e.Fate == valid:
			list = append(list, member)
		}
	}
	slices.SortFunc(list, func(a, b id) int { return cmp.Or(cmp.Compare(r[a].Turn, r[b].Turn), cmp.Compare(a, b)) })
	return list
}

// hasForgotten reports whether a family is being rotated to a secret of which only the hash is left.
func (r record) hasForgotten(family []id) bool {
	return len(family) > 1 && r[last(family)].Secret == ""
}

// entryOf returns the entry of a secret, or else that of a token that no step has touched.
func (r record) entryOf(of id) entry { return cmp.Or(r[of], entry{Family: of}) }

// with returns the union of two records, without the secrets of rotations that have ended.
func (r record) with(more record) record {
	all := record{}
	maps.Copy(all, r)
	for of, theirs := range more {
		ours := cmp.Or(all[of], theirs)
		if cmp.Or(cmp.Compare(theirs.Turn, ours.Turn), cmp.Compare(theirs.Family, ours.Family)) > 0 {
			ours.Family, ours.Turn = theirs.Family, theirs.Turn
		}
		ours.SHA256, ours.Secret, ours.Fate = max(ours.SHA256, theirs.SHA256), max(ours.Secret, theirs.Secret), max(ours.Fate, theirs.Fate)
		all[of] = ours
	}
	for of, e := range all {
		if e.Secret == "" {
			continue
		}
		if family := all.family(of); len(family) < 2 || last(family) != of {
			e.Secret = ""
			all[of] = e
		}
	}
	return all
}

func last[T any](list []T) T { return list[len(list)-1] }

// check bounds what a member or a file says.
func (r record) check() error {
	if len(r) > 2*mostEntries {
		return fmt.Errorf("%d rotated and revoked tokens: at most %d expected", len(r), 2*mostEntries)
	}
	for of, e := range r {
		if len(of) != idLength || len(e.Family) != idLength || !e.isWellFormed() {
			return fmt.Errorf("the entry %.*q is damaged", idLength, of)
		}
	}
	return nil
}

func (e entry) isWellFormed() bool {
	sum, err := hex.DecodeString(e.SHA256)
	hasHash := err == nil && len(sum) == sha256.Size
	fitsHash := e.Secret == "" || checkSecret(e.Secret) == nil && hashOf(e.Secret) == e.SHA256
	hashOrNone := hasHash || e.SHA256 == ""
	return hashOrNone && fitsHash && e.Fate <= revoked
}

func checkSecret(secret string) error {
	odd := func(r rune) bool { return r <= ' ' || r > '~' }
	if len(secret) < minSecret || len(secret) > maxSecret || slices.ContainsFunc([]rune(secret), odd) {
		return fmt.Errorf("a token of %d to %d characters of ASCII without spaces expected", minSecret, maxSecret)
	}
	return nil
}

func isLabel(name string) bool { return registry.CheckLabel(name) == nil }
