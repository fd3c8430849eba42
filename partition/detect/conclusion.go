package detect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// conclusion describes the finding in one or two sentences.
func (s *search) conclusion(det *Detection) string {
	switch det.Finding {
	case NoKeys:
		return "The client cannot be identified because the sample has only null or empty keys."
	case NoMatch:
		return s.describeNoMatch(det, s.encodings)
	case Ambiguous:
		return s.describeAmbiguous(det)
	case SeveralWriters:
		return describeWriters(det)
	}
	if len(s.writers) > 1 {
		return fmt.Sprintf("Some keys match %s, and some match %s, but %d of %s are unexplained. "+
			"More than two clients or partition counts may be involved.",
			s.writers[0].label(), s.writers[1].label(), det.Unexplained, count(det.Pairs, "key-partition pair"))
	}
	w, name := det.Writers[0], s.writers[0].label()
	if det.Finding == PartlyExplained {
		return fmt.Sprintf("Only %d of %d keys match %s. No known client explains the rest.", w.Match, w.Keys, name)
	}
	return fmt.Sprintf("The producer uses the same partitioner as %s. It matches %d of %s.",
		name, w.Match, count(w.Keys, "key"))
}

func (d *Detector) describeNoMatch(det *Detection, tried []partition.KeyEncoding) string {
	repeated := 0
	for _, r := range d.repeated {
		if r {
			repeated++
		}
	}
	if det.SplitKeyCount*2 > repeated && repeated > 0 {
		return fmt.Sprintf("No known client matches. The producer probably ignores keys: "+
			"%d of %s appeared on several partitions.", det.SplitKeyCount, count(repeated, "repeated key"))
	}
	cause := "The producer may ignore keys or use a custom partitioner."
	if repeated >= 10 && det.SplitKeyCount == 0 {
		cause = "Each key stays on one partition, which suggests a custom partitioner or another encoding."
	}
	return fmt.Sprintf("No known client matches (key encodings tried: %s). %s", list(tried), cause)
}

func (s *search) describeAmbiguous(det *Detection) string {
	if len(s.writers) > 0 {
		w := s.writers[0]
		return fmt.Sprintf("The keys match %s equally well. Use a larger sample.",
			labels(append([]result{w.result}, w.rivals...)))
	}
	if s.required == 0 {
		return "The client cannot be identified because every key is on partition 0."
	}
	perfect := slices.DeleteFunc(slices.Clone(s.first), func(r result) bool { return r.tally.match < det.Keys })
	return fmt.Sprintf("The sample matches %s, but this could be chance. Provide at least %d keys.",
		labels(perfect), s.required)
}

func describeWriters(det *Detection) string {
	var parts []string
	counts, mappings := make(map[int]bool), make(map[string]bool)
	for _, w := range det.Writers {
		name := w.Clients[0] + topicSuffix(w.Partitions, w.Encoding)
		parts = append(parts, fmt.Sprintf("%s (%.1f%%)", name, 100*w.Weight))
		counts[w.Partitions], mappings[w.Mappings[0]] = true, true
	}
	text := "The keys match a mix of " + joinWords(parts, "and", maxWriters) + "."
	if len(counts) > 1 && len(mappings) == 1 {
		text += " Partitions were added while these records were produced."
	}
	return text
}

// label describes a result, as in "java on 12 partitions". Of equivalent clients, it names only
// one.
func (r *result) label() string {
	var names []string
	for _, group := range r.byMapping() {
		names = append(names, group[0].Name)
	}
	return joinWords(names, "or", 3) + topicSuffix(r.partitions, r.encoding)
}

func labels(results []result) string {
	var names []string
	for _, r := range results {
		names = append(names, r.label())
	}
	return joinWords(names, "and", 2)
}

func topicSuffix(partitions int, e partition.KeyEncoding) string {
	text := " on " + count(partitions, "partition")
	if e != partition.Raw {
		text += " with " + e.String() + " keys"
	}
	return text
}

// joinWords formats a list such as "a, b or c". A list of more than limit+1 words is shortened to
// the first limit words and "N others".
func joinWords(words []string, conjunction string, limit int) string {
	if len(words) > limit+1 {
		words = append(words[:limit:limit], fmt.Sprintf("%d others", len(words)-limit))
	}
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
