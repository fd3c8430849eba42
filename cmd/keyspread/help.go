package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

const helpWidth = 100

// Help headings of the flags that many commands share. Only "keyspread help input" lists them.
const (
	inputGroup      = "Input"
	recordsGroup    = "Records of a topic"
	connectionGroup = "Connection"
	brokersGroup    = "Brokers, only for plan"
)

// Help headings of the flags that are no part of a question.
const (
	outputGroup   = "Output"
	scenarioGroup = "Scenario files"
)

// under puts commands under one heading of the help.
func under(heading string, commands ...command) []command {
	for i := range commands {
		commands[i].heading = heading
	}
	return commands
}

func helpText(c command, r *runner) string {
	var b strings.Builder
	if c.subcommands != nil {
		c.args = "COMMAND"
	}
	fmt.Fprintf(&b, "%s.\n\nUsage: %s [flags]\n", c.summary, strings.TrimSpace(r.path+" "+c.args))
	if c.help != "" {
		fmt.Fprintf(&b, "\n%s\n", c.help)
	}
	writeCommands(&b, c.subcommands)
	own := slices.DeleteFunc(slices.Clone(r.options), func(o *option) bool {
		return slices.Contains([]string{inputGroup, recordsGroup, connectionGroup, brokersGroup}, o.group)
	})
	writeFlags(&b, own)
	if slices.ContainsFunc(r.options, func(o *option) bool { return o.group == brokersGroup }) {
		b.WriteString("\nFor --key, --since, --brokers, --replication and the other flags, run \"keyspread help input\".\n")
	} else if r.reading.Topics.Enabled {
		b.WriteString("\nFor --key, --tenant, --since and the other input and connection flags, run \"keyspread help input\".\n")
	} else if len(own) < len(r.options) {
		b.WriteString("\nFor --command-config and the other connection flags, run \"keyspread help input\".\n")
	}
	return b.String()
}

func inputHelpText() string {
	var b strings.Builder
	b.WriteString(`An INPUT is one of these:
  kafka://HOST:PORT/TOPIC     a live topic; kafka://demo/orders needs no cluster
  FILE, or - for stdin        a table of keys with their counts, records with timestamps (a trace),
                              a profile that scan has saved, or the output of a Kafka tool
  users=5000,top-key=25%      a description: 5,000 generated keys, of which the largest sends 25%
                              of the records. The others follow Zipf's law, unless you add
                              others=equal. For tenants, add tenants=400,top-tenant=30%.
  zipf:1.05,keys=1e6          a description with a distribution
  SCENARIO                    a YAML file with traffic, a topic and its consumers, or a name from
                              "keyspread simulate --list"
  example:NAME                real keys: airports, flights, npm or wikipedia

See "keyspread guide inputs" and "keyspread guide connect".
`)
	r := new(runner)
	r.inputFlags()
	r.ask(new(setup.Setup), setup.Planning)
	new(planOptions).brokerFlags(r)
	writeFlags(&b, r.options)
	return b.String()
}

// writeCommands lists commands under their headings. A group of commands appears as its subcommands.
func writeCommands(b *strings.Builder, commands []command) {
	const column = 20
	for i, c := range commands {
		if i == 0 || c.heading != commands[i-1].heading {
			fmt.Fprintf(b, "\n%s:\n", cmp.Or(c.heading, "Commands"))
		}
		for _, sub := range c.subcommands {
			writeEntry(b, c.name+" "+sub.name, sub.summary, column)
		}
		if c.alias != "" {
			c.name += ", " + c.alias
		}
		if c.subcommands == nil {
			writeEntry(b, c.name, c.summary, column)
		}
	}
}

// writeFlags lists flags in groups, in the order of their declaration.
func writeFlags(b *strings.Builder, options []*option) {
	const column = 30
	for i, o := range options {
		if i == 0 || o.group != options[i-1].group {
			fmt.Fprintf(b, "\n%s:\n", o.group)
		}
		term, usage := dashed(o.names[0])+" "+o.placeholder, o.usage
		if len(o.names) > 1 && len(o.names[1]) == 1 {
			term = "-" + o.names[1] + ", " + term
		}
		if o.example != "" {
			usage += ", such as " + o.example + " (required)"
		} else if o.defaultValue != "" {
			usage += " (default " + o.defaultValue + ")"
		}
		writeEntry(b, term, usage, column)
	}
}

func writeEntry(b *strings.Builder, term, description string, column int) {
	indent := strings.Repeat(" ", column)
	description = strings.ReplaceAll(document.Wrap(description, helpWidth-column, ""), "\n", "\n"+indent)
	fmt.Fprintf(b, "  %-*s %s\n", column-3, term, description)
}

func commandNames(commands []*cli.Command) (names []string) {
	for _, c := range commands {
		names = append(names, c.Name)
	}
	return names
}

// dashed returns a flag name as the user writes it.
func dashed(name string) string { return "--"[:min(2, len(name))] + name }

func flagNames(c *cli.Command) (names []string) {
	for _, f := range c.Flags {
		names = append(names, dashed(f.Names()[0]))
	}
	return names
}

var completionCommand = command{
	name:    "completion",
	args:    "SHELL",
	summary: "Print a completion script for bash, zsh or fish",
	help: `Add one of these lines to your shell's startup file:
  source <(keyspread completion bash)
  source <(keyspread completion zsh)
  keyspread completion fish | source`,
	define: func(r *runner) action {
		return func() (_ *document.Document, err error) {
			script := fmt.Sprintf(bashCompletion, completionCases("", &cli.Command{Subcommands: r.cli.App.Commands}))
			switch r.args[0] {
			case "bash":
			case "zsh":
				script = "autoload -U +X compinit bashcompinit && compinit && bashcompinit\n" + script
			case "fish":
				script, err = r.cli.App.ToFishCompletion()
			default:
				err = exit.Usagef("unknown shell %q; use bash, zsh or fish", r.args[0])
			}
			if err != nil {
				return nil, err
			}
			return nil, r.out.Print(script)
		}
	},
}

// bashCompletion is static. The dynamic completion of urfave/cli v2 runs the command if the
// line contains "--".
const bashCompletion = `_keyspread() {
  local current=${COMP_WORDS[COMP_CWORD]} choices=
  case "${COMP_WORDS[*]:1:$((COMP_CWORD - 1))} " in
%s  esac
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
}
complete -o default -F _keyspread keyspread
`

func completionCases(path string, c *cli.Command) (cases string) {
	if len(c.Subcommands) == 0 {
		return fmt.Sprintf("    %q*) [[ $current == -* ]] && choices=%q ;;\n", path, strings.Join(flagNames(c), " "))
	}
	for _, sub := range c.Subcommands {
		for _, name := range sub.Names() {
			cases += completionCases(path+name+" ", sub)
		}
	}
	return cases + fmt.Sprintf("    %q*) choices=%q ;;\n", path, strings.Join(commandNames(c.Subcommands), " "))
}
