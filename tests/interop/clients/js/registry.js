// @kafkajs/confluent-schema-registry for tests. `node registry.js URL` reads a case as a line of JSON. It registers a
// part and a schema that refers to the part, looks the schema up, encodes a value, and prints the record. It then
// decodes the record on the next line of its input.
const readline = require("readline");
const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");

async function main(host) {
  const lines = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  const read = async () => JSON.parse((await lines.next()).value);
  const { subject, type, reference, part, schema, value } = await read();
  const registry = new SchemaRegistry({ host });

  await registry.register({ type, schema: part }, { subject: `${subject}-part` });
  const referring = { type, schema, references: [{ name: reference, subject: `${subject}-part`, version: 1 }] };
  const { id } = await registry.register(referring, { subject });
  const record = (await registry.encode(id, value)).toString("base64");
  console.log(JSON.stringify({ id, looked_up: await registry.getLatestSchemaId(subject), record }));

  const reader = new SchemaRegistry({ host }); // has no schema in its cache
  console.log(JSON.stringify(await reader.decode(Buffer.from(await read(), "base64"))));
}

main(process.argv[2]).catch((error) => {
  console.error(error);
  process.exit(1);
});
