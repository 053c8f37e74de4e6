package mcp

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// These are the files of a journal. The first has the last whole scan and the
// answers since then. The second has the scan under way and the answers since
// its begin, and replaces the first in the end.
const (
	wholeFile = "registry"
	scanFile  = "registry.scan"
)

// These are the values of note.Kind.
const (
	kindScan    = "scan"    // a page of all servers
	kindChanges = "changes" // a page of what changed
	kindServer  = "server"  // all versions of one server
)

// A note describes an answer of the registry. In the journal, a line with the
// note stands before the answer's body.
type note struct {
	Of    string `json:"of,omitempty"` // the registry's identity, in the first note of a file
	Kind  string `json:"kind"`
	Name  string `json:"name,omitempty"`  // of the one server
	Next  string `json:"next,omitempty"`  // the cursor of the next page; "" after the last
	Sent  int64  `json:"sent"`            // Unix ms: when the first page was asked for
	Date  int64  `json:"date"`            // the registry's time at the first page, in Unix ms
	Stale bool   `json:"stale,omitempty"` // a cache in between called one of the pages so
	Login string `json:"login,omitempty"` // of a page of a scan, see [Source.login]
	Size  int    `json:"size"`            // of the body; 0 if it brought nothing new
	Sum   uint32 `json:"sum"`             // of the body
}

// A journal keeps the answers of a registry on disk, as they came. Reading them
// again in their order restores the copy, and the place at which a scan was
// interrupted. Of several journals in one directory, only the one that came last
// writes. A nil journal keeps nothing.
type journal struct {
	dir, of string
	id      string   // of this journal, see ownerFile
	file    *os.File // nil: writing failed, and the next scan tries again
}

var checksums = crc32.MakeTable(crc32.Castagnoli)

// read calls take for each answer, and then opens the journal for writing. What
// was written last may be incomplete after a crash, so the journal ends before
// the first answer that is not whole.
func (j *journal) read(take func(n note, body []byte)) error {
	if j == nil {
		return nil
	}
	if err := os.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	return j.claim(func() error { return j.readFiles(take) })
}

func (j *journal) readFiles(take func(n note, body []byte)) error {
	for _, name := range []string{wholeFile, scanFile} {
		f, err := os.OpenFile(filepath.Join(j.dir, name), os.O_RDWR|os.O_APPEND, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		end, err := readNotes(f, j.of, take)
		if err == nil {
			err = f.Truncate(end)
		}
		if err != nil {
			return errors.Join(err, f.Close())
		}
		if err := j.use(f); err != nil {
			return err
		}
	}
	return nil
}

// readNotes reads answers up to the first that is not whole, and returns where
// that begins. Answers of another registry count as none.
func readNotes(r io.Reader, of string, take func(n note, body []byte)) (end int64, err error) {
	in := bufio.NewReaderSize(r, 64<<10)
	for {
		line, err := in.ReadSlice('\n')
		var n note
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, bufio.ErrBufferFull):
			return end, nil
		case err != nil:
			return end, err
		case json.Unmarshal(line, &n) != nil, n.Size < 0, n.Size > 2*maxPage, end == 0 && n.Of != of:
			return end, nil
		}
		length := int64(len(line) + n.Size)
		body := make([]byte, n.Size)
		if _, err := io.ReadFull(in, body); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return end, nil
		} else if err != nil {
			return end, err
		}
		if crc32.Checksum(body, checksums) != n.Sum {
			return end, nil
		}
		end += length
		take(n, body)
	}
}

// use makes f the file to write to.
func (j *journal) use(f *os.File) error {
	old := j.file
	j.file = f
	if old == nil {
		return nil
	}
	return old.Close()
}

// begin starts the file of a new scan.
func (j *journal) begin() error {
	if j == nil {
		return nil
	}
	return j.ending(j.owning(func() error {
		f, err := os.OpenFile(filepath.Join(j.dir, scanFile), os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		return j.use(f)
	}))
}

// ending closes the journal after an error, because what follows would not
// continue what is on disk. It is none that another journal goes on.
func (j *journal) ending(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, errReplaced) {
		err = nil
	}
	return errors.Join(err, j.close())
}

// write adds an answer. After an error, the journal takes nothing more until
// the next scan, because what follows would not continue what is on disk.
func (j *journal) write(n note, body []byte) error {
	if j == nil || j.file == nil {
		return nil
	}
	n.Size, n.Sum = len(body), crc32.Checksum(body, checksums)
	return j.ending(j.owning(func() error {
		at, err := j.file.Seek(0, io.SeekEnd)
		if err != nil {
			return err
		}
		if at == 0 {
			n.Of = j.of
		}
		line, err := json.Marshal(n)
		if err != nil {
			return err
		}
		_, err = j.file.Write(append(append(line, '\n'), body...))
		return err
	}))
}

// finish makes the scan's file the whole one. It must be on disk before it
// replaces the other.
func (j *journal) finish() error {
	if j == nil || j.file == nil {
		return nil
	}
	return j.ending(j.owning(func() error {
		if err := j.file.Sync(); err != nil {
			return err
		}
		err := os.Rename(filepath.Join(j.dir, scanFile), filepath.Join(j.dir, wholeFile))
		if errors.Is(err, fs.ErrNotExist) {
			return nil // it is the whole one already
		}
		return err
	}))
}

func (j *journal) close() error {
	if j == nil || j.file == nil {
		return nil
	}
	f := j.file
	j.file = nil
	if err := f.Close(); err != nil {
		return fmt.Errorf("closing the journal: %w", err)
	}
	return nil
}
