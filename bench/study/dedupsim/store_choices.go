package dedupsim

func storeChoices() []StoreChoice {
	const (
		restart    = "consumer restart"
		lostNode   = "store restart"
		otherNode  = "rebalance"
		together   = "crash between effect and completion"
		unfinished = "crash after the claim"
	)
	return []StoreChoice{
		{
			Store: "in memory",
			Survives: []Survival{
				{restart, "no", "all records are lost"},
				{lostNode, "no", "the store runs inside the consumer"},
				{otherNode, "no", "consumers do not share records"},
				{unfinished, "yes", "the claim is lost with the process"},
				{together, "no", "the effect is not recorded"},
			},
			Latency: "in-process lookup",
			Expiry:  "automatic",
			UseWhen: "as a cache for a durable store, or when duplicates are harmless",
			Policy:  "defer, hot tier lost",
		},
		{
			Store: "redis",
			Survives: []Survival{
				{restart, "yes", "the records are on the server"},
				{lostNode, "with appendonly and appendfsync always", "otherwise recent writes are lost; replication is asynchronous"},
				{otherNode, "yes", "all consumers share the store"},
				{unfinished, "yes", "the next delivery takes over when the lease expires"},
				{together, "only if the receiver honours the key", "the effect and the record cannot share a transaction"},
			},
			Latency: "one network round trip",
			Expiry:  "automatic",
			UseWhen: "for external effects and low latency",
			Policy:  "downstream-key",
		},
		{
			Store: "relational",
			Survives: []Survival{
				{restart, "yes", "the records are on the server"},
				{lostNode, "yes", "commits are durable"},
				{otherNode, "yes", "all consumers share the table"},
				{unfinished, "yes", "the claim rolls back or its lease expires"},
				{together, "if the effect is in the same database", "the row and the effect commit atomically"},
			},
			Latency: "one network round trip and one disk sync",
			Expiry:  "needs a periodic sweep",
			UseWhen: "for effects in the same database, such as a ledger",
			Policy:  "transaction",
		},
	}
}
