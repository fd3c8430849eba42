package words

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// TopicName says how a topic maps keys, as in java/12 or java/12 int64.
func TopicName(s partition.Topic) string {
	name := fmt.Sprintf("%s/%d", s.Client.Name, s.Partitions)
	if s.Encoding != partition.Raw {
		name += " " + s.Encoding.String()
	}
	return name
}

// Name formats a name for a sentence. It quotes ambiguous names, shows binary ones in hexadecimal and
// truncates long ones.
func Name(n partition.Name) string {
	if n.IsZero() {
		return "null"
	}
	if n.Rank() > 0 {
		return "the " + ByRank(n.Rank(), n.Kind())
	}
	return partition.TextOf(n.Reveal()).Name()
}

// TheKey is like inSentence with the noun, as in "key bot-1" or "the largest key".
func TheKey(n partition.Name) string {
	if n.IsZero() {
		return "the null key"
	}
	if n.Rank() > 0 {
		return Name(n)
	}
	return "key " + Name(n)
}

// NameInCell formats a name for a table. It spells out the null key and the empty key, and quotes keys that could be
// mistaken for them.
func NameInCell(n partition.Name) string {
	text := n.Reveal()
	switch unquoted := strings.Trim(text, `"`); {
	case n.IsZero():
		return "(null)"
	case n.Rank() > 0:
		return ByRank(n.Rank(), n.Kind())
	case text == "":
		return "(empty)"
	case unquoted == "(null)" || unquoted == "(empty)":
		return `"` + text + `"`
	}
	return text
}

// ByRank names an invented key or tenant, as in "largest key" or "key of rank 2".
func ByRank(rank int, noun string) string {
	if rank == 1 {
		return "largest " + noun
	}
	return fmt.Sprintf("%s of rank %d", noun, rank)
}

// RangeMeaning explains the range of a figure that is taken over the names of invented keys.
const RangeMeaning = "The range shows how much depends on where your keys happen to land."

// UnnamedTopic stands in for the name of a topic whose input suggests none.
const UnnamedTopic = "topic"
