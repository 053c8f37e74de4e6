package node

func nacosFamilies() []family {
	return []family{
		{"edgecache_nacos_requests_total", counter, "Requests of clients of Nacos.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Requests)) }},
		{"edgecache_nacos_failed_total", counter, "Requests of clients of Nacos that the node answered with an error.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Failed)) }},
		{"edgecache_nacos_pushes_total", counter, "Services pushed to clients of Nacos.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Pushes)) }},
		{"edgecache_nacos_config_fallbacks_total", counter, "Kept configurations that were served because Nacos did not answer.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Fallbacks)) }},
		{"edgecache_nacos_connections", gauge, "Connections of clients of Nacos over gRPC.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Connections)) }},
		{"edgecache_nacos_subscriptions", gauge, "Subscriptions of clients of Nacos.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Subscriptions)) }},
		{"edgecache_nacos_proxied", gauge, "Connections to Nacos that the node keeps for its clients.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Proxied)) }},
	}
}
