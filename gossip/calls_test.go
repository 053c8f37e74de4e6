package gossip_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestACallGetsItsAnswerOrEndsWithItsStream(t *testing.T) {
	hangs := make(chan struct{})
	a := cluster(t, "edge-1")[0]
	b := newMember(t, "edge-2", a.fake, nil)
	b.options.Join = []string{a.node.Address()}
	b.serve = func(ctx context.Context, _ uint64, request []byte) []byte {
		if string(request) == "hang" {
			close(hangs)
			<-ctx.Done()
		}
		return append(request, '!')
	}
	b.start()
	var id uint64
	testkit.Eventually(t, "a member answers", func() error {
		peers := a.node.Peers()
		if len(peers) != 1 || peers[0].Name != "edge-2" || !peers[0].Connected {
			return fmt.Errorf("peers: %+v", peers)
		}
		id = peers[0].ID
		if answer, err := a.node.Call(t.Context(), id, []byte("hello")); string(answer) != "hello!" {
			return fmt.Errorf("%q, %v", answer, err)
		}
		return nil
	})
	go func() {
		<-hangs
		a.node.Isolate(true)
	}()
	testkit.Eventually(t, "a call that hangs ends with its stream", func() error {
		_, err := a.node.Call(t.Context(), id, []byte("hang"))
		select {
		case <-hangs:
			if err == nil {
				t.Error("it has an answer")
			}
			return nil
		default:
			return fmt.Errorf("it has not arrived: %w", err)
		}
	})
}
