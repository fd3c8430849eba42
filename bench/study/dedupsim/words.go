package dedupsim

// Where two tiers claim.
const (
	ClaimsDurable = "durable" // right for several processes
	ClaimsHot     = "hot"     // one process owns the key; the durable tier is written at completion
)

// What a copy from the durable tier to the hot one gets.
const (
	PromotionRefreshes = "refreshes"  // a TTL from now on
	PromotionKeepsTime = "keeps-time" // what is left of a TTL since completion
)

// What a delivery does that meets an unfinished claim.
const (
	InProgressWait = "wait" // come again
	InProgressSkip = "skip" // acknowledge, as if it were done
)

// What a filter before the durable tier is used for.
const (
	FilterNone    = "none"
	FilterAhead   = "prefilter" // its no saves a durable read; it is not trusted after a wipe
	FilterBlind   = "blind"     // as prefilter, but trusted although it lost everything
	FilterCertain = "certain"   // its maybe is taken for seen
)

// Which tier an outage takes.
const (
	TierHot     = "hot"
	TierDurable = "durable"
	TierAll     = "all"
)
