package artifact

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	v1 "github.com/opencontainers/image-spec/specs-go/v1"
)

// A Store is a directory that keeps downloads. Each is a folder that is named by the
// digest that pins it, and has each file under its own digest. So it does not matter
// from which server a download came.
//
// Keep and Prune must not run at the same time.
type Store string

// keptSignature is the signature of a download from a URL, which no digest covers.
const keptSignature = "signature"

// Read returns the download of a pinned source, after the same checks as for one from a
// server. It returns [fs.ErrNotExist] if there is none.
func (s Store) Read(source, pin string) (b Bundle, err error) {
	p, err := parse(source)
	if err != nil {
		return b, err
	}
	want := p.pinnedBy(pin)
	if s == "" || !isSHA256(want) {
		return b, fs.ErrNotExist
	}
	dir := filepath.Join(string(s), want.Encoded())
	first, err := os.ReadFile(filepath.Join(dir, want.Encoded()))
	if err != nil {
		return b, err
	}
	if p.url == nil {
		return unpack(first, want, func(layer v1.Descriptor) (io.ReadCloser, error) {
			return os.Open(filepath.Join(dir, layer.Digest.Encoded()))
		})
	}
	if err := checkDigest("the module", first, want); err != nil {
		return b, err
	}
	signature, err := optional(os.ReadFile(filepath.Join(dir, keptSignature)))
	return Bundle{Module: first, Signature: signature}, err
}

// Hash returns the hash that pins a source, for [Store.Prune]. It is "" for a source that
// is no download.
func Hash(source, pin string) string {
	p, err := parse(source)
	if err != nil || !isSHA256(p.pinnedBy(pin)) {
		return ""
	}
	return p.pinnedBy(pin).Encoded()
}

func (p place) pinnedBy(pin string) digest.Digest {
	if p.url != nil {
		return digest.NewDigestFromEncoded(digest.SHA256, strings.ToLower(pin))
	}
	return p.digest
}

// Keep writes a download to the disk, in place of an earlier one with the same digest.
func (s Store) Keep(d Download) error {
	name := func(data []byte) string { return digest.FromBytes(data).Encoded() }
	entry := name(d.Module)
	files := map[string][]byte{entry: d.Module, keptSignature: d.Signature}
	if d.contents != nil {
		files = map[string][]byte{entry: d.Module, name(d.contents): d.contents}
		for _, data := range [][]byte{d.Manifest, d.Signature} {
			if data != nil {
				files[name(data)] = data
			}
		}
		entry = name(d.contents)
	}
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	work, err := os.MkdirTemp(string(s), "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	for name, data := range files {
		if data != nil {
			err = errors.Join(err, writeDurably(filepath.Join(work, name), data))
		}
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(string(s), entry)); err != nil {
		return err
	}
	return os.Rename(work, filepath.Join(string(s), entry))
}

// writeDurably waits for the disk, because the start after a loss of power may find no
// server to ask again.
func writeDurably(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}

// Prune removes all downloads but those that have a file with one of these SHA-256 hashes.
func (s Store) Prune(hashes []string) error {
	entries, err := os.ReadDir(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		dir := filepath.Join(string(s), e.Name())
		files, _ := os.ReadDir(dir) // what cannot be read is of no use
		if strings.HasPrefix(e.Name(), "new-") || !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return slices.Contains(hashes, f.Name()) }) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	if err != nil {
		return fmt.Errorf("downloads: %w", err)
	}
	return nil
}
