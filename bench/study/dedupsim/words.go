package dedupsim

// Values of SimulateParameters.Claims, the tier that arbitrates claims.
const (
	ClaimsDurable = "durable" // safe for several processes
	ClaimsHot     = "hot"     // one process owns the key; the durable tier is written at completion
)

// Values of SimulateParameters.Promotion, the TTL of a record copied to the hot tier.
const (
	PromotionRefreshes = "refreshes"  // the TTL restarts
	PromotionKeepsTime = "keeps-time" // the TTL counts from the completion
)

// Values of SimulateParameters.InProgress, the response to an unfinished claim.
const (
	InProgressWait = "wait" // retry later
	InProgressSkip = "skip" // acknowledge as a duplicate
)

// Values of SimulateParameters.Filter.
const (
	FilterNone      = "none"
	FilterPrefilter = "prefilter" // a miss saves a durable read; rebuilt after a flush
	FilterBlind     = "blind"     // unsafe: trusted after a flush without a rebuild
	FilterCertain   = "certain"   // unsafe: every match is treated as a duplicate
)

// Values of StoreOutage.Tier.
const (
	TierHot     = "hot"
	TierDurable = "durable"
	TierAll     = "all"
)
