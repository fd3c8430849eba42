package dedupcmd_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/dedupcmd"
)

// Business fields can form a key. Transport metadata is rejected.
func ExampleParseFields() {
	_, err := dedupcmd.ParseFields("payment_id+delivery_id")
	fmt.Println(err)
	fields, err := dedupcmd.ParseFields("payment_id")
	fmt.Println(fields, err)
	fields, err = dedupcmd.ParseFields("message_id!")
	fmt.Println(fields, err)
	// Output:
	// key fields "payment_id+delivery_id": delivery_id changes with each delivery: use a business ID, or write delivery_id! to override
	// payment_id <nil>
	// message_id! <nil>
}

func fields(t testing.TB, text string) dedupcmd.Fields {
	t.Helper()
	f, err := dedupcmd.ParseFields(text)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func values(message map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		text, ok := message[name]
		return text, ok
	}
}

func keyOf(t testing.TB, f dedupcmd.Fields, message map[string]string) dedup.Key {
	t.Helper()
	key, err := f.Key(values(message))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestParseFields(t *testing.T) {
	f := fields(t, " email_id + recipient")
	if got := f.String(); got != "email_id+recipient" {
		t.Errorf("String: %q", got)
	}
	forced, err := dedupcmd.ParseFields("message_id!+recipient")
	if err != nil || forced.String() != "message_id!+recipient" {
		t.Errorf("forced: %q, %v", forced, err)
	}
	if key := keyOf(t, forced, map[string]string{"message_id": "m", "recipient": "r"}); string(key) != "\x01m\x01r" {
		t.Errorf("forced: key %q", key)
	}
	for _, row := range []struct{ text, wantText string }{
		{"", "name the fields"}, {"  ", "name the fields"}, {"a+", "missing"}, {"+a", "missing"}, {"a++b", "missing"},
		{"!", "missing"},
		{"a+a", "twice"}, {"a!+a", "twice"}, {"a b", "character"}, {"a\x00", "character"}, {"a!b", "character"},
		{"\xff", "character"},
	} {
		if _, err := dedupcmd.ParseFields(row.text); err == nil || !strings.Contains(err.Error(), row.wantText) {
			t.Errorf("%q: %v, want an error containing %q", row.text, err, row.wantText)
		}
	}
}

// Transport metadata is rejected in any spelling, unless it is forced.
func TestDeliveryIDsRejected(t *testing.T) {
	for _, name := range []string{
		"delivery_id", "deliveryId", "DELIVERY-ID", "Delivery.Id", "headers.delivery-id", "meta/deliveryId", "delivery_tag",
		"receipt_handle",
		"ReceiptHandle", "attempt", "retry_count", "offset", "partition", "topic", "broker_id", "message_id", "messageId",
		"ackId", "lock_token",
		"payment_id+offset", "email_id + attempt", "received_at", "redelivered", "kafka.offset", "leader_epoch",
	} {
		_, err := dedupcmd.ParseFields(name)
		if err == nil {
			t.Errorf("%s is accepted", name)
			continue
		}
		if !strings.Contains(err.Error(), "!") || !strings.Contains(err.Error(), "change") {
			t.Errorf("%s: the error lacks a reason or a fix: %v", name, err)
		}
		if !strings.ContainsAny(name, "+ ") {
			if _, err := dedupcmd.ParseFields(name + "!"); err != nil {
				t.Errorf("%s!: %v", name, err)
			}
		}
	}
	for _, name := range []string{
		"payment_id", "paymentId", "email_id", "recipient", "order_id", "user_id", "event_id", "idempotency_key",
		"aggregate_id+sequence",
		"delivery_address_id", "shipment_delivery", "partition_key", "topic_title", "offset_account", "tenant+invoice",
		"größe",
	} {
		if _, err := dedupcmd.ParseFields(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Field order does not affect the key, and a missing field is an error.
func TestNaturalKey(t *testing.T) {
	message := map[string]string{"email_id": "welcome-e100", "recipient": "a@example.com", "template": "welcome_v2"}
	one := keyOf(t, fields(t, "email_id"), message)
	both := keyOf(t, fields(t, "email_id+recipient"), message)
	if string(one) != "\x0cwelcome-e100" || string(both) != "\x0cwelcome-e100\x0da@example.com" {
		t.Errorf("keys %q and %q", one, both)
	}
	if swapped := keyOf(t, fields(t, "recipient+email_id"), message); string(swapped) != string(both) {
		t.Errorf("key depends on field order: %q", swapped)
	}
	for _, row := range []struct {
		change   func(map[string]string)
		wantText []string
	}{
		{func(m map[string]string) { delete(m, "recipient") }, []string{"no field recipient"}},
		{func(m map[string]string) { m["recipient"] = "" }, []string{"recipient is empty"}},
		{func(m map[string]string) { m["recipient"] = strings.Repeat("r", 1025) }, []string{"recipient", "1025"}},
		{func(m map[string]string) { m["recipient"] = strings.Repeat("r", 1010) }, []string{"email_id+recipient", "1025"}},
	} {
		changed := map[string]string{"email_id": "welcome-e100", "recipient": "a@example.com"}
		row.change(changed)
		got, err := fields(t, "email_id+recipient").Key(values(changed))
		if err == nil || got != nil {
			t.Fatalf("%v: key %q, error %v", changed, got, err)
		}
		for _, wantText := range row.wantText {
			if !strings.Contains(err.Error(), wantText) {
				t.Errorf("error %q does not contain %q", err, wantText)
			}
		}
	}
	if _, err := (dedupcmd.Fields{}).Key(values(message)); err == nil {
		t.Error("an empty field list produced a key")
	}
}

// decode is an independent decoder for keys.
func decode(t testing.TB, key []byte) []string {
	t.Helper()
	var texts []string
	for len(key) > 0 {
		n, size := binary.Uvarint(key)
		if size <= 0 || uint64(len(key)-size) < n {
			t.Fatalf("key %q cannot be read", key)
		}
		texts = append(texts, string(key[size:size+int(n)]))
		key = key[size+int(n):]
	}
	return texts
}

// FuzzFieldsKey checks that keys decode to their values, so different messages never share a key.
func FuzzFieldsKey(f *testing.F) {
	f.Add("a", "b", "c", uint8(1))
	f.Add("ab", "c", "\x01", uint8(2))
	f.Add("\x01a", "\x00", strings.Repeat("x", 127), uint8(127))
	f.Add("\xff\xfe", strings.Repeat("\x80", 128), "+", uint8(128))
	f.Fuzz(func(t *testing.T, a, b, c string, cut uint8) {
		three := fields(t, "a+b+c")
		message := map[string]string{"a": a, "b": b, "c": c}
		key, err := three.Key(values(message))
		if bad := a == "" || b == "" || c == "" || len(a)+len(b)+len(c) > dedup.MaxKeyBytes; err != nil {
			if !bad && len(a)+len(b)+len(c) < dedup.MaxKeyBytes-6 {
				t.Fatalf("%q: %v", message, err)
			}
			return
		} else if bad {
			t.Fatalf("%q has key %q", message, key)
		}
		if got := decode(t, key); !slices.Equal(got, []string{a, b, c}) {
			t.Fatalf("key of %q, %q, %q decodes to %q", a, b, c, got)
		}
		// Splitting the same bytes differently must give a different key.
		all := a + b + c
		for _, other := range [][]string{
			{all[:int(cut)%len(all)], all[int(cut)%len(all):], c}, {b, a, c}, {c, b, a}, {a + b, c, "x"},
		} {
			if slices.Contains(other, "") || slices.Equal(other, []string{a, b, c}) {
				continue
			}
			again, err := three.Key(values(map[string]string{"a": other[0], "b": other[1], "c": other[2]}))
			if err == nil && string(again) == string(key) {
				t.Fatalf("%q and %q, %q, %q share key %q", other, a, b, c, key)
			}
		}
		if two, err := fields(t, "a+b").Key(values(map[string]string{"a": a + b, "b": c})); err == nil &&
			string(two) == string(key) {
			t.Fatalf("two-field and three-field keys collide: %q", key)
		}
	})
}

// Any combination of business fields can be the key.
func TestAnyNaturalKey(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{1,8}_id`), 1, 4, rapid.ID[string]).Draw(r, "fields")
		f := fields(t, strings.Join(names, "+"))
		message := map[string]string{}
		for _, name := range names {
			message[name] = rapid.StringN(1, 10, 40).Draw(r, name)
		}
		store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
		first, err := store.Claim(t.Context(), keyOf(t, f, message), 0)
		if err != nil || first.Outcome != dedup.Claimed {
			r.Fatalf("first claim: %+v, %v", first, err)
		}
		message["attempt"] = "2" // fields outside the key are ignored
		again, err := store.Claim(t.Context(), keyOf(t, f, message), 0)
		if err != nil || again.Outcome != dedup.InProgress {
			r.Fatalf("second claim: %+v, %v", again, err)
		}
		changed := rapid.SampledFrom(names).Draw(r, "changed")
		message[changed] += "x"
		other, err := store.Claim(t.Context(), keyOf(t, f, message), 0)
		if err != nil || other.Outcome != dedup.Claimed {
			r.Fatalf("claim with another %s: %+v, %v", changed, other, err)
		}
	})
}

// payment is one delivery of a payment.
type payment map[string]string

func payments() []payment {
	return []payment{
		{"payment_id": "p1", "user_id": "u1", "amount": "10.00", "currency": "EUR", "timestamp": "100", "delivery_id": "d1"},
		{"payment_id": "p1", "user_id": "u1", "amount": "10.00", "currency": "EUR", "timestamp": "101", "delivery_id": "d2"},
		{"payment_id": "p2", "user_id": "u1", "amount": "10.00", "currency": "EUR", "timestamp": "100", "delivery_id": "d3"},
	}
}

// charged counts the charges, duplicate charges and missed payments for a choice of key.
type charged struct{ Charges, MissedDuplicates, FalseMerges int }

func charge(t testing.TB, key string, deliveries []payment) charged {
	t.Helper()
	f := fields(t, key)
	store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 1000})
	guard, err := dedup.NewGuard(store, dedup.FailClosed, func() dedup.Time { return 0 })
	if err != nil {
		t.Fatal(err)
	}
	var counts charged
	charges, all := map[string]int{}, map[string]bool{}
	for _, p := range deliveries {
		all[p["payment_id"]] = true
		if _, _, err := guard.Do(t.Context(), keyOf(t, f, p),
			successfulEffect(func() { charges[p["payment_id"]]++ })); err != nil {
			t.Fatal(err)
		}
	}
	for id := range all {
		counts.Charges += charges[id]
		counts.MissedDuplicates += max(charges[id]-1, 0)
		if charges[id] == 0 {
			counts.FalseMerges++
		}
	}
	return counts
}

// One user makes two payments, and the first is delivered twice.
func TestKeys(t *testing.T) {
	deliveries := payments()
	for _, p := range deliveries { // the payload as it was serialised
		p["payload"] = p["payment_id"] + p["user_id"] + p["amount"] + p["currency"] + p["timestamp"]
	}
	for key, want := range map[string]charged{
		"payment_id":               {2, 0, 0},
		"user_id":                  {1, 0, 1},
		"user_id+amount+timestamp": {2, 1, 1},
		"payload":                  {3, 1, 0},
		"delivery_id!":             {3, 1, 0},
	} {
		if got := charge(t, key, deliveries); got != want {
			t.Errorf("key %s: %+v, want %+v", key, got, want)
		}
	}
}

// The key of a payment is its own ID, never one from the broker.
func TestPaymentID(t *testing.T) {
	if got := charge(t, "payment_id", payments()); got != (charged{Charges: 2}) {
		t.Errorf("%+v, want two charges", got)
	}
	f, err := dedupcmd.ParseFields("payment_id")
	if err != nil || len(f.Risks()) != 0 {
		t.Errorf("payment_id: %v, %v", f.Risks(), err)
	}
	for _, brokers := range []string{"message_id", "topic+partition+offset", "receipt_handle"} {
		if _, err := dedupcmd.ParseFields(brokers); err == nil {
			t.Errorf("broker-assigned field %s was accepted", brokers)
		}
	}
}

// Keying by user_id merges different payments, and Risks reports it.
func TestUserIDMergesPayments(t *testing.T) {
	if got := charge(t, "user_id", payments()[1:]); got != (charged{Charges: 1, FalseMerges: 1}) {
		t.Errorf("%+v, want one charge for two payments", got)
	}
	for text, warnings := range map[string]int{
		"user_id": 1, "user_id+payment_id": 0, "user_id+amount+timestamp": 1, "payload_hash": 1, "createdAt+body": 2,
		"email_id+recipient": 0,
	} {
		if got := fields(t, text).Risks(); len(got) != warnings {
			t.Errorf("%s: warnings %v, want %d", text, got, warnings)
		}
	}
}

// Redeliveries with the same payment_id have the same key, even if other fields change.
func TestSamePaymentID(t *testing.T) {
	f := fields(t, "payment_id")
	testmode.Check(t, func(r *rapid.T) {
		first := payments()[0]
		want := keyOf(t, f, first)
		for _, name := range []string{"timestamp", "delivery_id", "amount", "attempt"} {
			first[name] = rapid.String().Draw(r, name)
		}
		if diff := cmp.Diff(want, keyOf(t, f, first)); diff != "" {
			r.Fatalf("another key (-want +got):\n%s", diff)
		}
	})
}

// An e-mail with three recipients needs the recipient in its key.
func TestCompositeKey(t *testing.T) {
	for key, want := range map[string]int{"email_id": 1, "email_id+recipient": 3} {
		f := fields(t, key)
		store := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
		guard, err := dedup.NewGuard(store, dedup.FailClosed, func() dedup.Time { return 0 })
		if err != nil {
			t.Fatal(err)
		}
		sends := 0
		for _, recipient := range []string{"a@example.com", "b@example.com", "c@example.com"} {
			message := map[string]string{"email_id": "welcome-e100", "recipient": recipient}
			if _, _, err := guard.Do(t.Context(), keyOf(t, f, message), successfulEffect(func() { sends++ })); err != nil {
				t.Fatal(err)
			}
		}
		if sends != want {
			t.Errorf("key %s: %d sends, want %d", key, sends, want)
		}
	}
}

func newReference(t testing.TB, lifetimes dedup.Lifetimes) *dedup.Reference {
	t.Helper()
	store, err := dedup.NewReference(lifetimes)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func successfulEffect(apply func()) dedup.Effect {
	return func(context.Context, dedup.Token) ([]byte, error) {
		apply()
		return nil, nil
	}
}
