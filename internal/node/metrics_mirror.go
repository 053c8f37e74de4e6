package node

func mirrorFamilies() []family {
	return []family{
		{"edgecache_mirror_requests_total", counter, "Requests to a mirror, by outcome.", []string{"registry", "outcome"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				for outcome, n := range stats.Requests {
					e(float64(n), name, outcome)
				}
			}
		}},
		{"edgecache_mirror_passed_total", counter, "Reads that went to the origin past the cache, by reason.", []string{"registry", "reason"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				for reason, n := range stats.Passed {
					e(float64(n), name, reason)
				}
			}
		}},
		{"edgecache_mirror_sent_bytes_total", counter, "Bytes of the bodies that a mirror has sent to clients.", []string{"registry"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				e(float64(stats.Bytes), name)
			}
		}},
		{"edgecache_mirror_connections", gauge, "Open connections of a mirror's clients.", []string{"registry"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				e(float64(stats.Connections), name)
			}
		}},
	}
}
