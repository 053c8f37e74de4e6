package guest

// A guest that exports ec_idle cleans up between requests. A module of Go
// collects its garbage there, because no other goroutine runs during a call.
const idleFuel = 20_000_000 // Go's collector uses half of it, which takes some 2 ms

// Due reports whether the instance can clean up, and has worked since it last
// did.
func (i *Instance) Due() bool { return i.clean != nil && i.Calls != i.cleaned }

// CleanUp calls ec_idle. It logs an error. After one, the instance must not be
// used again.
func (i *Instance) CleanUp() error {
	i.cleaned = i.Calls
	_, err := i.Call(i.clean, 0, idleFuel)
	if err != nil {
		i.Program.Logger.Warn("plugins: ec_idle failed", "err", err)
	}
	return err
}
