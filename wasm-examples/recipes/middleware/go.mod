module github.com/edgecache/edgecache/wasm-examples/recipes/middleware

go 1.26.0

require (
	github.com/edgecache/edgecache v0.0.0
	github.com/go-chi/httprate v0.16.1
	github.com/rs/cors v1.11.1
	github.com/unrolled/secure v1.18.0
)

require (
	github.com/klauspost/cpuid/v2 v2.4.0 // indirect
	github.com/zeebo/xxh3 v1.0.2 // indirect
	golang.org/x/sys v0.50.0 // indirect
)

replace github.com/edgecache/edgecache => ../../..
