package gunzip_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/internal/base/gunzip"
)

func member(text string) []byte {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	io.WriteString(z, text)
	z.Close()
	return packed.Bytes()
}

func TestAMemberDoesNotWaitForTheNext(t *testing.T) {
	silence := iotest.ErrReader(errors.New("the next member is awaited"))
	piece := make([]byte, 10)
	n, err := gunzip.NewReader(io.MultiReader(bytes.NewReader(member("one")), silence)).Read(piece)
	if string(piece[:n]) != "one" || err != nil {
		t.Errorf("%q, %v", piece[:n], err)
	}
}

func TestOnlyWholeMembersAreAText(t *testing.T) {
	all := bytes.Join([][]byte{member("one"), member(""), member("two")}, nil)
	for _, row := range []struct {
		packed []byte
		want   error
	}{{nil, nil}, {all, nil}, {all[:len(all)-1], io.ErrUnexpectedEOF}, {all[:5], io.ErrUnexpectedEOF}, {[]byte("not packed at all"), gzip.ErrHeader}} {
		if _, err := io.ReadAll(gunzip.NewReader(bytes.NewReader(row.packed))); !errors.Is(err, row.want) {
			t.Errorf("%q: %v, want %v", row.packed, err, row.want)
		}
	}
	if err := iotest.TestReader(gunzip.NewReader(bytes.NewReader(all)), []byte("onetwo")); err != nil {
		t.Error(err)
	}
}
