package plancmd

import (
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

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
		r := &input.Reader{Console: ui.NewConsole(io.Discard, "")}
		r.Connection.Timeout = 5 * time.Second
		d := Draft{Question: demand.Question{Source: r}, Watch: input.Groups{Group: "billing"}}
		_, streams, err := d.diagnoseGroups(t.Context(), cluster.ListenAddrs()[0], "orders", true)
		return streams, err
	}
	streams, err := look(nil)
	assert.Check(t, streams && err == nil, err)
	streams, err = look(kerr.ClusterAuthorizationFailed)
	assert.Check(t, !streams && err == nil, err)
	_, err = look(kerr.UnknownServerError)
	assert.ErrorContains(t, err, "Kafka Streams")
}
