package node

func nacosFamilies() []family {
	return []family{
		{"edgecache_nacos_requests_total", counter, "Requests, without set-up and health checks.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Requests)) }},
		{"edgecache_nacos_failed_total", counter, "Requests that the node itself answered with an error.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Failed)) }},
		{"edgecache_nacos_pushes_total", counter, "Services pushed to subscribers.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Pushes)) }},
		{"edgecache_nacos_config_fallbacks_total", counter, "Cached configurations served because Nacos did not answer.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Fallbacks)) }},
		{"edgecache_nacos_connections", gauge, "Connections over gRPC.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Connections)) }},
		{"edgecache_nacos_subscriptions", gauge, "Subscriptions to services.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Subscriptions)) }},
		{"edgecache_nacos_proxied", gauge, "Connections to Nacos on behalf of clients.", nil, func(s *snapshot, e emit) { e(float64(s.nacos.Proxied)) }},
	}
}
