/** Prints JSON samples of each built-in schema of the installed Effect. A schema without a JSON form has none. */
import { Arbitrary, Effect, Equal, Schema } from "effect"
import { builtInSchemas, missing } from "./builtInSchemas.ts"

/** Candidates for the schemas from which Effect generates no values. */
const written: ReadonlyArray<Schema.Json> = [
  ..."10.0.0.1 127.0.0.1 169.254.0.1 224.0.0.1 0.0.0.0 255.255.255.255 fd00::1 fe80::1%1 10.0.0.0/8 fd00::/8".split(
    " "
  ),
  ..."10.0.0.1:80 [fd00::1]:80 /run/a.sock ff:ff:ff:ff:ff:ff 02:00:00:00:00:01 00:00:5e:00:53:01".split(" "),
  "example.com",
  { _tag: "A", address: "10.0.0.1" },
  { _tag: "AAAA", address: "fd00::1" },
  { _tag: "CNAME", target: "example.com" },
  { _tag: "MX", exchange: "example.com", priority: 1 },
  { _tag: "NS", host: "example.com" },
  { _tag: "SRV", target: "example.com", port: 1, priority: 1, weight: 1 },
  { _tag: "SOA", primary: "ns.example", admin: "a.example", serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 }
]

const attempt = <A>(run: () => Effect.Effect<A, unknown>): ReadonlyArray<A> => {
  const exit = Effect.runSyncExit(Effect.suspend(run))
  return exit._tag === "Success" ? [exit.value] : []
}

const samplesOf = (schema: Schema.Codec<unknown, unknown>): ReadonlyArray<Schema.Json> => {
  const codec = Schema.fromJsonString(Schema.toCodecJson(schema))
  const generated = attempt(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count: 12, seed: 1 })).flat()
  const texts = generated.flatMap((value) => attempt(() => Schema.encodeEffect(codec)(value)))
  // A state rejects a value that a round trip changes.
  const isStable = (text: string) =>
    Equal.equals(attempt(() => Effect.flatMap(Schema.decodeEffect(codec)(text), Schema.encodeEffect(codec))), [text])
  const candidates = new Set([...texts.toReversed(), ...written.map((each) => JSON.stringify(each))])
  return [...candidates].filter(isStable).slice(0, 4).map((text) => JSON.parse(text))
}

const samples = Object.entries(builtInSchemas).map(([name, schema]) => [name, samplesOf(schema)])

console.log(JSON.stringify({ missing, samples: Object.fromEntries(samples) }))
