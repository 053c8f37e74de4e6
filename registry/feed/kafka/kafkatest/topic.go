package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// CreateTopic creates a topic, and waits until the broker has it. Kafka answers as soon
// as its controller has, and denies the topic for a moment after that.
func CreateTopic(ctx context.Context, client *kgo.Client, topic string, partitions int32) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	created, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 1, nil, topic)
	if err != nil {
		return err
	}
	for {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp, err := req.RequestWith(ctx, client)
		if err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == 0 && resp.Topics[0].TopicID == created.ID {
			return nil
		}
		if ended := retry.Sleep(ctx, 10*time.Millisecond); ended != nil {
			return fmt.Errorf("topic %s does not reach the broker: %w", topic, errors.Join(ended, err))
		}
	}
}
