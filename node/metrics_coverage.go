package node

func coverageFamilies() []family {
	return []family{
		{"edgecache_registry_coverage_ratio", gauge, "Share of the recent reads that would have been answered in an outage, for an index of their worst kind; absent with too few reads.", []string{"registry"}, func(s *snapshot, e emit) {
			for _, c := range s.coverage {
				if c.Reads > 0 {
					e(float64(c.Answered)/float64(c.Reads), c.Registry)
				}
			}
		}},
		{"edgecache_registry_coverage_seconds", gauge, "How much longer the entries for the covered reads last.", []string{"registry"}, func(s *snapshot, e emit) {
			for _, c := range s.coverage {
				if c.Answered > 0 {
					e(float64(c.LastsMS)/1000, c.Registry)
				}
			}
		}},
		{"edgecache_registry_coverage_names_ratio", gauge, "Share of the listed names that are cached for an outage.", []string{"registry"}, func(s *snapshot, e emit) {
			for _, c := range s.coverage {
				if c.Names != nil {
					e(float64(c.Names.Held)/float64(c.Names.Listed), c.Registry)
				}
			}
		}},
	}
}
