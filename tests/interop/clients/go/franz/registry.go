// franz-go's registry client. It reads a case as JSON. It registers a part and a schema that
// refers to the part, looks the schema up, encodes a payload, and prints the record. It then decodes the record on the
// next line of its input, and soft-deletes the schema.
package main

import (
	"context"
	"encoding/json"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

type testCase struct {
	Subject   string
	Type      sr.SchemaType
	Reference string
	Part      string
	Schema    string
	Index     []int
	Payload   []byte
}

// The package frames payloads, and leaves their encoding to the application.
func serdeFor(id int, index []int) *sr.Serde {
	encode := sr.EncodeFn(func(value any) ([]byte, error) { return value.([]byte), nil })
	decode := sr.DecodeFn(func(payload []byte, into any) error { *into.(*[]byte) = payload; return nil })
	serde := sr.NewSerde()
	serde.Register(id, []byte{}, encode, decode, sr.Index(index...))
	return serde
}

func registry(url string) {
	var given testCase
	input, output, ctx := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout), context.Background()
	check(input.Decode(&given))
	client := must(sr.NewClient(sr.URLs(url)))

	part := must(client.CreateSchema(ctx, given.Subject+"/part", sr.Schema{Schema: given.Part, Type: given.Type}))
	references := []sr.SchemaReference{{Name: given.Reference, Subject: part.Subject, Version: part.Version}}
	schema := sr.Schema{Schema: given.Schema, Type: given.Type, References: references}
	created := must(client.CreateSchema(ctx, given.Subject, schema))
	serde := serdeFor(created.ID, given.Index)
	check(output.Encode(map[string]any{
		"id":        created.ID,
		"looked_up": must(client.LookupSchema(ctx, given.Subject, schema)).ID,
		"record":    must(serde.Encode(given.Payload)),
	}))

	var record, payload []byte
	check(input.Decode(&record))
	check(serde.Decode(record, &payload))
	must(client.DeleteSubject(ctx, given.Subject, sr.SoftDelete))
	referrers := must(client.SchemaReferences(sr.WithParams(ctx, sr.ShowDeleted), part.Subject, part.Version))
	check(output.Encode(map[string]any{"payload": payload, "referrers": referrers}))
}
