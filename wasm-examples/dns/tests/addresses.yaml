config: {addresses: both}
init: "ipv4, ipv6 or names expected"
