package kept_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/http/nacos/kept"
)

var ann, bob = kept.Key{Subject: "database", Variant: "password of ann"}, kept.Key{Subject: "database", Variant: "password of bob"}

func open(t *testing.T, dir string) *kept.Store {
	s := kept.Open(dir, []byte("key"), 24*time.Hour, slog.New(slog.DiscardHandler))
	t.Cleanup(s.Close)
	return s
}

func put(s *kept.Store, k kept.Key, text string) { s.Put(k, text, []byte(text), time.Now()) }

func has(t *testing.T, s *kept.Store, k kept.Key, want string) {
	t.Helper()
	if got, _, _ := s.Get(k); string(got) != want {
		t.Errorf("%v has %.20q, want %.20q", k, got, want)
	}
}

func files(dir string) []string {
	all, _ := filepath.Glob(filepath.Join(dir, "*"))
	return all
}

func TestChangesAreOnDiskWithoutACloseAndUnreadableThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := open(t, dir)
		put(s, ann, "pool=eight")
		put(s, bob, "pool=eight")
		s.Delete(bob)
		again := open(t, dir)
		has(t, again, ann, "pool=eight")
		has(t, again, bob, "")
		data, _ := os.ReadFile(files(dir)[0])
		for _, secret := range []string{"pool=", "password", "database"} {
			if bytes.Contains(data, []byte(secret)) {
				t.Errorf("the file has %q", secret)
			}
		}
		s.Close()
		s.Clear()
		has(t, open(t, dir), ann, "")
	})
}

func TestALateAnswerBringsNothingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, early := open(t, ""), time.Now().Add(-time.Second)
		put(s, ann, "two")
		s.Put(ann, "one", []byte("one"), early)
		has(t, s, ann, "two")
		put(s, bob, "three")
		s.Supersede(ann.Subject, "three", time.Now().Add(time.Second))
		put(s, ann, "two")
		has(t, s, ann, "")
		has(t, s, bob, "three")
		s.Clear()
		s.Put(bob, "three", []byte("three"), early)
		has(t, s, bob, "")
	})
}

func TestAnAnswerIsErasedUnlessItIsConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := open(t, dir)
		put(s, ann, "one")
		put(s, bob, "one")
		<-time.After(20 * time.Hour)
		if put(s, ann, "one"); s.Due(ann) || !s.Due(bob) {
			t.Error("only the older answer should be due")
		}
		<-time.After(5 * time.Hour)
		if got := files(dir); len(got) != 1 {
			t.Errorf("the disk has %q", got)
		}
		has(t, open(t, dir), ann, "one")
		s.SetMaxAge(time.Hour)
		has(t, s, ann, "")
	})
}

func TestAFullStoreEvictsTheOldest(t *testing.T) {
	s := open(t, "")
	s.Put(ann, "", []byte("old"), time.Now().Add(-2*time.Hour))
	for i := range 8 {
		s.Put(kept.Key{Subject: fmt.Sprint(i)}, "", make([]byte, 8<<20), time.Now().Add(-time.Hour))
		put(s, bob, "new")
	}
	has(t, s, ann, "")
	has(t, s, bob, "new")
}

func FuzzADamagedFileIsNoAnswer(f *testing.F) {
	f.Add(uint8(3), []byte{})
	f.Add(uint8(60), []byte("damaged"))
	f.Fuzz(func(t *testing.T, length uint8, rest []byte) {
		dir := t.TempDir()
		s := open(t, dir)
		put(s, ann, "pool=eight")
		s.Close()
		data, _ := os.ReadFile(files(dir)[0])
		if err := os.WriteFile(files(dir)[0], append(data[:int(length)%len(data)], rest...), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, _, ok := open(t, dir).Get(ann); ok && string(got) != "pool=eight" {
			t.Errorf("the answer is %q", got)
		}
	})
}

func TestAKeyHasHadAnAnswerSinceItsFirstVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, first := open(t, ""), time.Now()
		put(s, ann, "one")
		time.Sleep(time.Hour)
		s.Supersede(ann.Subject, "two", time.Now())
		put(s, ann, "two")
		put(s, bob, "two")
		for k, want := range map[kept.Key]time.Time{ann: first, bob: time.Now()} {
			if since, until, ok := s.Span(k); !ok || !since.Equal(want) || time.Until(until) != 24*time.Hour {
				t.Errorf("%v is kept from %v to %v", k, since, until)
			}
		}
	})
}
