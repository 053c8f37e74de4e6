package certs_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/testkit"
)

// files are those of a reloader, which shows a certificate named "first".
type files struct {
	*certs.Reloader
	t       *testing.T
	ca      *testkit.Certificate
	o       certs.Options
	log     bytes.Buffer
	written time.Time
}

func load(t *testing.T, interval time.Duration) *files {
	t.Helper()
	f := &files{t: t, ca: testkit.NewAuthority(t, "ca"), written: time.Now()}
	first := f.ca.Issue(t, "first")
	f.o = certs.Options{
		Cert: first.CertFile, Key: first.KeyFile, CA: f.ca.CertFile, CASetting: "client_ca",
		Interval: interval, Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
	}
	var err error
	if f.Reloader, err = certs.Load(f.o); err != nil {
		t.Fatal(err)
	}
	return f
}

// write gives the file the time f.written, because the clock of files is coarse.
func (f *files) write(file string, content []byte) {
	f.t.Helper()
	if err := errors.Join(os.WriteFile(file, content, 0o600), os.Chtimes(file, f.written, f.written)); err != nil {
		f.t.Fatal(err)
	}
}

func (f *files) renew(name string) {
	f.t.Helper()
	f.written = f.written.Add(time.Hour)
	c := f.ca.Issue(f.t, name)
	f.write(f.o.Cert, c.CertPEM)
	f.write(f.o.Key, c.KeyPEM)
}

func (f *files) shows(when, want string) {
	f.t.Helper()
	if got := f.Current().Certificate.Leaf.Subject.CommonName; got != want {
		f.t.Errorf("%s: certificate %q, want %q", when, got, want)
	}
}

func TestRenewedFilesAreUsedAfterTheInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := load(t, 10*time.Second)
		f.shows("at the start", "first")
		f.renew("second")
		time.Sleep(9 * time.Second)
		f.shows("before it is time to check", "first")
		time.Sleep(time.Second)
		f.shows("after the interval", "second")
		f.renew("third")
		if err := f.Reload(); err != nil {
			t.Fatal(err)
		}
		f.shows("after a reload", "third")
	})
}

func TestUnusableFilesLeaveTheOldCertificateAndAreReportedOnce(t *testing.T) {
	f := load(t, 0)
	f.write(f.o.Cert, []byte("half"))
	for range 3 {
		f.shows("with half a file", "first")
	}
	if n := strings.Count(f.log.String(), "cannot be used"); n != 1 {
		t.Errorf("%d warnings, want 1:\n%s", n, &f.log)
	}
	if err := f.Reload(); err == nil || !strings.Contains(err.Error(), f.o.Cert) {
		t.Errorf("reload: %v, want an error that names the file", err)
	}
	f.renew("second")
	f.shows("after the renewal", "second")
}

// A copy may keep the time of a file.
func TestUnusableFilesAreTriedAgainThoughTheyLookTheSame(t *testing.T) {
	f, second := load(t, 0), testkit.NewAuthority(t, "second")
	f.write(f.o.Cert, second.CertPEM)
	f.write(f.o.Key, make([]byte, len(second.KeyPEM)))
	f.shows("without the key", "first")
	f.write(f.o.Key, second.KeyPEM)
	f.shows("with the key", "second")
}

func TestAuthoritiesAreRenewedToo(t *testing.T) {
	f, next := load(t, 0), testkit.NewAuthority(t, "next")
	if before := f.Current(); f.Current() != before || !before.Authorities.Equal(f.ca.Pool()) {
		t.Error("unchanged files were read again, or the authorities are others")
	}
	f.written = f.written.Add(time.Hour)
	f.write(f.o.CA, next.CertPEM)
	if !f.Current().Authorities.Equal(next.Pool()) {
		t.Error("the old authority is still trusted")
	}
	f.write(f.o.CA, []byte("garbage"))
	if _, err := certs.Load(f.o); err == nil || !strings.HasPrefix(err.Error(), "tls: client_ca: ") {
		t.Errorf("%v, want an error that names the setting", err)
	}
}
