package outbound

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/textproto"
)

// A sizedBody reports its end together with its last bytes, so that the connection is free at once.
type sizedBody struct{ rest io.LimitedReader }

func (b *sizedBody) Read(p []byte) (int, error) {
	n, err := b.rest.Read(p)
	switch {
	case b.rest.N == 0:
		err = io.EOF
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (*sizedBody) Close() error { return nil }

// A chunkedBody ends only after its trailers, which would otherwise begin the next response.
type chunkedBody struct {
	chunks io.Reader
	in     *bufio.Reader
	begun  bool // in may no longer be at the first chunk
}

func (b *chunkedBody) Read(p []byte) (int, error) {
	b.begun = true
	n, err := b.chunks.Read(p)
	if err == io.EOF {
		if err := skipTrailers(b.in); err != nil {
			return n, err
		}
	}
	return n, err
}

func (*chunkedBody) Close() error { return nil }

var errTrailers = errors.New("the trailers of the response are cut short or too long")

// skipTrailers parses them only once their end is in the buffer, which so bounds their size.
func skipTrailers(in *bufio.Reader) error {
	for size := len(crlf); ; size++ {
		switch next, err := in.Peek(size); {
		case err != nil:
			return errTrailers
		case string(next) == crlf:
			_, err = in.Discard(size)
			return err
		case bytes.HasSuffix(next, []byte(crlf+crlf)):
			_, err = textproto.NewReader(in).ReadMIMEHeader()
			return err
		}
	}
}
