package words

import (
	"html"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/reports/document"
	page "github.com/keyspread/keyspread/reports/html"
)

func TestShellQuote(t *testing.T) {
	for word, want := range map[string]string{
		"key=order_id": "key=order_id", "count=count(*)": "'count=count(*)'", `key="a, b"`: `'key="a, b"'`, "it's": `'it'\''s'`, "": "''",
		"größe": "'größe'", `kcat:\t`: `'kcat:\t'`, "=ls": "'=ls'",
		"Total\nlogins": `"$(printf 'Total\012logins')"`, "it's\x1b[2J": `"$(printf 'it\047s\033[2J')"`,
		"gr\xf6\xdfe": `"$(printf 'gr\366\337e')"`, "user\u00a0id": `"$(printf 'user\302\240id')"`,
	} {
		assert.Check(t, ShellQuote(word) == want, "%q: %s, want %s", word, ShellQuote(word), want)
	}
}

func TestShellPath(t *testing.T) {
	for path, want := range map[string]string{"-": "-", "-a.csv": "./-a.csv", "--a b": "'./--a b'", "a-b.csv": "a-b.csv"} {
		assert.Equal(t, ShellPath(path), want)
	}
}

func TestPropertyValue(t *testing.T) {
	for value, want := range map[string]string{
		"a b=c:#d": "a b=c:#d", `C:\new\plan.json`: `C:\\new\\plan.json`, " a\nb ": `\u0020a\u000ab\u0020`, "größe😀": `gr\u00f6\u00dfe\ud83d\ude00`,
	} {
		assert.Equal(t, PropertyValue(value), want)
	}
}

// awkwardWords are made of all that a shell, printf or one of our encoders gives a meaning.
func awkwardWords(count int) (list []string) {
	pieces := append(strings.Split("'\"\\$`!%*?[]{}()<>|&;#~=- \t\n\r\x1b\x7fa7ö東\u00a0\u202e\ufe0f", ""),
		"\xff", " --", "  ", `\\`, `\x41`, `\u00e9`, `\n`, "%s", "$HOME", "$(echo a)", "a rather long name")
	random := rand.New(rand.NewPCG(1, 2))
	for range count {
		var word string
		for range random.IntN(7) {
			word += pieces[random.IntN(len(pieces))]
		}
		list = append(list, word)
	}
	return list
}

// A reader copies a command from the screen, from Markdown or from a page, or copies a word from a sentence.
func TestShellReadsBackWhatIsPrinted(t *testing.T) {
	var want []string
	command, sentence := `printf '%s\0'`, "Use"
	for _, word := range awkwardWords(300) {
		want = append(want, "--key", word)
		command += " --key " + ShellQuote(word)
		sentence += " --key " + ShellQuote(word)
	}
	encode := func(format document.Format, d *document.Document) string {
		var out strings.Builder
		if format == document.HTML {
			assert.NilError(t, page.Encode(&out, d))
		} else {
			assert.NilError(t, document.Encode(&out, format, d))
		}
		return out.String()
	}
	code := regexp.MustCompile(`(?s)<pre><code>(.*?)</code>`).FindStringSubmatch(encode(document.HTML, &document.Document{Command: command}))[1]
	prose := strings.TrimPrefix(encode(document.Text, &document.Document{Summary: []string{sentence}}), "Use")
	scripts := map[string]string{
		"text":     encode(document.Text, &document.Document{Command: command}),
		"markdown": encode(document.Markdown, &document.Document{Command: command}),
		"html":     html.UnescapeString(regexp.MustCompile(`</?span>`).ReplaceAllString(code, "")),
		"sentence": `printf '%s\0'` + strings.ReplaceAll(prose, "\n  ", " \\\n"), // A break inside quotes would change the word.
	}
	for _, shell := range []string{"sh", "bash"} {
		for name, script := range scripts {
			t.Run(shell+"/"+name, func(t *testing.T) {
				if _, err := exec.LookPath(shell); err != nil {
					t.Skipf("this needs %s, which .ci/run has: %v", shell, err)
				}
				run := exec.CommandContext(t.Context(), shell)
				run.Dir, run.Stdin = t.TempDir(), strings.NewReader(script)
				out, err := run.Output()
				assert.NilError(t, err)
				assert.DeepEqual(t, strings.Split(string(out), "\x00"), append(want, ""))
			})
		}
	}
}
