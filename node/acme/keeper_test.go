package acme

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOnlyKeptNamesAreOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		k := l.start(t, setupIn(t.TempDir()), shop, "gone.example")
		if l.placed() != 2 || k.Certificate("other.example") != nil || k.Certificate(shop).Leaf.VerifyHostname(shop) != nil {
			t.Fatalf("orders: %v", l.orders)
		}
		keep(k, shop)
		pass(61 * day)
		if got := l.orders[2:]; !slices.Equal(got, []string{shop}) || k.Certificate("gone.example") != nil {
			t.Errorf("the renewals are for %v", got)
		}
	})
}

func TestRestartsAndReloadsOrderNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := newLedger(t), setupIn(t.TempDir())
		k := l.start(t, s, shop)
		synctest.Wait()
		first := k.Certificate(shop).Leaf
		for range 10 {
			k.Close()
			k = l.start(t, s, shop)
			if c := k.Certificate(shop); c == nil || !c.Leaf.Equal(first) {
				t.Fatal("the stored certificate is not in use at once")
			}
			keep(k)
			keep(k, shop)
			pass(day)
		}
		if n := l.placed(); n != 1 {
			t.Errorf("%d orders, want 1", n)
		}
	})
}

func TestACertificateIsRenewedBeforeAnyWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		k := l.start(t, setupIn(t.TempDir()), shop)
		for days := 1; days < 130; days++ {
			pass(day)
			if faults := k.Faults(time.Now()); len(faults) > 0 || l.placed() != 1+days/60 {
				t.Fatalf("day %d: %d orders, and the faults %v", days, l.placed(), faults)
			}
		}
	})
}

func TestWhileTheAuthorityIsDownTheOldCertificateServesAndItsEndIsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := newLedger(t), setupIn(t.TempDir())
		k := l.start(t, s, shop)
		synctest.Wait()
		k.Close()
		l.set(func() { l.down = true })
		pass(70 * day)
		k = l.start(t, s, shop)
		synctest.Wait()
		if text := onlyFault(t, k, fault.CertificateEnds); !strings.Contains(text, "shop.example expires on 2000-03-31 00:00 UTC: it is down") {
			t.Errorf("got %q", text)
		}
		k.Close()
		pass(21 * day)
		k = l.start(t, s, shop)
		pass(3 * time.Minute) // four attempts, which cost nothing
		if text := onlyFault(t, k, fault.CertificateEnds); !strings.Contains(text, "expired on") || k.Certificate(shop) == nil {
			t.Errorf("got %q", text)
		}
		l.set(func() { l.down = false })
		keep(k, shop)
		if l.placed() != 2 || len(k.Faults(time.Now())) > 0 {
			t.Errorf("once it is back: %d orders, and the faults %v", l.placed(), k.Faults(time.Now()))
		}
	})
}

func TestANodeThatRestartsAllTheTimeStaysWithinTheLimitOfFailedValidations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := newLedger(t), setupIn(t.TempDir())
		l.validate = neverValid
		for minutes := 1; minutes <= 60; minutes++ {
			k := l.start(t, s, shop)
			pass(time.Minute)
			if text := onlyFault(t, k, fault.CertificateMissing); !strings.Contains(text, "it leads elsewhere, and the next order is at 2000-01-01 ") {
				t.Fatalf("minute %d: %q", minutes, text)
			}
			if k.Close(); l.placed() >= 5+minutes/12 {
				t.Fatalf("%d orders in %d minutes", l.placed(), minutes)
			}
		}
		l.set(func() { l.validate = nil })
		k := l.start(t, s, shop)
		if pass(orderEvery); k.Certificate(shop) == nil {
			t.Error("no certificate after the name was mended")
		}
	})
}

func TestANameThatStaysWrongIsTriedAboutOnceAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		l.validate = neverValid
		l.start(t, setupIn(t.TempDir()), shop)
		if pass(day); l.placed() < 24 || l.placed() > 36 {
			t.Errorf("%d orders in a day", l.placed())
		}
	})
}

func TestACertificateIsReplacedEarlyForAReason(t *testing.T) {
	for reason, change := range map[string]func(t *testing.T, l *ledger, s *Setup){
		"the authority asks for it":  func(_ *testing.T, l *ledger, _ *Setup) { l.unwanted = true },
		"there is another authority": func(_ *testing.T, _ *ledger, s *Setup) { s.Directory += "2" },
		"its file is damaged": func(t *testing.T, _ *ledger, s *Setup) {
			testkit.WriteFile(t, filepath.Join(s.Dir, shop+".pem"), "-----BEGIN")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, s := newLedger(t), setupIn(t.TempDir())
			k := l.start(t, s, shop)
			synctest.Wait()
			first := k.Certificate(shop).Leaf
			k.Close()
			change(t, l, &s)
			k = l.start(t, s, shop)
			if pass(day); l.placed() != 2 || string(k.Certificate(shop).Leaf.RawSubjectPublicKeyInfo) == string(first.RawSubjectPublicKeyInfo) {
				t.Errorf("%s: %d orders, want 2 with a key each", reason, l.placed())
			}
			if named := first.Equal(l.replaced); named != (reason == "the authority asks for it") {
				t.Errorf("%s: the order names the old certificate: %t", reason, named)
			}
		})
	}
}

func TestNothingIsOrderedThatCouldNotBeStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, blocker := newLedger(t), filepath.Join(t.TempDir(), "file")
		testkit.WriteFile(t, blocker, "")
		k := l.start(t, setupIn(filepath.Join(blocker, "certificates")), shop)
		pass(time.Hour)
		if text := onlyFault(t, k, fault.CertificateMissing); l.placed() != 0 || !strings.Contains(text, "the disk fails") {
			t.Errorf("%d orders, and %q", l.placed(), text)
		}
		if err := os.Remove(blocker); err != nil {
			t.Fatal(err)
		}
		if pass(time.Hour); k.Certificate(shop) == nil {
			t.Error("no certificate once the disk works")
		}
	})
}

func TestWithoutADirectoryNoReservedNameIsOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := newLedger(t), setupIn(t.TempDir())
		s.Options = Defaults()
		k := l.start(t, s, shop)
		pass(day)
		if text := onlyFault(t, k, fault.CertificateMissing); l.placed() != 0 || !strings.Contains(text, "the name is reserved") {
			t.Errorf("%d orders, and %q", l.placed(), text)
		}
	})
}
