# These functions are available in the filters of the script command "json".

# In jq, null is less than every number, so a misspelt field would pass a test such as ".x < 1". This one fails.
def between($low; $high): type == "number" and . >= $low and . <= $high;

# A number rounds to the given figure. For example, 0.9524 is shown("95.2%") and shown("0.95").
def shown($figure):
  ($figure | rtrimstr("%")) as $digits
  | (if $digits == $figure then 1 else 100 end) as $scale
  | ($digits | tonumber) as $want
  | (0.5001 * pow(10; -($digits | split(".")[1] // "" | length))) as $error
  | between(($want - $error) / $scale; ($want + $error) / $scale);

# The codes of the findings that replace the verdict.
def blockers: [.findings[] | select(.severity == "blocker").code];

# A row of plan, and a row of simulate.
def plan($choice): first(.plans[] | select(.choice == $choice)) // error("no plan " + $choice);
def result($strategy): first(.results[] | select(.strategy == $strategy)) // error("no result " + $strategy);

# A rule of check, and the names of the rules that fail.
def rule($name): first(.verdicts[].rules[] | select(.rule == $name)) // error("no rule " + $name);
def failed: [.verdicts[].rules[] | select(.passed == false).rule];

# The number of dead letters in each state, from redrive approve, run or archive.
def states: reduce .records[].state as $state ({}; .[$state] += 1);

# The recommendation of plan, as [partitions, consumers, threads].
def size: .plans[0] | [.partitions, .consumers, .threads];
