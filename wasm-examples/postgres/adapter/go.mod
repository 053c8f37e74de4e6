module github.com/edgecache/edgecache/wasm-examples/postgres/adapter

go 1.26.0

require (
	github.com/edgecache/edgecache v0.0.0
	github.com/jackc/pgx/v5 v5.13.0
)

require (
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	golang.org/x/text v0.44.0 // indirect
)

replace github.com/edgecache/edgecache => ../../..
