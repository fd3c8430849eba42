package storetest

import (
	"bytes"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// doneReturnsResult checks that duplicates receive the exact stored result.
func doneReturnsResult(t *testing.T, subject Subject) {
	binary := make([]byte, 256)
	for i := range binary {
		binary[i] = byte(i)
	}
	s := start(t, subject, long, long)
	for name, result := range map[string][]byte{
		"nil": nil, "empty": {}, "one byte": {0}, "text": []byte(`{"charge":"ch_1"}`),
		"binary": binary, "64 KiB": bytes.Repeat([]byte("0123456789abcde\n"), 4096),
	} {
		token := s.acquire(name)
		s.complete(name, token, result)
		claim := s.wantOutcome(name, dedup.Done)
		record := s.wantRecord(name, dedup.Done, token)
		if claim.Token != token {
			t.Errorf("%s: token %d, want %d", name, claim.Token, token)
		}
		want := len(result) > 0
		if claim.HasResult != want || record.HasResult != want {
			t.Errorf("%s: HasResult is %v from Claim and %v from Peek", name, claim.HasResult, record.HasResult)
		}
		if subject.ForgetsResults {
			result = nil
		}
		for method, got := range map[string][]byte{"claim": claim.Result, "peek": record.Result} {
			if !bytes.Equal(got, result) {
				t.Errorf("%s: %s returns %d bytes %.40q, want %d bytes %.40q", name, method, len(got), got, len(result), result)
			}
			if len(result) == 0 && got != nil {
				t.Errorf("%s: %s returns an empty result that is not nil", name, method)
			}
		}
	}
	token := s.acquire("unfinished")
	if claim := s.wantOutcome("unfinished", dedup.InProgress); claim.Result != nil || claim.HasResult {
		t.Errorf("a claim in progress has a result: %+v", claim)
	}
	if record := s.wantRecord("unfinished", dedup.InProgress, token); record.Result != nil || record.HasResult {
		t.Errorf("a record in progress has a result: %+v", record)
	}
}

// completeAgain checks that Complete is idempotent.
func completeAgain(t *testing.T, subject Subject) {
	s := start(t, subject, long, 4)
	token := s.acquire("k")
	s.startTimer()
	s.complete("k", token, []byte("first"))
	written := s.now
	s.wait(1)
	s.complete("k", token, []byte("second"))
	s.complete("k", token, nil)
	claim := s.claim("k")
	s.skipIfSlow(4)
	if claim.Outcome != dedup.Done || !claim.HasResult || (!subject.ForgetsResults && string(claim.Result) != "first") {
		t.Errorf("%s with %q (has a result: %v), want done with the first result",
			claim.Outcome, claim.Result, claim.HasResult)
	}
	s.expires(claim.Expires, written.Add(subject.units(4)))
	s.wait(4)
	s.wantAbsent("k")
}

// buffersReused checks that the store copies the slices that it receives and returns.
func buffersReused(t *testing.T, subject Subject) {
	s := start(t, subject, long, long)
	key, result := []byte("key-1"), []byte("result")
	claim, err := s.store.Claim(t.Context(), key, s.now)
	if err != nil {
		t.Fatal(err)
	}
	key[4] = '2'
	s.wantAbsent("key-2")
	key[4] = '1'
	if err := s.store.Complete(t.Context(), key, claim.Token, result, s.now); err != nil {
		t.Fatal(err)
	}
	key[4], result[0] = '2', 'X'
	first := s.wantOutcome("key-1", dedup.Done)
	if subject.ForgetsResults {
		return
	}
	if string(first.Result) != "result" {
		t.Fatalf("result %q changed with the caller's buffer", first.Result)
	}
	first.Result[0] = 'Y'
	record := s.wantRecord("key-1", dedup.Done, claim.Token)
	if string(record.Result) != "result" {
		t.Fatalf("result %q aliases the slice returned by Claim", record.Result)
	}
	record.Result[0] = 'Z'
	if again := s.wantOutcome("key-1", dedup.Done); string(again.Result) != "result" {
		t.Fatalf("result %q aliases the slice returned by Peek", again.Result)
	}
}
