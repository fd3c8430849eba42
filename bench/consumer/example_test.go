package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A handler for card charges marks the errors after which no money has moved.
func ExampleAtMostOnce() {
	errDeclined := errors.New("the card was declined")
	charge := func(ctx context.Context, r consumer.Record) error {
		request, err := http.NewRequestWithContext(ctx, "POST", "https://example.com/charges", bytes.NewReader(r.Value))
		if err != nil {
			return consumer.NotApplied(err)
		}
		response, err := http.DefaultClient.Do(request)
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			return consumer.NotApplied(err) // The request was not sent, so it is retried.
		}
		if err != nil {
			return err // The outcome is unknown.
		}
		defer response.Body.Close()
		switch response.StatusCode {
		case http.StatusOK:
			return nil
		case http.StatusPaymentRequired:
			return consumer.Permanent(consumer.NotApplied(errDeclined)) // It is dead-lettered at once.
		}
		return fmt.Errorf("the provider answered %s", response.Status)
	}
	var store dedup.Store // from package postgres
	_ = consumer.Config{Handler: consumer.AtMostOnce(store, charge)}
}
