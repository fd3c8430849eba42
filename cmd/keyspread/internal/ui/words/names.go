package words

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/wording"
)

// TopicName says how a topic maps keys, as in java/12 or java/12 int64.
func TopicName(s partition.Topic) string {
	name := fmt.Sprintf("%s/%d", s.Client.Name, s.Partitions)
	if s.Encoding != partition.Raw {
		name += " " + s.Encoding.String()
	}
	return name
}

// NameInCell formats a name for a table. It spells out the null key and the empty key, and quotes keys that could be
// mistaken for them.
func NameInCell(n partition.Name) string {
	text := n.Reveal()
	switch unquoted := strings.Trim(text, `"`); {
	case n.IsZero():
		return "(null)"
	case n.Rank() > 0:
		return wording.ByRank(n.Rank(), n.Kind())
	case text == "":
		return "(empty)"
	case unquoted == "(null)" || unquoted == "(empty)":
		return `"` + text + `"`
	}
	return text
}

// UnnamedTopic stands in for the name of a topic whose input suggests none.
const UnnamedTopic = "topic"

// legalTopic has the rules of org.apache.kafka.common.internals.Topic, which also refuses . and .. by themselves.
var legalTopic = regexp.MustCompile(`^[\w.-]{1,249}$`)

// NamesTopic reports whether Kafka accepts a name for a topic, and that name is not [UnnamedTopic].
func NamesTopic(name string) bool {
	return legalTopic.MatchString(name) && name != "." && name != ".." && name != UnnamedTopic
}
