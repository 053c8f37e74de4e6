package rollout

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/durable"
)

// A version is the hash of a module, its manifest and its signature.
type version string

// fileVersion stands for the module that a node's own file names.
const fileVersion version = ""

var hexSHA256 = regexp.MustCompile(`^[0-9a-f]{64}$`)

// valid reports whether a version from outside may become a part of a path.
func (v version) valid() bool { return v == fileVersion || hexSHA256.MatchString(string(v)) }

var errNoVersion = errors.New("a version is 64 hexadecimal digits")

// fileNames are those under which a plugin's loader finds the parts of a version.
var fileNames = [...]string{"module.wasm", "module.yaml", "module.wasm.sig"}

// files are the parts of a version, in the order of fileNames. One that is empty is not there.
type files [len(fileNames)][]byte

func (f *files) version() version {
	all := sha256.New()
	for _, part := range f {
		sum := sha256.Sum256(part)
		all.Write(sum[:])
	}
	return version(fmt.Sprintf("%x", all.Sum(nil)))
}

// mostEarlier is how many rollbacks in a row are possible.
const mostEarlier = 3

// wanted is the version that the last confirmed rollout of a plugin has chosen.
type wanted struct {
	Sequence uint64    `json:"sequence"`
	Rollout  string    `json:"rollout"` // its id, which begins with its time
	Version  version   `json:"version"`
	Earlier  []version `json:"earlier,omitempty"` // the newest first
}

// after reports whether w replaces another value. Two have the same sequence number only
// if all members that knew the first were away during the second rollout.
func (w wanted) after(other wanted) bool {
	return w.Sequence > other.Sequence || w.Sequence == other.Sequence && w.Rollout > other.Rollout
}

// began returns the time of the rollout, as a text that sorts like it.
func (w wanted) began() string {
	at, _, _ := strings.Cut(w.Rollout, "-")
	return at
}

func (w wanted) valid() bool {
	return w.Version.valid() && len(w.Earlier) <= mostEarlier && !slices.ContainsFunc(w.Earlier, func(v version) bool { return !v.valid() })
}

// kept is what lasts of one plugin.
type kept struct {
	Wanted wanted  `json:"wanted"`
	Runs   version `json:"runs"` // the last confirmed version that has run here
	// Follows says that the node is a leaf, and Wanted has the sequence of the members.
	Follows bool `json:"follows,omitempty"`
}

// A store is a directory with the file stateFile, and a directory for each version.
type store string

const stateFile = "state.json"

func (s store) read() (map[string]kept, error) {
	all, path := map[string]kept{}, filepath.Join(string(s), stateFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; without this file, the node runs the modules of its configuration until a peer tells it the deployed ones", path, err)
	}
	return all, nil
}

func (s store) write(all map[string]kept) error {
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(string(s), stateFile), text)
}

// module returns the path of a version's module, or "" for fileVersion.
func (s store) module(v version) string {
	if v == fileVersion {
		return ""
	}
	return filepath.Join(string(s), string(v), fileNames[0])
}

// has reports whether the files of a version are there, and not damaged.
func (s store) has(v version) bool {
	var f files
	if v == fileVersion {
		return true
	}
	for i, name := range fileNames {
		f[i], _ = os.ReadFile(filepath.Join(string(s), string(v), name)) // an error shows in the hash
	}
	return f.version() == v
}

// put writes the files of a version. After a crash some may be missing, which has notices.
func (s store) put(f *files) error {
	dir := filepath.Join(string(s), string(f.version()))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for i, name := range fileNames {
		if len(f[i]) > 0 {
			if err := durable.WriteFile(filepath.Join(dir, name), f[i]); err != nil {
				return err
			}
		}
	}
	durable.SyncDir(string(s))
	return nil
}

// pieceSize is small enough not to hold up the other frames of a stream.
const pieceSize = 96 << 10

// piece returns the bytes of a version's file from an offset on. The last piece is short.
func (s store) piece(v version, file int, offset int64) ([]byte, error) {
	if v == fileVersion || file < 0 || file >= len(fileNames) {
		return nil, errors.New("no such file")
	}
	f, err := os.Open(filepath.Join(string(s), string(v), fileNames[file]))
	if errors.Is(err, fs.ErrNotExist) && file > 0 {
		return nil, nil
	} else if err != nil {
		return nil, errors.New("it does not have this version")
	}
	defer f.Close()
	piece := make([]byte, pieceSize)
	n, _ := f.ReadAt(piece, offset) // an error shows in the hash
	return piece[:n], nil
}

// open opens a file of a version. One that is not there is empty, which shows in the hash.
func (s store) open(v version, name string) (io.ReadCloser, error) {
	f, err := os.Open(filepath.Join(string(s), string(v), name))
	if errors.Is(err, fs.ErrNotExist) {
		return io.NopCloser(strings.NewReader("")), nil
	}
	return f, err
}

// prune removes all versions but some.
func (s store) prune(keep []version) error {
	entries, _ := os.ReadDir(string(s)) // there may be no directory yet
	var err error
	for _, e := range entries {
		if e.Name() != stateFile && !slices.Contains(keep, version(e.Name())) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(string(s), e.Name())))
		}
	}
	return err
}
