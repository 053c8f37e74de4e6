package upstream

import "testing"

// The check is called by itself, and nothing connects.
func TestNoInstanceHasALinkLocalAddress(t *testing.T) {
	admit := unlessLinkLocal(func(_, _ string) error { return nil })
	for address, allowed := range map[string]bool{
		"127.0.0.1:80": true, "10.0.0.1:80": true, "169.254.7.7:80": false, "[::ffff:169.254.7.7]:80": false, "[fe80::7%lo]:80": false,
	} {
		if err := admit("instance:80", address); (err == nil) != allowed {
			t.Errorf("%s: %v", address, err)
		}
	}
}
