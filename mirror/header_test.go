package mirror_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func TestADateInTheUsualFormIsReadAsPackageTimeDoes(t *testing.T) {
	for _, date := range []string{"Tue, 29 Feb 2028 23:59:59 GMT", "Sun, 31 Jan 2027 10:00:00 GMT"} {
		for at := range len(date) {
			for _, c := range "0123469 ,:/aFJ" {
				changed := date[:at] + string(c) + date[at+1:]
				want, err := time.Parse(http.TimeFormat, strings.ToUpper(changed))
				valid := err == nil && strings.EqualFold(want.Format(http.TimeFormat)[3:], changed[3:])
				if got, ok := mirror.ParseDate(changed); ok != valid || ok && !got.Equal(want) {
					t.Errorf("%q: got %v and %t, want %v and %t", changed, got, ok, want, valid)
				}
			}
		}
	}
}
