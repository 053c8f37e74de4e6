package config

import (
	"errors"
	"fmt"
	"time"
)

// HistoryOptions are the section `history` of the configuration.
type HistoryOptions struct {
	Keep             time.Duration `yaml:"keep"`               // how long a member keeps the former records of services; 0: not at all
	FreezeOnCollapse bool          `yaml:"freeze_on_collapse"` // a member freezes a registry that loses over half of its healthy instances
}

const longestHistory = 24 * time.Hour

// Validate returns all mistakes at once.
func (o HistoryOptions) Validate() error {
	switch {
	case o.Keep != 0 && (o.Keep < time.Minute || o.Keep > longestHistory):
		return fmt.Errorf("keep: %s: 1m to 24h expected, or 0s for no history", o.Keep)
	case o.Keep == 0 && o.FreezeOnCollapse:
		return errors.New("freeze_on_collapse: it needs a history; set keep")
	}
	return nil
}
