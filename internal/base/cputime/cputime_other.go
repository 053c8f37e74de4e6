//go:build !unix

package cputime

import "time"

// Used returns 0, because this system is not asked.
func Used() time.Duration { return 0 }
