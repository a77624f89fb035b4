package rest

import (
	"bytes"
	"crypto/rand"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/token"
)

func TestLawCachedTokensAreParsedTokens(t *testing.T) {
	var texts []string
	for range maxParsedTokens + 50 {
		made, err := token.New(model.TokenOperator, rand.Reader, "acme", token.PinOf([]byte("root")), []string{"node:7701"})
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, made.String(), made.String()[:40])
	}
	var cache parsedTokens
	rapid.Check(t, func(t *rapid.T) {
		for _, text := range texts[rapid.IntRange(0, len(texts)).Draw(t, "first"):] {
			got, err := cache.parse(text)
			want, wantErr := token.Parse(text)
			if (err == nil) != (wantErr == nil) || err == nil && (got.ID != want.ID || got.Kind != want.Kind || !bytes.Equal(got.secretHash, token.Hash(want.Secret))) {
				t.Fatalf("%q: %+v, %v; want %+v, %v", text, got, err, want, wantErr)
			}
			if len(cache.byHash) > maxParsedTokens {
				t.Fatalf("%d tokens are cached", len(cache.byHash))
			}
		}
	})
}
