package spreadcmd

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file says whose assignors a comparison shows, and where the real ones can differ.

// assignorSource names the code whose results a comparison has.
func assignorSource(r *assignment.Comparison) string {
	const kafka = "Apache Kafka 4.4"
	if r.ConsumerClient != clientlib.FranzGo.Name && r.ConsumerClient != clientlib.KafkaGo.Name {
		return kafka
	}
	l := wording.Library(r.ConsumerClient)
	return fmt.Sprintf("%s %s, or else of %s", l.Title, l.Version, kafka)
}

// noteLibrary says where real consumers of another library than Java can get other assignments than the table has.
func noteLibrary(d *document.Document, r *assignment.Comparison) {
	if r.ConsumerClient == "" {
		return
	}
	shows := func(a assignor.Assignor) bool {
		return slices.ContainsFunc(r.Assignments, func(g *assignment.Group) bool { return g.Assignor == string(a) })
	}
	canDiffer := func(a assignor.Assignor) bool {
		return shows(a) && !assignor.Rule{Assignor: a, Library: r.ConsumerClient}.Guaranteed()
	}
	title := wording.Library(r.ConsumerClient).Title
	switch {
	case r.ConsumerClient == clientlib.KafkaStreams.Name:
		d.Note("Kafka Streams always runs its own task assignor, which is most like sticky.")
		return
	case !canDiffer(assignor.Range) && !canDiffer(assignor.RoundRobin):
	case r.ConsumerClient == clientlib.Sarama.Name:
		d.Note("The result for round-robin needs sarama 1.63 or later. Earlier versions take the partitions in the order " +
			"0, 1, 10, 11, 2, so other partitions share a consumer.")
	default:
		d.Note("With range or round-robin, %s takes the partitions in the order in which the broker lists them. These "+
			"results are for Kafka 4.4, which sorts them. With Kafka 4.2 or earlier, any partitions can share a consumer.", title)
	}
	if r.ConsumerClient != clientlib.FranzGo.Name && (shows(assignor.Sticky) || shows(assignor.CooperativeSticky)) {
		d.Note("The sticky assignors are those of the Java client. With %s, other partitions can share a consumer.", title)
	}
}
