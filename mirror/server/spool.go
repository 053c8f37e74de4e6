package server

import (
	"bytes"
	"io"
	"os"
	"sync/atomic"
)

const (
	// spoolMemory is how much of its body a spool has in memory.
	spoolMemory = 1 << 20
	// spoolDisk bounds the files of all spools of the process.
	spoolDisk = 1 << 30
)

var spooled atomic.Int64

// A spool holds the body of a write, so that the origin can be told its length. What exceeds
// the memory lies in a file without a name, which no crash leaves behind.
type spool struct {
	start    []byte
	file     *os.File // nil: the body is short, or no file can be had
	filed    int64
	overflow io.Reader // what the file has had no room for; nil: the spool has the whole body
}

// newSpool reads a body for as long as there is room. dir is "" on a node without a disk. The caller must close the spool, also after an error.
func newSpool(body io.Reader, dir string, room int64) (s *spool, err error) {
	s = new(spool)
	if s.start, err = io.ReadAll(io.LimitReader(body, spoolMemory)); err != nil || len(s.start) < spoolMemory {
		return s, err
	}
	if s.file = namelessFile(dir); s.file == nil {
		s.overflow = body
		return s, nil
	}
	piece := make([]byte, pieceSize)
	for err == nil {
		var n int
		if n, err = body.Read(piece); n > 0 && !s.add(piece[:n], room) {
			s.overflow = io.MultiReader(bytes.NewReader(piece[:n]), body)
			break
		}
	}
	if err == io.EOF {
		err = nil
	}
	return s, err
}

func namelessFile(dir string) *os.File {
	if dir != "" && os.MkdirAll(dir, 0o770) != nil {
		return nil
	}
	file, err := os.CreateTemp(dir, "upload-")
	if err != nil {
		return nil
	}
	_ = os.Remove(file.Name()) // close repeats it, for systems that keep an open file's name
	return file
}

// add reports whether the file has taken a piece.
func (s *spool) add(piece []byte, room int64) bool {
	size := int64(len(piece))
	if spooled.Add(size) <= room {
		if _, err := s.file.Write(piece); err == nil {
			s.filed += size
			return true
		}
	}
	spooled.Add(-size)
	return false
}

// open returns the body and its length. After an overflow, that is -1, and the body can be read only once.
func (s *spool) open() (io.Reader, int64) {
	held := s.held()
	if s.overflow != nil {
		return io.MultiReader(held, s.overflow), -1
	}
	return held, int64(len(s.start)) + s.filed
}

// held returns the body without its overflow.
func (s *spool) held() io.Reader {
	return io.MultiReader(bytes.NewReader(s.start), io.NewSectionReader(s.file, 0, s.filed))
}

func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
		_ = os.Remove(s.file.Name())
		spooled.Add(-s.filed)
	}
}
