package partition

// A Topic holds everything that decides where a key lands.
type Topic struct {
	Client     *Client     // the producers' client library; see [Lookup]
	Encoding   KeyEncoding // how the producers serialise keys; the zero value is [Raw]
	Partitions int         // 1 to [MaxPartitions]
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

func (t Topic) client() *Client { return t.Client.ForEncoding(t.Encoding) }
