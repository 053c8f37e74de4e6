package expr

import (
	"strings"
	"sync"
)

// maxCached is how many compiled expressions a Cache keeps.
const maxCached = 256

// A Cache keeps compiled expressions by their text. When it is full, it drops any
// one of them. The zero value is ready to use.
type Cache struct {
	mu     sync.RWMutex // protects byText
	byText map[string]*Expr
}

// Get returns the compiled expression for a text, which it does not keep. The
// error says where the text is wrong.
func (c *Cache) Get(text string) (*Expr, error) {
	c.mu.RLock()
	x := c.byText[text]
	c.mu.RUnlock()
	if x != nil {
		return x, nil
	}
	x, err := compile(strings.Clone(text))
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byText == nil {
		c.byText = map[string]*Expr{}
	}
	for other := range c.byText {
		if len(c.byText) < maxCached {
			break
		}
		delete(c.byText, other)
	}
	c.byText[x.text] = x
	return x, nil
}
