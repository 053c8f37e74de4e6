package node

// setUmask does nothing, because files inherit the rights of their directory.
func setUmask(int) {}
