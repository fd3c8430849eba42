package partition

import "encoding/json"

// A Topic holds everything that decides where a key lands.
type Topic struct {
	Client     *Client     // the producers' partitioner, from [Lookup] or [FromFunc]; nil means the Java client
	Encoding   KeyEncoding // how the producers serialise keys; the zero value is [Raw]
	Partitions int         // 1 to [MaxPartitions]
}

// WithDefaults returns t with the Java client in place of a nil Client.
func (t Topic) WithDefaults() Topic {
	if t.Client == nil {
		t.Client = byName["java"]
	}
	return t
}

// Resized returns t with n partitions.
func (t Topic) Resized(n int) Topic {
	t.Partitions = n
	return t
}

// SameMapping reports whether t and other place hashed keys identically whenever they have the same partition count.
func (t Topic) SameMapping(other Topic) bool {
	return t.Encoding == other.Encoding && (t.Client == other.Client || samePartitioner(t.client(), other.client()))
}

func (t Topic) client() *Client { return t.WithDefaults().Client.ForEncoding(t.Encoding) }

// MarshalJSON writes the names of the client, the key encoding and the client's term for a partition.
// A topic without a client is null.
func (t Topic) MarshalJSON() ([]byte, error) {
	if t.Client == nil {
		return []byte("null"), nil
	}
	return json.Marshal(struct {
		Client     string      `json:"client"`
		Partitions int         `json:"partitions"`
		Encoding   KeyEncoding `json:"keyEncoding"`
		Unit       string      `json:"unit"`
	}{t.Client.Name, t.Partitions, t.Encoding, t.Client.Unit})
}
