package dedupsim

// storeChoices is the table of places for dedup records, with what each survives.
func storeChoices() []StoreChoice {
	const (
		restart    = "restart of the consumer"
		lostNode   = "restart of the store"
		otherNode  = "another consumer takes the partition over"
		together   = "crash between effect and mark"
		unfinished = "crash after the claim"
	)
	return []StoreChoice{
		{
			Store: "in memory",
			Survives: []Survival{
				{restart, "no", "the records are gone, and what returns is applied again"},
				{lostNode, "no", "store and consumer are one process"},
				{otherNode, "no", "it has no records of what others did"},
				{unfinished, "yes", "the claim is gone with the process, and the next delivery claims"},
				{together, "no", "the effect is done and nothing says so"},
			},
			Latency: "nanoseconds: a lookup in this process",
			Expiry:  "in place",
			UseWhen: "in front of a durable store, or where a repeated effect does no harm",
			Policy:  "defer, hot tier lost",
		},
		{
			Store: "redis",
			Survives: []Survival{
				{restart, "yes", "the records are elsewhere"},
				{lostNode, "with appendonly and appendfsync always", "otherwise the last writes, a second of them by default, are lost; replicas follow asynchronously"},
				{otherNode, "yes", "all consumers ask the same store"},
				{unfinished, "yes", "the claim expires with its lease, and the next delivery takes over"},
				{together, "only if the receiver honours the key", "the effect is outside of the store's transaction"},
			},
			Latency: "one command over the network",
			Expiry:  "by itself",
			UseWhen: "the effect is outside of a database; the usual choice for latency",
			Policy:  "downstream-key",
		},
		{
			Store: "relational",
			Survives: []Survival{
				{restart, "yes", "the records are elsewhere"},
				{lostNode, "yes", "what is committed is on disk"},
				{otherNode, "yes", "all consumers ask the same table"},
				{unfinished, "yes", "in one transaction the claim is undone; else its lease ends"},
				{together, "if the effect is in the same database", "row and effect commit together, or neither does"},
			},
			Latency: "one statement over the network and a flush to disk per commit",
			Expiry:  "by a sweep: a periodic delete by age, or the table grows without bound",
			UseWhen: "the effect is a row in the same database, such as a ledger",
			Policy:  "transaction",
		},
	}
}
