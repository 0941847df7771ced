/** A cluster whose part runs a test's handler, and a remote client whose requests the test can see and change. */
import { Context, Effect, Exit, Layer, Scope } from "effect"
import * as Part from "effect-raft/Part"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { member } from "../../../../../../test/fixtures/TestNodes.ts"
import { type CallPart, readRequest } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { decode, encode } from "../../../../src/internal/remote/protocol/requestFraming.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const Remote = Part.remote<"test/Words/Remote">(FakePart.Words.key)

export type Handle = (body: string, member: string) => ReturnType<NonNullable<Part.Served["handle"]>>

interface Options extends MixedCluster.Options {
  readonly requestTimeout?: number
  /** The limit of the client's connection. */
  readonly maxEntryBytes?: number
}

interface Wire {
  readonly maxEntryBytes: number
  /** Whether responses lack `shared`, like those of an older member. */
  hidesInvitations: boolean
  /** The requests to the part, as the client wrote them. */
  readonly requests: Array<CallPart & { readonly to: string }>
  /** Returns the request to send in its place, or `"refuse"` if the connection does not accept it. */
  edit: (request: CallPart, to: string) => object | "refuse"
}

const tapped = (join: Transport["Service"]["join"], wire: Wire): Transport["Service"]["join"] => (...args) =>
  Effect.map(join(...args), (connection) => {
    const notes = connection.notes!
    const send: typeof notes.send = (to, note) => {
      // The first byte names the channel.
      const [number, text] = decode(note.subarray(1)) ?? [0, ""]
      const request = readRequest(text)
      if (request === undefined || !("part" in request)) return notes.send(to, note)
      wire.requests.push({ ...request, to })
      const edited = wire.edit(request, to)
      if (edited === "refuse" || note.length > wire.maxEntryBytes) return false
      return notes.send(to, Buffer.concat([note.subarray(0, 1), encode(number, JSON.stringify(edited))]))
    }
    const listen: typeof notes.listen = (receive) =>
      notes.listen((note, ...rest) => {
        const hidden = () => Buffer.from(Buffer.from(note).toString("latin1").replace(",\"shared\":[]", ""), "latin1")
        receive(wire.hidesInvitations ? hidden() : note, ...rest)
      })
    return { ...connection, maxEntryBytes: wire.maxEntryBytes, notes: { ...notes, listen, send } }
  })

export const start = Effect.fnUntraced(function*(
  handle: Handle,
  { maxEntryBytes = 2 ** 26, requestTimeout = 60_000, ...options }: Options = {}
) {
  const node: MixedCluster.NodeOf = (disk, own) => {
    const served: Part.Served = {
      checkQuery: () => {},
      handle: (body) => body === "hello" ? Effect.succeed(body) : handle(body, String(own.id))
    }
    return MixedCluster.mixed({ served })(disk, own)
  }
  const cluster = yield* MixedCluster.make({ ...options, node })
  const wire: Wire = { maxEntryBytes, hidesInvitations: false, requests: [], edit: (request) => request }
  const scope = yield* Scope.fork(yield* Effect.scope)
  const client = Replicated.client([Remote], { members: ["n1", "n2", "n3"].map(member), requestTimeout }).pipe(
    Layer.provide(Layer.succeed(Transport, { join: tapped(cluster.network.join, wire) }))
  )
  const remote = Context.get(yield* Layer.buildWithScope(client, scope), Remote)
  // The client learns that it may share requests, and moves to the leader.
  yield* MixedCluster.run(Effect.replicateEffect(remote.request("hello"), 24))
  wire.requests.length = 0
  const all = (bodies: ReadonlyArray<string>, options?: Part.RequestOptions) =>
    Effect.forEach(bodies, (body) => Effect.exit(remote.request(body, options)), { concurrency: "unbounded" })
  return { ...remote, all, close: Scope.close(scope, Exit.void), cluster, wire }
})

/** The body of a response, the tag of an error, or `defect`. */
export const endOf = (exit: Exit.Exit<Part.Response, { readonly _tag: string }>): string => {
  if (Exit.isSuccess(exit)) return exit.value.body
  const [reason] = exit.cause.reasons
  return reason?._tag === "Fail" ? reason.error._tag : "defect"
}
