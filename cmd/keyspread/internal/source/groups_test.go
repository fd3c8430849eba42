package source

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

func TestSavedTable(t *testing.T) {
	const stdin = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n" +
		"audit orders 0 90000 90000 0 a /192.0.2.1 a\n" +
		"billing orders 0 10000 90000 80000 b /192.0.2.2 b\n"
	for selected, want := range map[string][]string{"": {"billing", "audit"}, "audit": {"audit"}} {
		r := &Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}
		found, err := Groups{Group: selected}.InTables(t.Context(), r, []string{"-"}, 0)
		assert.NilError(t, err)
		var names []string
		for _, g := range found {
			names = append(names, g.Name)
		}
		assert.DeepEqual(t, names, want)
	}
}

func TestTablesThatCannotShowLag(t *testing.T) {
	for _, paths := range [][]string{{"a.txt", "a.txt"}, {"scenario.yaml"}} {
		_, err := Groups{}.InTables(t.Context(), new(Reader), paths, 0)
		assert.Equal(t, exit.Code(err), exit.Usage, paths)
	}
}

// The plan is for the group billing, but the stopped Streams application counts reads the topic too.
func TestStreamsInAnotherGroup(t *testing.T) {
	look := func(listing *kerr.Error) (bool, error) {
		cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "counts-store-changelog"))
		defer cluster.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
		assert.NilError(t, err)
		defer client.Close()
		var start kadm.Offsets
		start.AddOffset("orders", 0, 0, -1)
		for _, group := range []string{"billing", "counts"} {
			assert.NilError(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), group, start))
		}
		if listing != nil {
			cluster.ControlKey(int16(kmsg.ListGroups), func(request kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				return &kmsg.ListGroupsResponse{Version: request.GetVersion(), ErrorCode: listing.Code}, nil, true
			})
		}
		r := &Reader{Console: ui.NewConsole(io.Discard, "")}
		r.Connection.Timeout = 5 * time.Second
		_, streams, err := Groups{Group: "billing"}.OnTopic(t.Context(), r, cluster.ListenAddrs()[0], "orders", true)
		return streams, err
	}
	streams, err := look(nil)
	assert.Check(t, streams && err == nil, err)
	streams, err = look(kerr.ClusterAuthorizationFailed)
	assert.Check(t, !streams && err == nil, err)
	_, err = look(kerr.UnknownServerError)
	assert.ErrorContains(t, err, "Kafka Streams")
}
