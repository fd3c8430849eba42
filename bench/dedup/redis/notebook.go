package redis

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Notebook returns the notes under the store's prefix; see [dedup.NotebookOf].
func (s *Store) Notebook() dedup.Notebook { return notebook{s} }

// A notebook keeps each folder in a hash, whose values are the version, a colon and the text.
type notebook struct{ store *Store }

func (n notebook) hash(folder string) []string { return []string{n.store.prefix + ":notes:" + folder} }

// Changes is always 0, because a script cannot tell which server runs it.
func (notebook) Changes() uint64 { return 0 }

var readNotesScript = newScript(`#!lua flags=no-writes,allow-oom
return redis.call('HGETALL', KEYS[1])
`)

func (n notebook) Read(ctx context.Context, folder string) (map[string]dedup.Note, error) {
	values, err := readNotesScript.run(ctx, n.store.client, n.hash(folder)).AsStrMap()
	if err != nil {
		return nil, explain("read the notes", err)
	}
	notes := map[string]dedup.Note{}
	for name, value := range values {
		digits, text, _ := strings.Cut(value, ":")
		version, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("redis: the note %q has no version, so another program wrote it: use another prefix", name)
		}
		notes[name] = dedup.Note{Version: version, Text: text}
	}
	return notes, nil
}

// writeNotesScript takes pairs of a name and a value. It runs even when memory is full, as a completion does.
var writeNotesScript = newScript(`#!lua flags=allow-oom
` + parseLua + `
for i = 1, #ARGV, 2 do
	local _, old = parse(redis.call('HGET', KEYS[1], ARGV[i]) or '0')
	local _, new = parse(ARGV[i + 1])
	if less(old, new) then redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1]) end
end
return 0
`)

func (n notebook) Write(ctx context.Context, folder string, notes map[string]dedup.Note, _ dedup.Server) error {
	var pairs []string
	for name, note := range notes {
		pairs = append(pairs, name, fmt.Sprint(note.Version, ":", note.Text))
	}
	return explain("write the notes", writeNotesScript.run(ctx, n.store.client, n.hash(folder), pairs...).Error())
}

// A scan for scopes reads this many pages of keys from each server, in about a tenth of a second. SCAN goes by the hashes
// of the keys, so that is a random sample. It almost surely finds a scope that has a ten-thousandth of the keys.
const scanPages, scanPageSize = 100, 1000

func (n notebook) UsedScopes(ctx context.Context, scopes []string) ([]string, error) {
	client, err := connected(n.store.client)
	if err != nil {
		return nil, explain("connect", err)
	}
	found := map[string]bool{}
	for address, node := range client.Nodes() {
		var page rueidis.ScanEntry
		for range scanPages {
			scan := node.B().Scan().Cursor(page.Cursor).Count(scanPageSize).Build()
			page, err = node.Do(ctx, scan).AsScanEntry()
			if err != nil && !isForbidden(err) {
				return nil, explain("look for scopes on "+address, err)
			}
			for _, name := range page.Elements {
				if tagged, ours := strings.CutPrefix(name, n.store.prefix+":{"); ours {
					_, key, _ := strings.Cut(tagged, "}:")
					found[key[:strings.IndexByte(key, ':')+1]] = true
				}
			}
			if page.Cursor == 0 {
				break
			}
		}
	}
	unused := func(scope string) bool { return !found[string(dedup.Scoped(scope, nil))] }
	return slices.DeleteFunc(slices.Clone(scopes), unused), nil
}

// isForbidden reports whether the server's ACL refuses a command. A user who may only run scripts can still consume.
func isForbidden(err error) bool {
	reply, is := rueidis.IsRedisErr(err)
	return is && strings.HasPrefix(reply.Error(), "NOPERM")
}
