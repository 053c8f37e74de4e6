package term

import (
	"testing"
	"time"
)

func TestDurationsAndSizesAreShort(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 850 * time.Microsecond: "850µs", 3299 * time.Microsecond: "3.2ms", 412 * time.Millisecond: "412ms", 999 * time.Millisecond: "999ms", 3*time.Second + 290*time.Millisecond: "3.2s", 4 * time.Second: "4s",
		42 * time.Second: "42s", 3*time.Minute + 59*time.Second: "3m", 5 * time.Hour: "5h", 50 * time.Hour: "2d", -4 * time.Second: "-4s",
	} {
		if got := Short(d); got != want {
			t.Errorf("short(%s) = %s, want %s", d, got, want)
		}
	}
	for n, want := range map[uint64]string{0: "0B", 812: "812B", 3500: "3.4KiB", 256 << 20: "256MiB", 1 << 30: "1GiB"} {
		if got := Bytes(n); got != want {
			t.Errorf("bytesText(%d) = %s, want %s", n, got, want)
		}
	}
}
