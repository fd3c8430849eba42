// Package plancmd answers the plan command. It takes the demand from a setup, asks package plan for advice, adds what is needed
// to deploy and check that advice, and words the result.
//
// Fill in a [Request], call [Request.Run], and pass the [Answer] to its view. A plan has four
// views: [Screen] for the terminal, [View] for programs, and [Review] and [ShortReview] for the people who approve it.
//
// The files are:
//
//   - plan.go, keychoice.go and times.go, which answer a request for one key, for several, and without a speed;
//   - read.go and brokers.go, which read the input and the cluster, and compare them with a deployed plan;
//   - site.go, which finds the files and commands that the steps of a plan refer to;
//   - view.go and viewscreen.go, which put a screen together from its parts;
//   - the other view*.go, each with one part as a small type, such as the answer, the facts, the options or the warnings;
//   - review*.go, with the sections and charts that only a review has.
package plancmd
