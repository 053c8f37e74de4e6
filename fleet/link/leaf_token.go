package link

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/base/durable"
)

const (
	// mostSuccessors are kept, because members that are rebuilt from a backup know only an older one.
	mostSuccessors = 8
	maxToken       = 256
)

// successors are the tokens that parents have given a leaf in place of that in its token_file.
type successors struct {
	file string // "": there is no disk
	log  *slog.Logger

	mu      sync.Mutex // protects the fields below, and the file
	kept    keptTokens
	unsaved bool
}

type keptTokens struct {
	For    string   `json:"for"`    // the hash of the file's token; another token there wins
	Tokens []string `json:"tokens"` // the newest first
}

func hashOf(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// load never fails, because the file's token may still do.
func (s *successors) load() {
	text, err := os.ReadFile(s.file)
	if err == nil {
		err = json.Unmarshal(text, &s.kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("the leaf has lost the token that a parent gave it, and uses that of parent.token_file", "file", s.file, "err", err)
	}
}

// addTo completes a hello that has the file's token.
func (s *successors) addTo(h hello) hello {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kept.For == hashOf(h.Token) {
		h.Successors, h.Forgets = s.kept.Tokens, s.unsaved
	}
	return h
}

// keep reports whether a successor of the file's token will outlast a restart.
func (s *successors) keep(ofFile, successor string) (saved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := keptTokens{hashOf(ofFile), []string{successor}}
	if s.kept.For == next.For {
		next.Tokens = append(next.Tokens, slices.DeleteFunc(slices.Clone(s.kept.Tokens), func(t string) bool { return t == successor })...)
	}
	next.Tokens = next.Tokens[:min(len(next.Tokens), mostSuccessors)]
	err := errors.New("node.data_dir is not set")
	if s.file != "" {
		err = durable.WriteFile(s.file, withJSON(nil, next))
	}
	if s.kept, s.unsaved = next, err != nil; s.unsaved {
		s.log.Warn("the leaf's token is being rotated, and a restart would lose the new one: write that into parent.token_file", "err", err)
	} else {
		s.log.Info("the leaf's token is being rotated, and the leaf keeps the new one", "file", s.file)
	}
	return !s.unsaved
}

// KeepsNewerToken reports whether a parent has given the leaf a successor of the token in its token_file.
func (l *Leaf) KeepsNewerToken() bool {
	token, err := l.setup.Options.token()
	return err == nil && len(l.successors.addTo(hello{Token: token}).Successors) > 0
}

// takeSuccessor keeps the token that the parent offers, and then says so.
func (u *uplink) takeSuccessor(token string) {
	if token != "" && token == plain(token, maxToken) {
		saved := u.leaf.successors.keep(u.token, token)
		u.conn.Send(withJSON([]byte{kindToken}, tokenTaken{hashOf(token), !saved}))
	}
}
