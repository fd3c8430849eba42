//go:build kafka

package consumer_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/servertest"
)

// TestKafkaOutcomes repeats the tests of final outcomes and of waiting on Apache Kafka, Postgres and Redis.
func TestKafkaOutcomes(t *testing.T) {
	kafka := servertest.SharedKafka(t)
	for name, test := range map[string]func(*testing.T, *cluster, newHandler){
		"final":   testOutcomesAreFinal,
		"failing": func(t *testing.T, c *cluster, h newHandler) { testFailingKeys(t, c, h, 8) },
		"registry": func(t *testing.T, c *cluster, h newHandler) {
			testRegistryOutage(t, c, h, outages["unavailable"], 2000)
		},
	} {
		for guarantee, handler := range serverHandlers {
			t.Run(name+"/"+guarantee, func(t *testing.T) {
				t.Parallel()
				topic := fmt.Sprint(name, "-", guarantee, "-", time.Now().UnixNano())
				test(t, newTopics(t, kafka, topic, 3), handler)
			})
		}
	}
}

// serverHandlers has each guarantee on each server that supports it.
var serverHandlers = map[string]newHandler{
	"ExactlyOnce":      inBatches(1),
	"ExactlyOnceBatch": inBatches(50),
	"AtMostOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.AtMostOnce(newLedger(t, longLease).Store, handle)
	},
	"AtLeastOnce": func(t *testing.T, handle handleFunc) consumer.Handler {
		return atLeastOnce(newRedis(t, servertest.NewRedis(t).Address(), longLease), handle)
	},
}

func inBatches(size int) newHandler {
	return func(t *testing.T, handle handleFunc) consumer.Handler {
		return consumer.ExactlyOnceBatch(newLedger(t, longLease).Store, size,
			func(ctx context.Context, _ postgres.Tx, records []consumer.Record) error {
				for _, r := range records {
					if err := handle(ctx, r); err != nil {
						return err
					}
				}
				return nil
			})
	}
}
