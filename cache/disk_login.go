package cache

import (
	"fmt"
	"strings"
)

// The disk notes each registry's login, and since when the node has it. So a record of a former
// login is still known as such after a restart, and so is a change between two starts.

// loginKey is like listKey.
func loginKey(registryName string) string { return "/login/" + registryName }

// keepLogin writes the login of a registry, unless the disk has it.
func (d *disk) keepLogin(u *upstream) error {
	if u.Login == "" {
		return nil
	}
	stored, err := d.store.Identity(loginKey(u.Name))
	if err != nil || strings.HasPrefix(stored, u.Login+" ") {
		return err
	}
	d.order.Lock()
	since := u.loginSince
	d.order.Unlock()
	return d.store.SetIdentity(loginKey(u.Name), fmt.Sprintf("%s %d", u.Login, d.moment().ms(since)))
}

// restoreLogins sets since when each registry has its login. A disk that notes none knows of no change.
func (d *disk) restoreLogins() {
	m := d.moment()
	for _, u := range d.ups.Load().all {
		stored, _ := d.store.Identity(loginKey(u.Name)) // a store that fails has no records
		var login string
		var since int64
		if _, err := fmt.Sscanf(stored, "%s %d", &login, &since); err != nil {
			continue
		}
		d.order.Lock()
		u.loginSince = m.cache
		if login == u.Login {
			u.loginSince = m.at(since)
		}
		d.order.Unlock()
	}
}
