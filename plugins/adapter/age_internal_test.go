package adapter

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

func TestACallConfirmsNothingIfAllItsRequestsFailed(t *testing.T) {
	for _, row := range []struct {
		ends       []int32 // of the requests: a status, or the code of an error
		polls, bad bool
	}{
		{nil, false, false},
		{[]int32{503, guest.CodeUnavailable}, false, true},
		{[]int32{503, 200}, false, false},
		{[]int32{500}, false, false}, // some registries say so that there is no such name
		{[]int32{guest.CodeDenied}, false, true},
		{[]int32{guest.CodeDenied, 404}, false, false},
		{[]int32{guest.CodeTimeout}, false, true},
		{[]int32{guest.CodeTimeout}, true, false},
	} {
		c := &call{ctx: t.Context(), polls: row.polls}
		for _, end := range row.ends {
			if end < 0 {
				c.noteRequest(time.Now(), nil, &httpError{end, errors.New("no answer")})
			} else {
				c.noteRequest(time.Now(), &exchange{answer: &http.Response{StatusCode: int(end)}}, nil)
			}
		}
		if err := c.unanswered(); (err != nil) != row.bad {
			t.Errorf("%+v: %v", row, err)
		}
	}
}
