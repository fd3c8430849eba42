package redis

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Value prefixes. The common case is a bare integer, which Redis stores compactly.
//
//	p17    in progress with token 17
//	17     done, no result
//	r17:…  done, followed by the result
//	h17    done, with a result in another store
//	c17    newly claimed; appears only in replies
const (
	claimedKind    = 'c'
	inProgressKind = 'p'
	resultKind     = 'r'
	elsewhereKind  = 'h'
)

func value(record dedup.Record) string {
	token := decimal(record.Token)
	switch {
	case record.Outcome != dedup.Done:
		return string(inProgressKind) + token
	case len(record.Result) > 0:
		return string(resultKind) + token + ":" + string(record.Result)
	case record.HasResult:
		return string(elsewhereKind) + token
	}
	return token
}

func decimal(token dedup.Token) string { return strconv.FormatUint(uint64(token), 10) }

// readClaim decodes a script reply: the record's value and its expiry in Unix milliseconds (-1 for
// no expiry).
func readClaim(reply rueidis.RedisResult) (dedup.Claim, error) {
	parts, err := reply.ToArray()
	if err != nil {
		return dedup.Claim{}, err
	}
	if len(parts) != 2 {
		return dedup.Claim{}, fmt.Errorf("a reply of %d parts, want 2", len(parts))
	}
	text, err := parts[0].ToString()
	if err != nil {
		return dedup.Claim{}, err
	}
	until, err := parts[1].AsInt64()
	if err != nil {
		return dedup.Claim{}, err
	}
	claim, err := parse(text)
	if err != nil {
		return dedup.Claim{}, err
	}
	claim.Expires = dedup.MaxTime
	if until >= 0 && until < int64(dedup.MaxTime)/int64(time.Millisecond) {
		claim.Expires = dedup.Time(until * int64(time.Millisecond))
	}
	return claim, nil
}

func parse(text string) (dedup.Claim, error) {
	claim := dedup.Claim{Outcome: dedup.Done}
	number := text
	if text != "" {
		switch text[0] {
		case claimedKind:
			claim.Outcome, number = dedup.Claimed, text[1:]
		case inProgressKind:
			claim.Outcome, number = dedup.InProgress, text[1:]
		case elsewhereKind:
			claim.HasResult, number = true, text[1:]
		case resultKind:
			before, after, found := strings.Cut(text[1:], ":")
			if !found || after == "" {
				return dedup.Claim{}, fmt.Errorf("value %.20q has an empty result: the key was not written by this store", text)
			}
			claim.HasResult = true
			claim.Result = []byte(after)
			number = before
		}
	}
	token, err := strconv.ParseUint(number, 10, 64)
	if err != nil || token == 0 {
		return dedup.Claim{}, fmt.Errorf(
			"value %.20q has no token: the key was not written by this store: use another prefix", text)
	}
	claim.Token = dedup.Token(token)
	return claim, nil
}

// checkCompletion is like dedup.CheckCompletion, but also rejects tokens that would overflow a
// Redis counter.
func checkCompletion(key dedup.Key, token dedup.Token, result []byte) error {
	if token >= math.MaxInt64 {
		return fmt.Errorf("token %d: a Redis counter must stay below %d", token, int64(math.MaxInt64))
	}
	return dedup.CheckCompletion(key, token, result)
}
