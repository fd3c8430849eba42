package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// A sent is a payment that was produced.
type sent struct {
	payment
	partition int32
	class     deadletter.Class // of its dead letters if it is invalid, or "" if it must be booked
	failed    bool             // It is valid, but was declined or skipped at first.
	copies    int              // records in the topic
}

// A letter is a dead letter.
type letter struct {
	class  deadletter.Class
	offset int64 // of the record that failed
}

// A result holds what was produced and where it ended.
type result struct {
	sent        []sent              // in the order of their first records
	ledger      []payment           // in the order of the serial
	deadLetters map[string][]letter // by payment ID
}

var (
	errBookedTwice = errors.New("booked more than once")
	errOutOfOrder  = errors.New("booked out of order")
)

// check verifies that each valid payment is booked once, and that each invalid one has a dead letter for each of its
// records. The payments that never failed must have no dead letter, and be booked in the order of their account.
func (r result) check() error {
	position := map[string]int{} // in the ledger, by payment ID
	for i, row := range r.ledger {
		if _, found := position[row.ID]; found {
			return fmt.Errorf("payment %s is %w", row.ID, errBookedTwice)
		}
		position[row.ID] = i
	}
	latest := map[string]int{} // position of the latest payment, by account
	for _, p := range r.sent {
		i, booked := position[p.ID]
		letters := r.deadLetters[p.ID]
		switch {
		case !p.failed && slices.ContainsFunc(letters, func(l letter) bool { return l.class != p.class }):
			return fmt.Errorf("payment %s is dead-lettered as %v, want %q", p.ID, letters, p.class)
		case p.class != "" && distinct(letters) != p.copies:
			return fmt.Errorf("payment %s has %d records, but the dead letters %v", p.ID, p.copies, letters)
		case p.class != "":
			continue
		case !booked:
			return fmt.Errorf("payment %s is lost", p.ID)
		case r.ledger[i] != p.payment:
			return fmt.Errorf("payment %v is booked as %v", p.payment, r.ledger[i])
		case p.failed:
		case i < latest[p.Account]:
			return fmt.Errorf("payment %s is %w, before %s", p.ID, errOutOfOrder, r.ledger[latest[p.Account]].ID)
		default:
			latest[p.Account] = i
		}
		delete(position, p.ID)
	}
	for id := range position {
		return fmt.Errorf("payment %s must not be booked", id)
	}
	return nil
}

// distinct returns the number of records that the letters of one payment are about.
func distinct(letters []letter) int {
	offsets := map[int64]bool{}
	for _, l := range letters {
		offsets[l.offset] = true
	}
	return len(offsets)
}

func TestCheck(t *testing.T) {
	a1 := payment{ID: "a1", Account: "a", Cents: 1}
	b1 := payment{ID: "b1", Account: "b", Cents: 2}
	a2 := payment{ID: "a2", Account: "a", Cents: 3}
	poison := payment{ID: "b2", Account: "b", Cents: -1}
	r := result{
		sent: []sent{
			{payment: a1}, {payment: b1}, {payment: a2}, {payment: poison, class: deadletter.Rejected, copies: 2},
		},
		deadLetters: map[string][]letter{"b2": {{deadletter.Rejected, 3}, {deadletter.Rejected, 4}}},
	}
	check := func(ledger ...payment) error {
		r.ledger = ledger
		return r.check()
	}
	assert.NilError(t, check(a1, b1, a2))
	assert.NilError(t, check(b1, a1, a2), "different accounts have no order")
	assert.ErrorIs(t, check(a2, b1, a1), errOutOfOrder)
	assert.ErrorIs(t, check(a1, b1, a2, b1), errBookedTwice)
	assert.Error(t, check(a1, a2), "payment b1 is lost")
	assert.Error(t, check(a1, b1, a2, poison), "payment b2 must not be booked")
	assert.Error(t, check(a1, b1, a2, payment{ID: "c1"}), "payment c1 must not be booked")
	assert.ErrorContains(t, check(a1, b1, payment{ID: "a2", Account: "a", Cents: 4}), "is booked as")

	r.deadLetters["a1"] = []letter{{deadletter.Unclassified, 0}}
	assert.ErrorContains(t, check(a1, b1, a2), "payment a1 is dead-lettered as")
	r.sent[0].failed = true
	assert.NilError(t, check(a2, b1, a1), "a replay comes after later payments")
	assert.Error(t, check(b1, a2), "payment a1 is lost")

	r.deadLetters["b2"][1].offset = 3
	assert.ErrorContains(t, check(a1, b1, a2), "payment b2 has 2 records")
	r.deadLetters["b2"][1].class = deadletter.Defect
	assert.ErrorContains(t, check(a1, b1, a2), "payment b2 is dead-lettered as")
}

// Members that start together create the ledger once. One that starts later does not wait for open transactions.
func TestCreateLedger(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	url := servertest.Postgres(t)
	var conns []*pgx.Conn
	for range 8 {
		conn, err := pgx.Connect(ctx, url)
		assert.NilError(t, err)
		defer conn.Close(ctx)
		conns = append(conns, conn)
	}
	for range 10 {
		_, err := conns[0].Exec(ctx, "DROP TABLE IF EXISTS ledger")
		assert.NilError(t, err)
		var members errgroup.Group
		for _, conn := range conns {
			members.Go(func() error {
				_, err := conn.Exec(ctx, createLedger)
				return err
			})
		}
		assert.NilError(t, members.Wait())
	}

	_, err := conns[0].Exec(ctx, "BEGIN; INSERT INTO ledger (id, account, cents) VALUES ('p1', 'a', 1)")
	assert.NilError(t, err)
	_, err = conns[1].Exec(ctx, createLedger)
	assert.NilError(t, err)
}
