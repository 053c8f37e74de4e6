package nacos

import "time"

// Within gives Nacos another time to accept a connection or a login.
func (u *Upstream) Within(timeout time.Duration) *Upstream {
	u.timeout = timeout
	return u
}
