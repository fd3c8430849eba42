package redis

import (
	"context"
	"crypto/sha1"
	"encoding/hex"

	"github.com/redis/rueidis"
)

// A script runs with EVALSHA and falls back to EVAL if the server has not cached it.
type script struct{ text, hash string }

func newScript(text string) script {
	sum := sha1.Sum([]byte(text))
	return script{text, hex.EncodeToString(sum[:])}
}

type call struct{ keys, args []string }

func (s script) byHash(client rueidis.Client, c call) rueidis.Completed {
	return client.B().Evalsha().Sha1(s.hash).Numkeys(int64(len(c.keys))).Key(c.keys...).Arg(c.args...).Build()
}

func (s script) byText(client rueidis.Client, c call) rueidis.Completed {
	return client.B().Eval().Script(s.text).Numkeys(int64(len(c.keys))).Key(c.keys...).Arg(c.args...).Build()
}

func (s script) run(ctx context.Context, client rueidis.Client, keys []string, args ...string) rueidis.RedisResult {
	client, err := connected(client)
	if err != nil {
		return rueidis.NewErrorResult(err)
	}
	c := call{keys, args}
	reply := client.Do(ctx, s.byHash(client, c))
	if isNoScript(reply) {
		reply = client.Do(ctx, s.byText(client, c))
	}
	return reply
}

// runAll runs the script many times in one round trip.
func (s script) runAll(ctx context.Context, client rueidis.Client, calls []call) []rueidis.RedisResult {
	if len(calls) == 0 {
		return nil
	}
	commands := make([]rueidis.Completed, len(calls))
	for i, c := range calls {
		commands[i] = s.byHash(client, c)
	}
	replies := client.DoMulti(ctx, commands...)
	commands = commands[:0]
	var missed []int
	for i, reply := range replies {
		if isNoScript(reply) {
			missed = append(missed, i)
			commands = append(commands, s.byText(client, calls[i]))
		}
	}
	if len(missed) > 0 {
		for n, reply := range client.DoMulti(ctx, commands...) {
			replies[missed[n]] = reply
		}
	}
	return replies
}

// isNoScript reports whether the server did not run the script because it is not cached.
func isNoScript(reply rueidis.RedisResult) bool {
	err, is := rueidis.IsRedisErr(reply.Error())
	return is && err.IsNoScript()
}

// claimScript claims a key. KEYS are the record and its token counter. ARGV is the lease in
// milliseconds. The script declares no flags, so a server that is out of memory still detects
// duplicates and fails only at INCR. Tokens from 2^53 are read as strings, because Lua numbers
// would round them.
var claimScript = newScript(`
local value = redis.call('GET', KEYS[1])
if value then
	return {value, redis.call('PEXPIRETIME', KEYS[1])}
end
local n = redis.call('INCR', KEYS[2])
local token = n < 9007199254740992 and string.format('%.0f', n) or redis.call('GET', KEYS[2])
redis.call('SET', KEYS[1], 'p' .. token, 'PX', ARGV[1])
return {'c' .. token, redis.call('PEXPIRETIME', KEYS[1])}
`)

var peekScript = newScript(`#!lua flags=no-writes,allow-oom
local value = redis.call('GET', KEYS[1])
if not value then return false end
return {value, redis.call('PEXPIRETIME', KEYS[1])}
`)

// parseLua holds helpers shared by the scripts. They compare tokens as strings, as Lua numbers
// have only 53 bits.
const parseLua = `
local function parse(value) return string.match(value, '^(%a?)(%d+)') end
local function less(a, b) return #a < #b or #a == #b and a < b end
local function raise(counter, token)
	if less(redis.call('GET', counter) or '0', token) then redis.call('SET', counter, token) end
end
`

// completeScript stores a completion. ARGV are the token, the value and the optional TTL in
// milliseconds. It runs even when memory is full, because the effect has already been applied.
var completeScript = newScript(`#!lua flags=allow-oom
` + parseLua + `
local value = redis.call('GET', KEYS[1])
if value then
	local kind, token = parse(value)
	if token ~= ARGV[1] then return 1 end
	if kind ~= 'p' then return 0 end
else
	raise(KEYS[2], ARGV[1])
end
if ARGV[3] == '' then
	redis.call('SET', KEYS[1], ARGV[2])
else
	redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
end
return 0
`)

// releaseScript deletes the claim whose token is ARGV[1]. It returns 1 if the key is done or has
// another holder.
var releaseScript = newScript(`#!lua flags=allow-oom
` + parseLua + `
local value = redis.call('GET', KEYS[1])
if not value then return 0 end
local kind, token = parse(value)
if kind ~= 'p' or token ~= ARGV[1] then return 1 end
redis.call('DEL', KEYS[1])
return 0
`)

// renewScript gives a completion the TTL of ARGV[1] milliseconds, unless it lasts longer already.
var renewScript = newScript(`#!lua flags=allow-oom
local value = redis.call('GET', KEYS[1])
if value and string.sub(value, 1, 1) ~= 'p' then redis.call('PEXPIRE', KEYS[1], ARGV[1], 'GT') end
return 0
`)

// rememberScript implements Remember. ARGV are the token, the value and the optional expiry in
// Unix milliseconds.
var rememberScript = newScript(`#!lua
` + parseLua + `
local value = redis.call('GET', KEYS[1])
if value then
	local kind, token = parse(value)
	if kind ~= 'p' or less(ARGV[1], token) then return 0 end
end
raise(KEYS[2], ARGV[1])
if ARGV[3] == '' then
	redis.call('SET', KEYS[1], ARGV[2])
else
	redis.call('SET', KEYS[1], ARGV[2], 'PXAT', ARGV[3])
end
return 0
`)
