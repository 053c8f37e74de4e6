//go:build linux

package promises_test

import (
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/postgrestest"
)

// openPostgres gives each node a role, because a role has only one password.
func openPostgres(r *run) *server {
	db, module, dir := postgrestest.Start(r.t), postgrestest.Module(r.t), r.t.TempDir()
	roleOf := func(secret string) string { return "node" + secret[len(secret)-1:] }
	forEachRole := func(format string) {
		for i := range mostNodes {
			r.must(db.Exec(fmt.Sprintf(format, roleOf(secretOf(i)), postgrestest.Quote(secretOf(i)))))
		}
	}
	r.must(db.Exec(postgrestest.Schema(r.t)))
	forEachRole("CREATE ROLE %s LOGIN PASSWORD %s IN ROLE pg_read_all_data")
	return &server{
		addresses: []string{db.Address},
		entry: func(w way) object {
			file := filepath.Join(dir, roleOf(w.secret))
			testkit.WriteFile(r.t, file, w.secret)
			return object{"plugin": module, "allow": []string{"tcp://" + w.addresses[0]}, "poll": poll.String(), "tls": object{"ca": db.CA},
				"secrets": object{"password": object{"file": file, "reveal": true}},
				"config":  object{"address": w.addresses[0], "database": "postgres", "user": roleOf(w.secret)}}
		},
		put: func(name, address string) error {
			return db.Exec(fmt.Sprintf("INSERT INTO instances VALUES (%s, 'one', %s, 80) ON CONFLICT (service, id) DO UPDATE SET address = excluded.address",
				postgrestest.Quote(name), postgrestest.Quote(address)))
		},
		reset: func() {
			r.must(db.Exec("SET session_replication_role = replica; TRUNCATE instances")) // without a notification
			db.Restart()
		},
		refuse: func(on bool) {
			forEachRole("ALTER ROLE %s PASSWORD %s " + map[bool]string{true: "NOLOGIN", false: "LOGIN"}[on])
			if on {
				r.must(db.Exec("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'edgecache'"))
			}
		},
	}
}
