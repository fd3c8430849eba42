// Package plancmd answers the plan command. It completes the demand, asks package plan for advice, adds what is needed
// to deploy and check that advice, and words the result.
//
// Fill in a [Request], call [Request.Prepare] and [Request.Run], and pass the [Answer] to its view. A plan has four
// views: [Screen] for the terminal, [View] for programs, and [Review] and [ShortReview] for the people who approve it.
//
// The files are:
//
//   - plan.go and keychoice.go, which answer a request for one key and for several;
//   - draft.go, base.go and groups.go, which complete the demand from the input, a deployed plan and live groups;
//   - site.go, which finds the files and commands that the steps of a plan refer to;
//   - view.go and viewscreen.go, which put a screen together from its parts;
//   - the other view*.go, each with one part as a small type, such as the answer, the facts, the options or the warnings;
//   - review*.go, with the sections and charts that only a review has.
package plancmd
