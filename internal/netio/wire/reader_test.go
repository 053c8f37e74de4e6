package wire_test

import (
	"encoding/binary"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/wire"
)

func form() []byte {
	data := binary.BigEndian.AppendUint16([]byte{7}, 300)
	data = binary.BigEndian.AppendUint64(data, 1<<40)
	return wire.AppendText(binary.AppendUvarint(data, 1<<20), "edge-1")
}

func read(r *wire.Reader) [5]any {
	return [5]any{r.Byte(), r.Uint16(), r.Uint64(), r.Uvarint(), r.Text(6)}
}

func TestFieldsAreReadAsTheyWereWritten(t *testing.T) {
	r := wire.Read(append(form(), "and more"...))
	want := [5]any{byte(7), uint16(300), uint64(1 << 40), uint64(1 << 20), "edge-1"}
	if got := read(&r); got != want || r.Err != nil || r.Left() != len("and more") {
		t.Errorf("%v, %v, %d bytes left; want %v", got, r.Err, r.Left(), want)
	}
}

func TestAfterTheFirstErrorAllIsZero(t *testing.T) {
	data := form()
	for n := range data {
		r := wire.Read(data[:n])
		if read(&r); r.Err == nil {
			t.Errorf("%d of %d bytes are enough", n, len(data))
		}
		first := r.Err
		r.Fail("another")
		if got := read(&r); got != [5]any{byte(0), uint16(0), uint64(0), uint64(0), ""} || r.Err != first {
			t.Errorf("after %v: %v, %v", first, got, r.Err)
		}
	}
}

func TestNoListIsLongerThanItsBytes(t *testing.T) {
	data := binary.AppendUvarint(nil, 3)
	r := wire.Read(append(data, 1, 1, 2, 2, 3, 3))
	if n := r.Count("pairs", 2); n != 3 || r.Err != nil {
		t.Errorf("%d pairs, %v; want 3", n, r.Err)
	}
	r = wire.Read(append(data, 1, 1, 2, 2, 3))
	if n := r.Count("pairs", 2); n != 0 || r.Err == nil {
		t.Errorf("%d pairs in 5 bytes", n)
	}
}
