/** Uses the V8 of Node 24 as an older browser, for `olderNode.system.test.ts`. Prints the result of each step. */
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { Replicated } from "effect-raft"

// Without this version, the process does not count as Node.
Reflect.deleteProperty(process.versions, "v8")

const Tags = Schema.Record(Schema.String, Schema.Int)

class Store extends Replicated.Service<Store>()("test/Store", {
  state: Tags,
  commands: {},
  queries: {
    Get: Replicated.query({ success: Tags }),
    Text: Replicated.query({ success: Schema.fromJsonString(Schema.Record(Schema.String, Schema.Json)) })
  }
}) {}

const report = <A, E>(step: Effect.Effect<A, E>) =>
  Effect.matchCause(step, {
    onSuccess: (value) => console.log(JSON.stringify(value)),
    onFailure: (cause) => console.log(String(Cause.squash(cause)))
  })

const client = Replicated.clientHttp([Store], { urls: ["http://n1.invalid/raft"], requestTimeout: 3000 })

/** Runs a query to which the member responds with the JSON `result`. */
const query = (name: "Get" | "Text", result: string) =>
  report(Effect.suspend(() => {
    globalThis.fetch = () => Promise.resolve(new Response(`{"seen":1,"outcomes":[{"ok":${result}}]}`))
    return Effect.provide(Store.use((store) => store[name]()), Layer.fresh(client))
  }))

// While this object lives, V8 reads a backslash in place of the second key of `escaped`.
export const earlier: unknown = JSON.parse(String.raw`{"onlyInBrowser":1,"\\":2}`)
const escaped = String.raw`{"onlyInBrowser":1,"\n":2}`

await Effect.all([
  query("Get", `{"tag":1}`),
  query("Text", JSON.stringify(String.raw`{"text":"a\nb","tag":1}`)),
  query("Get", escaped),
  query("Text", JSON.stringify(escaped)),
  report(Effect.scoped(Store.toLayer({}, { Get: (state) => state, Text: (state) => state }).machine))
]).pipe(Effect.provide(Logger.layer([])), Effect.runPromise)
