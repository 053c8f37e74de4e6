cache:
  ttl: 30s
	jitter: 5%
