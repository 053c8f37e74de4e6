package handler

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"iter"

	"github.com/edgecache/edgecache/internal/base/gunzip"
)

const (
	// These are about the bytes that a coder takes, with its tables and buffers.
	packerSize   = 1 << 20
	unpackerSize = 128 << 10

	// codingFuel is for each byte. With less, the time of packing would pass for a wait, and not count as work.
	codingFuel = 8
	// flushFuel is for the Huffman codes that the end of a block needs, however short it is.
	flushFuel = 1024 * codingFuel
)

// An encoder holds input back until it is flushed or closed.
type encoder interface {
	io.WriteCloser
	Flush() error
}

// A coder packs or unpacks what the guest writes, and never waits.
type coder struct {
	io.ReadWriteCloser // Close ends the input; Read returns io.EOF when it has given all that the input so far makes

	stop   func()
	size   int
	hungry bool // all output has been read
	ended  bool
}

func (r *request) openCoder(name string, packs bool) (int64, error) {
	format, ok := codings[name]
	if !ok {
		return 0, invalid("%q: gzip, deflate or deflate-raw expected", name)
	}
	c := &coder{size: unpackerSize, hungry: true}
	if packs {
		c.size = packerSize
	}
	if err := r.quota.Take(c.size); err != nil {
		return 0, err
	}
	if packs {
		c.ReadWriteCloser, c.stop = newPacker(format), func() {}
	} else {
		c.ReadWriteCloser, c.stop = newUnpacker(format)
	}
	r.instance.Charge(c.size / 16) // for clearing the tables
	handle := r.flows.newHandle()
	r.flows.coders[handle] = c
	r.flows.sources[handle] = &source{from: c, close: func() {}, buffer: make([]byte, pieceSize)}
	return handle, nil
}

func (c *coder) Read(to []byte) (int, error) {
	n, err := c.ReadWriteCloser.Read(to)
	c.hungry = err == io.EOF
	return n, err
}

func (c *coder) write(piece []byte) error {
	if c.ended || !c.hungry {
		return invalid("a coder takes a piece only before its end, and when all its output has been read")
	}
	c.hungry = false
	_, err := c.Write(piece)
	return err
}

func (c *coder) flush() error {
	if c.ended || !c.hungry {
		return invalid("a coder is flushed only before its end, and when all its output has been read")
	}
	p, packs := c.ReadWriteCloser.(*packer)
	if !packs { // an unpacker holds nothing back
		return nil
	}
	c.hungry = false
	return p.Flush()
}

func (c *coder) end() error {
	c.ended = true
	return c.Close()
}

// A coding is a format of the Compression standard.
type coding struct {
	writer func(io.Writer) encoder
	reader func(*bufio.Reader) (io.Reader, error)
}

var codings = map[string]coding{
	"gzip": {
		func(w io.Writer) encoder { return gzip.NewWriter(w) },
		func(r *bufio.Reader) (io.Reader, error) {
			_, err := r.Peek(1) // to the standard, an empty stream is no gzip
			return gunzip.NewReader(r), err
		},
	},
	"deflate": {
		func(w io.Writer) encoder { return zlib.NewWriter(w) },
		func(r *bufio.Reader) (io.Reader, error) { return zlib.NewReader(r) },
	},
	"deflate-raw": {
		func(w io.Writer) encoder {
			packer, _ := flate.NewWriter(w, flate.DefaultCompression) // the level is valid
			return packer
		},
		func(r *bufio.Reader) (io.Reader, error) { return flate.NewReader(r), nil },
	},
}

type packer struct {
	encoder
	packed bytes.Buffer
}

func newPacker(c coding) *packer {
	p := &packer{}
	p.encoder = c.writer(&p.packed)
	return p
}

func (p *packer) Read(to []byte) (int, error) { return p.packed.Read(to) }

// An unpacker makes bytes only when they are read, since a few may unpack to very many. Go's
// decoders pull their input, so one runs as a coroutine, which yields nothing when it lacks input.
type unpacker struct {
	packed bytes.Buffer
	ended  bool
	rest   []byte
	err    error
	next   func() ([]byte, bool)
}

var errTrailing = errors.New("bytes follow the end of the packed data")

func newUnpacker(c coding) (u *unpacker, stop func()) {
	u = &unpacker{}
	u.next, stop = iter.Pull(func(yield func([]byte) bool) { u.err = u.decode(c, &coroutine{u, yield}) })
	return u, stop
}

func (u *unpacker) decode(c coding, co *coroutine) error {
	packed := bufio.NewReader(co) // with it, a decoder reads no further than the end of its data
	plain, err := c.reader(packed)
	if err == nil {
		_, err = io.Copy(co, plain)
	}
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	if _, err := packed.ReadByte(); err == nil {
		return errTrailing
	}
	return nil
}

func (u *unpacker) Read(to []byte) (int, error) {
	if len(u.rest) == 0 {
		u.rest, _ = u.next()
	}
	n := copy(to, u.rest)
	switch u.rest = u.rest[n:]; {
	case n > 0:
		return n, nil
	case u.err != nil:
		return 0, invalid("%v", u.err) //nolint:errorlint // it must not pass for the end of a body
	}
	return 0, io.EOF
}

func (u *unpacker) Write(packed []byte) (int, error) { return u.packed.Write(packed) }

func (u *unpacker) Close() error {
	u.ended = true
	return nil
}

// A coroutine is the input and the output of a decoder.
type coroutine struct {
	of    *unpacker
	yield func([]byte) bool
}

func (c *coroutine) Read(to []byte) (int, error) {
	for c.of.packed.Len() == 0 && !c.of.ended {
		if !c.yield(nil) {
			return 0, io.ErrClosedPipe
		}
	}
	return c.of.packed.Read(to)
}

func (c *coroutine) Write(plain []byte) (int, error) {
	if !c.yield(plain) {
		return 0, io.ErrClosedPipe
	}
	return len(plain), nil
}
