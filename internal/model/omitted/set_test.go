package omitted_test

import (
	"errors"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/model/omitted"
)

func TestARepeatedReportCountsOnce(t *testing.T) {
	var s, newer omitted.Set
	a, b := errors.New("a"), errors.New("b")
	s.Add("a", a)
	newer.Add("", b)
	newer.Add("", b)
	s.Update(&newer)
	if s.Update(&newer); s.Len() != 3 || s.First() != a {
		t.Errorf("%d records, the first: %v", s.Len(), s.First())
	}
	if s.Remove("a"); s.Len() != 2 || s.First() != b {
		t.Errorf("without a: %d records, the first: %v", s.Len(), s.First())
	}
}

func TestRecordsBeyondTheLimitAreOnlyCounted(t *testing.T) {
	var s omitted.Set
	for i := range 10_005 {
		s.Add(strconv.Itoa(i), errors.ErrUnsupported)
	}
	for i := range 10_005 {
		s.Remove(strconv.Itoa(i))
	}
	if s.Len() != 5 || s.First() == nil {
		t.Errorf("%d records, the first: %v", s.Len(), s.First())
	}
}
