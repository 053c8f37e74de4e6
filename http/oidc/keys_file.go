package oidc

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/internal/base/durable"
)

// kept is the content of the file with the keys.
type kept struct {
	Issuer string          `json:"issuer"`
	JWKS   json.RawMessage `json:"jwks"`
}

// restore reads the keys that an earlier process has kept for the same issuer.
func (k *keys) restore() {
	if k.options.File == "" {
		return
	}
	set, err := k.readKept()
	if err != nil {
		k.log.Warn("oidc: the keys of the last start cannot be read; the issuer is asked for them", "err", err)
	} else if set != nil {
		k.current.Store(&set.keys)
	}
}

// readKept returns nil without an error if there are no keys of this issuer.
func (k *keys) readKept() (*keySet, error) {
	text, err := os.ReadFile(k.options.File)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // there are none
	}
	if err != nil {
		return nil, err
	}
	var file kept
	if err := json.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", k.options.File, err)
	}
	if file.Issuer != k.options.Issuer {
		return nil, nil //nolint:nilnil // likewise
	}
	set := &keySet{}
	return set, json.Unmarshal(file.JWKS, set)
}

// keep replaces the file in one step, so that a crash leaves the old keys or the
// new ones.
func (k *keys) keep(set *keySet) error {
	jwks, err := json.Marshal(jose.JSONWebKeySet{Keys: set.keys})
	if err != nil {
		return err
	}
	text, err := json.Marshal(kept{k.options.Issuer, jwks})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(k.options.File), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(k.options.File, text)
}
