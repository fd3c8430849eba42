package main

import (
	"log"
	"os"
)

func Example() {
	log.SetOutput(os.Stdout)
	main()
	// Output:
	// INFO dead letters expire even if they are unresolved; keyspread redrive status says when topic=emails.dlt retention="7 d" retention.ms=604800000 retention.bytes=-1
	// sent receipt-1
	// DEBUG duplicate skipped topic=emails partition=0 offset=1
	// ERROR record dead-lettered topic=emails partition=0 offset=2 class=rejected error="invalid address"
	// sent receipt-3
}
