package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
)

type settings struct {
	network, address string
	database, user   string
	table            string // quoted for SQL
	plaintext        bool
}

func readSettings() (settings, error) {
	get := func(key string) string {
		value, _ := edgecache.Config("/" + key)
		return value
	}
	var errs []error
	s := settings{network: "tcp", address: get("address"), user: get("user")}
	s.database = cmp.Or(get("database"), s.user)
	if strings.HasPrefix(s.address, "/") {
		s.network = "unix"
	} else if _, _, err := net.SplitHostPort(s.address); err != nil {
		errs = append(errs, errors.New("address: host:port, or the path of a Unix socket, expected"))
	}
	if s.user == "" {
		errs = append(errs, errors.New("user: the name of a role expected"))
	}
	switch text := get("plaintext"); text {
	case "", "false", "true":
		s.plaintext = text == "true" || s.network == "unix"
	default:
		errs = append(errs, fmt.Errorf("plaintext: %s: true or false expected", text))
	}
	table := cmp.Or(get("table"), "instances")
	parts := strings.Split(table, ".")
	if len(parts) > 2 || slices.Contains(parts, "") || !storable(table) {
		errs = append(errs, fmt.Errorf("table: %q: a name, or schema.name, expected", table))
	}
	for i, part := range parts {
		parts[i] = `"` + strings.ReplaceAll(part, `"`, `""`) + `"`
	}
	s.table = strings.Join(parts, ".")
	return s, errors.Join(errs...)
}
