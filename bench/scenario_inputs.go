package bench

import (
	"bufio"
	"io"
	"regexp"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// inputs are what a scenario refers to.
type inputs struct {
	trace    *workload.Trace
	profile  *partition.KeyTable
	hasBytes bool // they tell sizes
	hasNull  bool // some records have no key
}

// tracePath is where a trace is named.
const tracePath = "workload.replay.trace"

// profileRE is how a profile begins, which is no trace.
var profileRE = regexp.MustCompile(`^\s*\{\s*"schema"\s*:\s*"keyspread/profile/`)

// forwardWarnings passes the warnings of a reader on.
func forwardWarnings(o ingest.Options, summary ingest.Summary) {
	for _, warning := range summary.Warnings {
		if o.Note != nil {
			o.Note(warning)
		}
	}
}

// loadInputs reads the files that a scenario refers to.
func (s *Scenario) loadInputs(d *config.Document, o ReadOptions) error {
	var err error
	if s.Encoding, err = partition.ParseKeyEncoding(s.Topic.KeyEncoding); err != nil {
		return d.ErrorAt("topic.keyEncoding", err.Error(), "")
	}
	client, err := partition.Lookup(string(s.Topic.Client))
	if err != nil {
		return d.ErrorAt("topic.client", err.Error(), "")
	}
	s.Client = client.ForEncoding(s.Encoding)

	// resolve takes the settings that the scenario leaves out from the partitions in its input.
	resolve := func(summary ingest.Summary, name string) *ingest.Topic {
		var stated ingest.Settings
		if d.At("topic.client") != nil {
			stated.Clients = []*partition.Client{client}
		}
		if d.At("topic.keyEncoding") != nil {
			stated.Encoding = &s.Encoding
		}
		if d.At("topic.partitions") != nil {
			stated.Partitions = s.Topic.Partitions
		}
		topic := ingest.ResolveTopic(summary.Observed, stated)
		topic.Notify(name, o.Note)
		if topic.Observed != nil {
			s.Client, s.Encoding = topic.Clients[0].ForEncoding(topic.Encoding), topic.Encoding
			s.Topic.Client, s.Topic.KeyEncoding = ClientName(s.Client.Name), s.Encoding.String()
			if stated.Partitions == nil {
				s.Topic.Partitions = []int{topic.Partitions}
			}
		}
		return topic
	}
	read := func(path, name string, use func(io.Reader, string, ingest.Options) error) error {
		if name == "" {
			return nil
		}
		if o.Open == nil {
			return d.ErrorAt(path, "files cannot be read here", "")
		}
		failed := func(err error, fix string) error {
			invalid := d.ErrorAt(path, err.Error(), fix)
			invalid.Err = err
			return invalid
		}
		r, shown, err := o.Open(name)
		if err != nil {
			return failed(err, "")
		}
		defer r.Close()
		in := bufio.NewReaderSize(r, 1<<10)
		if start, _ := in.Peek(1 << 10); path == tracePath && profileRE.Match(start) {
			return d.ErrorAt(path, config.Quote(name)+" is a profile, which has keys and no times", "write workload.profile instead of replay, with duration and rate")
		}
		options := o.Files
		options.Encoding, options.Note = s.Encoding, o.Note
		switch err := use(in, shown, options); {
		case err != nil && s.Encoding != partition.Raw:
			return failed(err, "the key encoding is topic.keyEncoding")
		case err != nil:
			return failed(err, "")
		}
		return nil
	}
	if replay := s.Workload.Replay; replay != nil {
		if err := read(tracePath, replay.Trace, func(r io.Reader, name string, o ingest.Options) (err error) {
			var summary ingest.Summary
			s.inputs.trace, summary, err = ingest.ReadTrace(r, name, o)
			s.inputs.hasBytes, s.inputs.hasNull = summary.HasBytes, summary.HasNull
			forwardWarnings(o, summary)
			if err != nil {
				return err
			}
			return s.inputs.trace.Encode(resolve(summary, name).Encode)
		}); err != nil {
			return err
		}
	}
	if o.Profile != nil && s.Workload.Profile != "" {
		s.inputs.profile = o.Profile
		_, bytes := o.Profile.Total()
		s.inputs.hasBytes, s.inputs.hasNull = bytes > 0, o.Profile.HasNull()
		return nil
	}
	return read("workload.profile", s.Workload.Profile, func(r io.Reader, name string, o ingest.Options) (err error) {
		var summary ingest.Summary
		s.inputs.profile, summary, err = ingest.Read(r, name, o)
		s.inputs.hasBytes, s.inputs.hasNull = summary.HasBytes, summary.HasNull
		forwardWarnings(o, summary)
		if err == nil {
			s.inputs.profile, err = resolve(summary, name).Encode(s.inputs.profile)
		}
		return err
	})
}
